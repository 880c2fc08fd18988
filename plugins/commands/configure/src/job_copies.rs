//! The copies `FILE.quorate-JOB` that a job leaves of the files that it replaces.
use crate::{request::FileUpload, script};
use quorate_sdk::{Failure, Files, Host, Node, Script};

/// The number of attempts whose copies are looked for.
const MAX_ATTEMPTS: u32 = 10;

/// Returns the path of a copy; no attempt overwrites that of another.
pub(crate) fn path(file: &str, job: &str, attempt: u32) -> String {
    match attempt {
        1 => format!("{file}.quorate-{job}"),
        attempt => format!("{file}.quorate-{job}-{attempt}"),
    }
}

/// Returns the path of the job's first copy of a file, and gives `upload` its mode and owner.
pub(crate) fn find<H: Host + Files + Script>(
    node: &Node<H>,
    (file, job): (&str, &str),
    upload: &mut FileUpload,
) -> Result<String, Failure> {
    for attempt in 1..=MAX_ATTEMPTS {
        let Some(copy) = node.host().stat(&path(file, job, attempt))? else { continue };
        let output = script::run(node, "reading the owner", ["owner-of", &copy.path])?;
        let (user, group) = output.split_once(':').ok_or_else(|| {
            Failure::new("file", format!("cannot read the owner of {}: {output:?}", copy.path))
        })?;
        (upload.owner, upload.group) = (Some(user.into()), Some(group.into()));
        upload.mode = Some(copy.mode);
        return Ok(copy.path);
    }
    let why = "that job did not change the file on this node, or its copy was removed";
    Err(Failure::new("refused", format!("there is no {}: {why}", path(file, job, 1))))
}
