//! Tells the writes of clients from read repairs, which replicas also count as writes.
//!
//! The two counts need not be equal: Cassandra does not count speculative read repairs, and the
//! nodes are not read at one moment. From 4.0 on, coordinators count the writes of their clients.
use crate::table_metrics::{CLIENT_WRITES, Counts, has_client_writes, read_over_jmx, total};
use quorate_lifecycle::{
    Line, Release,
    beans::{BeanReader, STORAGE_PROXY},
};
use quorate_sdk::{Host, Node};

/// For all tables and for those with counters: the writes with the read repairs, and the two kinds
/// of [`CLIENT_WRITES`] if they are known.
pub(crate) type NodeWrites = ([Counts; 2], Option<[Counts; 2]>);

/// Returns the node's [`CLIENT_WRITES`] to each table; `None` if a client could bypass them.
pub(crate) fn read(node: &Node<impl Host>, tables: &[String]) -> Option<Vec<Counts>> {
    // Later releases also have transactions.
    Release::of(node.facts()).ok().filter(|release| release.line() <= Line(5, 0))?;
    let counts = read_over_jmx(node, &node.facts().key, CLIENT_WRITES, tables)?;
    // A node without tokens is no target, but can coordinate writes.
    let endpoints = BeanReader::own(node).endpoint_count()?;
    (endpoints <= u64::from(node.context().target_count)).then_some(counts)
}

/// Waits until each write that has begun is counted, which happens at its end. Returns `None` if
/// the timeouts are unknown.
pub(crate) fn wait_until_counted(node: &Node<impl Host>) -> Option<()> {
    let names = ["WriteRpcTimeout", "CounterWriteRpcTimeout"];
    let [plain, counter] = BeanReader::own(node).attributes(STORAGE_PROXY, names)?;
    node.progress("waiting for writes that may still run");
    node.sleep_ms(plain.as_u64()?.saturating_add(counter.as_u64()?));
    Some(())
}

/// Describes the harm, from the growth of the counts on all nodes; `None` if no client has written.
pub(crate) fn describe(growths: &[NodeWrites]) -> Option<&'static str> {
    let of_clients: Option<Vec<[Counts; 2]>> = growths.iter().map(|node| node.1).collect();
    let [any, counters] = [0, 1].map(|at| {
        let [writes, read_repairs] = total(growths.iter().map(|node| node.0[at]));
        match &of_clients {
            Some(nodes) if writes > 0 && read_repairs > 0 => {
                nodes.iter().any(|node| node[at] != [0; 2])
            }
            _ => has_client_writes([writes, read_repairs]),
        }
    });
    let is_certain = growths.iter().any(|node| node.1.is_some_and(|[all, _]| all != [0; 2]));
    (any || counters).then_some(match (counters, is_certain) {
        (true, true) => {
            "counters were written during the roll-back, and may have lost their restored value. \
             No repair corrects that"
        }
        (false, true) => {
            "writes arrived during the roll-back. Each write is lost, or hides the restored row"
        }
        (true, false) => {
            "counters were written or repaired by reads during the roll-back, and quorate cannot \
             tell which. If all clients only read, ignore this. Otherwise counters may have lost \
             their restored value, and no repair corrects that"
        }
        (false, false) => {
            "writes or read repairs arrived during the roll-back, and quorate cannot tell which. \
             If all clients only read, ignore this. Otherwise each write is lost, or hides the \
             restored row"
        }
    })
}

#[cfg(test)]
mod tests {
    use super::describe;

    #[test]
    fn only_a_counted_client_is_said_to_have_written() {
        for counters in [[0, 0], [1, 0]] {
            let counts = [[1, 0], counters];
            let has_doubt = [None, Some([[0; 2]; 2]), Some(counts)].map(|of_clients| {
                describe(&[(counts, of_clients)]).unwrap().contains("If all clients only read")
            });
            assert_eq!(has_doubt, [true, true, false]);
        }
    }

    #[test]
    fn writes_counters_and_read_repairs_are_told_apart() {
        let harm = |all, counters| {
            describe(&[([[0, 5], [0, 2]], None), ([[all, 0], [counters, 0]], None)])
        };
        assert_eq!([harm(0, 0), harm(5, 2)], [None; 2]);
        assert!(harm(6, 2).unwrap().starts_with("writes"));
        assert!(harm(6, 3).unwrap().starts_with("counters"));
    }

    #[test]
    fn counts_of_clients_decide_if_all_nodes_have_them() {
        for (counts, of_clients, is_reported) in [
            ([7, 5], Some([0, 0]), false),
            ([4, 5], Some([0, 0]), false),
            ([5, 5], Some([1, 0]), true),
            ([7, 5], Some([0, 1]), true),
            ([7, 0], Some([0, 0]), true),
            ([7, 5], None, true),
        ] {
            let other = ([[0; 2]; 2], of_clients.map(|all| [all, [0; 2]]));
            let harm = describe(&[([counts, [0; 2]], Some([[0; 2]; 2])), other]);
            assert_eq!(harm.is_some(), is_reported, "{counts:?} {of_clients:?}");
        }
    }
}
