//! The stages of `backup --upload`: full backups through the operator's own command.
use crate::{list, snapshot::NodeSnapshot};
use quorate_lifecycle::DirectorySettings;
use quorate_node_data::{BackupManifest, FileList, Transfer, answer, place};
use quorate_sdk::{Failure, Host, Nodetool, Outcome, Replicas, Script};

pub(crate) fn take_snapshot<H: Host + Nodetool + Replicas + Script>(
    snapshot: &NodeSnapshot<'_, H>,
    scope: &Transfer,
    settings: &DirectorySettings,
) -> Result<Outcome, Failure> {
    let manifest = snapshot.draft(snapshot.ask_origin()?, settings)?;
    snapshot.step("claim_tag").stdin(manifest.to_json()?).check()?;
    snapshot.take(scope, &[])
}

/// Uploads the files and then the manifest, unless an earlier attempt has. Returns a summary.
pub(crate) fn upload<H: Host + Nodetool + Replicas + Script>(
    snapshot: &NodeSnapshot<'_, H>,
    command: &str,
    scope: &Transfer,
) -> Result<String, Failure> {
    let node = snapshot.node;
    let mut manifest = BackupManifest::parse(&snapshot.read_draft()?)?;
    let place = place(&snapshot.tag, &manifest.origin.cluster, &manifest.origin.identity);
    if node.context().attempt > 1 && answer(snapshot.step("is_uploaded"))?.trim() == "yes" {
        list::add(node, &manifest, scope);
        return Ok(format!("an earlier attempt uploaded it to {place}"));
    }
    let upload = |name| snapshot.step(name).env("TRANSFER", command).env("PLACE", &place);
    node.progress("hashing and uploading");
    upload("upload_data").check()?;
    let files = FileList::parse(&answer(snapshot.step("sum_up"))?)?;
    let mebibytes = files.bytes.div_ceil(1 << 20);
    let summary = format!("uploaded {} files, {mebibytes} MiB, to {place}", files.count);
    manifest.files = Some(files);
    upload("upload_manifest").stdin(manifest.to_json()?).check()?;
    list::add(node, &manifest, scope);
    Ok(summary)
}
