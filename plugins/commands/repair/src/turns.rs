//! Repairs segments, each while the run has the claim on its replicas.
use crate::{
    options::{NO_REPAIR, Pace, Scope},
    segments::{Extent, Segment},
};
use quorate_sdk::{
    Claim, Claimed, Condition, Failure, Host, Node, Nodetool, Outcome, Replicas, Tunables,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
};

/// Failures after which a segment is given up.
const TRIES: u32 = 3;
/// How often a segment that takes too long is halved.
const HALVINGS: u32 = 3;
/// Segments that fail in a row before their keyspace is given up: the cause isn't in a range then.
const IN_A_ROW: u32 = 3;
/// The least pause after a failure, so that one short fault doesn't use up all tries.
const REST_AFTER_FAILURE_MS: u64 = 5000;
/// With more segments, the wait for each turn isn't told: a run may log 10,000 lines, and a phrase
/// of progress counts whenever its text or its percentage changes.
const TOLD_TURNS: u64 = 1000;

/// What became of a segment, with the reason.
enum End {
    Repaired,
    /// Nothing was started: a replica is down.
    Skipped(String),
    /// Nothing was started: another repair may use a replica.
    Blocked(String),
    TooSlow(String),
    Failed(String),
}

/// How far the segments of one keyspace have come.
struct Tally<'a> {
    all: &'a [Segment],
    /// What the next pass tries: all segments at first, then the skipped ones.
    open: Vec<&'a Segment>,
    repaired: usize,
    failed_in_a_row: u32,
    /// Why the last segment was given up.
    reason: Option<String>,
}

impl<'a> Tally<'a> {
    fn new(all: &'a [Segment]) -> Self {
        Self { all, open: all.iter().collect(), repaired: 0, failed_in_a_row: 0, reason: None }
    }

    fn left(&self) -> Option<String> {
        let (all, name, why) = (self.all.len(), &self.all[0].keyspace, self.reason.as_ref()?);
        Some(format!("{} of {all} segments of {name} aren't repaired: {why}", all - self.repaired))
    }
}

struct Turns<'a, H> {
    node: &'a Node<H>,
    scope: &'a Scope,
    /// Segments that have ended, and all.
    done: u64,
    total: u64,
    /// What was warned of already, which would else be said at each segment.
    said: BTreeSet<String>,
    /// Per set of replicas, why another repair blocks the set in this pass; `None` if none does.
    blocked: BTreeMap<Rc<[String]>, Option<String>>,
    /// Another repair has outlasted `--max-wait`. From then on, segments are postponed at once.
    has_been_blocked: bool,
    /// Another repair has outlasted `--hung-after` too. From then on, none is waited for.
    has_given_up_waiting: bool,
}

/// Repairs what can be repaired, and fails at the end where something is left.
pub(crate) fn repair_all<H: Host + Nodetool + Replicas + Tunables>(
    node: &Node<H>,
    scope: &Scope,
    segments: &[Segment],
) -> Result<Outcome, Failure> {
    if segments.is_empty() {
        return Ok(Outcome::skipped("the node has no primary range with several replicas"));
    }
    let total = segments.len();
    let mut turns = Turns {
        node,
        scope,
        done: 0,
        total: total as u64,
        said: BTreeSet::new(),
        blocked: BTreeMap::new(),
        has_been_blocked: false,
        has_given_up_waiting: false,
    };
    let mut keyspaces: Vec<_> =
        segments.chunk_by(|a, b| a.keyspace == b.keyspace).map(Tally::new).collect();
    keyspaces.iter_mut().try_for_each(|tally| turns.pass(tally, false))?;
    if keyspaces.iter().any(|tally| !tally.open.is_empty()) {
        // Skipping takes no time, so both passes could else fall into one short outage.
        turns.progress("waiting to try the postponed segments again");
        node.sleep_ms(turns.pace()?.respite_ms());
        turns.blocked.clear();
        keyspaces.iter_mut().try_for_each(|tally| turns.pass(tally, true))?;
    }
    let left: Vec<_> = keyspaces.iter().filter_map(Tally::left).collect();
    if !left.is_empty() {
        return Err(Failure::new("incomplete", left.join("; ")));
    }
    let (total, keyspaces) = (counted(total, "segment"), counted(keyspaces.len(), "keyspace"));
    Ok(Outcome::done(format!("repaired {total} of {keyspaces}")))
}

/// Returns why another repair is in the claim's way, if one is.
fn other_repair(claimed: &Claimed) -> Option<String> {
    let unmet = claimed.unmet.iter().find(|unmet| unmet.gate == NO_REPAIR)?;
    Some(match unmet.value {
        Some(_) => format!("another repair runs on {}", unmet.node),
        None => format!("another repair may run on {}, which cannot be asked", unmet.node),
    })
}

fn counted(count: usize, what: &str) -> String {
    format!("{count} {what}{}", if count == 1 { "" } else { "s" })
}

impl<H: Host + Nodetool + Replicas + Tunables> Turns<'_, H> {
    /// Tries the open segments of one keyspace. Those that are skipped stay open for the last pass.
    fn pass(&mut self, tally: &mut Tally<'_>, is_last: bool) -> Result<(), Failure> {
        for segment in std::mem::take(&mut tally.open) {
            if tally.failed_in_a_row < IN_A_ROW {
                match self.segment_unless_blocked(segment, is_last)? {
                    End::Repaired => {
                        tally.repaired += 1;
                        tally.failed_in_a_row = 0;
                    }
                    End::Skipped(why) | End::Blocked(why) if is_last => tally.reason = Some(why),
                    End::Skipped(why) | End::Blocked(why) => {
                        self.warn_once(&why, &format!("segments are postponed: {why}"));
                        tally.open.push(segment);
                        continue;
                    }
                    End::TooSlow(why) | End::Failed(why) => {
                        tally.failed_in_a_row += 1;
                        tally.reason = Some(why);
                    }
                }
            }
            self.done += 1;
        }
        Ok(())
    }

    /// Repairs a segment, unless another repair blocks it. The last pass waits for that repair.
    fn segment_unless_blocked(&mut self, segment: &Segment, is_last: bool) -> Result<End, Failure> {
        loop {
            let why = match self.known_block(segment)? {
                Some(why) => why,
                None => match self.segment(segment, 0)? {
                    End::Blocked(why) => why,
                    end => return Ok(end),
                },
            };
            self.has_been_blocked = true;
            if !is_last || self.has_given_up_waiting {
                self.blocked.insert(segment.replicas.clone(), Some(why.clone()));
                return Ok(End::Blocked(why));
            }
            self.progress(&format!("waiting up to --hung-after: {why}"));
            let block = self.await_no_repair(segment, self.pace()?.hung_after_ms())?;
            self.has_given_up_waiting = block.is_some();
            self.blocked.insert(segment.replicas.clone(), block);
        }
    }

    /// Returns why another repair blocks the segment, without waiting for that repair.
    fn known_block(&mut self, segment: &Segment) -> Result<Option<String>, Failure> {
        if self.has_been_blocked && !self.blocked.contains_key(&segment.replicas) {
            let block = self.await_no_repair(segment, 0)?;
            self.blocked.insert(segment.replicas.clone(), block);
        }
        Ok(self.blocked.get(&segment.replicas).cloned().flatten())
    }

    /// Returns why another repair still blocks the segment after this time.
    fn await_no_repair(
        &self,
        segment: &Segment,
        patience_ms: u64,
    ) -> Result<Option<String>, Failure> {
        let (host, nodes) = (self.node.host(), segment.replicas.to_vec());
        let claimed = host.claim(&Claim { nodes, gates: vec![NO_REPAIR.into()], patience_ms })?;
        host.release(0)?;
        Ok(other_repair(&claimed))
    }

    fn segment(&mut self, segment: &Segment, halvings: u32) -> Result<End, Failure> {
        let (mut tries, mut is_doubled) = (1, halvings > 0);
        let too_slow = loop {
            match self.turn(segment, is_doubled)? {
                End::Failed(_) if tries < TRIES => tries += 1,
                End::TooSlow(_) if !is_doubled => is_doubled = true,
                end @ End::TooSlow(_) => break end,
                end => return Ok(end),
            }
        };
        let Some([first, second]) = segment.halves().filter(|_| halvings < HALVINGS) else {
            return Ok(too_slow);
        };
        match (self.segment(&first, halvings + 1)?, self.segment(&second, halvings + 1)?) {
            (End::Repaired, end) | (end, _) => Ok(end),
        }
    }

    /// One try, from the claim to its release. An error ends the run, and the claim with it.
    fn turn(&mut self, segment: &Segment, is_doubled: bool) -> Result<End, Failure> {
        let host = self.node.host();
        let (claimed, pace) = self.claim(segment)?;
        if let Some(end) = self.obstacle(&claimed)? {
            host.release(0)?;
            return Ok(end);
        }
        self.progress(&format!("repairing {}", segment.keyspace));
        let words = segment.words(self.scope, pace.words()?);
        let limit_ms =
            matches!(segment.extent, Extent::Subrange(_)).then(|| pace.limit_ms(is_doubled));
        let begun_ms = host.now_ms();
        let end = match quorate_lifecycle::repair(self.node, &words, limit_ms) {
            Ok(()) => End::Repaired,
            // The host knows of the timeout, and keeps other segments from these replicas while the
            // repair goes on. Without the claim, other nodes can postpone such segments.
            Err(failure) if failure.code == "timed-out" => {
                self.release(begun_ms, 0)?;
                return self.wait_out(failure);
            }
            Err(failure) => self.wait_out(failure)?,
        };
        let least_ms = if matches!(end, End::Failed(_)) { REST_AFTER_FAILURE_MS } else { 0 };
        self.release(begun_ms, least_ms)?;
        Ok(end)
    }

    /// Releases the claim, with the rest that the intensity asks for.
    fn release(&self, begun_ms: u64, min_rest_ms: u64) -> Result<(), Failure> {
        let host = self.node.host();
        let rest_ms = self.pace()?.rest_ms(host.now_ms().saturating_sub(begun_ms))?;
        Ok(host.release(rest_ms.max(min_rest_ms))?)
    }

    /// Claims the replicas; anew where a person has changed the gates during the wait.
    fn claim(&self, segment: &Segment) -> Result<(Claimed, Pace), Failure> {
        if self.total <= TOLD_TURNS || self.done == 0 {
            self.progress("waiting for its turn");
        }
        loop {
            let claim = self.pace()?.claim(&segment.replicas);
            let claimed = self.node.host().claim(&claim)?;
            let pace = self.pace()?;
            if pace.claim(&segment.replicas) == claim {
                return Ok((claimed, pace));
            }
            self.node.host().release(0)?;
        }
    }

    /// Why the segment mustn't run, if there is a reason.
    fn obstacle(&mut self, claimed: &Claimed) -> Result<Option<End>, Failure> {
        if !claimed.down.is_empty() {
            let why = format!("a replica is down ({})", claimed.down.join(", "));
            return Ok(Some(End::Skipped(why)));
        }
        if let Some(why) = other_repair(claimed) {
            return Ok(Some(End::Blocked(why)));
        }
        for unmet in &claimed.unmet {
            let count = unmet.value.map_or("an unknown number of".into(), |it| it.to_string());
            let what = format!("{} has {count} pending compactions after --max-wait", unmet.node);
            if self.scope.fail_when_busy {
                return Err(Failure::new("busy", what));
            }
            self.warn_once(&unmet.node, &format!("{what}: its segments run anyway"));
        }
        Ok(None)
    }

    /// Waits until the server's repair is over, which outlives its nodetool.
    fn wait_out(&self, failure: Failure) -> Result<End, Failure> {
        let end = match failure.code.as_str() {
            "timed-out" => End::TooSlow,
            "exit" | "lost" | "transport" => End::Failed,
            _ => return Err(failure),
        };
        if self.node.wait(Condition::Stopped {}, Some(0)).is_ok() {
            return Err(failure.because("Cassandra has stopped on this node"));
        }
        self.node.warn(&failure.message);
        self.progress("waiting until Cassandra's repair is over");
        let hung = "a repair seems to hang on this node, and a restart of the node would end it";
        self.node
            .wait(Condition::NoRepair {}, Some(self.pace()?.hung_after_ms()))
            .map_err(|error| if error.code == "timed-out" { error.because(hung) } else { error })?;
        Ok(end(failure.message))
    }

    fn pace(&self) -> Result<Pace, Failure> {
        Pace::checked(&self.node.tuned()?)
    }

    fn progress(&self, text: &str) {
        self.node.progress_of(text, self.done, self.total);
    }

    fn warn_once(&mut self, subject: &str, text: &str) {
        if self.said.insert(subject.into()) {
            self.node.warn(text);
        }
    }
}
