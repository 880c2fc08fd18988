//! Asks the job what a node has left and repairs that, until nothing is left. The answer changes
//! when the ring does.
use crate::{
    repairer::{OUTDATED, RunPart, SegmentRepairer, counted},
    segments::{self, KeyspaceWork},
    table_groups,
};
use quorate_sdk::{Failure, Host, Nodetool, Outcome, Remedy, Repairs, Replicas, Tunables};
use std::{collections::BTreeSet, rc::Rc};

/// Ends a run whose work never ends, for example because the ring keeps changing.
const MAX_ROUNDS: u32 = 50;

/// Repairs all that is left of `work`. `expire` is called after a wait so long that finished
/// segments may be too old.
pub(crate) fn repair_remaining<H: Host + Nodetool + Repairs + Replicas + Tunables>(
    mut repairer: SegmentRepairer<'_, H>,
    mut work: Vec<KeyspaceWork>,
    part: RunPart,
    expire: &dyn Fn(&mut [KeyspaceWork]),
) -> Result<Outcome, Failure> {
    let (node, scope, mut expire) = (repairer.node, repairer.scope, Some(expire));
    // Groups follow from sizes, which only a retry reads again.
    let mut is_regrouped = node.context().attempt > 1;
    for round in 0..MAX_ROUNDS {
        expire.take_if(|_| repairer.has_waited_long).into_iter().for_each(|it| it(&mut work));
        let (mut all, mut stranded, mut retry) = (Vec::new(), Vec::new(), BTreeSet::new());
        is_regrouped |= !repairer.dropped.is_empty();
        for work in &mut work {
            let keyspace = &work.query.keyspace;
            work.table_bytes
                .retain(|(table, _)| !repairer.dropped.contains(&format!("{keyspace}.{table}")));
            for (group, left) in table_groups::remaining(node.host(), work, is_regrouped)? {
                let ranges = group.participants.select(left.ranges);
                all.extend(segments::divide(&Rc::new(group), ranges));
                stranded.extend((!left.stranded.is_empty()).then(|| keyspace.clone()));
                retry.extend(left.retry);
            }
        }
        stranded.dedup();
        if all.is_empty() && !stranded.is_empty() {
            if !is_regrouped && work.iter().any(|work| !work.table_bytes.is_empty()) {
                // Another node may have repaired the moved ranges in other groups.
                is_regrouped = true;
                continue;
            }
            return Err(stranded_failure(&node.context().job, &stranded, &retry));
        }
        if all.is_empty() {
            return Ok(summary(&repairer.repaired, round > 0));
        }
        if all.len() > scope.max_segments as usize && all.iter().any(|one| one.work.is_group) {
            node.warn("the tables are not grouped by size, because that exceeds --max-segments");
            work.iter_mut().for_each(|work| work.table_bytes.clear());
            continue;
        }
        segments::check_count(all.len(), scope)?;
        match repairer.repair_all(&all, part) {
            Err(failure) if failure.code == OUTDATED => node.info(&failure.message),
            Err(failure) => return Err(failure),
            // The job would list the other work for ever.
            Ok(()) => work.retain(|work| work.participants.is_complete()),
        }
    }
    Err(Failure::new("incomplete", format!("ranges are still left after {MAX_ROUNDS} rounds")))
}

fn summary(repaired: &[String], had_work: bool) -> Outcome {
    let keyspaces = counted(BTreeSet::from_iter(repaired).len(), "keyspace");
    match repaired.len() {
        0 if had_work => Outcome::done("other replicas have repaired its ranges"),
        0 => Outcome::skipped("the node has no range left with more than one replica"),
        count => Outcome::done(format!("repaired {} in {keyspaces}", counted(count, "segment"))),
    }
}

fn stranded_failure(job: &str, keyspaces: &[String], retry: &BTreeSet<String>) -> Failure {
    let flags: String = retry.iter().map(|key| format!(" --retry {key}")).collect();
    let hint = match flags.is_empty() {
        true => "start a new job".into(),
        false => format!("run `quorate continue {job} --retry-failed{flags}`"),
    };
    let message = format!(
        "unrepaired ranges of {} have moved to nodes that have finished or are not in the job: \
         {hint}",
        keyspaces.join(", ")
    );
    let remedy = if retry.is_empty() { Remedy::NewJob } else { Remedy::Retry };
    Failure::new("incomplete", message).with_remedy(remedy)
}
