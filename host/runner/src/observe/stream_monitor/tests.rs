use super::*;
use quorate_fixtures::ClusterFixture;
use quorate_journal::{Record, StreamState};
use quorate_ports::ClusterErrorKind::{Starting, Stopped, Unreachable};
use quorate_ring::{
    Address,
    parse::{NetStats, StreamBytes, StreamOperation, StreamPlan, StreamSession},
};

const POLL_MS: u64 = 30_000;
/// Enough polls for a stall.
const LONG: u64 = DEFAULT_STALL_MS / POLL_MS + 5;

/// A run on node 0, with what its monitor has asked and journalled.
struct Run {
    survey: StreamSurvey,
    polls: u64,
    /// The run prints something between any two polls.
    prints: bool,
    /// The number of peers that the last poll asked.
    asked: usize,
    progress: String,
    states: Vec<StreamState>,
}

fn address(node: u32) -> Address {
    Address(std::net::Ipv4Addr::from(0x0a00_0000 + node).into())
}

fn idle() -> Answer {
    Ok(NetStats { mode: "NORMAL".into(), streams: Vec::new() })
}

fn listing(operation: StreamOperation, sessions: &[StreamSession]) -> Answer {
    let plan = StreamPlan { operation, plan: "p".into(), sessions: sessions.to_vec() };
    Ok(NetStats { mode: "NORMAL".into(), streams: vec![plan] })
}

fn to(peer: u32, done: u64) -> StreamSession {
    let sent = StreamBytes { done, total: 500 };
    StreamSession { peer: Some(address(peer)), sent, received: StreamBytes::default() }
}

fn from(peer: u32, done: u64) -> StreamSession {
    let StreamSession { peer, received, sent } = to(peer, done);
    StreamSession { peer, received: sent, sent: received }
}

impl Run {
    fn new(flow: Flow, nodes: usize) -> Self {
        let mut topology = ClusterFixture::new(&format!("dc1 r1 {nodes}")).topology();
        topology.nodes.iter_mut().zip(0..).for_each(|(node, index)| node.address = address(index));
        let peers = PeerRotation::new(neighbours(&topology, NodeId(0)), MAX_POLLED_PEERS);
        let survey =
            StreamSurvey::new(topology.into(), NodeId(0), flow, peers, 0, DEFAULT_STALL_MS);
        Self {
            survey,
            polls: 0,
            prints: true,
            asked: 0,
            progress: String::new(),
            states: Vec::new(),
        }
    }

    /// Polls `count` times. `answer` gets the node and the number of the poll.
    fn poll(&mut self, count: u64, answer: impl Fn(u32, u64) -> Answer) {
        for _ in 0..count {
            self.polls += 1;
            if let Some(node) = self.survey.own_node() {
                self.survey.add_own_answer(&answer(node.0, self.polls));
            }
            let peers = self.survey.next_peers(self.polls * POLL_MS);
            self.asked = peers.len();
            assert!(self.asked <= MAX_POLLED_PEERS);
            for peer in peers {
                self.survey.add_peer_answer(peer, &answer(peer.0, self.polls));
            }
            self.survey.add_output_bytes(self.prints.then_some(self.polls));
            for record in self.survey.finish_poll(self.polls * POLL_MS) {
                if let Record::Progress { text, .. } = record {
                    self.progress = text;
                } else if let Record::Streams { state, .. } = record {
                    self.states.push(state);
                }
            }
        }
    }

    #[track_caller]
    fn assert_one_stall(&self, part: &str) {
        let [StreamState::Active, StreamState::Stalled(text)] = &self.states[..] else {
            panic!("{:?}", self.states)
        };
        assert!(text.contains(part), "{text}");
    }
}

#[test]
fn silent_join_is_read_from_few_of_3000_peers() {
    let mut run = Run::new(Flow::Bootstrap, 3000);
    let joining = |node, done| match node {
        0 => Err(Starting),
        7 => listing(StreamOperation::Rebuild, &[to(8, 1)]),
        2000 | 2900 => listing(StreamOperation::Bootstrap, &[to(0, done)]),
        _ => idle(),
    };
    run.poll(100, joining);
    assert!(run.progress.ends_with("(on the nodes asked so far)"), "{}", run.progress);
    run.poll(150, joining);
    assert_eq!(run.progress, "streamed 500 B of 1000 B, about 2h05m left");
    assert_eq!((run.asked, &run.states[..]), (2, &[StreamState::Active][..]));
    run.poll(LONG, |node, _| if node == 2000 { Err(Unreachable) } else { joining(node, 500) });
    run.assert_one_stall("from 10.0.7.208 to 10.0.0.0; Cassandra does not answer on 10.0.7.208.");
    run.poll(1, |_, _| idle());
    assert_eq!((run.asked, run.states.last()), (0, Some(&StreamState::Idle)));
}

#[test]
fn frozen_node_stalls_before_its_first_byte() {
    for flow in [Flow::Bootstrap, Flow::Decommission, Flow::Rebuild, Flow::ExternalLoad] {
        let mut run = Run::new(flow, 4);
        run.poll(LONG, |node, _| if node == 0 { Err(Stopped) } else { idle() });
        assert_eq!(run.states, []);
        run.poll(LONG, |node, _| if node == 0 { Err(Unreachable) } else { idle() });
        run.assert_one_stall("does not answer on 10.0.0.0");
        run.poll(1, |_, _| idle());
        assert_eq!(run.progress, "the streams have ended");
    }
}

#[test]
fn both_ends_of_a_stream_count_once() {
    let (mut run, leave) = (Run::new(Flow::Decommission, 2), StreamOperation::Unbootstrap);
    run.poll(1, |_, _| listing(leave, &[to(1, 10)]));
    run.poll(
        1,
        |node, _| if node == 0 { Err(Unreachable) } else { listing(leave, &[from(0, 20)]) },
    );
    assert!(run.progress.starts_with("streamed 20 B of 500 B"), "{}", run.progress);
}

#[test]
fn node_that_lists_its_streams_is_asked_alone() {
    for (flow, operation, sessions, text) in [
        (Flow::Rebuild, StreamOperation::Rebuild, [from(1, 500), from(2, 9)], "2 to 10.0.0.0. "),
        (Flow::ExternalLoad, StreamOperation::BulkLoad, [to(1, 500), to(2, 9)], "0 to 10.0.0.2. "),
    ] {
        let mut run = Run::new(flow, 4);
        run.poll(LONG, |_, _| listing(operation, &sessions));
        run.assert_one_stall(&format!("streaming has not finished from 10.0.0.{text}"));
        assert_eq!(run.asked, 0);
    }
}

#[test]
fn removal_stalls_on_the_last_of_many_receivers() {
    let mut run = Run::new(Flow::Removal, 100);
    let stuck = listing(StreamOperation::RestoreReplicaCount, &[from(1, 9)]);
    run.poll(LONG + 5, |node, _| if node == 99 { stuck.clone() } else { idle() });
    run.assert_one_stall("from 10.0.0.1 to 10.0.0.99");
}

#[test]
fn loader_stalls_while_another_advances() {
    for loader in [0, 200] {
        let mut run = Run::new(Flow::ExternalLoad, 4);
        run.poll(LONG, |_, poll| listing(StreamOperation::BulkLoad, &[from(1, poll)]));
        assert_eq!(run.states, [], "the run may still download its files");
        let load = StreamOperation::BulkLoad;
        run.poll(LONG, |_, poll| listing(load, &[from(1, poll), from(loader, 9)]));
        run.assert_one_stall("to 10.0.0.2 and 1 more");
    }
}

#[test]
fn silent_run_without_a_session_stalls_once() {
    for flow in [Flow::Rebuild, Flow::ExternalLoad, Flow::InternalLoad] {
        let mut run = Run::new(flow, 100);
        run.poll(LONG, |_, _| idle());
        run.prints = false;
        run.poll(LONG / 2, |_, _| idle());
        assert_eq!(run.states, []);
        run.poll(2 * LONG, |_, _| idle());
        let [StreamState::Stalled(text)] = &run.states[..] else { panic!("{:?}", run.states) };
        assert!(text.contains("no node lists a stream"), "{text}");
        run.prints = true;
        run.poll(1, |_, _| idle());
        assert_eq!(run.states.last(), Some(&StreamState::Idle));
    }
}
