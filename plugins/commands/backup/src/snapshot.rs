//! Takes and clears the snapshot of one node.
use crate::views::{unbuilt_views, with_views};
use quorate_backup_store::check_restores;
use quorate_lifecycle::{DirectorySettings, Line, Release, clear_snapshot};
use quorate_node_data::{BackupManifest, CHECK_SSTABLES_SCRIPT, Origin, Transfer, answer, step};
use quorate_sdk::{
    Backups, Call, Cql, Failure, Host, Node, Nodetool, Outcome, Replicas, ResultNote, Script,
};

const DISK_GUARD: &str =
    concat!("print_disk_guard() {\ncat <<'END'\n", include_str!("disk_guard.sh"), "END\n}\n");

/// Returns the shell functions for the steps on a snapshot.
pub(crate) fn snapshot_script() -> String {
    [CHECK_SSTABLES_SCRIPT, include_str!("backup.sh"), DISK_GUARD].concat()
}

/// The result of a node's upload.
pub(crate) struct UploadResult {
    pub(crate) summary: String,
    /// The paths of the corrupt files.
    pub(crate) corrupt: Vec<String>,
}

/// Returns the paths that `print_corrupt` has printed.
pub(crate) fn corrupt_files(output: &str) -> Vec<String> {
    output.lines().filter_map(|line| line.strip_prefix("corrupt ")).map(Into::into).collect()
}

/// The snapshot of the run's node.
pub(crate) struct NodeSnapshot<'a, H> {
    pub(crate) node: &'a Node<H>,
    pub(crate) tag: String,
    pub(crate) directories: Vec<String>,
}

impl<H: Host + Nodetool + Replicas + Script + Cql> NodeSnapshot<'_, H> {
    pub(crate) fn step(&self, name: &str) -> Call<'_> {
        step(self.node, &snapshot_script(), name, &self.directories).env("TAG", &self.tag)
    }

    pub(crate) fn ask_origin(&self) -> Result<Origin, Failure> {
        let advice = "back it up later with --node, or skip it with --ignore-down-nodes";
        Origin::ask_or_advise(self.node, advice)
    }

    /// Returns the manifest without its files.
    pub(crate) fn draft(
        &self,
        origin: Origin,
        settings: &DirectorySettings,
    ) -> Result<BackupManifest, Failure> {
        let mut manifest = BackupManifest::new(&self.tag, origin);
        manifest.unbuilt_views = unbuilt_views(self.node);
        let release = Release::parse(&manifest.origin.release).ok();
        if let Some(release) = release.filter(Release::has_storage_mode) {
            manifest.storage_mode = Some(settings.storage_mode_of(&release)?.into());
        }
        Ok(manifest)
    }

    pub(crate) fn read_draft(&self) -> Result<String, Failure> {
        answer(self.step("read_draft"))
    }

    /// Takes the snapshot of `scope` and of the `extra` keyspaces. The tag must be claimed. Returns
    /// the warning of [`check_restores`] too.
    pub(crate) fn take(
        &self,
        scope: &Transfer,
        extra: &[&str],
    ) -> Result<(Outcome, Option<String>), Failure>
    where
        H: Backups,
    {
        // A restore may end, or begin, between a check and the snapshot.
        let check = || check_restores(self.node, &self.directories, scope.names());
        let taken = check().and_then(|earlier| {
            self.take_and_check(scope, extra)?;
            Ok(check()?.or(earlier))
        });
        // The job goes on without a node that fails here, so no later stage would clear it.
        let warning = taken.inspect_err(|_| {
            if let Err(failure) = self.clear() {
                self.node.warn(&format!("the snapshot {} may remain: {failure}", self.tag));
            }
        })?;
        warning.iter().for_each(|text| self.node.warn(text));
        Ok((Outcome::done(format!("took the snapshot {}", self.tag)), warning))
    }

    fn take_and_check(&self, scope: &Transfer, extra: &[&str]) -> Result<(), Failure> {
        if self.node.context().attempt > 1 {
            // An earlier attempt may have left a part of the snapshot.
            clear_snapshot(self.node, &self.tag, &self.directories)?;
        }
        self.node.progress("taking the snapshot");
        let scope = &with_views(self.node, &self.tag, &self.directories, scope)?;
        for selection in selections(scope, extra) {
            let words = ["snapshot", "-t", &self.tag].map(String::from);
            self.node.nodetool(words.into_iter().chain(selection)).check()?;
        }
        // A keyspace may have no table, so only named tables must be in the snapshot.
        let tables = scope.tables.iter().filter(|name| name.contains('.'));
        let wanted = Vec::from_iter(tables.map(|name| name.replace('.', "/"))).join(" ");
        let is_whole = Release::of(self.node.facts())
            .is_ok_and(|release| release.has_whole_snapshot_manifest());
        let call = self.step("note_snapshot").env("WHOLE_MANIFEST", is_whole.to_string());
        call.env("WANTED", wanted).check().map(drop)
    }

    /// Runs an upload, and then `clear`. A corrupt file fails the run only after both.
    pub(crate) fn upload_and_clear(
        &self,
        clear: fn(&Self) -> Result<(), Failure>,
        upload: impl FnOnce() -> Result<UploadResult, Failure>,
    ) -> Result<Outcome, Failure> {
        let tag = &self.tag;
        let UploadResult { summary, corrupt } =
            upload().map_err(|failure| self.explain(failure))?;
        clear(self).map_err(|failure| {
            failure.because(format!("{tag} was uploaded, but its snapshot was not cleared"))
        })?;
        if let Some((first, others)) = corrupt.split_first() {
            others.iter().for_each(|path| self.node.warn(&format!("{path} is corrupt too")));
            let why = format!(
                "{tag} is damaged: {first} does not match its Digest.crc32 on this node. All good \
                 files were backed up. Run `quorate scrub --node {} --table {}`, and then make a \
                 new backup",
                self.node.facts().key,
                Vec::from_iter(first.split(['/', '-']).take(2)).join(".")
            );
            return Err(Failure::new("corrupt", why));
        }
        let product = format!("backed up as {tag}");
        self.node.note(ResultNote::product(&product));
        Ok(Outcome::done(format!("{product}: {summary}")))
    }

    /// Says what has become of the snapshot after a failed upload.
    fn explain(&self, failure: Failure) -> Failure {
        let tag = &self.tag;
        // After any other failure, the node may not answer.
        if failure.code == "exit"
            && let Ok(output) = answer(self.step("why_given_up"))
            && let Some(why) = output.lines().find_map(|line| line.strip_prefix("given up: "))
        {
            let text = format!(
                "the node deleted the snapshot {tag} before it filled the disk: {why}. Make a new \
                 backup, with more free space, or a higher --bandwidth or --transfers"
            );
            return Failure::new("disk", text);
        }
        failure.because(format!("{tag} is incomplete; its snapshot is kept for a retry"))
    }

    pub(crate) fn clear(&self) -> Result<(), Failure> {
        self.node.progress("clearing the snapshot");
        answer(self.node.nodetool(["clearsnapshot", "-t", &self.tag]))?;
        self.step("remove_snapshot").check().map(drop)
    }

    /// Like [`Self::clear`], for a snapshot that is known to be in the data directories. Up to 5.0,
    /// Cassandra keeps no record of it, so no JVM has to start.
    pub(crate) fn remove(&self) -> Result<(), Failure> {
        if !Release::of(self.node.facts()).is_ok_and(|it| it.line() <= Line(5, 0)) {
            return self.clear();
        }
        self.node.progress("clearing the snapshot");
        self.step("remove_snapshot").check().map(drop)
    }
}

/// Returns the last arguments of each `nodetool snapshot`. One call takes keyspaces or tables.
fn selections(scope: &Transfer, extra: &[&str]) -> Vec<Vec<String>> {
    if scope.keyspaces.is_empty() {
        return vec![Vec::new()];
    }
    let (tables, mut whole): (Vec<_>, Vec<_>) =
        scope.names().iter().cloned().partition(|name| name.contains('.'));
    let extra = extra.iter().map(|name| name.to_string());
    whole.extend(extra.filter(|name| !scope.keyspaces.contains(name)));
    let tables = (!tables.is_empty()).then(|| vec!["-kt".into(), tables.join(",")]);
    tables.into_iter().chain((!whole.is_empty()).then_some(whole)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::testing::args;

    #[test]
    fn tables_and_whole_keyspaces_get_a_call_each() {
        let given = args([("table", serde_json::json!(["b.y", "c", "a.x"]))]);
        let calls = selections(&Transfer::read(&given).expect("valid names"), &["system_schema"]);
        assert_eq!(calls, [["-kt", "a.x,b.y"], ["c", "system_schema"]]);
    }
}
