//! What guests call: checked, counted, and passed on to the calls.
use super::{
    bindings::quorate::plugin::{
        cluster, flow, log, nodetool, replicas, script, shell, tunables, types,
    },
    convert,
};
use crate::{ended::Ended, state::State};
use quorate_ports::{CallError, HostCalls, JobCall, Work};
use serde::Serialize;
use std::sync::Arc;

pub(super) type Answer<T> = wasmtime::Result<Result<T, types::Error>>;

impl types::Host for State {}

impl log::Host for State {
    async fn line(&mut self, level: log::Level, text: String) -> wasmtime::Result<()> {
        let log = Arc::clone(&self.log);
        log.line(convert::level(level), &text).map_err(|breach| Ended::Limit(breach).into())
    }

    async fn progress(&mut self, text: String, done: u64, total: u64) -> wasmtime::Result<()> {
        let log = Arc::clone(&self.log);
        log.progress(&text, convert::part(done, total))
            .map_err(|breach| Ended::Limit(breach).into())
    }
}

impl flow::Host for State {
    async fn sleep(&mut self, duration_ms: u64) -> wasmtime::Result<()> {
        self.passes_time("flow.sleep")?.sleep(duration_ms).await;
        Ok(())
    }

    async fn now(&mut self) -> wasmtime::Result<u64> {
        Ok(self.passes_time("flow.now")?.now().await)
    }

    async fn random(&mut self) -> wasmtime::Result<u64> {
        Ok(State::random(self))
    }
}

impl cluster::Host for State {
    async fn topology(&mut self) -> Answer<String> {
        let answer = self.journalled("cluster.topology")?.topology().await;
        Ok(answer.map_err(convert::call_error).and_then(|topology| json(&topology)))
    }

    async fn refresh(&mut self, node: String) -> Answer<String> {
        let calls = self.journalled("cluster.refresh")?;
        self.request(node.len())?;
        let answer = calls.refresh(node).await;
        Ok(answer.map_err(convert::call_error).and_then(|facts| json(&facts)))
    }

    async fn wait(&mut self, condition: String, timeout_ms: Option<u64>) -> Answer<String> {
        const CALL: &str = "cluster.wait";
        let calls = self.journalled(CALL)?;
        self.request(condition.len())?;
        let condition = match understood(&*calls, CALL, || convert::condition(&condition)).await {
            Ok(condition) => condition,
            Err(refused) => return Ok(Err(refused)),
        };
        let answer = calls.wait(condition, timeout_ms).await;
        Ok(answer.map_err(convert::call_error).and_then(|result| json(&result)))
    }
}

impl replicas::Host for State {
    async fn keyspaces(&mut self) -> Answer<String> {
        let calls = self.journalled("replicas.keyspaces")?;
        Ok(ask_job(&*calls, JobCall::Keyspaces).await)
    }

    async fn ranges(&mut self, keyspace: String) -> Answer<String> {
        let calls = self.journalled("replicas.ranges")?;
        self.request(keyspace.len())?;
        Ok(ask_job(&*calls, JobCall::Ranges(keyspace)).await)
    }

    async fn claim(&mut self, claim: String) -> Answer<String> {
        const CALL: &str = "replicas.claim";
        let calls = self.passes_time(CALL)?;
        self.request(claim.len())?;
        Ok(match understood(&*calls, CALL, || convert::claim(&claim)).await {
            Ok(claim) => ask_job(&*calls, JobCall::Claim(claim)).await,
            Err(refused) => Err(refused),
        })
    }

    async fn release(&mut self, rest_ms: u64) -> Answer<()> {
        let calls = self.passes_time("replicas.release")?;
        Ok(ask_job(&*calls, JobCall::Release(rest_ms)).await.map(drop))
    }
}

impl tunables::Host for State {
    async fn changed(&mut self) -> Answer<String> {
        let calls = self.passes_time("tunables.changed")?;
        Ok(ask_job(&*calls, JobCall::Tunables).await)
    }
}

async fn ask_job(calls: &dyn HostCalls, call: JobCall) -> Result<String, types::Error> {
    calls.ask_job(call).await.map(|document| document.to_string()).map_err(convert::call_error)
}

impl nodetool::Host for State {
    async fn run(&mut self, args: Vec<String>, options: String) -> Answer<types::Finished> {
        let size = convert::size(&args) + options.len();
        self.act("nodetool.run", size, || convert::nodetool(args, &options)).await
    }
}

impl shell::Host for State {
    async fn run(
        &mut self,
        argv: Vec<String>,
        stdin: Vec<u8>,
        options: String,
    ) -> Answer<types::Finished> {
        let size = convert::size(&argv) + stdin.len() + options.len();
        self.act("shell.run", size, || convert::shell(argv, stdin, &options)).await
    }
}

impl script::Host for State {
    async fn run(
        &mut self,
        text: Vec<u8>,
        args: Vec<String>,
        stdin: Vec<u8>,
        options: String,
    ) -> Answer<types::Finished> {
        let size = text.len() + convert::size(&args) + stdin.len() + options.len();
        self.act("script.run", size, || convert::script(text, args, stdin, &options)).await
    }
}

impl State {
    /// Runs an action, if the request is valid and the grant covers it.
    async fn act(
        &mut self,
        call: &'static str,
        size: usize,
        work: impl FnOnce() -> Result<Work, CallError> + Send,
    ) -> Answer<types::Finished> {
        let calls = self.journalled(call)?;
        self.request(size)?;
        let rules = self.rules();
        let permitted = || {
            let work = work()?;
            rules.map_or(Ok(()), |rules| rules.check(&work)).map(|()| work)
        };
        let work = match understood(&*calls, call, permitted).await {
            Ok(work) => work,
            Err(refused) => return Ok(Err(refused)),
        };
        let outcome = calls.act(work).await;
        Ok(outcome.map(convert::finished).map_err(convert::call_error))
    }
}

/// What a call asks for, or why it is refused, which is written down. A run that is repeated is
/// refused what it was refused before, also where this host understands it.
pub(super) async fn understood<T>(
    calls: &dyn HostCalls,
    call: &str,
    read: impl FnOnce() -> Result<T, CallError>,
) -> Result<T, types::Error> {
    if let Some(why) = calls.refused(call) {
        return Err(convert::call_error(why));
    }
    match read() {
        Ok(asked) => Ok(asked),
        Err(why) => {
            let written = calls.refuse(call, why.clone()).await;
            Err(convert::call_error(written.err().unwrap_or(why)))
        }
    }
}

pub(super) fn json(value: &impl Serialize) -> Result<String, types::Error> {
    serde_json::to_string(value).map_err(|error| {
        let message = format!("the host can't write its answer as JSON: {error}");
        types::Error { code: "contract".into(), message, extra: String::new() }
    })
}
