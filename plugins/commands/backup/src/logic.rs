//! Runs the stages of `backup` on one node.
use crate::{
    list,
    stages::{label, upload_command},
};
use quorate_lifecycle::{DirectorySettings, Paths, Release, check_tag};
use quorate_node_data::{BackupManifest, FileList, Origin, Transfer, answer, place, step};
use quorate_sdk::{
    Args, Call, Failure, Files, Host, Node, Nodetool, Outcome, Replicas, Script, Shell,
};

/// Runs one stage on one node.
///
/// # Errors
/// The step that failed. After a failed upload the snapshot stays, for the next attempt.
pub fn run<H: Host + Nodetool + Replicas + Script + Shell + Files>(
    node: &Node<H>,
    args: &Args,
) -> Result<Outcome, Failure> {
    let stage = node.context().stage.as_str();
    if stage == "list" {
        return list::print(node);
    }
    // With the job's id in the tag, no job clears another's snapshot or overwrites its backup.
    let tag = format!("{}-{}", label(args)?, node.context().job);
    check_tag(&tag)?;
    if stage == "medusa" {
        node.shell(["medusa", "backup", "--backup-name", &tag]).check()?;
        return Ok(Outcome::done(format!("backed up with medusa as {tag}")));
    }
    let settings = Paths::find(node, args)?.directory_settings(node)?;
    let settings = settings.with_working_directory(node)?;
    let backup = NodeBackup { node, tag, directories: settings.sstables()? };
    match stage {
        "snapshot" => backup.snapshot(&Transfer::read(args)?, &settings),
        "upload" => backup.upload_and_clear(upload_command(args)?, &Transfer::read(args)?),
        // Jobs that were planned before `upload` cleared the snapshot have this stage.
        "clear" => backup.clear().map(|()| Outcome::done(format!("backed up as {}", backup.tag))),
        other => Err(Failure::usage(format!("backup has no stage '{other}'"))),
    }
}

struct NodeBackup<'a, H> {
    node: &'a Node<H>,
    tag: String,
    directories: Vec<String>,
}

impl<H: Host + Nodetool + Replicas + Script> NodeBackup<'_, H> {
    fn step(&self, name: &str) -> Call<'_> {
        step(self.node, include_str!("backup.sh"), name, &self.directories).env("TAG", &self.tag)
    }

    fn clear_snapshot(&self) -> Result<(), Failure> {
        answer(self.node.nodetool(["clearsnapshot", "-t", &self.tag])).map(drop)
    }

    fn snapshot(
        &self,
        transfer: &Transfer,
        settings: &DirectorySettings,
    ) -> Result<Outcome, Failure> {
        let advice = "back it up later with --host, or skip it with --ignore-down-nodes";
        let mut manifest =
            BackupManifest::new(&self.tag, Origin::ask_or_advise(self.node, advice)?);
        if Release::parse(&manifest.origin.release).is_ok_and(|it| it.has_storage_mode()) {
            manifest.storage_mode = Some(settings.storage_mode()?.into());
        }
        self.step("claim_tag").stdin(manifest.to_json()?).check()?;
        // The job goes on without a node that fails here, so no later stage would clear it.
        self.take_snapshot(transfer).inspect_err(|_| {
            if let Err(failure) = self.clear() {
                self.node.warn(&format!("the snapshot {} may remain: {failure}", self.tag));
            }
        })?;
        Ok(Outcome::done(format!("took the snapshot {}", self.tag)))
    }

    fn take_snapshot(&self, transfer: &Transfer) -> Result<(), Failure> {
        // An earlier attempt may have left a part of the snapshot.
        self.clear_snapshot()?;
        let mut words = vec!["snapshot".into(), "-t".into(), self.tag.clone()];
        match transfer.tables.is_empty() {
            true => words.extend_from_slice(&transfer.keyspaces),
            false => words.extend(["-kt".into(), transfer.tables.join(",")]),
        }
        self.node.progress("taking the snapshot");
        self.node.nodetool(words).check()?;
        // A keyspace may have no table, so only named tables must be in the snapshot.
        let wanted = transfer.tables.join(" ").replace('.', "/");
        self.step("note_snapshot").env("WANTED", wanted).check().map(drop)
    }

    fn upload_and_clear(&self, command: &str, scope: &Transfer) -> Result<Outcome, Failure> {
        let tag = &self.tag;
        let summary = self.upload(command, scope).map_err(|failure| {
            failure.because(format!("{tag} is incomplete; its snapshot is kept for a retry"))
        })?;
        self.clear().map_err(|failure| {
            failure.because(format!("{tag} was uploaded, but its snapshot was not cleared"))
        })?;
        Ok(Outcome::done(format!("backed up as {tag}: {summary}")))
    }

    /// Uploads the files and then the manifest, unless an earlier attempt has. Returns a summary.
    fn upload(&self, command: &str, scope: &Transfer) -> Result<String, Failure> {
        let mut manifest = BackupManifest::parse(&answer(self.step("read_draft"))?)?;
        let place = place(&self.tag, &manifest.origin.cluster, &manifest.origin.identity);
        if self.node.context().attempt > 1 && answer(self.step("is_uploaded"))?.trim() == "yes" {
            list::add(self.node, &manifest, scope);
            return Ok(format!("an earlier attempt uploaded it to {place}"));
        }
        let upload = |name| self.step(name).env("TRANSFER", command).env("PLACE", &place);
        self.node.progress("hashing and uploading");
        upload("upload_data").check()?;
        let files = FileList::parse(&answer(self.step("sum_up"))?)?;
        let mebibytes = files.bytes.div_ceil(1 << 20);
        let summary = format!("uploaded {} files, {mebibytes} MiB, to {place}", files.count);
        manifest.files = Some(files);
        upload("upload_manifest").stdin(manifest.to_json()?).check()?;
        list::add(self.node, &manifest, scope);
        Ok(summary)
    }

    fn clear(&self) -> Result<(), Failure> {
        self.node.progress("clearing the snapshot");
        self.clear_snapshot()?;
        self.step("clean_up").check().map(drop)
    }
}
