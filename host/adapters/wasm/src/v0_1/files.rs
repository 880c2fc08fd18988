//! The interface `files`: each call is checked, counted, and passed on.
use super::{
    bindings::quorate::plugin::files,
    convert,
    imports::{Answer, json, understood},
};
use crate::state::State;
use quorate_contract::{WriteOptions, wishes};
use quorate_ports::{CallError, FileAnswer, FileCall, FileOperation, Secret};

impl files::Host for State {
    async fn stat(&mut self, path: String) -> Answer<String> {
        facts(self.file("files.stat", path, 0, Ok(FileOperation::Stat)).await)
    }

    async fn read(&mut self, path: String, max_bytes: u64) -> Answer<files::Content> {
        let answer = self.file("files.read", path, 0, Ok(FileOperation::Read(max_bytes))).await?;
        Ok(answer.and_then(|FileAnswer { facts, content }| {
            let bytes = content.map(|content| content.expose().to_vec()).unwrap_or_default();
            Ok(files::Content { bytes, facts: json(&facts)? })
        }))
    }

    async fn write_atomic(
        &mut self,
        path: String,
        bytes: Vec<u8>,
        options: String,
    ) -> Answer<String> {
        // The content takes no room in the journal.
        self.fits(bytes.len())?;
        let write = read_options(&options).map(|how| FileOperation::Write(Secret::new(bytes), how));
        facts(self.file("files.write-atomic", path, options.len(), write).await)
    }

    async fn put(&mut self, sha256: String, path: String, options: String) -> Answer<String> {
        let size = sha256.len() + options.len();
        let put = read_options(&options).map(|how| FileOperation::Put(sha256, how));
        facts(self.file("files.put", path, size, put).await)
    }

    async fn copy(&mut self, source: String, path: String, options: String) -> Answer<String> {
        let size = source.len() + options.len();
        let copy = read_options(&options).map(|how| FileOperation::Copy(source, how));
        facts(self.file("files.copy", path, size, copy).await)
    }

    async fn remove(&mut self, path: String, sha256: String) -> Answer<()> {
        let (size, remove) = (sha256.len(), FileOperation::Remove(sha256));
        Ok(self.file("files.remove", path, size, Ok(remove)).await?.map(drop))
    }
}

impl State {
    /// Makes a call of which the journal keeps the path and `size` bytes more.
    async fn file(
        &mut self,
        name: &'static str,
        path: String,
        size: usize,
        operation: Result<FileOperation, CallError>,
    ) -> Answer<FileAnswer> {
        let calls = self.journalled(name)?;
        self.request(path.len() + size)?;
        let checked = || {
            let call = FileCall { path, operation: operation? };
            call.check().map(|()| call)
        };
        Ok(match understood(&*calls, name, checked).await {
            Ok(call) => calls.files(call).await.map_err(convert::call_error),
            Err(refused) => Err(refused),
        })
    }
}

fn facts(answer: Answer<FileAnswer>) -> Answer<String> {
    Ok(answer?.and_then(|answer| json(&answer.facts)))
}

fn read_options(text: &str) -> Result<WriteOptions, CallError> {
    match text.trim() {
        "" => Ok(WriteOptions::default()),
        text => wishes::read(text).map_err(|what| CallError::Invalid(format!("options: {what}"))),
    }
}
