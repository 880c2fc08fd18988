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
/// Older checks prove nothing. After a crash, a replay gets the answers from before it.
const MAX_CHECK_AGE_MS: u64 = 300_000;

/// Returns the pool of each repair that a node coordinates; `None` if that cannot be read.
fn pools(reader: BeanReader<'_>) -> Option<Vec<String>> {
    let names = reader.names(beans::THREAD_POOLS).filter(|names| !names.is_empty())?;
    let pools = names.iter().filter_map(|name| bean_property(name, "scope"));
    Some(pools.filter(|pool| pool.starts_with("Repair#")).map(String::from).collect())
}

fn refusal(why: impl Into<String>) -> Failure {
    Failure::new("refused", why.into())
}

/// Returns the pool that the first line of nodetool's output names.
fn named_pool(output: &str) -> Option<String> {
    let (_, rest) = output.split_once("Starting repair command #")?;
    rest.split_once([' ', ',']).map(|(number, _)| format!("Repair#{number}"))
}

/// The repair of a segment that has run out of time, known by the number in its pool's name.
pub(crate) struct OwnRepair(String);

impl OwnRepair {
    /// Finds the only repair that the node coordinates, if nodetool has printed its number.
    /// nodetool can also hang before or after its repair. `output` is what it printed.
    pub(crate) fn find(node: &Node<impl Host>, output: &str) -> Result<Self, Failure> {
        let named = named_pool(output);
        match pools(BeanReader::own(node)).as_deref() {
            Some([only]) if named.as_ref() == Some(only) => Ok(Self(only.clone())),
            Some([_]) if named.is_none() => {
                Err(refusal("nodetool's output does not show which repair it began"))
            }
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
        let terminate = |checked_ms: u64| {
            match pools(BeanReader::own(node)).as_deref() {
                Some([only]) if *only == self.0 => {}
                Some([]) => return Ok(()),
                _ => return Err(refusal("another repair may run on this node")),
            }
            node.warn("ending the hung repair, since no other repair runs on this node");
            check_age(host, checked_ms)?;
            match jmx.invoke(&JmxOperation::TerminateRepairs, &options).map_err(Failure::from) {
                // The caller's wait shows whether it has worked.
                Err(failure) if failure.code == "lost" => Ok(()),
                answer => answer.map(drop),
            }
        };
        let counted_ms = host.now_ms();
        if jmx.invoke(&JmxOperation::CountRepairs, &options).is_ok_and(|count| count == 1) {
            return terminate(counted_ms);
        }
        // Old versions have no count, and replicas keep counting repairs that have failed. Then no
        // other node may coordinate a repair. The claim lets the job's own segments finish.
        let members = Vec::from_iter(host.topology()?.nodes.into_iter().filter(nodes::is_member));
        if has_claims {
            let nodes = members.iter().map(|member| member.key.clone()).collect();
            host.claim(&Claim { nodes, gates: Vec::new(), patience_ms: 0 })?;
        }
        let asked_ms = host.now_ms();
        let mut others = members.iter().filter(|member| member.key != node.facts().key);
        let result =
            others.try_for_each(|peer| check_idle(node, peer)).and_then(|()| terminate(asked_ms));
        if has_claims {
            host.release(0)?;
        }
        result
    }
}

/// This must be the last call before the change, so that a replay ends before it reads the clock.
pub(crate) fn check_age(host: &impl Host, checked_ms: u64) -> Result<(), Failure> {
    if host.now_ms().abs_diff(checked_ms) > MAX_CHECK_AGE_MS {
        return Err(refusal("the check for other repairs was interrupted or took too long"));
    }
    Ok(())
}

fn check_idle(node: &Node<impl Host>, peer: &NodeFacts) -> Result<(), Failure> {
    match pools(BeanReader::peer(node, &peer.key)).as_deref() {
        Some([]) => Ok(()),
        Some(_) => Err(refusal(format!("another repair runs on {}", peer.key))),
        None => Err(refusal(format!("another repair may run on {}", peer.key))),
    }
}
