//! What a process that runs a job knows and the journal doesn't: whoever takes the job over from it
//! needs that, and nobody can be asked again.
use crate::Wanted;
use quorate_ports::{Secret, Victim};
use quorate_spec::{Cql, LeaseWish, Nodetool};
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    fmt,
    io::{self, Read, Write},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};
use zeroize::{Zeroize, Zeroizing};

/// More than any passwords, and any file of variables.
const MOST: u64 = 128 << 20;

/// What is known beside the journal. Clones share it.
#[derive(Clone, Default)]
pub struct Heritage(Arc<Mutex<Known>>);

#[derive(Default, Serialize, Deserialize)]
struct Known {
    /// By what they are for.
    secrets: BTreeMap<String, Vec<u8>>,
    /// The text of `--hosts-variables`.
    variables: Option<String>,
    /// How nodetool is called, where that was said when the job was continued.
    nodetool: Option<Nodetool>,
    /// How nodes are asked over CQL, with what a `cqlshrc` said.
    #[serde(default)]
    cql: Cql,
    /// How the job stands to jobs of others.
    #[serde(default)]
    lease: LeaseWish,
    /// The jobs that its lease passes over.
    #[serde(default)]
    victims: Vec<Victim>,
    /// It comes from another process: nobody is asked who could know it better.
    #[serde(skip)]
    is_inherited: bool,
}

/// Its memory is overwritten.
impl Drop for Known {
    fn drop(&mut self) {
        self.secrets.values_mut().for_each(Zeroize::zeroize);
        self.variables.zeroize();
    }
}

impl Heritage {
    fn known(&self) -> MutexGuard<'_, Known> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Remembers a secret.
    pub(crate) fn learn(&self, wanted: Wanted<'_>, secret: &Secret) {
        self.known().secrets.insert(name(wanted), secret.expose().to_vec());
    }

    /// A secret that another process passed on.
    pub(crate) fn secret(&self, wanted: Wanted<'_>) -> Option<Secret> {
        let known = self.known();
        known.is_inherited.then_some(())?;
        known.secrets.get(&name(wanted)).map(|bytes| Secret::new(bytes.clone()))
    }

    pub(crate) fn learn_variables(&self, text: &str) {
        self.known().variables = Some(text.to_owned());
    }

    /// The text of `--hosts-variables`.
    pub(crate) fn variables(&self) -> Option<Zeroizing<String>> {
        let known = self.known();
        known.is_inherited.then_some(())?;
        known.variables.clone().map(Zeroizing::new)
    }

    pub(crate) fn learn_nodetool(&self, nodetool: &Nodetool) {
        self.known().nodetool = Some(nodetool.clone());
    }

    pub(crate) fn nodetool(&self) -> Option<Nodetool> {
        self.known().nodetool.clone()
    }

    pub(crate) fn learn_cql(&self, cql: &Cql) {
        self.known().cql = cql.clone();
    }

    pub(crate) fn cql(&self) -> Cql {
        self.known().cql.clone()
    }

    pub(crate) fn learn_lease(&self, wish: &LeaseWish) {
        self.known().lease = wish.clone();
    }

    pub(crate) fn lease(&self) -> LeaseWish {
        self.known().lease.clone()
    }

    /// Of several jobs side by side: one that isn't there is in nobody's way.
    pub(crate) fn learn_victims(&self, victims: &[Victim]) {
        let mut known = self.known();
        for victim in victims {
            if !known.victims.contains(victim) {
                known.victims.push(*victim);
            }
        }
    }

    pub(crate) fn victims(&self) -> Vec<Victim> {
        self.known().victims.clone()
    }

    /// Writes everything for [`read_from`](Self::read_from): to a pipe that nobody else reads.
    ///
    /// # Errors
    /// The reader is gone.
    pub fn write_to(&self, mut pipe: impl Write) -> io::Result<()> {
        let bytes = Zeroizing::new(serde_json::to_vec(&*self.known()).map_err(io::Error::other)?);
        pipe.write_all(&bytes)
    }

    /// Reads what another process wrote.
    ///
    /// # Errors
    /// It isn't that.
    pub fn read_from(pipe: impl Read) -> io::Result<Self> {
        let mut bytes = Zeroizing::new(Vec::new());
        pipe.take(MOST).read_to_end(&mut bytes)?;
        // The error's own text may quote what is secret.
        let mut known: Known = serde_json::from_slice(&bytes)
            .map_err(|_| io::Error::other("it isn't what the process before passes on"))?;
        known.is_inherited = true;
        Ok(Self(Arc::new(Mutex::new(known))))
    }
}

fn name(wanted: Wanted<'_>) -> String {
    match wanted {
        Wanted::SshPassword => "ssh".into(),
        Wanted::JmxPassword(user) => format!("jmx {user}"),
        Wanted::CqlPassword(user) => format!("cql {user}"),
        Wanted::Passphrase(question) => format!("passphrase {question}"),
    }
}

impl fmt::Debug for Heritage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Heritage(…)")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_next_process_knows_what_this_one_was_told() {
        let heritage = Heritage::default();
        heritage.learn(Wanted::JmxPassword("ops"), &Secret::new([0xff, 0]));
        heritage.learn_variables("{}");
        let mut pipe = Vec::new();
        heritage.write_to(&mut pipe).unwrap();
        let next = Heritage::read_from(&*pipe).unwrap();
        assert_eq!(next.secret(Wanted::JmxPassword("ops")).unwrap().expose(), [0xff, 0]);
        assert_eq!(next.secret(Wanted::SshPassword), None);
        assert_eq!(next.variables().unwrap().as_str(), "{}");
        let error = Heritage::read_from(&b"{\"secrets\":{\"ssh\":\"hunter2\"}}"[..]).unwrap_err();
        assert!(!error.to_string().contains("hunter2"), "{error}");
    }
}
