//! The component's side of the contract: bindings, and the glue that [`export_command!`] and
//! [`export_strategy!`] expand to.
//!
//! Generic functions are compiled again for every component. So they leave all JSON to functions
//! that are not generic, which are compiled once, with this crate.
//!
//! [`export_command!`]: crate::export_command
//! [`export_strategy!`]: crate::export_strategy
mod blocks;
mod jmx;
mod results;

use crate::{
    Args, Arguments, BackupContext, BackupReport, Backups, CallError, Claim, Claimed, Condition,
    Content, Cql, CqlChange, CqlOptions, CqlRows, ErrorExtra, Exit, Failure, FileFacts, Files,
    Finished, Host, JobState, Keyspace, Level, Machine, Machines, Manifest, Node, NodeFacts,
    Nodetool, Outcome, Output, PeerFiles, PeerScript, PlanContext, PlanDocument, Proposal, Range,
    RemainingRanges, RepairQuery, RepairedRanges, Repairs, Replicas, Request, RingRecord,
    RingState, RunContext, Script, Shell, Topology, Tunables, WaitResult, WriteOptions,
    latest::{StrategyManifest, StrategyView},
};
use bindings::quorate::plugin::{
    backups, cluster, cql, cql_change, files, flow, log, machines, nodetool, peer_files,
    peer_script, repairs, replicas, script, shell, tunables,
    types::{self, Error},
};
use serde::Serialize;
use serde_json::Value;
use std::collections::BTreeMap;

/// Bindings for every interface of the contract. A component imports only those whose functions it
/// calls, because the linker removes the others.
#[allow(missing_docs, unreachable_pub, clippy::all)]
pub mod bindings {
    wit_bindgen::generate!({
        path: "../../wit/0.1",
        inline: r#"
            package quorate:sdk;
            world everything {
                include quorate:plugin/command@0.1.0;
                import quorate:plugin/nodetool@0.1.0;
                import quorate:plugin/shell@0.1.0;
                import quorate:plugin/script@0.1.0;
                import quorate:plugin/files@0.1.0;
                import quorate:plugin/peer-files@0.1.0;
                import quorate:plugin/peer-script@0.1.0;
                import quorate:plugin/cql@0.1.0;
                import quorate:plugin/cql-change@0.1.0;
                import quorate:plugin/jmx@0.1.0;
                import quorate:plugin/jmx-change@0.1.0;
                import quorate:plugin/jmx-write@0.1.0;
                import quorate:plugin/machines@0.1.0;
                import quorate:plugin/service@0.1.0;
                import quorate:plugin/settings@0.1.0;
                import quorate:plugin/settings-change@0.1.0;
                import quorate:plugin/settings-save@0.1.0;
                import quorate:plugin/replicas@0.1.0;
                import quorate:plugin/repairs@0.1.0;
                import quorate:plugin/backups@0.1.0;
                import quorate:plugin/results@0.1.0;
                import quorate:plugin/tunables@0.1.0;
            }
        "#,
        world: "quorate:sdk/everything",
        generate_all,
        pub_export_macro: true,
    });
}

/// Bindings for the world `strategy`.
#[allow(missing_docs, unreachable_pub, clippy::all)]
pub mod strategy_bindings {
    wit_bindgen::generate!({
        path: "../../wit/0.1",
        world: "quorate:plugin/strategy",
        with: {
            "quorate:plugin/types@0.1.0": super::bindings::quorate::plugin::types,
            "quorate:plugin/log@0.1.0": super::bindings::quorate::plugin::log,
        },
        pub_export_macro: true,
    });
}

/// The real host.
#[derive(Clone, Copy, Debug)]
pub struct Real;

/// Implements the export `describe`.
pub fn describe(manifest: &impl Serialize) -> String {
    match serde_json::to_string(manifest) {
        Ok(text) => text,
        Err(error) => panic!("cannot encode the manifest as JSON: {error}"),
    }
}

/// Implements the export `describe` of a command.
pub fn describe_command(manifest: &Manifest) -> String {
    describe(manifest)
}

/// Implements the export `plan`.
pub fn plan(
    context: &str,
    plan: impl FnOnce(&PlanContext) -> Result<PlanDocument, Failure>,
) -> Result<String, Error> {
    encode_plan(plan(&parse_plan_context(context)?)?)
}

fn parse_plan_context(text: &str) -> Result<PlanContext, Failure> {
    given("plan context", text)
}

fn encode_plan(plan: PlanDocument) -> Result<String, Error> {
    written(plan)
}

/// Implements the export `propose`.
pub fn propose<V: From<StrategyView>, A: Arguments>(
    manifest: &(impl Clone + Into<StrategyManifest>),
    view: &str,
    propose: impl FnOnce(&V, &A) -> Result<Proposal, Failure>,
) -> Result<String, Error> {
    let (view, args) = parse_view(&manifest.clone().into(), view)?;
    encode_proposal(propose(&V::from(view), &A::read(&args)?)?)
}

fn parse_view(manifest: &StrategyManifest, text: &str) -> Result<(StrategyView, Args), Failure> {
    let view: StrategyView = given("view", text)?;
    let args = Args::new(view.arguments.clone()).declared(&manifest.arguments);
    Ok((view, args))
}

fn encode_proposal(proposal: Proposal) -> Result<String, Error> {
    written(proposal)
}

/// Implements the export `run`.
pub fn run<A: Arguments>(
    manifest: &Manifest,
    node: &str,
    context: &str,
    run: impl FnOnce(&Node<Real>, &A) -> Result<Outcome, Failure>,
) -> Result<String, Error> {
    let (node, args) = parse_run(manifest, node, context)?;
    let outcome = run(&node, &A::read(&args)?)?;
    finish_run(node, outcome)
}

fn parse_run(
    manifest: &Manifest,
    node: &str,
    context: &str,
) -> Result<(Node<Real>, Args), Failure> {
    let facts: NodeFacts = given("node facts", node)?;
    let context: RunContext = given("run context", context)?;
    let args = Args::new(context.arguments.clone()).declared(&manifest.arguments);
    Ok((Node::new(Real, facts, context), args))
}

fn finish_run(node: Node<Real>, outcome: Outcome) -> Result<String, Error> {
    node.check_calls()?;
    let (mut document, notes) = (serde_json::json!(outcome), node.notes());
    if !notes.is_empty() {
        document["notes"] = serde_json::json!(notes);
    }
    written(document)
}

/// Parses a document from the host.
fn given<T: for<'a> serde::Deserialize<'a>>(what: &str, text: &str) -> Result<T, Failure> {
    serde_json::from_str(text).map_err(|error| {
        Failure::new("contract", format!("cannot parse {what} from quorate: {error}"))
    })
}

fn written(answer: impl Serialize) -> Result<String, Error> {
    let text = serde_json::to_string(&answer);
    text.map_err(|error| {
        Failure::new("contract", format!("cannot encode the result: {error}")).into()
    })
}

impl From<Failure> for Error {
    fn from(failure: Failure) -> Self {
        let Failure { code, message, extra } = failure;
        let extra = match *extra == ErrorExtra::default() {
            true => String::new(),
            // Serializing these fields cannot fail.
            false => serde_json::to_string(&extra).unwrap_or_default(),
        };
        Self { code, message, extra }
    }
}

impl Host for Real {
    fn log(&self, level: Level, text: &str) {
        let level = match level {
            Level::Debug => log::Level::Debug,
            Level::Info => log::Level::Info,
            Level::Warn => log::Level::Warn,
            Level::Error => log::Level::Error,
        };
        log::line(level, text);
    }

    fn progress(&self, text: &str, done: u64, total: u64) {
        log::progress(text, done, total);
    }

    fn sleep_ms(&self, duration_ms: u64) {
        flow::sleep(duration_ms);
    }

    fn now_ms(&self) -> u64 {
        flow::now()
    }

    fn random(&self) -> u64 {
        flow::random()
    }

    fn topology(&self) -> Result<Topology, CallError> {
        read("topology", cluster::topology())
    }

    fn refresh(&self, node: &str) -> Result<NodeFacts, CallError> {
        read("node facts", cluster::refresh(node))
    }

    fn wait(
        &self,
        condition: &Condition,
        timeout_ms: Option<u64>,
    ) -> Result<WaitResult, CallError> {
        read("wait result", cluster::wait(&asked(condition)?, timeout_ms))
    }
}

impl Nodetool for Real {
    fn run_nodetool(&self, args: &[String], request: &Request) -> Result<Finished, CallError> {
        finished(nodetool::run(args, &asked(&request.options)?))
    }
}

impl Shell for Real {
    fn run_shell(&self, argv: &[String], request: &Request) -> Result<Finished, CallError> {
        finished(shell::run(argv, &request.stdin, &asked(&request.options)?))
    }
}

impl Script for Real {
    fn run_script(
        &self,
        text: &[u8],
        args: &[String],
        request: &Request,
    ) -> Result<Finished, CallError> {
        finished(script::run(text, args, &request.stdin, &asked(&request.options)?))
    }
}

impl Files for Real {
    fn stat(&self, path: &str) -> Result<Option<FileFacts>, CallError> {
        read("file facts", files::stat(path))
    }

    fn read(&self, path: &str, max_bytes: u64) -> Result<Content, CallError> {
        let files::Content { bytes, facts } = files::read(path, max_bytes).map_err(call_error)?;
        Ok(Content { bytes, facts: read("file facts", Ok(facts))? })
    }

    fn write_atomic(
        &self,
        path: &str,
        bytes: &[u8],
        options: &WriteOptions,
    ) -> Result<FileFacts, CallError> {
        read("file facts", files::write_atomic(path, bytes, &asked(options)?))
    }

    fn put(
        &self,
        sha256: &str,
        path: &str,
        options: &WriteOptions,
    ) -> Result<FileFacts, CallError> {
        read("file facts", files::put(sha256, path, &asked(options)?))
    }

    fn copy(
        &self,
        source: &str,
        path: &str,
        options: &WriteOptions,
    ) -> Result<FileFacts, CallError> {
        read("file facts", files::copy(source, path, &asked(options)?))
    }

    fn remove(&self, path: &str, sha256: &str) -> Result<(), CallError> {
        files::remove(path, sha256).map_err(call_error)
    }
}

impl PeerFiles for Real {
    fn read_peer(&self, node: &str, path: &str, max_bytes: u64) -> Result<Vec<u8>, CallError> {
        peer_files::read(node, path, max_bytes).map_err(call_error)
    }
}

impl PeerScript for Real {
    fn query_peer(
        &self,
        node: &str,
        text: &[u8],
        args: &[String],
        request: &Request,
    ) -> Result<Finished, CallError> {
        finished(peer_script::query(node, text, args, &asked(&request.options)?))
    }
}

impl Cql for Real {
    fn query(&self, statement: &str, options: &CqlOptions) -> Result<CqlRows, CallError> {
        read("rows", cql::query(statement, &asked(options)?))
    }
}

impl CqlChange for Real {
    fn execute(&self, statement: &str, options: &CqlOptions) -> Result<CqlRows, CallError> {
        read("rows", cql_change::execute(statement, &asked(options)?))
    }
}

impl Machines for Real {
    fn create_machine(&self) -> Result<Machine, CallError> {
        read("machine", machines::create())
    }

    fn find_machine(&self, key: &str) -> Result<Option<Machine>, CallError> {
        read("machine", machines::find(key))
    }

    fn stop_machine(&self, key: &str) -> Result<(), CallError> {
        machines::stop(key).map_err(call_error)
    }

    fn delete_machine(&self, key: &str) -> Result<(), CallError> {
        machines::delete(key).map_err(call_error)
    }
}

impl Replicas for Real {
    fn keyspaces(&self) -> Result<Vec<Keyspace>, CallError> {
        read("keyspaces", replicas::keyspaces())
    }

    fn ranges(&self, keyspace: &str) -> Result<Vec<Range>, CallError> {
        read("ranges", replicas::ranges(keyspace))
    }

    fn claim(&self, claim: &Claim) -> Result<Claimed, CallError> {
        read("claim", replicas::claim(&asked(claim)?))
    }

    fn release(&self, rest_ms: u64) -> Result<(), CallError> {
        replicas::release(rest_ms).map_err(call_error)
    }
}

impl Repairs for Real {
    fn add_repaired(&self, repaired: &RepairedRanges) -> Result<(), CallError> {
        repairs::add(&asked(repaired)?).map_err(call_error)
    }

    fn remaining(&self, query: &RepairQuery) -> Result<RemainingRanges, CallError> {
        read("ranges", repairs::remaining(&asked(query)?))
    }

    fn ring(&self, refresh: bool) -> Result<RingState, CallError> {
        read("the ring", repairs::ring(refresh))
    }
}

impl Backups for Real {
    fn backup_context(&self) -> Result<BackupContext, CallError> {
        read("backup context", backups::context())
    }

    fn group_rings(&self, rings: &[RingRecord]) -> Result<Vec<u32>, CallError> {
        read("ring groups", backups::group_rings(&asked(&rings)?))
    }

    fn job_state(&self, job: &str) -> Result<JobState, CallError> {
        read("job state", backups::job_state(job))
    }

    fn report_backups(&self, report: &BackupReport) -> Result<(), CallError> {
        backups::report(&asked(report)?).map_err(call_error)
    }
}

impl Tunables for Real {
    fn changed(&self) -> Result<BTreeMap<String, Value>, CallError> {
        read("arguments", tunables::changed())
    }
}

fn asked(wish: &impl Serialize) -> Result<String, CallError> {
    serde_json::to_string(wish)
        .map_err(|error| contract(format!("cannot encode the request: {error}")))
}

fn finished(result: Result<types::Finished, Error>) -> Result<Finished, CallError> {
    let types::Finished { exit, stdout, stderr, extra: _ } = result.map_err(call_error)?;
    let exit = match exit {
        types::Exit::Code(code) => Exit::Code(code),
        types::Exit::Signal(signal) => Exit::Signal(signal),
    };
    Ok(Finished { exit, stdout: output(stdout), stderr: output(stderr) })
}

fn output(output: types::Output) -> Output {
    let types::Output { head, tail, total_bytes } = output;
    Output { head, tail, total_bytes }
}

fn read<T: for<'a> serde::Deserialize<'a>>(
    what: &str,
    answer: Result<String, Error>,
) -> Result<T, CallError> {
    let text = answer.map_err(call_error)?;
    serde_json::from_str(&text)
        .map_err(|error| contract(format!("cannot parse {what} from quorate: {error}")))
}

fn contract(message: String) -> CallError {
    CallError::new("contract", message)
}

fn call_error(error: Error) -> CallError {
    let Error { code, message, extra } = error;
    // Keep the code and the message even if the details cannot be parsed.
    let extra = serde_json::from_str(&extra).unwrap_or_default();
    CallError { code, message, extra }
}
