//! Turns parsed flags into a request for a server, and uploads the files that they name.
use super::api_client::{ApiClient, with_query};
use crate::{command_line::CommandCall, runbook::file::split_path};
use data_encoding::HEXLOWER;
use quorate_contract::{Argument, ArgumentKind, Manifest};
use quorate_engine::EngineError;
use quorate_fleet::{BlobReference, TaskRequest, takes_file};
use quorate_rest::Cluster;
use quorate_spec::Spec;
use sha2::{Digest, Sha256};
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, Read, Seek},
    path::Path,
};

/// The most that is read of a file whose text is an argument. A server refuses less than this.
const MAX_TEXT_BYTES: u64 = 8 << 20;

/// The flags for which the cluster's settings are no substitute.
const FLAGS_WITHOUT_SETTING: [&str; 5] = [
    "--node-file",
    "--plugin-limit",
    "--enforced-job-id",
    "--output-directory",
    "--cluster-parallel and --cluster-serial",
];

/// The clusters that `-c` selects on a server.
#[derive(Clone, Debug)]
pub(crate) enum ClusterTarget {
    Named(String),
    /// All clusters that have these labels.
    Labelled(BTreeMap<String, String>),
}

impl ClusterTarget {
    pub(crate) fn parse(text: &str) -> Result<Self, EngineError> {
        if !text.contains('=') {
            return Ok(Self::Named(text.into()));
        }
        let mut labels = BTreeMap::new();
        for label in text.split(',') {
            let pair = label.split_once('=');
            if pair.is_none_or(|(key, value)| labels.insert(key.into(), value.into()).is_some()) {
                return Err(EngineError::usage(
                    "-c: expected NAME, or KEY=VALUE[,KEY=VALUE] with each key once",
                ));
            }
        }
        Ok(Self::Labelled(labels))
    }

    /// Returns the names of the clusters.
    pub(super) fn names(&self, client: &ApiClient) -> Result<Vec<String>, EngineError> {
        let labels = match self {
            Self::Named(name) => return Ok(vec![name.clone()]),
            Self::Labelled(labels) => labels,
        };
        let query = labels.iter().map(|(key, value)| ("label", format!("{key}={value}")));
        let found = client.list::<Cluster>(&with_query("/clusters", query))?;
        if found.is_empty() {
            let hint = "see `quorate cluster list`";
            return Err(EngineError::usage("no cluster has all these labels").hint(hint));
        }
        Ok(found.iter().map(|cluster| cluster.name.clone()).collect())
    }
}

/// Returns the error for flags that only a local run can have.
pub(super) fn refused_flags(flags: &str, is_setting: bool) -> EngineError {
    let error = EngineError::usage(format!("{flags} cannot be used with a server"));
    let error = match is_setting {
        true => error.hint(
            "they belong to the cluster's settings: save them with `quorate cluster set NAME`, \
             and use -c NAME",
        ),
        false => error,
    };
    error.hint("to run on this machine instead, add --server none")
}

/// Returns the clusters and the request of a spec. File arguments are still local paths.
pub(super) fn from_spec(spec: &Spec) -> Result<(ClusterTarget, TaskRequest), EngineError> {
    let request = TaskRequest::from_spec(spec)
        .map_err(|flags| refused_flags(flags, !FLAGS_WITHOUT_SETTING.contains(&flags)))?;
    let Some(cluster) = &spec.cluster else {
        return Err(EngineError::usage("no cluster is selected")
            .hint("add -c NAME; `quorate cluster list` shows the server's clusters"));
    };
    Ok((ClusterTarget::parse(&cluster.name)?, request))
}

/// Returns the clusters and the request of a command, after uploading its files.
pub(super) fn for_command(
    client: &ApiClient,
    call: &CommandCall<'_>,
) -> Result<(ClusterTarget, TaskRequest), EngineError> {
    let (target, mut request) = from_spec(&call.spec)?;
    upload_files(client, call.manifest, &mut request)?;
    Ok((target, request))
}

/// Uploads the files that a request names, and replaces their paths with references.
pub(super) fn upload_files(
    client: &ApiClient,
    command: &Manifest,
    request: &mut TaskRequest,
) -> Result<(), EngineError> {
    for argument in command.arguments.iter().filter(|argument| takes_file(argument)) {
        for text in request.texts_mut(argument) {
            *text = upload(client, argument, text)?;
        }
    }
    Ok(())
}

/// Opens a file that can be read twice, and returns it with its digest. The text of a `file`
/// argument may come from a pipe, and is therefore copied.
pub(crate) fn open_and_hash(path: &str, is_text: bool) -> io::Result<(File, String)> {
    let mut file = match fs::metadata(path)?.is_file() {
        true => File::open(path)?,
        false if is_text => {
            let mut copy = tempfile::tempfile()?;
            io::copy(&mut File::open(path)?.take(MAX_TEXT_BYTES), &mut copy)?;
            copy.rewind()?;
            copy
        }
        false => return Err(io::Error::other("not a regular file")),
    };
    let (mut hash, mut block) = (Sha256::new(), vec![0; 1 << 20]);
    while let length @ 1.. = file.read(&mut block)? {
        hash.update(&block[..length]);
    }
    file.rewind()?;
    Ok((file, HEXLOWER.encode(&hash.finalize())))
}

/// Uploads the file that a value names. Returns the value for the request.
fn upload(client: &ApiClient, argument: &Argument, text: &str) -> Result<String, EngineError> {
    let is_text = argument.kind == ArgumentKind::File;
    let (path, rest) = split_path(argument, text);
    let invalid = |why: String| EngineError::usage(format!("--{}: {why}", argument.name));
    let (file, digest) = open_and_hash(path, is_text)
        .map_err(|error| invalid(format!("cannot read {path}: {error}")))?;
    // Only the name of an `upload` reaches the command, and that has no colon.
    let name = Path::new(path).file_name().unwrap_or_default().to_string_lossy().replace(':', "_");
    let reference = format!("{digest}/{name}{rest}");
    BlobReference::parse(&reference).map_err(|_| {
        invalid(format!("the name of {path} is too long, or has a control character"))
    })?;
    let headers = [("content-type", "application/octet-stream")];
    client.send("PUT", &format!("/blobs/{digest}"), &headers, &file)?;
    Ok(reference)
}
