//! Files that callers have uploaded for the file arguments of commands.
//!
//! A blob is `DIGEST/content`. `DIGEST/as/NAME` is a hard link under the name that a request gave.
use crate::{problem::Problem, state::State};
use quorate_fleet::{BlobReference, Fleet, Refusal, TaskRequest};
use quorate_store::SharedFile;
use std::{
    fs::{self, File},
    io,
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};
use tempfile::NamedTempFile;

/// The time for which a blob is kept after its last use, so that a stopped task can be continued.
pub(crate) const LIFETIME: Duration = Duration::from_secs(30 * 86_400);

/// The age at which an upload counts as abandoned.
const UPLOAD_LIFETIME: Duration = Duration::from_secs(86_400);

/// Marks a blob as used now.
fn touch(directory: &Path) -> io::Result<()> {
    File::open(directory)?.set_modified(SystemTime::now())
}

/// Stores a complete upload under its digest. Blocks.
pub(crate) fn store(blobs: &Path, digest: &str, upload: NamedTempFile) -> io::Result<()> {
    let directory = blobs.join(digest);
    fs::create_dir_all(directory.join("as"))?;
    upload.as_file().sync_all()?;
    if !directory.join("content").exists() {
        upload.persist(directory.join("content"))?;
    }
    touch(&directory)?;
    [&directory, blobs].iter().try_for_each(|path| File::open(path)?.sync_all())
}

/// Returns a blob as a file that servers share.
pub(crate) fn shared_file(blobs: &Path, digest: &str) -> SharedFile {
    SharedFile { name: format!("blob/{digest}"), path: blobs.join(digest).join("content") }
}

fn references(request: &TaskRequest) -> impl Iterator<Item = BlobReference<'_>> {
    let texts = request.arguments.values().flat_map(|it| it.texts()).chain(&request.words);
    texts.filter_map(|text| BlobReference::parse(text).ok())
}

/// Brings the blobs of a request from the shared database to this server.
pub(crate) async fn fetch(state: &State, request: &TaskRequest) -> Result<(), Problem> {
    let Some(store) = state.session.shared_store() else { return Ok(()) };
    let blobs = &state.directories.blobs;
    for blob in Vec::from_iter(references(request)) {
        let file = shared_file(blobs, blob.digest);
        store.download(file.clone()).await?;
        // A text may only look like a reference.
        if file.path.exists() {
            fs::create_dir_all(file.path.with_file_name("as")).map_err(Problem::storage)?;
            resolve(blobs, &blob)?;
        }
    }
    Ok(())
}

/// Returns the path and the size of the file that a reference means.
pub(crate) fn resolve(blobs: &Path, blob: &BlobReference<'_>) -> Result<(PathBuf, u64), Problem> {
    let directory = blobs.join(blob.digest);
    let (content, named) = (directory.join("content"), directory.join("as").join(blob.name));
    let Ok(metadata) = content.metadata() else {
        let why = format!("the server has no blob {}", blob.digest);
        let hint = "upload the file with PUT /api/v1/blobs/DIGEST";
        return Err(Refusal::invalid(blob.name, why).with_hint(hint).into());
    };
    match fs::hard_link(&content, &named) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => Err(Problem::storage(error)),
        _ => touch(&directory).map(|()| (named, metadata.len())).map_err(Problem::storage),
    }
}

/// Returns the digests of the blobs that unfinished tasks and schedules name.
pub(crate) fn wanted(fleet: &Fleet) -> Vec<String> {
    let scheduled = fleet.saved_schedules().map(|schedule| &schedule.spec.request);
    let requests = fleet.tasks.values().map(|task| &task.request).chain(scheduled);
    requests.flat_map(references).map(|blob| blob.digest.to_owned()).collect()
}

/// Removes the blobs that no task or schedule has needed for 30 days and `margin`. Blocks.
pub(crate) fn remove_unused(state: &State, margin: Duration) -> io::Result<()> {
    let wanted = wanted(&state.fleet());
    for entry in fs::read_dir(&state.directories.blobs)? {
        let entry = entry?;
        let (path, metadata) = (entry.path(), entry.metadata()?);
        let age = metadata.modified()?.elapsed().unwrap_or_default().saturating_sub(margin);
        match metadata.is_dir() {
            true if wanted.iter().any(|digest| entry.file_name() == digest.as_str()) => {
                touch(&path)?
            }
            true if age > LIFETIME => fs::remove_dir_all(path)?,
            false if age > UPLOAD_LIFETIME => fs::remove_file(path)?,
            true | false => {}
        }
    }
    Ok(())
}
