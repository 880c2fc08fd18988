//! Asks the job what a node has left and repairs that, until nothing is left. The answer changes
//! when the ring does.
use crate::{
    repairer::{OUTDATED, RunPart, SegmentRepairer, counted},
    segments::{self, KeyspaceWork},
    table_facts::Tables,
    table_groups,
};
use quorate_sdk::{
    Failure, Host, Node, Nodetool, Outcome, RemainingRanges, Remedy, RepairQuery, Repairs,
    Replicas, Tunables,
};
use std::{cell::OnceCell, collections::BTreeSet, rc::Rc};

/// Ends a run whose work never ends, for example because the ring keeps changing.
const MAX_ROUNDS: u32 = 50;

type ListTables<'a> = &'a dyn Fn(Option<&String>) -> Tables;

/// Repairs all that is left of `work`. `expire` is called after a wait so long that finished
/// segments may be too old. `list_tables` gets the key of a member that it may ask, and is `None`
/// if no other node can repair this one's ranges in groups.
pub(crate) fn repair_remaining<H: Host + Nodetool + Repairs + Replicas + Tunables>(
    mut repairer: SegmentRepairer<'_, H>,
    mut work: Vec<KeyspaceWork>,
    part: RunPart,
    expire: &dyn Fn(&mut [KeyspaceWork]),
    list_tables: Option<ListTables<'_>>,
) -> Result<Outcome, Failure> {
    let (node, scope, mut expire) = (repairer.node, repairer.scope, Some(expire));
    let list_tables = list_tables.filter(|_| scope.segments.is_none() && !scope.whole);
    // Groups follow from sizes, which only a retry reads again.
    let mut is_regrouped = node.context().attempt > 1;
    for round in 0..MAX_ROUNDS {
        expire.take_if(|_| repairer.has_waited_long).into_iter().for_each(|it| it(&mut work));
        let (mut all, mut stranded) = (Vec::new(), Vec::new());
        is_regrouped |= !repairer.dropped.is_empty();
        for work in &mut work {
            let keyspace = &work.query.keyspace;
            work.table_bytes
                .retain(|(table, _)| !repairer.dropped.contains(&format!("{keyspace}.{table}")));
            for (group, left) in table_groups::remaining(node.host(), work, is_regrouped)? {
                if !left.stranded.is_empty() {
                    stranded.push((group.query.clone(), left.clone()));
                }
                let ranges = group.participants.select(left.ranges);
                all.extend(segments::divide(&Rc::new(group), ranges));
            }
        }
        if all.is_empty() {
            check_stranded(node, stranded, list_tables)?;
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

/// Fails if ranges that have moved away are not repaired. Another node may have repaired them in
/// groups of its own, which count only in a query for a single table.
fn check_stranded(
    node: &Node<impl Host + Repairs>,
    stranded: Vec<(RepairQuery, RemainingRanges)>,
    list_tables: Option<ListTables<'_>>,
) -> Result<(), Failure> {
    let (known, mut keyspaces, mut retry) =
        (OnceCell::<Tables>::new(), Vec::new(), BTreeSet::new());
    for (query, left) in stranded {
        let mut names = query.tables.clone();
        if let Some(list) = list_tables.filter(|_| names.is_empty()) {
            let replica = left.stranded.first().and_then(|range| range.replicas.first());
            match known.get_or_init(|| list(replica)) {
                Ok(tables) => {
                    let own = tables.iter().filter(|table| table.keyspace == query.keyspace);
                    names.extend(own.map(|table| table.name.clone()));
                }
                Err(why) => node.warn(&format!("cannot check each table's ranges: {why}")),
            }
        }
        if names.is_empty() || !is_each_repaired(node.host(), &query, names)? {
            keyspaces.push(query.keyspace);
            retry.extend(left.retry);
        }
    }
    if keyspaces.is_empty() {
        return Ok(());
    }
    keyspaces.dedup();
    Err(stranded_failure(&node.context().job, &keyspaces, &retry))
}

fn is_each_repaired(
    host: &impl Repairs,
    query: &RepairQuery,
    tables: Vec<String>,
) -> Result<bool, Failure> {
    for table in tables {
        let left = host.remaining(&RepairQuery { tables: vec![table], ..query.clone() })?;
        if !left.stranded.is_empty() || !left.ranges.is_empty() {
            return Ok(false);
        }
    }
    Ok(true)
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
