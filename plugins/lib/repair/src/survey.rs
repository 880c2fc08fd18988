//! Decides for each keyspace which tables a run repairs, in how many segments, and which earlier
//! segments still count.
use crate::{
    options::RepairScope,
    segments::{DEFAULT_SEGMENTS, Division, KeyspaceWork, SMALL_KEYSPACES, count_replica_sets},
    table_facts::{Table, TableFacts},
    table_groups,
    tokens::{ring_share, total_width},
};
use quorate_lifecycle::TableChoice;
use quorate_membership::text;
use quorate_sdk::{
    Cql, Failure, Host, Keyspace, Node, Range, RepairQuery, Replicas, ResultNote, Script,
};

/// Cassandra's default, which is assumed without CQL.
const DEFAULT_GC_GRACE_SECONDS: u64 = 864_000;

/// Each incremental segment rewrites the SSTables that also hold other ranges, so few are better.
const MAX_INCREMENTAL_SEGMENTS: f64 = 16.0;

/// To repair so little data costs a node less than the JVM that would read its compactions.
pub(crate) const TINY_BYTES: f64 = (16 << 20) as f64;

/// The warning if only the sizes of whole keyspaces are known.
pub(crate) const UNGROUPED: &str = "cannot group the tables by size, so the repair takes longer";

/// Returns the work on all tables that the flags name, as far as it follows from the flags alone.
pub(crate) fn plain_work(keyspace: &str, ranges: &[Range], scope: &RepairScope) -> KeyspaceWork {
    let query = RepairQuery {
        keyspace: keyspace.into(),
        tables: scope.tables_of(keyspace),
        data_center: scope.in_dc.clone(),
        incremental: scope.incremental,
        ..RepairQuery::default()
    };
    let division = match scope.segments {
        _ if scope.whole => Division::Whole,
        _ if SMALL_KEYSPACES.contains(&keyspace) => Division::Count(1),
        count => Division::Count(count.unwrap_or(DEFAULT_SEGMENTS)),
    };
    let work = KeyspaceWork::new(query, division, total_width(ranges));
    let replica_sets = count_replica_sets(ranges).max(1) as f64;
    KeyspaceWork { ring_share: ring_share(ranges), replica_sets, ..work }
}

fn is_named(table: &Table, name: &str) -> bool {
    name == table.name
        || name.split_once('.') == Some((table.keyspace.as_str(), table.name.as_str()))
}

fn includes(work: &KeyspaceWork, table: &Table) -> bool {
    let RepairQuery { keyspace, tables, .. } = &work.query;
    table.keyspace == *keyspace && (tables.is_empty() || tables.contains(&table.name))
}

/// The inputs of one run.
pub(crate) struct Survey<'a, H> {
    node: &'a Node<H>,
    scope: &'a RepairScope,
    keyspaces: Vec<&'a Keyspace>,
    facts: TableFacts<'a, H>,
}

impl<'a, H: Host + Cql + Script + Replicas> Survey<'a, H> {
    pub(crate) fn new(
        node: &'a Node<H>,
        scope: &'a RepairScope,
        keyspaces: Vec<&'a Keyspace>,
    ) -> Self {
        Self { node, scope, keyspaces, facts: TableFacts::new(node, scope.incremental) }
    }

    /// Fails if `--table` or `--exclude-table` names no table of the selected keyspaces. One node
    /// checks `--table`, since without CQL that starts a JVM.
    pub(crate) fn check_table_names(&self) -> Result<(), Failure> {
        let is_selected =
            |table: &&Table| self.keyspaces.iter().any(|it| it.name == table.keyspace);
        let is_first = self.node.context().target_index == 0;
        if is_first && !self.scope.table.is_empty() {
            let all = self.facts.all()?.iter();
            let known =
                Vec::from_iter(all.map(|table| format!("{}.{}", table.keyspace, table.name)));
            self.scope.table.iter().try_for_each(|name| TableChoice::check_exists(name, &known))?;
        }
        for name in &self.scope.exclude_table {
            if !self.facts.all()?.iter().filter(is_selected).any(|table| is_named(table, name)) {
                let what =
                    format!("--exclude-table {name}: the selected keyspaces have no such table");
                return Err(Failure::usage(what));
            }
        }
        Ok(())
    }

    /// Returns the work of each keyspace that has a table to repair.
    pub(crate) fn work(&self) -> Result<Vec<KeyspaceWork>, Failure> {
        let (mut all, mut peers) = (Vec::new(), Vec::new());
        for keyspace in &self.keyspaces {
            let ranges = self.node.host().ranges(&keyspace.name)?;
            let others = ranges.first().into_iter().flat_map(|range| range.replicas.clone());
            let others: Vec<_> = others.filter(|key| *key != self.node.facts().key).collect();
            peers = std::cmp::max_by_key(others, peers, Vec::len);
            all.push(plain_work(&keyspace.name, &ranges, self.scope));
        }
        self.exclude_tables(&mut all)?;
        if self.scope.segments.is_none() && !self.scope.whole && !all.is_empty() {
            // With several data centers, these two are in different ones.
            let mut peers: Vec<_> = peers.first().into_iter().chain(peers.last()).collect();
            peers.dedup();
            self.divide_by_size(&mut all, &peers)?;
        }
        Ok(all)
    }

    /// Lists the keyspaces to repair, each with the size of its chosen tables on the run's node.
    pub(crate) fn describe(&self) -> Result<String, Failure> {
        let work_of = |keyspace: &&Keyspace| plain_work(&keyspace.name, &[], self.scope);
        let mut all = Vec::from_iter(self.keyspaces.iter().map(work_of));
        self.exclude_tables(&mut all)?;
        if all.is_empty() {
            return Ok("no table is left to repair".into());
        }
        let sizes = self.facts.sizes(&[], all.iter().all(|work| work.query.tables.is_empty()));
        if let Err(failure) = &sizes {
            self.node.warn(&format!("cannot read the size of the data: {}", failure.message));
        }
        let entry = |work: &KeyspaceWork| {
            let Ok(tables) = &sizes else { return work.query.keyspace.clone() };
            let own = tables.iter().filter(|table| includes(work, table));
            format!("{} {}", work.query.keyspace, text::bytes(own.map(|table| table.bytes).sum()))
        };
        Ok(Vec::from_iter(all.iter().map(entry)).join(", "))
    }

    fn exclude_tables(&self, all: &mut Vec<KeyspaceWork>) -> Result<(), Failure> {
        let (names, skips_twcs) = (&self.scope.exclude_table, self.scope.skips_twcs());
        if names.is_empty() && !skips_twcs {
            return Ok(());
        }
        let tables = self.facts.all()?;
        if skips_twcs && tables.iter().any(|table| table.is_twcs.is_none()) {
            let why = self.facts.schema().err().map(|it| format!(" ({})", it.message));
            self.node.warn(&format!(
                "cannot tell which tables use TWCS without CQL{}, so they are repaired too; \
                 name them with --exclude-table",
                why.unwrap_or_default()
            ));
        }
        let is_excluded = |table: &&Table| {
            skips_twcs && table.is_twcs == Some(true) || names.iter().any(|it| is_named(table, it))
        };
        let mut excluded_count = 0;
        all.retain_mut(|work| {
            let own = tables.iter().filter(|table| includes(work, table));
            let (excluded, kept): (Vec<_>, Vec<_>) = own.partition(is_excluded);
            if excluded.is_empty() || !work.query.tables.is_empty() {
                return true;
            }
            let names = |tables: Vec<&Table>| tables.iter().map(|it| it.name.clone()).collect();
            (work.excluded_tables, work.query.tables) = (names(excluded), names(kept));
            let (keyspace, list) = (&work.query.keyspace, work.excluded_tables.join(", "));
            self.node.info(&format!("leaving out tables of {keyspace}: {list}"));
            excluded_count += work.excluded_tables.len();
            !work.query.tables.is_empty()
        });
        if excluded_count > 0 {
            let text = "the repair leaves out the tables of --skip-twcs or --exclude-table";
            self.node.note(ResultNote::partial(text));
        }
        Ok(())
    }

    fn divide_by_size(&self, all: &mut [KeyspaceWork], peers: &[&String]) -> Result<(), Failure> {
        let size = self.scope.segment_bytes()? as f64;
        let max = if self.scope.incremental { MAX_INCREMENTAL_SEGMENTS } else { 100_000.0 };
        let by_keyspace = all.iter().all(|work| work.query.tables.is_empty());
        let tables = match self.facts.sizes(peers, by_keyspace) {
            Ok(tables) => tables,
            Err(failure) => {
                let count = DEFAULT_SEGMENTS.min(max as u32);
                let why = failure.message;
                self.node.warn(&format!("cannot read the size of the data, so each keyspace gets {count} segments: {why}"));
                let is_large = |work: &&mut KeyspaceWork| work.division != Division::Count(1);
                all.iter_mut()
                    .filter(is_large)
                    .for_each(|work| work.division = Division::Count(count));
                return Ok(());
            }
        };
        for work in all {
            let own = tables.iter().filter(|table| includes(work, table));
            let bytes: f64 = own.map(|table| table.bytes as f64).sum();
            let keyspace = self.keyspaces.iter().find(|it| it.name == work.query.keyspace);
            // Of the ranges that a node holds, one in so many is primary.
            let replicas = f64::from(keyspace.map_or(1, |it| it.replicas));
            work.division = Division::Size((bytes / replicas / size).min(max));
            work.is_small = bytes <= size;
            // The size of unrepaired data says nothing about the SSTables that are rewritten.
            work.is_tiny = bytes <= TINY_BYTES && !self.scope.incremental;
            if table_groups::may_help(work) {
                match self.facts.with_all_names(&tables) {
                    Ok(named) => table_groups::set_tables(work, named.iter()),
                    Err(why) => self.node.warn(&format!("{UNGROUPED}: {}", why.message)),
                }
            }
        }
        Ok(())
    }

    /// Stops counting segments that are older than half of the shortest `gc_grace_seconds`. That
    /// leaves the other half for the rest of this job and for the next one.
    pub(crate) fn expire_segments(&self, all: &mut [KeyspaceWork]) {
        let tables = self.facts.schema().unwrap_or_else(|failure| {
            let why = failure.message;
            self.node.warn(&format!("cannot read gc_grace_seconds, and assumes 10 days: {why}"));
            &[]
        });
        let now_ms = self.node.host().now_ms();
        for work in all {
            let own = tables.iter().filter(|table| includes(work, table));
            // No repair can be in time for a table without any grace.
            let grace = own.filter_map(|it| it.gc_grace_seconds).filter(|it| *it > 0).min();
            let grace_ms = grace.unwrap_or(DEFAULT_GC_GRACE_SECONDS) * 1000;
            work.query.since_ms = now_ms.saturating_sub(grace_ms / 2);
        }
    }
}
