//! The calls of `files`, made of actions. The journal holds each action's words and the facts that
//! it printed, so a repeated run takes the same steps here as the first.
use super::Replay;
use crate::{
    host_calls::files::Report,
    uploads::{PART, Payload, sha256},
};
use quorate_contract::WriteOptions;
use quorate_journal::Request;
use quorate_ports::{
    CallError, FileAnswer, FileCall, FileOperation, HostCalls, Secret, Work, WorkKind,
};
use std::sync::PoisonError;

/// Bytes of the longest file that a component can read.
const LONGEST_READ: u64 = 16 << 20;

/// The name under which the journal has what is refused here.
const REFUSED: &str = "files";

type Reported = Result<Option<Report>, CallError>;

impl Replay {
    pub(super) async fn file(&self, mut call: FileCall) -> Result<FileAnswer, CallError> {
        if let Some(why) = self.refused(REFUSED) {
            return Err(why);
        }
        if self.live.access.is_local {
            let why = "where actions run here, a command can't reach the files of its node";
            return self.or_refuse(Err(CallError::Invalid(why.into()))).await;
        }
        if let FileOperation::Read(most) = &mut call.operation {
            *most = LONGEST_READ.min(*most);
        }
        let report = match &call.operation {
            FileOperation::Write(bytes, options) => self.write(&call, bytes, options).await?,
            FileOperation::Put(digest, options) if options.render => {
                let text = self
                    .live
                    .actions
                    .uploads
                    .rendered(digest, &self.live.actions.builder.variables)
                    .await;
                match self.rendered_before(&call) {
                    // The node writes no other text than the one whose digest the words name.
                    Some(work) => self.step(work, text.ok().map(Payload::Bytes)).await?,
                    None => self.write(&call, &self.or_refuse(text).await?, options).await?,
                }
            }
            FileOperation::Put(digest, options) => self.put(&call, digest, options).await?,
            FileOperation::Stat
            | FileOperation::Read(_)
            | FileOperation::Copy(..)
            | FileOperation::Remove(_) => self.step(call.work(None), None).await?,
        };
        let content = match (&call.operation, &report) {
            (FileOperation::Read(most), Some(read)) => {
                Some(read.fetch(&self.live.access, &self.live.link, *most).await)
            }
            _ => None,
        };
        Ok(FileAnswer { facts: report.map(|report| report.facts), content })
    }

    /// The action that this call was before the run was cut off. Its words hold the digest of the
    /// rendered text, and `continue` may have been given other values since, or lack the template.
    fn rendered_before(&self, call: &FileCall) -> Option<Work> {
        let past = self.past.lock().unwrap_or_else(PoisonError::into_inner);
        let Request::Act(work) = &past.front()?.request else { return None };
        let WorkKind::Files(words) = &work.kind else { return None };
        let value = |name| words.iter().find_map(|word| word.strip_prefix(name));
        let content = (value("sha256=")?, value("size=")?.parse().ok()?);
        (call.work(Some(content)) == *work).then(|| work.clone())
    }

    /// Writes an error down that no action stands for.
    async fn or_refuse<T>(&self, result: Result<T, CallError>) -> Result<T, CallError> {
        if let Some(why) = result.as_ref().err().cloned() {
            self.refuse(REFUSED, why).await?;
        }
        result
    }

    async fn step(&self, work: Work, payload: Option<Payload>) -> Reported {
        Report::of(&self.perform(work, payload).await?)
    }

    async fn write(&self, call: &FileCall, bytes: &Secret, options: &WriteOptions) -> Reported {
        let work = call.work(Some((&sha256(bytes.expose()), bytes.expose().len() as u64)));
        self.step(work, (!options.dry_run).then(|| Payload::Bytes(bytes.clone()))).await
    }

    /// A long file goes in parts, and only to a node that needs the file and can take it.
    async fn put(&self, call: &FileCall, digest: &str, options: &WriteOptions) -> Reported {
        let file = self.or_refuse(self.live.actions.uploads.named(digest)).await?;
        let work = call.work(Some((digest, file.size())));
        if options.dry_run || file.size() <= PART {
            return self.step(work, (!options.dry_run).then_some(Payload::Part(file, 0))).await;
        }
        let tried = self.step(with(work.clone(), "dry-run"), None).await?;
        if tried.is_some_and(|report| report.remark.is_empty()) {
            // The mode may still have to be set.
            return self.step(work, None).await;
        }
        for offset in (0..file.size()).step_by(PART as usize) {
            let from = format!("from-mib={}", offset >> 20);
            let words = vec!["send".into(), call.path.clone(), from, "staged".into()];
            let send = Work { kind: WorkKind::Files(words), ..work.clone() };
            self.step(send, Some(Payload::Part(file.clone(), offset))).await?;
        }
        self.step(with(work, "staged"), None).await
    }
}

fn with(mut work: Work, word: &str) -> Work {
    if let WorkKind::Files(words) = &mut work.kind {
        words.push(word.into());
    }
    work
}
