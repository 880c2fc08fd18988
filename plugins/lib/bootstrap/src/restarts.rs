//! Restarts of Cassandra in the middle of its join, by a supervisor or by hand.
//!
//! A node gets no writes while it is down. Before 5.0, its next process skips the ranges that the
//! earlier one has finished, unless it has [`RESET_OPTION`]. 5.0 refuses to go on by default.
use crate::{
    installation::{ENV_FILE, Installation, edit_file},
    join_history::JoinHistory,
    member_views::{self, JoinTimes},
    scripts::{BootstrapHost, probe},
    watch::{DEFAULT_RING_DELAY_MS, LogEvents},
};
use quorate_confedit::env;
use quorate_lifecycle::Paths;
use quorate_sdk::{Args, Failure, Node, NodeFacts};

/// Makes every start stream all ranges. Before 5.0, `nodetool bootstrap resume` still works.
const RESET_OPTION: &str = "-Dcassandra.reset_bootstrap_progress=true";
/// The time in which an empty node begins to gossip. A second process takes longer, because the
/// first waits for two ring delays before it streams.
const FIRST_GOSSIP_S: u64 = 90;

impl JoinHistory {
    /// Reads the events since the node was started empty, at this position of its log.
    pub(crate) fn read(
        node: &Node<impl BootstrapHost>,
        args: &Args,
        nodes: &[NodeFacts],
        paths: &Paths,
        position: &str,
    ) -> Result<Self, Failure> {
        let log = LogEvents::read(node, paths, Some(position))?;
        let started_s = position.split(':').nth(2).and_then(|time| time.parse::<u64>().ok());
        let ask_members = |streams_s, if_unknown| {
            let times = JoinTimes { started_s: started_s.unwrap_or(0), streams_s };
            member_views::read(node, args, nodes, times, if_unknown)
        };
        let own = match log.repeated_bootstrap() {
            Some("reset") => Self::StreamedAgain,
            Some(_) => return Ok(Self::MayHaveSkipped),
            None if log.starts() > 0 => Self::Uninterrupted,
            // The log is elsewhere, or has lost the start. Both times are from the node's clock.
            None => {
                let generation = node.refresh()?.live.and_then(|live| live.generation);
                return Ok(match started_s.zip(generation) {
                    Some((start, gossip)) if gossip <= start + FIRST_GOSSIP_S => {
                        ask_members(gossip + DEFAULT_RING_DELAY_MS / 1000, Self::Uninterrupted)
                    }
                    _ => Self::MayHaveSkipped,
                });
            }
        };
        let was_interrupted = log.has_gossip_gap() || own != Self::Uninterrupted;
        let Some(stamp) = log.streams_stamp().filter(|_| was_interrupted) else { return Ok(own) };
        let time = probe(node, &["time", paths.log.as_deref().unwrap_or_default(), stamp])?;
        let unknown = if log.has_gossip_gap() { Self::MayBeDropped } else { own };
        Ok(own.max(time.number("seconds").map_or(unknown, |seconds| ask_members(seconds, unknown))))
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
        LiveFacts,
        testing::{Reply, Scripted, args, facts, printed},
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
            let history = JoinHistory::read(&node, &args([]), &[], &paths, "0:0:1000");
            assert_eq!(history, Ok(expected), "{log}");
        }
    }

    #[test]
    fn members_are_asked_only_after_an_interruption() {
        let nodes = quorate_membership::testing::ring(&["UN", "UN", "--"]);
        for (log, view, expected) in [
            ("gaps 0", "dropped", Uninterrupted),
            ("gaps 1", "whole", Uninterrupted),
            ("gaps 1", "late", KnownLate),
            ("gaps 1", "", MayBeDropped),
            ("gaps 1", "dropped", Dropped),
            ("repeated reset", "whole", StreamedAgain),
            ("repeated reset", "dropped", Dropped),
        ] {
            let (log, view) = (format!("starts 1\nstreams T\n{log}"), format!("view {view}"));
            let host = Scripted::new([
                ("script [] paths /c stopped", printed("conf /c\nyaml /c/y\nlog /l")),
                ("peer-script n1 [] log /l 0:0:1000", printed(&log)),
                ("peer-script n1 [] time /l T", printed("seconds 1060")),
                ("peer-script n2 [] paths", printed("conf /c\nyaml /c/y\nlog /m")),
                ("peer-script n2 [] gossip /m 192.0.2.1 1000 1060", printed(&view)),
            ]);
            let node = host.node("UN");
            let paths = Paths::find_stopped(&node, Some("/c")).unwrap();
            let history = JoinHistory::read(&node, &args([]), &nodes, &paths, "0:0:1000");
            assert_eq!(history, Ok(expected), "{log} {view}");
        }
    }
}
