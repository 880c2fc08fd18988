//! Ends a hung repair on its coordinator, if that harms no other repair.
//!
//! `forceTerminateAllRepairSessions` fails the sessions that the node coordinates. It also makes
//! the node forget every repair in which it is a replica, and those then fail. So it is never sent
//! to the other replicas. Validations and streams that have begun run to their end.
use quorate_lifecycle::beans::{self, BeanReader};
use quorate_membership::nodes;
use quorate_sdk::{
    Claim, Failure, Host, JmxOperation, JmxOptions, Node, NodeFacts, Replicas, bean_property,
};

/// Cassandra 4.1 waits up to 30 seconds for each session.
const TIMEOUT_MS: u64 = 300_000;

/// Returns the pool of each repair that a node coordinates; `None` if that cannot be read.
fn pools(reader: BeanReader<'_>) -> Option<Vec<String>> {
    let names = reader.names(beans::THREAD_POOLS).filter(|names| !names.is_empty())?;
    let pools = names.iter().filter_map(|name| bean_property(name, "scope"));
    Some(pools.filter(|pool| pool.starts_with("Repair#")).map(String::from).collect())
}

fn refusal(why: impl Into<String>) -> Failure {
    Failure::new("refused", why.into())
}

/// Returns `false` if nodetool's output shows that it may have outlived its repair, so that `pool`
/// is another one's. The first line has the number, but a long output is cut at its start.
fn fits_output(pool: &str, output: &str) -> bool {
    let ends = ["Repair command #", "Repair completed", "Some repair failed", "discovered repair"];
    match output.split_once("Starting repair command #") {
        Some((_, rest)) => rest.split([' ', ',']).next() == pool.strip_prefix("Repair#"),
        None => !ends.iter().any(|end| output.contains(end)),
    }
}

/// The repair of a segment that has run out of time, known by the number in its pool's name.
pub(crate) struct OwnRepair(String);

impl OwnRepair {
    /// Finds the only repair that the node coordinates. That is the segment's only if nodetool has
    /// waited for it until just now. `output` is the end of what nodetool has printed.
    pub(crate) fn find(node: &Node<impl Host>, output: &str) -> Result<Self, Failure> {
        match pools(BeanReader::own(node)).as_deref() {
            Some([only]) if fits_output(only, output) => Ok(Self(only.clone())),
            Some([]) => Err(refusal("the node coordinates no repair")),
            Some(_) => Err(refusal("another repair runs on this node")),
            None => Err(refusal("quorate cannot read the node's repairs over JMX")),
        }
    }

    /// Asks Cassandra to end the repair. The run must hold no claim.
    pub(crate) fn end(
        &self,
        node: &Node<impl Host + Replicas>,
        has_claims: bool,
    ) -> Result<(), Failure> {
        let jmx = node.optional_jmx_change();
        let jmx = jmx.ok_or_else(|| refusal("this command may not end repairs"))?;
        let (host, options) = (node.host(), JmxOptions::default().with_timeout_ms(TIMEOUT_MS));
        let terminate = || {
            match pools(BeanReader::own(node)).as_deref() {
                Some([only]) if *only == self.0 => {}
                Some([]) => return Ok(()),
                _ => return Err(refusal("another repair may run on this node")),
            }
            node.warn("ending the hung repair, since no other repair runs on this node");
            match jmx.invoke(&JmxOperation::TerminateRepairs, &options).map_err(Failure::from) {
                // The caller's wait shows whether it has worked.
                Err(failure) if failure.code == "lost" => Ok(()),
                answer => answer.map(drop),
            }
        };
        if jmx.invoke(&JmxOperation::CountRepairs, &options).is_ok_and(|count| count == 1) {
            return terminate();
        }
        // Old versions have no count, and replicas keep counting repairs that have failed. Then no
        // other node may coordinate a repair. The claim lets the job's own segments finish.
        let members = Vec::from_iter(host.topology()?.nodes.into_iter().filter(nodes::is_member));
        if has_claims {
            let nodes = members.iter().map(|member| member.key.clone()).collect();
            host.claim(&Claim { nodes, gates: Vec::new(), patience_ms: 0 })?;
        }
        let mut others = members.iter().filter(|member| member.key != node.facts().key);
        let result = others.try_for_each(|peer| check_idle(node, peer)).and_then(|()| terminate());
        if has_claims {
            host.release(0)?;
        }
        result
    }
}

fn check_idle(node: &Node<impl Host>, peer: &NodeFacts) -> Result<(), Failure> {
    match pools(BeanReader::peer(node, &peer.key)).as_deref() {
        Some([]) => Ok(()),
        Some(_) => Err(refusal(format!("another repair runs on {}", peer.key))),
        None => Err(refusal(format!("another repair may run on {}", peer.key))),
    }
}
