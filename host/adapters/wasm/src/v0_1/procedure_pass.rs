//! Runs a synchronous procedure of `plugins/lib` on the host, without a thread.
//!
//! A procedure is deterministic, like a component. One pass runs it against the answers so far. Its
//! first new call is kept, and fails together with all later ones, so that the procedure returns.
//! The caller awaits that call, and begins another pass.
use super::{bindings::quorate::plugin::types, type_conversion};
use crate::guest_error::printable;
use quorate_ports::{
    self as ports, ActionRequest, AttributeResult, BoxFuture, CqlCall, FileCall, FileOperation,
    FileResponse, HostCalls, JmxAnswer, JmxCall, JmxRequest, LogLevel, Secret,
};
use quorate_sdk::{
    AttributeValue, CallError, Condition, Content, Cql, CqlOptions, CqlRows, Exit, FileFacts,
    Files, Finished, Host, Jmx, JmxOptions, Level, NodeFacts, Nodetool, Output, Request, Script,
    Shell, Topology, WaitResult, WriteOptions,
};
use serde_json::json;
use std::{any::Any, cell::Cell, sync::Arc};

const MAX_LINE_CHARS: usize = 4_000;

/// The `Result<T, CallError>` of one call.
pub(super) type Answer = Box<dyn Any + Send>;

/// One pass over a procedure, and its host.
pub(super) struct ProcedurePass<'a> {
    block: &'a str,
    stop_argv: &'a [String],
    calls: &'a Arc<dyn HostCalls>,
    answers: &'a [Answer],
    call_count: Cell<usize>,
    new_call: Cell<Option<BoxFuture<'static, Answer>>>,
}

impl<'a> ProcedurePass<'a> {
    pub(super) fn new(
        block: &'a str,
        stop_argv: &'a [String],
        calls: &'a Arc<dyn HostCalls>,
        answers: &'a [Answer],
    ) -> Self {
        Self {
            block,
            stop_argv,
            calls,
            answers,
            call_count: Cell::new(0),
            new_call: Cell::new(None),
        }
    }

    /// Returns the call that had no answer. `None` means that the procedure's result is final.
    pub(super) fn into_new_call(self) -> Option<BoxFuture<'static, Answer>> {
        self.new_call.into_inner()
    }

    pub(super) fn is_mock_node(&self) -> bool {
        self.calls.is_mock_node()
    }

    /// Returns `true` between the last answer and the first new call. Earlier passes have logged
    /// the lines before that, and those after it follow from a failure that did not happen.
    fn is_live(&self) -> bool {
        self.call_count.get() == self.answers.len()
    }

    fn ask<T: Clone + Send + 'static>(
        &self,
        call: impl for<'c> FnOnce(&'c dyn HostCalls) -> BoxFuture<'c, Result<T, ports::CallError>>
        + Send
        + 'static,
    ) -> Result<T, CallError> {
        if self.is_live() {
            let calls = Arc::clone(self.calls);
            let answer = async move { Box::new(call(&*calls).await.map_err(sdk_error)) as Answer };
            self.new_call.set(Some(Box::pin(answer)));
        }
        let answer = self.answers.get(self.call_count.replace(self.call_count.get() + 1));
        let answer = answer.and_then(|answer| answer.downcast_ref::<Result<T, CallError>>());
        answer.cloned().unwrap_or_else(|| Err(CallError::new("contract", "the call has no answer")))
    }

    fn act(&self, work: Result<ActionRequest, ports::CallError>) -> Result<Finished, CallError> {
        let mut work = work.map_err(sdk_error)?;
        // A start that is rolled back stops the service too, which needs the quorum check.
        let stops = matches!(&work.kind, ports::ActionKind::Shell(argv) if argv == self.stop_argv);
        work.block = Some(if stops { "service.stop" } else { self.block }.into());
        let outcome = self.ask(|calls| calls.run_action(work))?;
        let exit = match outcome.exit {
            ports::Exit::Code(code) => Exit::Code(code),
            ports::Exit::Signal(signal) => Exit::Signal(signal),
        };
        let output =
            |ports::CapturedOutput { head, tail, total_bytes }| Output { head, tail, total_bytes };
        Ok(Finished { exit, stdout: output(outcome.stdout), stderr: output(outcome.stderr) })
    }

    fn file(&self, path: &str, operation: FileOperation) -> Result<FileResponse, CallError> {
        let call = FileCall {
            block: Some(self.block.into()),
            ..FileCall::new(path.to_owned(), operation)
        };
        call.validate().map_err(sdk_error)?;
        self.ask(|calls| calls.files(call))
    }
}

/// Gives an error the code and the text that a component would get.
fn sdk_error(error: ports::CallError) -> CallError {
    let types::Error { code, message, extra } = type_conversion::call_error(error);
    CallError { code, message, extra: serde_json::from_str(&extra).unwrap_or_default() }
}

fn options(request: &Request) -> String {
    json!(request.options).to_string()
}

fn file_facts(response: FileResponse) -> Result<FileFacts, CallError> {
    response.facts.ok_or_else(|| CallError::new("contract", "the node reported no file"))
}

impl Host for &ProcedurePass<'_> {
    fn log(&self, level: Level, text: &str) {
        let level = match level {
            Level::Debug => LogLevel::Debug,
            Level::Info => LogLevel::Info,
            Level::Warn => LogLevel::Warn,
            Level::Error => LogLevel::Error,
        };
        if self.is_live() {
            self.calls.log(level, printable(text, MAX_LINE_CHARS));
        }
    }

    fn progress(&self, text: &str, done: u64, total: u64) {
        if self.is_live() {
            self.calls.progress(text.into(), type_conversion::part(done, total));
        }
    }

    // These three cannot fail, so a pass could not end a loop over them.
    fn sleep_ms(&self, _: u64) {
        unreachable!("a block waits for conditions, and does not sleep")
    }

    fn now_ms(&self) -> u64 {
        unreachable!("a block reads no clock")
    }

    fn random(&self) -> u64 {
        unreachable!("a block draws no random number")
    }

    fn topology(&self) -> Result<Topology, CallError> {
        self.ask(|calls| calls.topology())
    }

    fn refresh(&self, node: &str) -> Result<NodeFacts, CallError> {
        let node = node.to_owned();
        self.ask(|calls| calls.refresh(node))
    }

    fn wait(
        &self,
        condition: &Condition,
        timeout_ms: Option<u64>,
    ) -> Result<WaitResult, CallError> {
        let condition = condition.clone();
        self.ask(move |calls| calls.wait(condition, timeout_ms))
    }
}

impl Nodetool for &ProcedurePass<'_> {
    fn run_nodetool(&self, args: &[String], request: &Request) -> Result<Finished, CallError> {
        self.act(type_conversion::nodetool_work(args.into(), &options(request)))
    }
}

impl Shell for &ProcedurePass<'_> {
    fn run_shell(&self, argv: &[String], request: &Request) -> Result<Finished, CallError> {
        self.act(type_conversion::shell_work(argv.into(), request.stdin.clone(), &options(request)))
    }
}

impl Script for &ProcedurePass<'_> {
    fn run_script(
        &self,
        text: &[u8],
        args: &[String],
        request: &Request,
    ) -> Result<Finished, CallError> {
        let stdin = request.stdin.clone();
        self.act(type_conversion::script_work(text.into(), args.into(), stdin, &options(request)))
    }
}

impl Cql for &ProcedurePass<'_> {
    fn query(&self, statement: &str, options: &CqlOptions) -> Result<CqlRows, CallError> {
        let call = CqlCall::new(statement.into(), &json!(options).to_string(), false);
        let call = call.map_err(|why| CallError::new("invalid", why))?;
        self.ask(|calls| calls.cql(call))
    }
}

impl Jmx for &ProcedurePass<'_> {
    fn read_attributes(
        &self,
        attributes: &[(&str, &str)],
        options: &JmxOptions,
    ) -> Result<Vec<AttributeValue>, CallError> {
        let names = attributes.iter().map(|&(bean, name)| (bean.into(), name.into()));
        let call = JmxCall { request: JmxRequest::Read(names.collect()), options: options.clone() };
        let JmxAnswer::Values(results) = self.ask(|calls| calls.jmx(call))? else {
            return Err(CallError::new("contract", "the journal has the answer of another call"));
        };
        let value = |result| match result {
            AttributeResult::Json(text) => serde_json::from_str(&text)
                .map_err(|error| CallError::new("contract", error.to_string())),
            AttributeResult::Error { code, message } => Err(CallError::new(code, message)),
        };
        Ok(results.into_iter().map(value).collect())
    }

    fn bean_names(&self, _: &str, _: &JmxOptions) -> Result<Vec<String>, CallError> {
        unreachable!("a block lists no beans")
    }
}

impl Files for &ProcedurePass<'_> {
    fn stat(&self, path: &str) -> Result<Option<FileFacts>, CallError> {
        Ok(self.file(path, FileOperation::Stat)?.facts)
    }

    fn read(&self, path: &str, max_bytes: u64) -> Result<Content, CallError> {
        let response = self.file(path, FileOperation::Read(max_bytes))?;
        let bytes = response.content.as_ref().map(|content| content.expose().to_vec());
        let bytes = bytes.ok_or_else(|| CallError::new("contract", "the node sent no content"))?;
        Ok(Content { bytes, facts: file_facts(response)? })
    }

    fn write_atomic(
        &self,
        path: &str,
        bytes: &[u8],
        options: &WriteOptions,
    ) -> Result<FileFacts, CallError> {
        file_facts(self.file(path, FileOperation::Write(Secret::new(bytes), options.clone()))?)
    }

    fn put(
        &self,
        sha256: &str,
        path: &str,
        options: &WriteOptions,
    ) -> Result<FileFacts, CallError> {
        file_facts(self.file(path, FileOperation::Put(sha256.into(), options.clone()))?)
    }

    fn copy(
        &self,
        source: &str,
        path: &str,
        options: &WriteOptions,
    ) -> Result<FileFacts, CallError> {
        file_facts(self.file(path, FileOperation::Copy(source.into(), options.clone()))?)
    }

    fn remove(&self, path: &str, sha256: &str) -> Result<(), CallError> {
        self.file(path, FileOperation::Remove(sha256.into())).map(drop)
    }
}
