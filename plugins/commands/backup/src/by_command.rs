//! The stages of `backup --upload`: full backups through the operator's own command.
use crate::{
    list,
    snapshot::{NodeSnapshot, UploadResult, corrupt_files},
};
use quorate_lifecycle::DirectorySettings;
use quorate_node_data::{BackupManifest, FileList, Transfer, answer, place};
use quorate_sdk::{Backups, Cql, Failure, Host, Nodetool, Outcome, Replicas, Script};

pub(crate) fn take_snapshot<H: Backups + Cql + Host + Nodetool + Replicas + Script>(
    snapshot: &NodeSnapshot<'_, H>,
    scope: &Transfer,
    settings: &DirectorySettings,
) -> Result<Outcome, Failure> {
    let manifest = snapshot.draft(snapshot.ask_origin()?, settings)?;
    snapshot.step("claim_tag").stdin(manifest.to_json()?).check()?;
    snapshot.take(scope, &[]).map(|(outcome, _)| outcome)
}

/// Uploads the files and then the manifest, unless an earlier attempt has.
pub(crate) fn upload<H: Cql + Host + Nodetool + Replicas + Script>(
    snapshot: &NodeSnapshot<'_, H>,
    command: &str,
    scope: &Transfer,
) -> Result<UploadResult, Failure> {
    let node = snapshot.node;
    let mut manifest = BackupManifest::parse(&snapshot.read_draft()?)?;
    let place = place(&snapshot.tag, &manifest.origin.cluster, &manifest.origin.identity);
    let finish = |manifest: &BackupManifest, output: &str, summary| {
        let corrupt = corrupt_files(output);
        if corrupt.is_empty() {
            list::add(node, manifest, scope);
        }
        UploadResult { summary, corrupt }
    };
    if node.context().attempt > 1 {
        let output = answer(snapshot.step("is_uploaded"))?;
        if output.lines().last() == Some("yes") {
            let summary = format!("an earlier attempt uploaded it to {place}");
            return Ok(finish(&manifest, &output, summary));
        }
    }
    let upload = |name| snapshot.step(name).env("TRANSFER", command).env("PLACE", &place);
    node.progress("hashing and uploading");
    upload("upload_data").check()?;
    let output = answer(snapshot.step("sum_up"))?;
    let sums = Vec::from_iter(output.lines().filter(|line| !line.starts_with("corrupt ")));
    let files = FileList::parse(&sums.join("\n"))?;
    let mebibytes = files.bytes.div_ceil(1 << 20);
    let summary = format!("uploaded {} files, {mebibytes} MiB, to {place}", files.count);
    manifest.files = Some(files);
    upload("upload_manifest").stdin(manifest.to_json()?).check()?;
    Ok(finish(&manifest, &output, summary))
}
