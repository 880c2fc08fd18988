//! Implements the interfaces that guests import: each call is checked, counted and forwarded to
//! [`HostCalls`].
use super::{
    bindings::quorate::plugin::{
        cluster, flow, log, nodetool, replicas, script, shell, tunables, types,
    },
    type_conversion,
};
use crate::{failure_extra::flag_names, guest_error::GuestAbort, guest_state::GuestState};
use quorate_ports::{ActionRequest, CallError, HostCalls, JobCall};
use serde::Serialize;
use std::sync::Arc;

pub(super) type ImportResult<T> = wasmtime::Result<Result<T, types::Error>>;

impl types::Host for GuestState {}

impl log::Host for GuestState {
    async fn line(&mut self, level: log::Level, text: String) -> wasmtime::Result<()> {
        let log = Arc::clone(&self.log);
        log.line(type_conversion::level(level), &text)
            .map_err(|exceeded| GuestAbort::Limit(exceeded).into())
    }

    async fn progress(&mut self, text: String, done: u64, total: u64) -> wasmtime::Result<()> {
        let log = Arc::clone(&self.log);
        log.progress(&text, type_conversion::part(done, total))
            .map_err(|exceeded| GuestAbort::Limit(exceeded).into())
    }
}

impl flow::Host for GuestState {
    async fn sleep(&mut self, duration_ms: u64) -> wasmtime::Result<()> {
        self.begin_light_call("flow.sleep")?.sleep(duration_ms).await;
        Ok(())
    }

    async fn now(&mut self) -> wasmtime::Result<u64> {
        Ok(self.begin_light_call("flow.now")?.now().await)
    }

    async fn random(&mut self) -> wasmtime::Result<u64> {
        Ok(GuestState::random(self))
    }
}

impl cluster::Host for GuestState {
    async fn topology(&mut self) -> ImportResult<String> {
        let answer = self.begin_journalled_call("cluster.topology")?.topology().await;
        Ok(answer.map_err(type_conversion::call_error).and_then(|topology| to_json(&topology)))
    }

    async fn refresh(&mut self, node: String) -> ImportResult<String> {
        let calls = self.begin_journalled_call("cluster.refresh")?;
        self.count_request(node.len())?;
        let answer = calls.refresh(node).await;
        Ok(answer.map_err(type_conversion::call_error).and_then(|facts| to_json(&facts)))
    }

    async fn wait(&mut self, condition: String, timeout_ms: Option<u64>) -> ImportResult<String> {
        const CALL: &str = "cluster.wait";
        let calls = self.begin_journalled_call(CALL)?;
        self.count_request(condition.len())?;
        let condition =
            match accept_or_refuse(&*calls, CALL, || type_conversion::parse_condition(&condition))
                .await
            {
                Ok(condition) => condition,
                Err(refused) => return Ok(Err(refused)),
            };
        let answer = calls.wait(condition, timeout_ms).await;
        Ok(answer.map_err(type_conversion::call_error).and_then(|result| to_json(&result)))
    }
}

impl replicas::Host for GuestState {
    async fn keyspaces(&mut self) -> ImportResult<String> {
        let calls = self.begin_journalled_call("replicas.keyspaces")?;
        Ok(job_call(&*calls, JobCall::Keyspaces).await)
    }

    async fn ranges(&mut self, keyspace: String) -> ImportResult<String> {
        let calls = self.begin_journalled_call("replicas.ranges")?;
        self.count_request(keyspace.len())?;
        Ok(job_call(&*calls, JobCall::Ranges(keyspace)).await)
    }

    async fn claim(&mut self, claim: String) -> ImportResult<String> {
        const CALL: &str = "replicas.claim";
        let calls = self.begin_light_call(CALL)?;
        self.count_request(claim.len())?;
        Ok(match accept_or_refuse(&*calls, CALL, || type_conversion::parse_claim(&claim)).await {
            Ok(claim) => job_call(&*calls, JobCall::Claim(claim)).await,
            Err(refused) => Err(refused),
        })
    }

    async fn release(&mut self, rest_ms: u64) -> ImportResult<()> {
        let calls = self.begin_light_call("replicas.release")?;
        Ok(job_call(&*calls, JobCall::Release(rest_ms)).await.map(drop))
    }
}

impl tunables::Host for GuestState {
    async fn changed(&mut self) -> ImportResult<String> {
        let calls = self.begin_light_call("tunables.changed")?;
        Ok(job_call(&*calls, JobCall::Tunables).await)
    }
}

pub(super) async fn job_call(calls: &dyn HostCalls, call: JobCall) -> Result<String, types::Error> {
    calls
        .job_call(call)
        .await
        .map(|document| document.to_string())
        .map_err(type_conversion::call_error)
}

impl nodetool::Host for GuestState {
    async fn run(&mut self, args: Vec<String>, options: String) -> ImportResult<types::Finished> {
        let size = type_conversion::total_bytes(&args) + options.len();
        self.run_action("nodetool.run", size, || type_conversion::nodetool_work(args, &options))
            .await
    }
}

impl shell::Host for GuestState {
    async fn run(
        &mut self,
        argv: Vec<String>,
        stdin: Vec<u8>,
        options: String,
    ) -> ImportResult<types::Finished> {
        let size = type_conversion::total_bytes(&argv) + stdin.len() + options.len();
        self.run_action("shell.run", size, || type_conversion::shell_work(argv, stdin, &options))
            .await
    }
}

impl script::Host for GuestState {
    async fn run(
        &mut self,
        text: Vec<u8>,
        args: Vec<String>,
        stdin: Vec<u8>,
        options: String,
    ) -> ImportResult<types::Finished> {
        let size = text.len() + type_conversion::total_bytes(&args) + stdin.len() + options.len();
        self.has_run_script = true;
        self.run_action("script.run", size, || {
            type_conversion::script_work(text, args, stdin, &options)
        })
        .await
    }
}

impl GuestState {
    /// Runs an action, if the request is valid and the grant covers it.
    async fn run_action(
        &mut self,
        call: &'static str,
        size: usize,
        work: impl FnOnce() -> Result<ActionRequest, CallError> + Send,
    ) -> ImportResult<types::Finished> {
        let calls = self.begin_journalled_call(call)?;
        self.count_request(size)?;
        let (rules, spares_node) = (self.rules(), self.spares_node());
        let permitted = || {
            let work = work()?;
            if spares_node {
                crate::own_dry_run::check_action(&work)?;
            }
            rules.map_or(Ok(()), |rules| rules.check(&work)).map(|()| work)
        };
        let work = match accept_or_refuse(&*calls, call, permitted).await {
            Ok(work) => work,
            Err(refused) => return Ok(Err(refused)),
        };
        self.action_flags = flag_names(&work.kind);
        let outcome = calls.run_action(work).await;
        let convert = |error| type_conversion::action_error(error, self.gets_output_start);
        Ok(outcome.map(type_conversion::finished).map_err(convert))
    }
}

/// Parses a call's request, or journals and returns the refusal. A replay gets the refusals of the
/// original run, even if this host would accept the call.
pub(super) async fn accept_or_refuse<T>(
    calls: &dyn HostCalls,
    call: &str,
    read: impl FnOnce() -> Result<T, CallError>,
) -> Result<T, types::Error> {
    if let Some(error) = calls.recorded_refusal(call) {
        return Err(type_conversion::call_error(error));
    }
    match read() {
        Ok(request) => Ok(request),
        Err(error) => {
            let written = calls.record_refusal(call, error.clone()).await;
            Err(type_conversion::call_error(written.err().unwrap_or(error)))
        }
    }
}

pub(super) fn to_json(value: &impl Serialize) -> Result<String, types::Error> {
    serde_json::to_string(value).map_err(|error| {
        let message = format!("the host can't write its answer as JSON: {error}");
        types::Error { code: "contract".into(), message, extra: String::new() }
    })
}
