//! Follows the JMX attributes that a job has set, with the values from before the job.
use crate::{
    AttributeWrite, CallAnswer, CallRequest, JmxAnswer,
    attribute_write::{comparable_text, typed_text},
    result_notes::ChangeState,
};
use quorate_ring::NodeId;
use std::collections::BTreeMap;

/// The attributes that each node was to set, by their bean and name. They outlast retries.
#[derive(Clone, Debug, Default)]
pub struct ChangedAttributes {
    of_nodes: BTreeMap<NodeId, BTreeMap<(String, String), ChangedAttribute>>,
    /// The first text that Cassandra has shown for each old value, by its comparable form.
    old_texts: BTreeMap<String, String>,
}

/// An attribute for which a job has journalled a write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangedAttribute {
    /// The latest write.
    pub write: AttributeWrite,
    /// The value before the first write, as an operator would type it. Values that differ only in
    /// the order of their keys share the text of the first, so that they share one undo.
    pub before: String,
    /// The state after the writes that have an answer.
    state: ChangeState,
    /// A write may have been sent, and has no answer yet.
    has_open_write: bool,
}

impl ChangedAttribute {
    /// Returns `false` if the attribute is known to have its value from before the job.
    pub fn may_differ(&self) -> bool {
        self.has_open_write || self.state != ChangeState::Absent
    }

    /// Returns `true` if the attribute was read back with another value than before the job.
    pub fn is_certain(&self) -> bool {
        self.state == ChangeState::Made
    }
}

impl ChangedAttributes {
    /// Adds a journalled call of a node's run.
    pub(crate) fn apply(&mut self, node: NodeId, request: &CallRequest, answer: &CallAnswer) {
        let (CallRequest::Jmx(call) | CallRequest::JmxIntent(call)) = request else { return };
        let Some(write) = call.request.write() else { return };
        let key = (write.bean.clone(), write.attribute.clone());
        let attributes = self.of_nodes.entry(node).or_default();
        if let CallAnswer::WriteIntent(before) = answer {
            let text =
                self.old_texts.entry(comparable_text(before)).or_insert_with(|| typed_text(before));
            let changed = attributes.entry(key).or_insert_with(|| ChangedAttribute {
                write: write.clone(),
                before: text.clone(),
                state: ChangeState::Absent,
                has_open_write: false,
            });
            (changed.write, changed.has_open_write) = (write.clone(), true);
            return;
        }
        let Some(changed) = attributes.get_mut(&key) else { return };
        if let CallAnswer::Jmx(Ok(JmxAnswer::Written { after, .. })) = answer {
            let is_back = self.old_texts.get(&comparable_text(after)) == Some(&changed.before);
            changed.state = if is_back { ChangeState::Absent } else { ChangeState::Made };
        } else if matches!(answer, CallAnswer::Jmx(Err(error)) if error.is_lost()) {
            changed.state = changed.state.max(ChangeState::Possible);
        }
        changed.has_open_write = false;
    }

    /// Adds the start of a run. The open writes of the node's earlier runs get no answer any more.
    pub(crate) fn begin_run(&mut self, node: NodeId) {
        for changed in self.of_nodes.get_mut(&node).into_iter().flat_map(BTreeMap::values_mut) {
            if std::mem::take(&mut changed.has_open_write) {
                changed.state = changed.state.max(ChangeState::Possible);
            }
        }
    }

    /// Returns each node that may have a change, with all attributes that it was to set.
    pub fn by_node(&self) -> impl Iterator<Item = (NodeId, Vec<&ChangedAttribute>)> {
        let changed =
            self.of_nodes.iter().filter(|(_, all)| all.values().any(ChangedAttribute::may_differ));
        changed.map(|(node, attributes)| (*node, attributes.values().collect()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{CallError, JmxCall, JmxRequest};

    /// Stands for the start of another attempt.
    const NEW_RUN: CallAnswer = CallAnswer::Now(0);

    #[test]
    fn old_value_keeps_cassandras_text() {
        let json = |text: &str| serde_json::to_string(text).unwrap();
        let (first, sorted) = (r#"{"b": "2", "a": "1"}"#, r#"{"a":"1","b":"2"}"#);
        let bean = "org.apache.cassandra.db:type=A".into();
        let write = AttributeWrite { bean, attribute: "Options".into(), json: json("{}") };
        let request = CallRequest::Jmx(JmxCall::new(JmxRequest::Set(write), "{}").unwrap());
        let mut changes = ChangedAttributes::default();
        changes.apply(NodeId(0), &request, &CallAnswer::WriteIntent(json(first)));
        changes.apply(NodeId(1), &request, &CallAnswer::WriteIntent(json(sorted)));
        let texts = Vec::from_iter(changes.by_node().map(|(_, all)| all[0].before.clone()));
        assert_eq!(texts, [first; 2]);

        let back = JmxAnswer::Written { before: json(first), after: json(sorted) };
        changes.apply(NodeId(0), &request, &CallAnswer::Jmx(Ok(back)));
        assert_eq!(changes.by_node().count(), 1);
    }

    #[test]
    fn keeps_the_first_old_value_of_each_possible_change() {
        let bean = "org.apache.cassandra.db:type=A".into();
        let write = AttributeWrite { bean, attribute: "Size".into(), json: "2".into() };
        let request = CallRequest::Jmx(JmxCall::new(JmxRequest::Set(write), "{}").unwrap());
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
            (vec![intent("1"), NEW_RUN, refused()], Some(false)),
            (vec![intent("1"), NEW_RUN, intent("2"), refused()], Some(false)),
            (vec![intent("1"), lost(), intent("2"), done("2")], Some(true)),
            (vec![intent("1"), done("2"), intent("2"), refused()], Some(true)),
            (vec![intent("1"), done("2"), intent("2"), done("1")], None),
        ] {
            let mut changes = ChangedAttributes::default();
            for answer in &answers {
                match *answer == NEW_RUN {
                    true => changes.begin_run(NodeId(0)),
                    false => changes.apply(NodeId(0), &request, answer),
                }
            }
            let found =
                changes.by_node().next().map(|(_, all)| (&*all[0].before, all[0].is_certain()));
            assert_eq!(found, is_certain.map(|is_certain| ("1", is_certain)), "{answers:?}");
        }
    }
}
