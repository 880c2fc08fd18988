//! Runs the stages of `restore` on one node.
use crate::{
    compatibility,
    formats::SstableReader,
    preview,
    schema_report::{SchemaReport, check_differences, with_snapshot},
    stages::{RestoreOptions, Source},
    stream::StreamRestore,
};
use quorate_backup_store::{DOWNLOAD_SCRIPT, Store};
use quorate_lifecycle::{DirectorySettings, Paths, Release};
use quorate_membership::text;
use quorate_node_data::{BackupManifest, FileList, Origin, answer, part_name, place, step};
use quorate_sdk::{
    Args, Backups, Call, Cql, CqlChange, Failure, Files, Host, Node, Nodetool, Outcome, Replicas,
    ResultNote, Script,
};

/// Runs one stage on one node.
///
/// # Errors
/// The step that failed. No stage before `load` changes what the node serves.
pub fn run<H: Host + Nodetool + Replicas + Script + Files + Cql + CqlChange + Backups>(
    node: &Node<H>,
    args: &Args,
) -> Result<Outcome, Failure> {
    let options = RestoreOptions::read(args)?;
    run_stage(node, args).inspect_err(|failure| {
        if let Source::Store(store) = &options.source
            && !preview::is_running(node)
        {
            let cluster = options.from_cluster.unwrap_or(&node.context().cluster);
            store.open(node, cluster).report_damage_after(failure);
        }
    })
}

fn run_stage<H: Host + Nodetool + Replicas + Script + Files + Cql + CqlChange>(
    node: &Node<H>,
    args: &Args,
) -> Result<Outcome, Failure> {
    let options = RestoreOptions::read(args)?;
    if node.context().stage == "statements" {
        if node.context().target_index > 0 {
            return Ok(Outcome::done("another node does this"));
        }
        if !covers_ring(node)? {
            let advice = "do not truncate: a node was skipped, so its rows may not come back";
            node.warn(advice);
            return Ok(Outcome::done(advice));
        }
    }
    let paths = Paths::find(node, args)?;
    let settings = paths.directory_settings(node)?.with_working_directory(node)?;
    let store = match &options.source {
        Source::Store(store) => {
            Some(store.open(node, options.from_cluster.unwrap_or(&node.context().cluster)))
        }
        Source::Command(_) => None,
    };
    let store = store.map(|store| store.marking_damage(!preview::is_running(node)));
    if let Some((store, stream)) = store.as_ref().zip(options.stream.as_ref()) {
        return StreamRestore { store, options: &options, stream, paths, settings }.run();
    }
    let restore = NodeRestore {
        node,
        store,
        options,
        name: format!("restore-{}", node.context().job),
        directories: settings.data()?,
        settings,
    };
    match node.context().stage.as_str() {
        "preview" => restore.preview(),
        "check" => restore.check(),
        "download" => restore.download(),
        "tables" => restore.check_tables(),
        "statements" => {
            let statements = restore.schema_report()?.truncate_statements();
            restore.step("print_statements").stdin(statements.clone()).check()?;
            Ok(show_statements(node, &statements))
        }
        "load" => restore.load(),
        "clear" => {
            restore.step("clean_up").check()?;
            let tag = restore.options.tag;
            Ok(Outcome::done(format!("merged {tag} with the live data")))
        }
        other => Err(Failure::usage(format!("restore has no stage '{other}'"))),
    }
}

/// Logs the statements, so that they stand right above the job's stop. The job's report would
/// repeat them after the load, when they would delete the restored rows.
fn show_statements<H: Host>(node: &Node<H>, statements: &str) -> Outcome {
    const MAX_LINES: usize = 30;
    if statements.lines().count() > MAX_LINES {
        let job = &node.context().job;
        return Outcome::done(format!("the list is long: see it with `quorate logs {job}`"));
    }
    node.info("to keep only the backup's rows, follow these lines BEFORE the stage load begins:");
    statements.lines().for_each(|line| node.info(line));
    Outcome::done("printed the statements")
}

/// Returns `true` if every node of the ring takes part in the stage.
fn covers_ring<H: Host>(node: &Node<H>) -> Result<bool, Failure> {
    let context = node.context();
    Ok(context.left_out == 0
        && node.host().topology()?.nodes.len() <= context.target_count as usize)
}

struct NodeRestore<'a, H> {
    node: &'a Node<H>,
    /// `None` with `--download`.
    store: Option<Store<'a, H>>,
    options: RestoreOptions<'a>,
    /// The name of this job's directory and of its snapshot.
    name: String,
    directories: Vec<String>,
    settings: DirectorySettings,
}

impl<H: Host + Nodetool + Replicas + Script + Files + Cql> NodeRestore<'_, H> {
    fn step(&self, name: &str) -> Call<'_> {
        self.step_in(name, &self.directories)
    }

    fn step_in(&self, name: &str, directories: &[String]) -> Call<'_> {
        let script = concat!(include_str!("restore.sh"), include_str!("schemas.sh"));
        let call = match &self.store {
            Some(store) => {
                let scripts = [
                    script,
                    DOWNLOAD_SCRIPT,
                    include_str!("from_store.sh"),
                    preview::script(self.node),
                ];
                store.step(&scripts.concat(), name, directories)
            }
            None => step(self.node, script, name, directories),
        };
        call.env("RESTORE", &self.name)
    }

    fn transfer(&self, name: &str, origin: &Origin) -> Result<(), Failure> {
        let RestoreOptions { tag, from_cluster, .. } = self.options;
        let call = self.step(name).env("TAG", tag);
        let Source::Command(download) = self.options.source else {
            return call.env("PART", part_name(&origin.identity)).check().map(drop);
        };
        let place = place(tag, from_cluster.unwrap_or(&origin.cluster), &origin.identity);
        let call = call.env("TRANSFER", download).env("PLACE", &place);
        call.check().map(drop).map_err(|failure| failure.because(place))
    }

    fn manifest(&self) -> Result<BackupManifest, Failure> {
        let text = answer(self.step("read_manifest"))?;
        match self.store {
            Some(_) => BackupManifest::parse_stored(&text),
            None => BackupManifest::parse(&text),
        }
    }

    /// Downloads the manifest and the list of the node that had the tokens of `now`.
    fn download_manifest(&self, now: &Origin) -> Result<(), Failure> {
        let Some(store) = &self.store else {
            return (self.transfer("download_manifest", now))
                .map_err(|failure| failure.because("no complete backup was found"));
        };
        let tag = self.options.tag;
        let backup = store.find(tag)?;
        let is_complete =
            backup.finish.as_ref().is_some_and(|end| end.nodes >= backup.start.members);
        if backup.finish.is_none() {
            self.node.warn(&format!("the backup {tag} is incomplete: some nodes have no part"));
        }
        let result = self.transfer("download_manifest", now);
        if result.as_ref().is_err_and(|failure| failure.message.contains("has no finished part")) {
            // If the backup had this part, the store has lost it. This read then marks the damage.
            let name = part_name(&now.identity);
            if let Some(part) = store.parts(&backup)?.iter().find(|part| part.name == name) {
                store.manifest(tag, part)?;
            }
        }
        result.map_err(|failure| match failure.message.contains("has no finished part") {
            true if is_complete => self.options.ring_refusal(),
            true => failure.because(
                "no part has this node's tokens (to load the other parts, use --stream \
                     --accept-incomplete)",
            ),
            false => failure,
        })
    }

    /// The backup's manifest, if the backup belongs on the node as it is `now`.
    fn checked_manifest(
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
    fn check_formats(&self, manifest: &BackupManifest, now: &Origin) -> Result<(), Failure> {
        self.check_versions(manifest, now, || answer(self.step("chosen_versions")))
    }

    fn check_versions(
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
        } else if Release::parse(&manifest.origin.release)?.line() == release.line() {
            // A node of the same line had these files open.
            return Ok(());
        } else {
            SstableReader::new(release)
        };
        let versions = read_versions()?;
        reader.check(&versions, &manifest.origin.release, manifest.storage_mode.as_deref())
    }

    /// Warns if the node may own other ranges than in the backup, and returns the reason.
    fn compare_rings(&self, recorded: &Origin, now: &Origin) -> Option<String> {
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

    /// Returns the node as it is now, if it can load files.
    fn ready_origin(&self) -> Result<Origin, Failure> {
        let advice = "start Cassandra, or skip the node with --ignore-down-nodes";
        let now = Origin::ask_or_advise(self.node, advice)?;
        if Release::parse(&now.release)?.has_import() {
            compatibility::check_importable(&self.directories[0])?;
        }
        Ok(now)
    }

    /// Makes the checks of [`Self::check`] that need no snapshot, and keeps no file.
    fn preview(&self) -> Result<Outcome, Failure> {
        let store = self.store.as_ref().ok_or_else(|| Failure::unknown_stage("preview"))?;
        let (now, tag) = (self.ready_origin()?, self.options.tag);
        let backup = store.find(tag)?;
        let (parts, name) = (store.parts(&backup)?, part_name(&now.identity));
        let Some(part) = parts.iter().find(|part| part.name == name) else {
            if parts.len() >= backup.start.members as usize {
                return Err(self.options.ring_refusal());
            }
            let why = format!(
                "the backup {tag} has no part with this node's tokens (to load the other parts, \
                 use --stream --accept-incomplete)"
            );
            return Err(Failure::new("absent", why));
        };
        let manifest = store.manifest(tag, part)?;
        compatibility::check(&manifest, &part.files, &now, &self.options, self.options.other_ring)?;
        let wanted = self.options.transfer.names().join(" ").replace('.', "/");
        let call = self.step("preview_files").env("TAG", tag).env("PART", name);
        let output = answer(call.env("WANTED", wanted))?;
        self.check_versions(&manifest, &now, || Ok(preview::versions(&output).into()))?;
        self.compare_rings(&manifest.origin, &now);
        Ok(Outcome::done(text::sizes(&output)))
    }

    fn check(&self) -> Result<Outcome, Failure> {
        let now = self.ready_origin()?;
        self.download_manifest(&now)?;
        let manifest = self.checked_manifest(&now, self.options.other_ring)?;
        let recorded = &manifest.origin;
        self.choose_files()?;
        self.check_formats(&manifest, &now)?;
        if let Some(doubt) = self.compare_rings(recorded, &now) {
            // This keeps the node out of the stage `statements`, which then prints nothing.
            return Ok(Outcome::skipped(format!(
                "the node will be restored, but do not truncate: {doubt}"
            )));
        }
        Ok(Outcome::done(match recorded.schema_versions == now.schema_versions {
            true => "the backup matches this node",
            false => "the backup matches this node; the schema has changed since the backup",
        }))
    }

    /// Chooses the named tables with their views: `TRUNCATE` empties those, and `import` does not
    /// fill them.
    fn choose_files(&self) -> Result<(), Failure> {
        let (keyspaces, tables) = (&self.options.transfer.keyspaces, &self.options.transfer.tables);
        let wanted = self.options.transfer.names().join(" ").replace('.', "/");
        self.step("choose_files").env("WANTED", &wanted).check()?;
        if tables.is_empty() {
            return Ok(());
        }
        with_snapshot(self.node, &self.directories, keyspaces, || {
            answer(self.step("save_live_schemas"))
        })?;
        let views = Vec::from_iter(self.schema_report()?.unchosen_views().cloned()).join(" ");
        if !views.is_empty() {
            self.node
                .info(&format!("these views are restored too, if the backup has them: {views}"));
            let call = self.step("choose_files_with_views").env("WANTED", wanted);
            call.env("VIEWS", views.replace('.', "/")).check()?;
        }
        Ok(())
    }

    fn schema_report(&self) -> Result<SchemaReport, Failure> {
        let mut report = SchemaReport::read(self.node.host(), self.step("report_schemas"))?;
        let release =
            Release::of(self.node.facts()).or_else(|_| Release::of(&self.node.refresh()?))?;
        if !release.shows_views_in_snapshots() {
            report.query_views(self.node.host());
        }
        Ok(report)
    }

    fn download(&self) -> Result<Outcome, Failure> {
        self.node.progress("downloading and verifying");
        self.transfer("download_data", &self.manifest()?.origin)?;
        Ok(Outcome::done("downloaded; all checksums match"))
    }

    fn check_tables(&self) -> Result<Outcome, Failure> {
        let unsaved = self.find_tables()?;
        let report = self.schema_report()?;
        check_differences(self.node, &report.import_differences())?;
        if let Some(warning) = report.counter_warning() {
            self.node.warn(&warning);
        }
        if self.node.context().target_index == 0 {
            let backup_ms = self.manifest()?.origin.time_ms;
            if let Some(warning) = report.age_warning(backup_ms, self.node.host().now_ms()) {
                self.node.warn(&warning);
            }
        }
        // Only in a keyspace that is chosen as a whole does the operator expect every table.
        let chosen = self.options.transfer.names();
        let is_expected =
            |table: &&str| chosen.iter().any(|name| table.split('/').next() == Some(name.as_str()));
        let unsaved = Vec::from_iter(unsaved.lines().filter(is_expected));
        if unsaved.is_empty() {
            return Ok(Outcome::done("every table exists"));
        }
        let unsaved = unsaved.join(", ").replace('/', ".");
        let advice =
            format!("do not truncate these tables, which are not in the backup: {unsaved}");
        self.node.warn(&advice);
        self.node.note(ResultNote::partial(format!("the backup lacks {unsaved}")));
        Ok(Outcome::done(format!("every table exists; {advice}")))
    }

    /// Finds the directories and schemas of the live tables. Returns the live tables that aren't
    /// restored, one on each line.
    fn find_tables(&self) -> Result<String, Failure> {
        let keyspaces = &self.options.transfer.keyspaces;
        with_snapshot(self.node, &self.directories, keyspaces, || {
            answer(self.step("inspect_tables"))
        })
    }

    fn load(&self) -> Result<Outcome, Failure> {
        // The job may have stood before this stage for days. The tables may be truncated by now, so
        // another ring is no reason to leave them empty.
        let now = Origin::ask(self.node)?;
        let manifest = self.checked_manifest(&now, true)?;
        self.compare_rings(&manifest.origin, &now);
        self.check_formats(&manifest, &now)?;
        let imports = Release::parse(&now.release)?.has_import();
        let links = answer(self.step("link_sstables"))?;
        let mut lines = links.lines();
        let directory = lines.next().unwrap_or_default();
        let tables: Vec<_> = lines.filter_map(|line| line.split_once('/')).collect();
        if !imports {
            self.find_tables()?;
            self.step("place_sstables").check()?;
        }
        for (done, (keyspace, table)) in (0..).zip(&tables) {
            self.node.progress_of(
                &format!("loading {keyspace}.{table}"),
                done,
                tables.len() as u64,
            );
            let source = format!("{directory}/{keyspace}/{table}");
            // The tokens were compared above. Cassandra's own check of them would refuse every
            // SSTable that still waited for a cleanup.
            match imports {
                true => self.node.nodetool(["import", "--no-tokens", keyspace, table, &source]),
                false => self.node.nodetool(["refresh", keyspace, table]),
            }
            .check()?;
        }
        self.step("confirm_load").check()?;
        Ok(Outcome::done(format!("tables loaded: {}", tables.len())))
    }
}
