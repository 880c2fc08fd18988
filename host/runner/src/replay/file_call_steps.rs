//! Implements the `files` calls as sequences of actions. The journal holds each action's arguments
//! and the facts that it printed, so a replay takes the same steps as the original run.
use super::Replay;
use crate::{
    action_io::upload_content::{CHUNK_BYTES, Payload, sha256},
    host_calls::file_script::{FileReport, MAX_READ_BYTES},
};
use quorate_contract::WriteOptions;
use quorate_journal::CallRequest;
use quorate_ports::{
    ActionKind, ActionRequest, CallError, FileCall, FileOperation, FileResponse, HostCalls, Secret,
};

/// The call name under which refusals of file calls are journalled.
const REFUSED_CALL_NAME: &str = "files";

type FileResult = Result<Option<FileReport>, CallError>;

impl Replay {
    pub(super) async fn file_call(&self, mut call: FileCall) -> Result<FileResponse, CallError> {
        if let Some(why) = self.recorded_refusal(REFUSED_CALL_NAME) {
            return Err(why);
        }
        if self.calls.access.is_local {
            let why = "cannot access the node's files: this job runs its commands on this machine";
            return self.or_refuse(Err(CallError::Invalid(why.into()))).await;
        }
        if let FileOperation::Read(max_bytes) = &mut call.operation {
            *max_bytes = MAX_READ_BYTES.min(*max_bytes);
        }
        let report = match &call.operation {
            FileOperation::Write(bytes, options) => self.write(&call, bytes, options).await?,
            FileOperation::Put(digest, options) if options.render => {
                let text = self
                    .calls
                    .actions
                    .uploads
                    .render_template(digest, &self.calls.actions.builder.variables)
                    .await;
                match self.journalled_render(&call) {
                    // The node writes only a text whose digest matches the one in the arguments.
                    Some(work) => self.run_file_action(work, text.ok().map(Payload::Bytes)).await?,
                    None => self.write(&call, &self.or_refuse(text).await?, options).await?,
                }
            }
            FileOperation::Put(digest, options) => self.put(&call, digest, options).await?,
            FileOperation::Stat
            | FileOperation::Read(_)
            | FileOperation::Copy(..)
            | FileOperation::Remove(_) => self.run_file_action(call.to_work(None), None).await?,
        };
        let content = match (&call.operation, &report) {
            (FileOperation::Read(max_bytes), Some(read)) => {
                Some(read.fetch_content(&self.calls.access, &self.calls.link, *max_bytes).await)
            }
            _ => None,
        };
        Ok(FileResponse { facts: report.map(|report| report.facts), content })
    }

    /// Returns the journalled action of this call, if there is one. Its arguments hold the digest
    /// of the rendered text; `continue` may have other variables by now, or lack the template.
    fn journalled_render(&self, call: &FileCall) -> Option<ActionRequest> {
        let CallRequest::Act(work) = self.past.next_request()? else { return None };
        let ActionKind::Files(words) = &work.kind else { return None };
        let value = |name| words.iter().find_map(|word| word.strip_prefix(name));
        let content = (value("sha256=")?, value("size=")?.parse().ok()?);
        (call.to_work(Some(content)) == work).then_some(work)
    }

    /// Journals an error that no action accounts for as a refusal.
    async fn or_refuse<T>(&self, result: Result<T, CallError>) -> Result<T, CallError> {
        if let Some(why) = result.as_ref().err().cloned() {
            self.record_refusal(REFUSED_CALL_NAME, why).await?;
        }
        result
    }

    async fn run_file_action(&self, work: ActionRequest, payload: Option<Payload>) -> FileResult {
        FileReport::from_outcome(&self.run_or_replay_action(work, payload).await?)
    }

    async fn write(&self, call: &FileCall, bytes: &Secret, options: &WriteOptions) -> FileResult {
        let work = call.to_work(Some((&sha256(bytes.expose()), bytes.expose().len() as u64)));
        self.run_file_action(work, (!options.dry_run).then(|| Payload::Bytes(bytes.clone()))).await
    }

    /// Uploads a file. A large file is sent in chunks, and only to a node that needs the file and
    /// can take it.
    async fn put(&self, call: &FileCall, digest: &str, options: &WriteOptions) -> FileResult {
        let file = self.or_refuse(self.calls.actions.uploads.by_digest(digest)).await?;
        let work = call.to_work(Some((digest, file.size())));
        if options.dry_run || file.size() <= CHUNK_BYTES {
            return self
                .run_file_action(work, (!options.dry_run).then_some(Payload::Chunk(file, 0)))
                .await;
        }
        let dry_run = self.run_file_action(with_argument(work.clone(), "dry-run"), None).await?;
        if dry_run.is_some_and(|report| report.remark.is_empty()) {
            // The mode may still have to be set.
            return self.run_file_action(work, None).await;
        }
        for offset in (0..file.size()).step_by(CHUNK_BYTES as usize) {
            let from = format!("from-mib={}", offset >> 20);
            let words = vec!["send".into(), call.path.clone(), from, "staged".into()];
            let send = ActionRequest { kind: ActionKind::Files(words), ..work.clone() };
            self.run_file_action(send, Some(Payload::Chunk(file.clone(), offset))).await?;
        }
        self.run_file_action(with_argument(work, "staged"), None).await
    }
}

fn with_argument(mut work: ActionRequest, word: &str) -> ActionRequest {
    if let ActionKind::Files(words) = &mut work.kind {
        words.push(word.into());
    }
    work
}
