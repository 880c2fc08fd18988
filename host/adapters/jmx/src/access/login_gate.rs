//! Keeps a wrong password from being repeated, which could lock the account.
use super::failure::is_wrong_password;
use crate::rmi::{Endpoint, Session, SessionError};
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::{sync::Mutex, time::timeout};

#[derive(Default)]
enum PasswordState {
    /// Logins take turns until a node gives its verdict.
    #[default]
    Unproven,
    Accepted,
    /// Has the host and the address that refused it.
    Refused((String, String), SessionError),
}

#[derive(Default)]
struct Verdicts {
    password: PasswordState,
    /// The hosts and addresses that refused a password which others had accepted.
    refusals: BTreeMap<(String, String), SessionError>,
}

/// The nodes' verdicts on the password. A refusal after a success may be one node's fault or a
/// changed password, so the next login decides for all.
#[derive(Default)]
pub(super) struct LoginGate(Arc<Mutex<Verdicts>>);

impl LoginGate {
    /// Records that nodetool has worked with the same password. A refusal on that host then came
    /// from another JVM, and counts only for its address. A second refusal is final, because such
    /// JVMs may share an account.
    pub(super) fn note_nodetool_login(&self, host: &str) {
        // The lock is held for long only while the password is unproven.
        let Ok(mut verdicts) = self.0.try_lock() else { return };
        let Verdicts { password, refusals } = &mut *verdicts;
        if let PasswordState::Refused(place, refusal) = &*password
            && place.0 == host
            && refusals.is_empty()
        {
            refusals.insert(place.clone(), refusal.clone());
            *password = PasswordState::Unproven;
        }
    }

    pub(super) async fn open(
        &self,
        endpoint: Endpoint,
        limit: Duration,
    ) -> Result<Session, SessionError> {
        if endpoint.login.is_none() {
            return Session::open(endpoint, limit).await;
        }
        // A host that SSH cannot reach must not hold up the others.
        endpoint.dialer.reach(&endpoint.host).await.map_err(SessionError::Registry)?;
        let (shared, place) = (self.0.clone(), (endpoint.host.clone(), endpoint.address.clone()));
        let verdicts = timeout(limit, shared.clone().lock_owned()).await;
        let verdicts = verdicts.map_err(|_| SessionError::TimedOut)?;
        if let (PasswordState::Refused(_, refusal), _) | (_, Some(refusal)) =
            (&verdicts.password, verdicts.refusals.get(&place))
        {
            return Err(refusal.clone());
        }
        let turn = matches!(verdicts.password, PasswordState::Unproven).then_some(verdicts);
        // In a task of its own, the verdict is recorded even if the read is cancelled.
        let login = tokio::spawn(async move {
            let opened = Session::open(endpoint, limit).await;
            let refusal = opened.as_ref().err().filter(|error| is_wrong_password(error)).cloned();
            match (turn, refusal) {
                (Some(mut verdicts), Some(refusal)) => {
                    verdicts.password = PasswordState::Refused(place, refusal)
                }
                (Some(mut verdicts), None) if opened.is_ok() => {
                    verdicts.password = PasswordState::Accepted
                }
                (None, Some(refusal)) => {
                    let mut verdicts = shared.lock().await;
                    verdicts.refusals.insert(place, refusal);
                    if matches!(verdicts.password, PasswordState::Accepted) {
                        verdicts.password = PasswordState::Unproven;
                    }
                }
                (_, None) => {}
            }
            opened
        });
        login.await.unwrap_or(Err(SessionError::Closed))
    }
}
