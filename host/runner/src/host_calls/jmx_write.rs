//! Sets one attribute: reads it, journals its old value, sends the new one, and reads it back.
use super::{
    call_error,
    jmx_errors::{bean_code, lost, node_error},
    peer_calls::PeerCalls,
};
use quorate_journal::{AttributeWrite, CallAnswer, CallRequest, ReadBack};
use quorate_ports::{BeanError, CallError, Invoked, Jmx, JmxAnswer, JmxCall, NodeHost};
use serde_json::Value;

/// One write on its node.
pub(super) struct WriteAttempt<'a> {
    pub(super) jmx: &'a dyn Jmx,
    pub(super) host: &'a NodeHost,
    pub(super) write: &'a AttributeWrite,
    pub(super) call: &'a JmxCall,
}

impl WriteAttempt<'_> {
    pub(super) async fn run(&self, peers: &PeerCalls) -> Result<JmxAnswer, CallError> {
        let before = self.current_value().await?;
        self.write.check_replaces(&before).map_err(|why| self.error("invalid", why))?;
        let intent = CallAnswer::WriteIntent(before.to_string());
        peers.journal(CallRequest::JmxIntent(self.call.clone()), intent).await?;
        peers.access.state.note_change();
        let sent = self.jmx.set_attribute(self.host, self.write).await;
        match sent.map_err(|error| node_error(self.host, error))? {
            Invoked::Returned(_) => self.read_back(before, None).await,
            Invoked::Lost(why) => self.read_back(before, Some(&why)).await,
            Invoked::Failed(BeanError::MissingAttribute) => {
                Err(self.error("no-attribute", "it can only be read"))
            }
            Invoked::Failed(error) => Err(self.error(bean_code(&error), error)),
        }
    }

    /// `silence` is the reason why the write has had no answer, if it has had none.
    pub(super) async fn read_back(
        &self,
        before: Value,
        silence: Option<&str>,
    ) -> Result<JmxAnswer, CallError> {
        let after = self.current_value().await.map_err(|error| match silence {
            Some(why) => lost(self.call, why),
            None => CallError::Lost(format!("cannot read back `{}`: {error}", self.call)),
        })?;
        match (self.write.judge(&before, &after), silence) {
            (ReadBack::Applied, _) | (ReadBack::OtherNumber | ReadBack::SameText, None) => {
                Ok(JmxAnswer::Written { before: before.to_string(), after: after.to_string() })
            }
            (ReadBack::OtherNumber | ReadBack::SameText | ReadBack::Unchanged, Some(why)) => {
                Err(lost(self.call, why))
            }
            (ReadBack::Unchanged, None) => {
                Err(self.error("not-applied", format!("Cassandra still shows {after}")))
            }
        }
    }

    async fn current_value(&self) -> Result<Value, CallError> {
        let asked = [(self.write.bean.clone(), self.write.attribute.clone())];
        let values = self.jmx.read_attributes(self.host, &asked).await;
        let value = values.map_err(|error| node_error(self.host, error))?.pop();
        let value = value.ok_or_else(|| self.error("jmx", "the node left it out of its answer"))?;
        value.map_err(|error| self.error(bean_code(&error), error))
    }

    fn error(&self, code: &str, why: impl std::fmt::Display) -> CallError {
        call_error(code, format!("cannot set {}: {why}", self.write.scope_entry()))
    }
}
