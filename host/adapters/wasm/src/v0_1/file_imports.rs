//! Implements the interface `files`: each call is checked, counted and forwarded.
use super::{
    bindings::quorate::plugin::files,
    host_imports::{ImportResult, accept_or_refuse, to_json},
    type_conversion,
};
use crate::{guest_state::GuestState, own_dry_run};
use quorate_contract::{WriteOptions, wishes};
use quorate_ports::{CallError, FileCall, FileOperation, FileResponse, Secret};

impl files::Host for GuestState {
    async fn stat(&mut self, path: String) -> ImportResult<String> {
        facts_json(self.file_call("files.stat", path, 0, Ok(FileOperation::Stat)).await)
    }

    async fn read(&mut self, path: String, max_bytes: u64) -> ImportResult<files::Content> {
        let answer =
            self.file_call("files.read", path, 0, Ok(FileOperation::Read(max_bytes))).await?;
        Ok(answer.and_then(|FileResponse { facts, content }| {
            let bytes = content.map(|content| content.expose().to_vec()).unwrap_or_default();
            Ok(files::Content { bytes, facts: to_json(&facts)? })
        }))
    }

    async fn write_atomic(
        &mut self,
        path: String,
        bytes: Vec<u8>,
        options: String,
    ) -> ImportResult<String> {
        // The content takes no room in the journal.
        self.check_size(bytes.len())?;
        let write = read_options(&options).map(|how| FileOperation::Write(Secret::new(bytes), how));
        facts_json(self.file_call("files.write-atomic", path, options.len(), write).await)
    }

    async fn put(&mut self, sha256: String, path: String, options: String) -> ImportResult<String> {
        let size = sha256.len() + options.len();
        let put = read_options(&options).map(|how| FileOperation::Put(sha256, how));
        facts_json(self.file_call("files.put", path, size, put).await)
    }

    async fn copy(
        &mut self,
        source: String,
        path: String,
        options: String,
    ) -> ImportResult<String> {
        let size = source.len() + options.len();
        let copy = read_options(&options).map(|how| FileOperation::Copy(source, how));
        facts_json(self.file_call("files.copy", path, size, copy).await)
    }

    async fn remove(&mut self, path: String, sha256: String) -> ImportResult<()> {
        let (size, remove) = (sha256.len(), FileOperation::Remove(sha256));
        Ok(self.file_call("files.remove", path, size, Ok(remove)).await?.map(drop))
    }
}

impl GuestState {
    /// Makes a file call. The journal stores its path and `size` more bytes.
    async fn file_call(
        &mut self,
        name: &'static str,
        path: String,
        size: usize,
        operation: Result<FileOperation, CallError>,
    ) -> ImportResult<FileResponse> {
        let calls = self.begin_journalled_call(name)?;
        let limits = self.directory_limits();
        self.count_request(
            path.len() + size + limits.words().map(|word| word.len()).sum::<usize>(),
        )?;
        let rules = self.rules();
        let (spares_node, has_run_script) = (self.spares_node(), self.has_run_script);
        let checked = || {
            let call = FileCall { path, operation: operation?, limits, block: None };
            call.validate()?;
            if spares_node {
                own_dry_run::check_file(&call.operation, has_run_script)?;
            }
            rules.map_or(Ok(()), |rules| rules.check_file(&call)).map(|()| call)
        };
        Ok(match accept_or_refuse(&*calls, name, checked).await {
            Ok(call) => calls.files(call).await.map_err(type_conversion::call_error),
            Err(refused) => Err(refused),
        })
    }
}

fn facts_json(answer: ImportResult<FileResponse>) -> ImportResult<String> {
    Ok(answer?.and_then(|answer| to_json(&answer.facts)))
}

fn read_options(text: &str) -> Result<WriteOptions, CallError> {
    match text.trim() {
        "" => Ok(WriteOptions::default()),
        text => wishes::read(text).map_err(|what| CallError::Invalid(format!("options: {what}"))),
    }
}
