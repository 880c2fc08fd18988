//! A plugin that is about to be used: allowed, or not loaded at all.
use crate::Error;
use quorate_catalog::plugins::{
    Asked, Denied, Described, Entry, Found, Grant, Installed, NAMESPACE, Policies, Signature,
};
use quorate_journal::Granted;
use quorate_ports::ComponentKind;
use quorate_wasm::{Permissions, inspect, program_of};
use serde_json::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

/// The key of policies that a script can't satisfy.
const REQUIRE_SIGNATURE: &str = "require-signature";

/// An installed plugin that may be used, as far as is known before the cluster is.
#[derive(Clone, Debug)]
pub struct Usable {
    home: PathBuf,
    name: String,
    /// What `plugins.lock` says of it.
    pub entry: Entry,
    /// What it says of itself.
    pub described: Described,
    /// The component.
    pub bytes: Vec<u8>,
    capabilities: BTreeSet<String>,
    signature: Option<Signature>,
}

impl Usable {
    /// The plugin of this name and kind in a home directory; none where there is none.
    ///
    /// # Errors
    /// It was changed, wasn't granted what it wants, or a policy doesn't allow it.
    pub(crate) fn find(
        home: &Path,
        name: &str,
        kind: ComponentKind,
    ) -> Result<Option<Self>, Error> {
        let found = Installed::new(home).find(name, kind)?;
        found.map(|found| Self::new(home.to_owned(), name, found)).transpose()
    }

    fn new(home: PathBuf, name: &str, found: Found) -> Result<Self, Error> {
        let Found { entry, described, bytes, signature } = found;
        // Read again: what counts is what the host would link.
        let inspected = inspect(&bytes).map_err(|what| Error::not_started(what).at(name))?;
        let capabilities = inspected.capabilities.iter().map(|c| c.name().to_owned()).collect();
        let name = name.to_owned();
        let usable = Self { home, name, entry, described, bytes, capabilities, signature };
        usable.is_allowed(None)?;
        Ok(usable)
    }

    /// Whether it may be used on a cluster, or at all where none is named yet. Policies are read
    /// anew.
    ///
    /// # Errors
    /// Why not, and which file says so.
    pub fn is_allowed(&self, cluster: Option<&str>) -> Result<(), Error> {
        self.is_allowed_with(cluster, &BTreeMap::new())
    }

    /// Checks the plugin together with the programs that a job's arguments name.
    pub(crate) fn is_allowed_with(
        &self,
        cluster: Option<&str>,
        arguments: &BTreeMap<String, Value>,
    ) -> Result<(), Error> {
        let programs = self.described.programs().iter().cloned().collect();
        let asked = Asked {
            name: &self.name,
            own_name: self.described.name(),
            capabilities: &self.capabilities,
            programs: &programs,
            variables: &self.described.variables(),
            program_arguments: &self.described.program_arguments(),
            signature: self.signature.as_ref(),
            at: self.entry.at,
        };
        decide(&self.home, &asked, Some(&self.entry), cluster, arguments)
    }

    /// Returns what `plugins.lock` lets its actions do.
    pub(crate) fn permissions(&self) -> Permissions {
        let Entry { programs, variables, .. } = self.entry.clone();
        Permissions::Plugin { programs, variables }
    }

    /// What a job keeps of it.
    pub(crate) fn granted(&self) -> Granted {
        let Entry { source, sha256, signer, by, at, .. } = &self.entry;
        let declared = self.described.programs().iter().cloned().collect();
        let (programs, variables) =
            with_additions(&declared, &self.described.variables(), Some(&self.entry));
        Granted {
            digest: sha256.to_string(),
            own_name: self.described.name().to_owned(),
            source: source.clone(),
            capabilities: self.capabilities.clone(),
            programs,
            variables,
            program_arguments: self.described.program_arguments(),
            signature: self.signature.as_ref().map(|signature| signature.text().to_owned()),
            signer: signer.clone(),
            by: by.clone(),
            at: *at,
        }
    }
}

/// Returns these programs and variables, and those that the operator added in `plugins.lock`. An
/// empty list of programs means any program, and stays empty.
pub(super) fn with_additions(
    programs: &BTreeSet<String>,
    variables: &BTreeSet<String>,
    entry: Option<&Entry>,
) -> (BTreeSet<String>, BTreeSet<String>) {
    match entry.filter(|_| !programs.is_empty()) {
        Some(entry) => (programs | &entry.programs, variables | &entry.variables),
        None => (programs.clone(), variables.clone()),
    }
}

/// Whether `plugins.lock` and the policies allow what is asked for. `entry`: what `plugins.lock`
/// says of it; none where it isn't installed any more, and what it was granted before counts.
///
/// Policies see everything that `shell` will allow: also what the operator added to the entry, and
/// the programs in the job's `arguments`.
pub(super) fn decide(
    home: &Path,
    asked: &Asked<'_>,
    entry: Option<&Entry>,
    cluster: Option<&str>,
    arguments: &BTreeMap<String, Value>,
) -> Result<(), Error> {
    if let Some(Entry { capabilities, programs, variables, program_arguments, .. }) = entry {
        let grant = Grant { capabilities, programs, variables, program_arguments };
        grant.covers(asked).map_err(|denied| {
            refused(&denied)
                .hint(format!("quorate plugin remove {0}; quorate plugin add", asked.name))
        })?;
    }
    let (mut programs, variables) = with_additions(asked.programs, asked.variables, entry);
    if !programs.is_empty() {
        let values = asked.program_arguments.iter().filter_map(|name| arguments.get(name));
        programs.extend(values.filter_map(program_of).map(str::to_owned));
    }
    let asked = Asked { programs: &programs, variables: &variables, ..*asked };
    Policies::read(home)?.decide(&asked, cluster).map_err(|denied| refused(&denied))?;
    check_service(&asked, arguments)
}

/// Refuses a `--service` whose program the plugin may not run. A plugin that was built with an
/// earlier `quorate-service` doesn't mark the argument as a program: it would drain a node, and
/// only then be denied the stop.
fn check_service(asked: &Asked<'_>, arguments: &BTreeMap<String, Value>) -> Result<(), Error> {
    let is_template = |value: &&Value| value.as_str().is_some_and(|line| line.contains("{verb}"));
    let program = arguments.get("service").filter(is_template).and_then(program_of);
    // The default may be unused, for example in a mode that restarts nothing.
    let Some(program) = program.filter(|program| *program != "service") else { return Ok(()) };
    let Asked { name, capabilities, programs, .. } = asked;
    if !capabilities.contains("shell") || programs.is_empty() || programs.contains(program) {
        return Ok(());
    }
    let what = format!("{name} needs the grant `shell` for {program}, which --service names");
    Err(Error::not_started(what)
        .hint(format!("add \"{program}\" to `programs` under [plugin.{name}] in plugins.lock"))
        .hint("or install a version whose manifest marks the argument as a `program`"))
}

/// Whether policies let a script of the commands directories be used, on a cluster or at all where
/// none is named yet. Nobody installed it, so that nothing was granted to it.
///
/// # Errors
/// Why not, and which file says so.
pub(crate) fn script_is_allowed(
    home: &Path,
    name: &str,
    cluster: Option<&str>,
) -> Result<(), Error> {
    let inspected = inspect(quorate_bundled::script()).map_err(Error::not_started)?;
    let capabilities = inspected.capabilities.iter().map(|c| c.name().to_owned()).collect();
    let (programs, signature) = (BTreeSet::new(), None);
    // The time counts for signatures alone.
    let asked = Asked {
        name,
        own_name: name,
        capabilities: &capabilities,
        programs: &programs,
        variables: &BTreeSet::new(),
        program_arguments: &BTreeSet::new(),
        signature,
        at: 0,
    };
    Policies::read(home)?.decide(&asked, cluster).map_err(|denied| {
        let mut error = refused(&denied);
        if denied.key.ends_with(REQUIRE_SIGNATURE) {
            let first =
                "make a plugin of the script, which can be signed: quorate plugin wrap FILE";
            error.hints.insert(0, first.into());
        }
        error
    })
}

/// The error where something isn't allowed.
pub(super) fn refused(denied: &Denied) -> Error {
    let error = Error::not_started(&denied.what).at(format!("`{}` in {}", denied.key, denied.file));
    match denied.key.ends_with(REQUIRE_SIGNATURE) {
        true => error
            .hint(format!("sign the component: ssh-keygen -Y sign -n {NAMESPACE} -f KEY FILE"))
            .hint("then `quorate plugin add` or `update` takes FILE.sig with it"),
        false => error,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{from_value, json};

    /// Decides on a plugin that declares the program `service` and marks no argument.
    fn decided(granted: &[&str], policy: &str, service: &str) -> Result<(), String> {
        let home = tempfile::tempdir().unwrap();
        std::fs::write(home.path().join("policy.toml"), policy).unwrap();
        let (capabilities, programs) = (&["shell".into()].into(), &["service".into()].into());
        let entry = Entry {
            kind: ComponentKind::Command,
            version: "1.0.0".parse().unwrap(),
            own_name: None,
            source: String::new(),
            sha256: quorate_catalog::plugins::Digest::of(b""),
            capabilities: BTreeSet::clone(capabilities),
            programs: granted.iter().map(|&program| program.to_owned()).collect(),
            variables: BTreeSet::new(),
            program_arguments: BTreeSet::new(),
            signer: None,
            by: String::new(),
            at: 0,
        };
        let asked = Asked {
            name: "bounce",
            own_name: "bounce",
            capabilities,
            programs,
            variables: &entry.variables,
            program_arguments: &entry.program_arguments,
            signature: None,
            at: 0,
        };
        let arguments = from_value(json!({ "service": service })).unwrap();
        decide(home.path(), &asked, Some(&entry), None, &arguments).map_err(|error| error.what)
    }

    #[test]
    fn unmarked_service_argument_needs_a_grant() {
        let (systemctl, both) = ("systemctl {verb} cassandra", ["service", "systemctl"]);
        assert_eq!(decided(&["service"], "", "service cassandra {verb}"), Ok(()));
        assert_eq!(decided(&["service"], "", "cassandra"), Ok(()));
        let why = decided(&["service"], "", systemctl).unwrap_err();
        assert!(why.contains("needs the grant `shell` for systemctl"), "{why}");
        assert_eq!(decided(&both, "", systemctl), Ok(()));
        let why = decided(&both, "programs = [\"service\"]", systemctl).unwrap_err();
        assert!(why.contains("runs systemctl, which isn't allowed"), "{why}");
    }
}
