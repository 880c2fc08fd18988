//! `STARTUP` and SASL PLAIN. A wrong password is tried once: a thousand attempts would lock the
//! role, and each costs its node a bcrypt.
use crate::{
    Credentials,
    error::{error, shown, unreadable},
    session::Session,
    wire::Wire,
};
use quorate_ports::{CqlError, CqlFault};
use scylla_cql::frame::{
    request::{AuthResponse, Startup},
    response::ResponseOpcode,
    types::read_string,
};
use std::{
    borrow::Cow,
    collections::HashMap,
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
};
use tokio::sync::Mutex;
use zeroize::Zeroize;

const BAD_CREDENTIALS: i32 = 0x0100;

/// How Cassandra begins to say that it couldn't read the role, with the code of a wrong password.
const UNJUDGED: [&str; 2] = ["Unable to perform authentication", "Error during authentication"];

/// So many logins may go unanswered while no node has accepted the password.
const UNANSWERED: u32 = 3;

/// Authenticators that take a role and a password in SASL PLAIN have one of these in their names.
const PLAIN: [&str; 4] = ["Password", "LDAP", "Transitional", "Saslauthd"];

/// Returns the options that every `STARTUP` has.
pub(crate) fn startup_options() -> HashMap<Cow<'static, str>, Cow<'static, str>> {
    HashMap::from([
        ("CQL_VERSION".into(), "3.0.0".into()),
        ("DRIVER_NAME".into(), "quorate".into()),
    ])
}

/// The credentials, and what nodes have said to them.
pub(crate) struct Login {
    credentials: Option<Credentials>,
    /// Absent until a node has judged the password. The first attempt keeps the lock.
    verdict: Mutex<Option<Result<(), CqlError>>>,
    unanswered: AtomicU32,
}

impl Login {
    pub(crate) fn new(credentials: Option<Credentials>) -> Arc<Self> {
        Arc::new(Self { credentials, verdict: Mutex::default(), unanswered: AtomicU32::new(0) })
    }

    /// Makes a session of a new wire. The login goes on where its caller gives up, so that no
    /// verdict is lost.
    pub(crate) async fn start(self: Arc<Self>, wire: Wire) -> Result<Session, CqlError> {
        tokio::spawn(async move { self.start_up(wire).await }).await.map_err(unreadable)?
    }

    async fn start_up(&self, wire: Wire) -> Result<Session, CqlError> {
        let offered = wire.options().await?.options;
        let mut options = startup_options();
        if offered.get("COMPRESSION").is_some_and(|kinds| kinds.iter().any(|kind| kind == "lz4")) {
            options.insert("COMPRESSION".into(), "lz4".into());
        }
        let answer = wire.request(&Startup { options }).await?;
        if answer.opcode != ResponseOpcode::Ready {
            let body = answer.body_of(ResponseOpcode::Authenticate)?;
            self.authenticate(&wire, read_string(&mut &*body).map_err(unreadable)?).await?;
        }
        Ok(Session { wire, is_scylla: offered.keys().any(|name| name.starts_with("SCYLLA_")) })
    }

    async fn authenticate(&self, wire: &Wire, class: &str) -> Result<(), CqlError> {
        if !PLAIN.iter().any(|known| class.contains(known)) {
            let message = format!("quorate can't log in to {}, only with passwords", shown(class));
            return Err(error(CqlFault::Unauthorised, message, ""));
        }
        let Some(credentials) = &self.credentials else {
            let hint = "--cql-username NAME, or --cqlshrc FILE";
            return Err(error(CqlFault::Unauthorised, "the CQL port wants a login", hint));
        };
        let mut verdict = self.verdict.lock().await;
        match verdict.clone() {
            None => match judged(wire, credentials).await {
                Ok(judged) => verdict.insert(judged).clone(),
                // A directory that answers late may count each of these as a wrong password.
                Err(error) if error.fault != CqlFault::Refused => {
                    if self.unanswered.fetch_add(1, Ordering::Relaxed) + 1 == UNANSWERED {
                        let message =
                            format!("{UNANSWERED} CQL logins got no answer, and no more are tried");
                        let fault = CqlFault::Unauthorised;
                        *verdict = Some(Err(CqlError { fault, message, ..error.clone() }));
                    }
                    Err(error)
                }
                Err(error) => Err(error),
            },
            Some(Err(refused)) => Err(refused),
            Some(Ok(())) => {
                drop(verdict);
                let judged = judged(wire, credentials).await?;
                if judged.is_err() {
                    *self.verdict.lock().await = Some(judged.clone());
                }
                judged
            }
        }
    }
}

/// The node's verdict on the password; the outer error: the node gave none. The node's own words
/// aren't passed on, since they may repeat the password.
async fn judged(wire: &Wire, credentials: &Credentials) -> Result<Result<(), CqlError>, CqlError> {
    let Credentials { user, password } = credentials;
    let plain = [b"\0", user.as_bytes(), b"\0", password.expose()].concat();
    let mut request = AuthResponse { response: Some(plain) };
    let answer = wire.request(&request).await;
    request.response.zeroize();
    let answer = answer?;
    let is_unjudged = |text: &str| UNJUDGED.iter().any(|words| text.starts_with(words));
    match answer.refusal() {
        None if answer.opcode == ResponseOpcode::AuthSuccess => Ok(Ok(())),
        Some((code, text)) if code != BAD_CREDENTIALS || is_unjudged(text) => {
            let message = format!("the node can't check a CQL login now (error {code:#06x})");
            Err(error(CqlFault::Refused, message, "are the replicas of system_auth up?"))
        }
        _ => {
            let message = format!("the CQL login of {user} was refused, and isn't tried again");
            Ok(Err(error(CqlFault::Unauthorised, message, "are role and password right?")))
        }
    }
}
