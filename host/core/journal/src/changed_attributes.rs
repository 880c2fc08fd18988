//! Follows the JMX attributes that a job has set, with the values from before the job.
use crate::{
    AttributeWrite, CallAnswer, CallRequest, JmxAnswer, attribute_write::plain_text,
    result_notes::ChangeState,
};
use quorate_ring::NodeId;
use std::collections::BTreeMap;

/// The attributes that each node has changed, by their bean and name. They outlast retries.
#[derive(Clone, Debug, Default)]
pub struct ChangedAttributes(BTreeMap<NodeId, BTreeMap<(String, String), ChangedAttribute>>);

/// An attribute that a job has set, or may have set.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangedAttribute {
    /// The latest write.
    pub write: AttributeWrite,
    /// The value before the first write, as JSON.
    pub before: String,
    /// The state after the writes that have an answer.
    state: ChangeState,
    /// A write may have been sent, and has no answer yet.
    has_open_write: bool,
}

impl ChangedAttribute {
    /// Returns `false` if the attribute only may have another value than before the job.
    pub fn is_certain(&self) -> bool {
        self.state == ChangeState::Made
    }

    /// Returns the old value as an operator would type it.
    pub fn before_text(&self) -> String {
        plain_text(&self.before)
    }
}

impl ChangedAttributes {
    /// Adds a journalled call of a node's run.
    pub(crate) fn apply(&mut self, node: NodeId, request: &CallRequest, answer: &CallAnswer) {
        let (CallRequest::Jmx(call) | CallRequest::JmxIntent(call)) = request else { return };
        let Some(write) = call.request.write() else { return };
        let key = (write.bean.clone(), write.attribute.clone());
        let attributes = self.0.entry(node).or_default();
        if let CallAnswer::WriteIntent(before) = answer {
            let changed = attributes.entry(key).or_insert_with(|| ChangedAttribute {
                write: write.clone(),
                before: before.clone(),
                state: ChangeState::Absent,
                has_open_write: false,
            });
            // An attempt that timed out has left its write without an answer.
            if changed.has_open_write {
                changed.state = changed.state.max(ChangeState::Possible);
            }
            (changed.write, changed.has_open_write) = (write.clone(), true);
            return;
        }
        let Some(changed) = attributes.get_mut(&key) else { return };
        if let CallAnswer::Jmx(Ok(JmxAnswer::Written { after, .. })) = answer {
            let is_back = *after == changed.before;
            changed.state = if is_back { ChangeState::Absent } else { ChangeState::Made };
        } else if matches!(answer, CallAnswer::Jmx(Err(error)) if error.is_lost()) {
            changed.state = changed.state.max(ChangeState::Possible);
        }
        changed.has_open_write = false;
        if changed.state == ChangeState::Absent {
            attributes.remove(&key);
        }
    }

    /// Returns each node with a change, and its attributes.
    pub fn by_node(&self) -> impl Iterator<Item = (NodeId, Vec<&ChangedAttribute>)> {
        let changed = self.0.iter().filter(|(_, attributes)| !attributes.is_empty());
        changed.map(|(node, attributes)| (*node, attributes.values().collect()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{CallError, JmxCall, JmxRequest};

    #[test]
    fn keeps_the_first_old_value_of_each_possible_change() {
        let bean = "org.apache.cassandra.db:type=A".into();
        let write = AttributeWrite { bean, attribute: "Size".into(), json: "2".into() };
        let request = CallRequest::Jmx(JmxCall::new(JmxRequest::Set(write), "").unwrap());
        let intent = |before: &str| CallAnswer::WriteIntent(before.into());
        let done = |after: &str| {
            CallAnswer::Jmx(Ok(JmxAnswer::Written { before: String::new(), after: after.into() }))
        };
        let lost = || CallAnswer::Jmx(Err(CallError::Lost(String::new())));
        let refused = || CallAnswer::Jmx(Err(CallError::Invalid(String::new())));
        for (answers, is_certain) in [
            (vec![refused()], None),
            (vec![intent("1")], Some(false)),
            (vec![intent("1"), refused()], None),
            (vec![intent("1"), done("2")], Some(true)),
            (vec![intent("1"), lost(), refused()], Some(false)),
            (vec![intent("1"), intent("2"), refused()], Some(false)),
            (vec![intent("1"), lost(), intent("2"), done("2")], Some(true)),
            (vec![intent("1"), done("2"), intent("2"), refused()], Some(true)),
            (vec![intent("1"), done("2"), intent("2"), done("1")], None),
        ] {
            let mut changes = ChangedAttributes::default();
            answers.iter().for_each(|answer| changes.apply(NodeId(0), &request, answer));
            let found =
                changes.by_node().next().map(|(_, all)| (&*all[0].before, all[0].is_certain()));
            assert_eq!(found, is_certain.map(|is_certain| ("1", is_certain)), "{answers:?}");
        }
    }
}
