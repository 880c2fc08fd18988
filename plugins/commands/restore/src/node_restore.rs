//! The steps of a restore in which each node loads its own files.
use crate::{
    compatibility,
    formats::SstableReader,
    load::{MAX_LOSSES, load_tables},
    preview,
    schema_report::{SchemaReport, check_differences, with_snapshot},
    stages::{RestoreOptions, Source},
    table_metrics::TableMetric,
};
use quorate_backup_store::{
    DOWNLOAD_SCRIPT, LocalRecords, ReplicationChange, SchemaObject, Store, keyspace_of,
};
use quorate_lifecycle::{DirectorySettings, Release};
use quorate_node_data::{BackupManifest, CHECK_SSTABLES_SCRIPT, FileList, Origin, answer, step};
use quorate_repair::embedded::SegmentHost;
use quorate_sdk::{
    BackupReport, Backups, Call, Cql, CqlChange, Failure, Files, Node, Outcome, PeerScript, Remedy,
    ResultNote, Results,
};

/// The calls that `restore` makes.
pub trait RestoreHost:
    SegmentHost + Backups + Cql + CqlChange + Files + PeerScript + Results
{
}

impl<H: SegmentHost + Backups + Cql + CqlChange + Files + PeerScript + Results> RestoreHost for H {}

pub(crate) struct NodeRestore<'a, H> {
    pub(crate) node: &'a Node<H>,
    /// `None` with `--download` or `--snapshot`.
    pub(crate) store: Option<Store<'a, H>>,
    pub(crate) options: RestoreOptions<'a>,
    pub(crate) directories: Vec<String>,
    pub(crate) settings: DirectorySettings,
}

impl<H: RestoreHost> NodeRestore<'_, H> {
    pub(crate) fn step(&self, name: &str) -> Call<'_> {
        self.step_in(name, &self.directories)
    }

    fn step_in(&self, name: &str, directories: &[String]) -> Call<'_> {
        let source = match self.options.source {
            Source::Store(_) => &[DOWNLOAD_SCRIPT, include_str!("from_store.sh")][..],
            Source::Snapshot => &[CHECK_SSTABLES_SCRIPT, include_str!("local_snapshot.sh")],
            Source::Command(_) => &[],
        };
        let script = [
            concat!(include_str!("restore.sh"), include_str!("schemas.sh")),
            &source.concat(),
            if self.options.rolls_back { include_str!("roll_back.sh") } else { "" },
            preview::script(self.node),
        ];
        let mut call = match &self.store {
            Some(store) => store.step(&script.concat(), name, directories),
            None => step(self.node, &script.concat(), name, directories),
        };
        if let Some(old) = &self.options.old_name {
            call = call.env("OLD_NAME", old.replace('.', "/"));
            call = call.env("NEW_NAME", as_paths(self.options.transfer.names()));
        }
        if !self.options.creates_tables() {
            call = call.env("OTHER_WAY", ", or use --roll-back");
        }
        call.env("RESTORE", format!("restore-{}", self.node.context().job))
            .env("TAG", self.options.tag)
    }

    /// Refuses to go on once a later roll-back has truncated one of the tables.
    pub(crate) fn check_not_overtaken(&self) -> Result<(), Failure> {
        let output = answer(self.step("overtaken_by"))?;
        output.lines().last().and_then(|line| line.strip_prefix("by ")).map_or(Ok(()), |job| {
            let why = format!(
                "the roll-back {job} has emptied a table after this job began, so this job cannot \
                 go on: cancel it. Ignore this job's earlier hints about the tables of {job}. \
                 If you still need this restore, start a new job"
            );
            Err(Failure::new("refused", why).with_remedy(Remedy::NewJob))
        })
    }

    /// Returns the backup's CQL schema; nothing if the source has none.
    pub(crate) fn saved_schema(&self) -> Result<Vec<SchemaObject>, Failure> {
        let Some(store) = &self.store else { return Ok(Vec::new()) };
        Ok(store.schema(&store.find(self.options.tag)?)?.unwrap_or_default())
    }

    /// Returns the chosen tables that the node did not have when it last looked.
    pub(crate) fn missing_tables(&self) -> Result<Vec<String>, Failure> {
        let output = answer(self.step("print_missing_tables"))?;
        Ok(output
            .lines()
            .filter_map(|line| line.strip_prefix("missing "))
            .map(Into::into)
            .collect())
    }

    /// Refuses a restore whose rows would land on other nodes than their replicas. A merge leaves
    /// added replicas to its repair. With `--other-ring` it goes on, and this returns the doubt.
    pub(crate) fn check_replication(&self) -> Result<Option<String>, Failure> {
        let RestoreOptions { rolls_back, old_name, transfer, tag, other_ring, .. } = &self.options;
        let (merges, mut doubt) = (!rolls_back && old_name.is_none(), None);
        let live = self.node.host().backup_context()?.replication;
        let saved = self.store.as_ref().map(|store| store.saved_replication(&store.find(tag)?));
        let saved = saved.transpose()?.unwrap_or_default();
        for keyspace in &transfer.keyspaces {
            let source = old_name.as_deref().map_or(keyspace.as_str(), keyspace_of);
            let change = match (saved.get(source).or(live.get(source)), live.get(keyspace)) {
                (Some(old), Some(new)) => ReplicationChange::between(old, new),
                (Some(_), None) if source != keyspace => ReplicationChange::Moved,
                _ => ReplicationChange::Unchanged,
            };
            let why = match source == keyspace {
                true => format!("{keyspace} does not have the replication of the backup"),
                false => format!("{keyspace} does not have the replication that {source} had"),
            };
            match change {
                ReplicationChange::Unchanged => {}
                ReplicationChange::Raised if merges => {}
                _ if merges && *other_ring => {
                    let text = format!("{why}, so rows that have moved are not restored");
                    self.node.warn(&text);
                    self.node.note(ResultNote::partial(text));
                    doubt = Some(why);
                }
                _ if source == keyspace => return Err(self.options.placement_refusal(&why)),
                _ => {
                    let why = format!("{why}: choose a keyspace that does");
                    return Err(Failure::new("refused", why));
                }
            }
            if self.node.context().stage == "tables"
                && !saved.contains_key(source)
                && !self.options.is_from_snapshot()
            {
                self.node.warn(&format!(
                    "the backup does not record the replication of {source}: go on only if it has \
                     not changed"
                ));
            }
        }
        Ok(doubt)
    }

    /// Reports that earlier repairs of the tables no longer count.
    pub(crate) fn reset_repairs(&self) -> Result<(), Failure> {
        let tables = self.options.transfer.names().to_vec();
        Ok(self.node.host().report_backups(&BackupReport::Restored { tables })?)
    }

    pub(crate) fn manifest(&self) -> Result<BackupManifest, Failure> {
        let text = answer(self.step("read_manifest"))?;
        match self.store {
            Some(_) => BackupManifest::parse_stored(&text),
            None => BackupManifest::parse(&text),
        }
    }

    /// The backup's manifest, if the backup belongs on the node as it is `now`.
    pub(crate) fn checked_manifest(
        &self,
        now: &Origin,
        accepts_other_ring: bool,
    ) -> Result<BackupManifest, Failure> {
        let manifest = self.manifest()?;
        let list = FileList::parse(&answer(self.step("sum_up"))?)?;
        compatibility::check(&manifest, &list, now, &self.options, accepts_other_ring)?;
        Ok(manifest)
    }

    /// Refuses chosen SSTables that the node can't read. `import` would ignore them and end well.
    pub(crate) fn check_formats(
        &self,
        manifest: &BackupManifest,
        now: &Origin,
    ) -> Result<(), Failure> {
        self.check_versions(manifest, now, || answer(self.step("chosen_versions")))
    }

    pub(crate) fn check_versions(
        &self,
        manifest: &BackupManifest,
        now: &Origin,
        read_versions: impl FnOnce() -> Result<String, Failure>,
    ) -> Result<(), Failure> {
        compatibility::check_partitioner(manifest, &self.settings)?;
        let release = Release::parse(&now.release)?;
        let reader = if release.has_storage_mode() {
            let local = answer(self.step_in("local_files", &self.settings.sstables()?))?;
            SstableReader::with_storage_mode(release, self.settings.storage_mode()?, &local)
        } else if !self.options.is_from_snapshot()
            && Release::parse(&manifest.origin.release)?.line() == release.line()
        {
            // A node of the same line had these files open.
            return Ok(());
        } else {
            SstableReader::new(release)
        };
        let versions = read_versions()?;
        reader.check(&versions, &manifest.origin.release, manifest.storage_mode.as_deref())
    }

    /// Warns if the node may own other ranges than in the backup, and returns the reason.
    pub(crate) fn compare_rings(&self, recorded: &Origin, now: &Origin) -> Option<String> {
        let doubt = if recorded.predecessors.is_empty() || now.predecessors.is_empty() {
            "cannot check whether nodes have left the ring since the backup".into()
        } else if let Some(change) = compatibility::ring_change(recorded, now) {
            let text = "the ring has changed, so rows that have moved are not restored";
            self.node.note(ResultNote::partial(text));
            change
        } else if (&recorded.data_center, &recorded.rack) != (&now.data_center, &now.rack) {
            format!(
                "the backup was taken in rack {:?} of {:?}: this node may own different ranges",
                recorded.rack, recorded.data_center
            )
        } else {
            return None;
        };
        self.node.warn(&doubt);
        Some(doubt)
    }

    pub(crate) fn schema_report(&self) -> Result<SchemaReport, Failure> {
        let mut report = SchemaReport::read(self.node.host(), self.step("report_schemas"))?;
        let release =
            Release::of(self.node.facts()).or_else(|_| Release::of(&self.node.refresh()?))?;
        if !release.shows_views_in_snapshots() {
            report.query_views(self.node.host());
        }
        Ok(report)
    }

    pub(crate) fn check_tables(&self) -> Result<(SchemaReport, Outcome), Failure> {
        let unsaved = self.find_tables()?;
        let report = self.schema_report()?;
        if self.options.rolls_back {
            report.require_whole()?;
        }
        check_differences(self.node, &report.import_differences())?;
        let merges = !self.options.rolls_back && self.options.old_name.is_none();
        if let Some(warning) = report.counter_warning().filter(|_| merges) {
            self.node.warn(&warning);
        }
        if self.node.context().target_index == 0 {
            let manifest = self.manifest()?;
            let (backup_ms, now_ms) = (manifest.origin.time_ms, self.node.host().now_ms());
            let deletions = match merges {
                true => report.age_warning(backup_ms, now_ms),
                false => report.tombstone_warning(backup_ms, now_ms),
            };
            let expiry = report.expiry_warning(backup_ms, now_ms);
            let views = report.view_warning(&manifest);
            let records = LocalRecords::of(self.node.host(), &self.node.facts().key);
            let truncated = || records.truncated_since(backup_ms).ok();
            let outdated = merges.then(|| report.merged_view_warning(truncated)).flatten();
            for warning in [deletions, expiry, views, outdated].into_iter().flatten() {
                self.node.warn(&warning);
            }
        }
        // Only in a keyspace that is chosen as a whole does the operator expect every table.
        let chosen = self.options.transfer.names();
        let is_expected =
            |table: &&str| chosen.iter().any(|name| table.split('/').next() == Some(name.as_str()));
        let unsaved = Vec::from_iter(unsaved.lines().filter(is_expected));
        if unsaved.is_empty() {
            return Ok((report, Outcome::done("every table exists")));
        }
        let unsaved = unsaved.join(", ").replace('/', ".");
        let verb = if merges { "do not truncate" } else { "the job does not change" };
        let advice = format!("{verb} these tables, which are not in the backup: {unsaved}");
        self.node.warn(&advice);
        self.node.note(ResultNote::partial(format!("the backup lacks {unsaved}")));
        Ok((report, Outcome::done(format!("every table exists; {advice}"))))
    }

    /// Finds the directories and schemas of the live tables. Returns the live tables that aren't
    /// restored, one on each line.
    pub(crate) fn find_tables(&self) -> Result<String, Failure> {
        let keyspaces = &self.options.transfer.keyspaces;
        with_snapshot(self.node, &self.directories, keyspaces, || {
            answer(self.step("inspect_tables"))
        })
    }

    pub(crate) fn load(&self) -> Result<Outcome, Failure> {
        // The job may have stood before this stage for days. The tables may be truncated by now, so
        // another ring is no reason to leave them empty.
        let now = Origin::ask(self.node)?;
        let manifest = self.checked_manifest(&now, true)?;
        self.compare_rings(&manifest.origin, &now);
        self.check_formats(&manifest, &now)?;
        let imports = Release::parse(&now.release)?.has_import();
        self.reset_repairs()?;
        let count = self.load_links(imports)?;
        let caches = answer(self.step("finish_load"))?;
        for verb in ["invalidaterowcache", "invalidatecountercache"] {
            if caches.lines().any(|line| line == verb) {
                answer(self.node.nodetool([verb]))?;
            }
        }
        self.reset_repairs()?;
        Ok(Outcome::done(format!("tables loaded: {count}")))
    }

    /// A failed load leaves files in the table's directory that Cassandra has not opened. A running
    /// compaction has such files too.
    fn has_all_files_open(&self, path: &str) -> Result<bool, Failure> {
        let (node, table) = (self.node, [path.replace('/', ".")]);
        let open = || TableMetric::Sstables.read(node, &node.facts().key, &table);
        let before = open()?;
        let files = answer(self.step("count_data_files").env("ONLY", path))?;
        let files: u64 = files.lines().last().and_then(|line| line.parse().ok()).unwrap_or(0);
        Ok((1..=before[0].min(open()?[0])).contains(&files))
    }

    /// Loads until the load of each table is confirmed, and returns the number of tables.
    fn load_links(&self, imports: bool) -> Result<usize, Failure> {
        let (mut count, mut unconfirmed) = (0, String::new());
        for _ in 0..=MAX_LOSSES {
            let links = answer(self.step("link_sstables").env("ONLY", &unconfirmed))?;
            let mut lines = links.lines();
            let directory = lines.next().unwrap_or_default();
            let tables: Vec<_> = lines.filter(|line| line.contains('/')).collect();
            count = count.max(tables.len());
            if !imports {
                self.find_tables()?;
                self.step("place_sstables").check()?;
            }
            let mut lost = load_tables(self.node, imports, directory, &tables)?;
            // In case of doubt a table is loaded again, and its rows merge.
            lost.retain(|table| !self.has_all_files_open(table).unwrap_or(false));
            unconfirmed = lost.join(" ");
            if unconfirmed.is_empty() {
                return Ok(count);
            }
            answer(self.step("confirm_load"))?;
        }
        let why = format!(
            "each load of {} has lost its answer: check the connection to the node, and retry",
            unconfirmed.replace('/', ".")
        );
        Err(Failure::new("jmx", why))
    }
}

/// Returns `KEYSPACE`s and `KEYSPACE.TABLE`s as the scripts take them.
pub(crate) fn as_paths(names: &[String]) -> String {
    names.join(" ").replace('.', "/")
}
