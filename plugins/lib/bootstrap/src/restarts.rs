//! Restarts of Cassandra in the middle of its join, by a supervisor or by hand.
//!
//! A node gets no writes while it is down. Before 5.0, its next process skips the ranges that the
//! earlier one has finished, unless it has [`RESET_OPTION`]. 5.0 refuses to go on by default.
use crate::{
    installation::{ENV_FILE, Installation, edit_file},
    scripts::BootstrapHost,
    watch::LogEvents,
};
use quorate_confedit::env;
use quorate_lifecycle::Paths;
use quorate_sdk::{Failure, Node};

/// Makes every start stream all ranges. Before 5.0, `nodetool bootstrap resume` still works.
const RESET_OPTION: &str = "-Dcassandra.reset_bootstrap_progress=true";
/// The time in which an empty node begins to gossip. A second process takes longer, because the
/// first waits for two ring delays before it streams.
const FIRST_GOSSIP_S: u64 = 90;

/// The way in which a node that has joined got its data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum JoinHistory {
    /// One process streamed all ranges.
    Uninterrupted,
    /// A later process streamed all ranges again. Members may have ignored it at first, as they do
    /// with an address that they have just dropped.
    StreamedAgain,
    /// A later process may have skipped ranges, whose newer writes only the former replicas have.
    MayHaveSkipped,
}

impl JoinHistory {
    /// Reads the events since the node was started empty, at this position of its log.
    pub(crate) fn read(
        node: &Node<impl BootstrapHost>,
        paths: &Paths,
        position: &str,
    ) -> Result<Self, Failure> {
        let log = LogEvents::read(node, paths, Some(position))?;
        match log.repeated_bootstrap() {
            Some("reset") => return Ok(Self::StreamedAgain),
            Some(_) => return Ok(Self::MayHaveSkipped),
            None if log.starts() > 0 => return Ok(Self::Uninterrupted),
            None => {}
        }
        // The log is elsewhere, or has lost the start. Both times are from the node's clock.
        let started_s = position.split(':').nth(2).and_then(|time| time.parse::<u64>().ok());
        let generation = node.refresh()?.live.and_then(|live| live.generation);
        Ok(match started_s.zip(generation) {
            Some((start, gossip)) if gossip <= start + FIRST_GOSSIP_S => Self::Uninterrupted,
            _ => Self::MayHaveSkipped,
        })
    }
}

/// Returns the mark of the option's line. The job's id alone marks the replace flag.
pub(crate) fn reset_mark(job: &str) -> String {
    format!("{job}-streams")
}

/// Adds [`RESET_OPTION`] to cassandra-env.sh. Returns `false` if the node has no such file.
pub(crate) fn set_reset_option(
    node: &Node<impl BootstrapHost>,
    own: &Installation,
) -> Result<bool, Failure> {
    let (path, mark) = (own.conf_file(ENV_FILE), reset_mark(&node.context().job));
    if node.host().stat(&path)?.is_none() {
        return Ok(false);
    }
    edit_file(node, &path, &|text| env::mark(text, &mark, RESET_OPTION)).map(|()| true)
}

#[cfg(test)]
mod tests {
    use super::{JoinHistory::*, *};
    use quorate_sdk::{
        LiveFacts, NodeFacts,
        testing::{Reply, Scripted, facts, printed},
    };

    #[test]
    fn join_is_trusted_only_with_evidence() {
        for (log, generation, expected) in [
            ("starts 1", None, Uninterrupted),
            ("starts 2\nrepeated reset", None, StreamedAgain),
            ("starts 2\nrepeated resumed", None, MayHaveSkipped),
            ("", Some(1020), Uninterrupted),
            ("", Some(5000), MayHaveSkipped),
            ("", None, MayHaveSkipped),
        ] {
            let live = LiveFacts { generation, serving: None, mode: None, boot: None };
            let host = Scripted::new([
                ("script [] paths /c stopped", printed("conf /c\nyaml /c/y\nlog /l")),
                ("peer-script n1 [] log /l 0:0:1000", printed(log)),
                ("refresh n1", Reply::Node(NodeFacts { live: Some(live.into()), ..facts("UN") })),
            ]);
            let node = host.node("UN");
            let paths = Paths::find_stopped(&node, Some("/c")).unwrap();
            assert_eq!(JoinHistory::read(&node, &paths, "0:0:1000"), Ok(expected), "{log}");
        }
    }
}
