//! Tests with several nodes: a whole topology, and a script for each node.
use super::{Reply, Scripted, facts};
use crate::{
    CallError, Failure, Node, NodeFacts, NodeValue, Outcome, RunContext, RunStatus, Topology,
};
use quorate_contract::ResultBuffer;

/// Returns the facts of a node that is up, with the key `nNUMBER` and an address of its own.
pub fn member(number: u8, data_center: &str, rack: &str) -> NodeFacts {
    NodeFacts {
        key: format!("n{number}"),
        address: format!("192.0.2.{number}"),
        data_center: data_center.into(),
        rack: rack.into(),
        ..facts("UN")
    }
}

/// Returns the reply to `topology` that lists these nodes.
pub fn topology(nodes: impl IntoIterator<Item = NodeFacts>) -> Reply {
    Reply::Json(serde_json::json!({ "cluster": "test", "nodes": Vec::from_iter(nodes) }))
}

/// The targets of a job, each with the script of its own runs. Every host answers `topology` with
/// all of them, unless that call is next in its script.
#[derive(Clone, Debug)]
pub struct ScriptedCluster(Vec<(NodeFacts, Scripted)>);

impl ScriptedCluster {
    /// Creates a cluster of these nodes, in ring order.
    pub fn new(nodes: impl IntoIterator<Item = (NodeFacts, Scripted)>) -> Self {
        let nodes = Vec::from_iter(nodes);
        for (_, host) in &nodes {
            host.0.borrow_mut().members = nodes.iter().map(|(facts, _)| facts.clone()).collect();
        }
        Self(nodes)
    }

    /// Returns the node with this key, in the stage `main`.
    pub fn node(&self, key: &str) -> Node<Scripted> {
        self.node_in("main", key)
    }

    /// Returns the node with this key, in this stage.
    ///
    /// # Panics
    /// The cluster has no such node.
    pub fn node_in(&self, stage: &str, key: &str) -> Node<Scripted> {
        let index = self.0.iter().position(|(facts, _)| facts.key == key);
        let index = index.unwrap_or_else(|| panic!("the cluster has no node `{key}`"));
        let (facts, host) = &self.0[index];
        let context = RunContext {
            target_index: index as u32,
            target_count: self.0.len() as u32,
            ..host.node_in(stage, "UN").context().clone()
        };
        Node::new(host.clone(), facts.clone(), context)
    }

    /// Returns the node with this key, as the only one of a stage with `once`.
    pub fn only_node_in(&self, stage: &str, key: &str) -> Node<Scripted> {
        let node = self.node_in(stage, key);
        node.host().0.borrow_mut().result = ResultBuffer::new(1);
        let context = RunContext {
            target_index: 0,
            target_count: 1,
            left_out: self.0.len() as u32 - 1,
            targets: Some(node.targets()),
            ..node.context().clone()
        };
        Node::new(node.host().clone(), node.facts().clone(), context)
    }

    /// Runs a stage on every node, and returns the outcomes. Later stages can read its values.
    pub fn run_stage(
        &self,
        stage: &str,
        run: impl Fn(&Node<Scripted>) -> Result<Outcome, Failure>,
    ) -> Vec<Result<Outcome, Failure>> {
        let (mut outcomes, mut values) = (Vec::new(), Vec::new());
        for (facts, host) in &self.0 {
            host.0.borrow_mut().result = ResultBuffer::new(self.0.len() as u32);
            let outcome = run(&self.node_in(stage, &facts.key));
            let value = host.value().map(|value| value.to_string());
            let (status, value) = match outcome {
                Ok(Outcome::Done(_)) => (RunStatus::Done, value),
                Ok(Outcome::Skipped(_)) => (RunStatus::Skipped, value),
                Err(_) => (RunStatus::Failed, None),
            };
            values.push(NodeValue { node: facts.key.clone(), status, value });
            outcomes.push(outcome);
        }
        for (_, host) in &self.0 {
            host.0.borrow_mut().stage_values.insert(stage.into(), values.clone());
        }
        outcomes
    }

    /// Checks that every node has made all calls of its script.
    ///
    /// # Panics
    /// With the first node that has not, and its remaining calls.
    pub fn assert_finished(&self) {
        for (facts, host) in &self.0 {
            let left = Vec::from_iter(host.0.borrow().script.iter().map(|(call, _)| call.clone()));
            assert!(left.is_empty(), "{}: expected calls were not made: {left:?}", facts.key);
        }
    }
}

impl Scripted {
    pub(super) fn answer_topology(&self) -> Result<Topology, CallError> {
        let next = self.0.borrow().script.front().filter(|(call, _)| call == "topology").cloned();
        let members = self.0.borrow().members.clone();
        let nodes = match next {
            Some((_, Reply::Json(_))) => return self.document("topology"),
            None if !members.is_empty() => members,
            _ => vec![self.node_facts("topology")?],
        };
        Ok(Topology { cluster: "test".into(), nodes })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        Host,
        testing::{exit, ok},
    };

    fn cluster() -> ScriptedCluster {
        let grown = topology((1..=3).map(|number| member(number, "dc1", "r1")));
        let first = Scripted::new([("nodetool flush", ok()), ("topology", grown)]);
        let second = Scripted::new([("nodetool flush", exit(1, "disk full"))]);
        ScriptedCluster::new([(member(1, "dc1", "r1"), first), (member(2, "dc2", "r1"), second)])
    }

    #[test]
    fn nodes_share_the_topology_and_answer_separately() {
        let cluster = cluster();
        let (first, second) = (cluster.node("n1"), cluster.node("n2"));
        assert_eq!((second.context().target_index, second.context().target_count), (1, 2));
        assert_eq!(first.host().topology().unwrap().nodes[1], *second.facts());
        assert!(second.nodetool(["flush"]).check().is_err());
        assert!(first.nodetool(["flush"]).check().is_ok());
        assert_eq!(first.host().topology().unwrap().nodes.len(), 3);
        cluster.assert_finished();
    }

    #[test]
    fn later_stage_reads_the_values_of_successful_runs() {
        let cluster = cluster();
        cluster.run_stage("read", |node| {
            node.set_value(&7)?;
            node.nodetool(["flush"]).check().map(|_| Outcome::done(""))
        });
        let node = cluster.only_node_in("sum", "n1");
        assert_eq!(node.context().targets.as_deref().unwrap(), ["n1", "n2"]);
        assert_eq!(node.value_of::<u8>("read", "n1").unwrap().value, Some(7));
        let failed = &node.values::<u8>("read").unwrap()[1];
        assert_eq!((failed.status, failed.value), (RunStatus::Failed, None));
        assert_eq!(node.values::<String>("read").unwrap_err().code, "invalid");
    }

    #[test]
    #[should_panic(expected = "n1: expected calls were not made")]
    fn unfinished_script_names_its_node() {
        cluster().assert_finished();
    }
}
