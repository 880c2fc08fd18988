//! What the commands' actions do to the world, and the judge of each.
//!
//! The commands check nothing, so only the host keeps them from doing harm. An action that meets
//! an obstacle which is too new for the host's poll fails without an effect.
use super::{
    ring::{Kind, Ring, State},
    world::{GOSSIP_MS, World},
};
use quorate_oracle::Objection;
use std::collections::BTreeSet;

/// The exit statuses of the action `progress`. Other actions have only the first two.
pub const DONE: i32 = 0;
pub const FAILED: i32 = 1;
pub const UNDER_WAY: i32 = 2;
pub const NOT_BEGUN: i32 = 3;

/// The greatest age of the poll behind an action: that of a round, that of the run's admission,
/// and the action's way to the node.
const MAX_POLL_AGE_MS: u64 = 5_000 + 15_000 + 1_000;

impl World {
    /// Runs an action on a node, and returns its exit status.
    pub fn run_action(&mut self, node: usize, word: &str) -> i32 {
        let has_coordinator = matches!(self.request.kind, Kind::Remove | Kind::Assassinate);
        let subject = if has_coordinator { self.request.subjects[0] } else { node };
        match word {
            "check" => return DONE,
            "progress" => return self.progress(subject),
            _ => self.note(word, Some(node)),
        }
        let serves = self.ring.is_live(node) && self.ring.states[node] != State::Left;
        let needs_cassandra = has_coordinator || self.request.kind == Kind::Shrink;
        let is_allowed = match word {
            "begin" | "take-down" => (serves || !needs_cassandra) && self.judge_change(subject),
            "cleanup" => self.judge(word, |ring| {
                let changing = ring.in_state(&[State::Joining, State::Leaving]);
                changing.into_iter().map(Objection::OtherChange).collect()
            }),
            _ => true,
        };
        if !is_allowed {
            return FAILED;
        }
        let had_quorum = self.rows.has_quorum(&self.ring);
        match word {
            "begin" => self.begin_change(subject),
            "take-down" | "abort" => self.stop(node),
            "stop" => {
                self.stop(node);
                self.rows.wipe(node);
            }
            "cleanup" => self.rows.clean_up(node),
            "repair" => {
                self.rows.unrepaired.remove(&node);
                self.rows.repair();
            }
            _ => panic!("unknown action {word}"),
        }
        self.publish();
        // A failed replacement has to be stopped, and is then a dead pending replica. So is a
        // second dead node that gets ranges.
        let is_unavoidable = word == "abort" || !self.request.also_dead.is_empty();
        if had_quorum && !is_unavoidable && !self.rows.has_quorum(&self.ring) {
            self.violations.push(format!("{}: {word} on {node} costs a quorum", self.now));
        }
        DONE
    }

    pub fn progress(&self, subject: usize) -> i32 {
        let departs = matches!(self.request.kind, Kind::Shrink | Kind::Remove | Kind::Assassinate);
        match self.ring.states[subject] {
            _ if self.is_under_way(subject) => UNDER_WAY,
            State::Left => DONE,
            State::Normal if !departs && self.begun.contains(&subject) => DONE,
            State::Normal | State::Outside => NOT_BEGUN,
            _ => FAILED,
        }
    }

    /// Records the objections that the host must have seen. Returns `false` if there are only
    /// others.
    fn judge(&mut self, what: &str, objections: impl Fn(&Ring) -> BTreeSet<Objection>) -> bool {
        let present = objections(&self.ring);
        if present.is_empty() {
            return true;
        }
        let polled_at = self.process_started_at.max(self.now - MAX_POLL_AGE_MS);
        let rings = self.rings_since(polled_at - GOSSIP_MS);
        let seen = rings.fold(present, |seen, ring| &seen & &objections(ring));
        match seen.is_empty() {
            true => self.note("race", None),
            false => self.violations.push(format!("{}: {what} despite {seen:?}", self.now)),
        }
        !seen.is_empty()
    }

    fn judge_change(&mut self, subject: usize) -> bool {
        let mut others = &BTreeSet::from_iter(self.ring.changing()) | &self.rows.unrepaired;
        others.remove(&subject);
        // The job needs no poll to know of its own changes.
        if !others.is_subset(&self.foreign) {
            self.violations.push(format!("{}: {subject} changes beside {others:?}", self.now));
        }
        let request = self.request.clone();
        self.judge("a change", |ring| ring.objections(&request, subject)) && others.is_empty()
    }

    fn begin_change(&mut self, subject: usize) {
        let is_first = self.begun.insert(subject);
        match self.request.kind {
            _ if self.is_under_way(subject) => {}
            Kind::Grow | Kind::Replace => {
                if let Some(dead) = self.request.dead {
                    self.ring.fixture.tokens[subject] = self.ring.fixture.tokens[dead].clone();
                }
                if !is_first {
                    self.note("new host id", Some(subject));
                }
                self.start_join(subject);
            }
            Kind::ReplaceInPlace | Kind::Rebuild => {
                self.rows.wipe(subject);
                self.rows.unrepaired.insert(subject);
                self.ring.running.insert(subject);
                self.start_streams(subject, State::Hibernating);
            }
            Kind::Shrink | Kind::Remove => self.start_streams(subject, State::Leaving),
            Kind::Assassinate => {
                // Nothing is streamed. The operator repairs at once.
                self.ring.states[subject] = State::Left;
                self.rows.place(&self.ring);
                self.rows.repair();
            }
        }
    }
}
