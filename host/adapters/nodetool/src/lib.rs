//! The port [`Cluster`], answered through nodetool: how it is called on every node, what it says,
//! and what helps where it fails. Its texts are parsed in `quorate_ring::parse`. When to ask whom
//! is decided elsewhere.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod answer;
mod asked;
mod call;
mod cures;
mod error;
mod gauges;
mod map;
mod older;
mod ranges;
mod schema;

pub(crate) use asked::{Asked, Unread};
pub use call::{JmxPassword, JmxUser, NodetoolCall};
pub(crate) use error::NodetoolError;

use quorate_ports::{
    BoxFuture, Cluster, ClusterError, ClusterMap, CommandLine, FaultKind, Gauge, GivenReplications,
    NodeHost, OwnState, PrivateFile, Query, SchemaTold, Transport,
};
use quorate_ring::{
    Member,
    parse::{self, ParseError},
};
use std::{
    sync::Arc,
    time::{Duration, Instant},
};

/// Most bytes that a command may print. `describering` of 1,000 nodes with 256 tokens is some 100
/// MB, `ring` 30; `tablestats` has 2 KB for each table; of all else a cluster of 3,000 nodes prints
/// 4 MB at most (`gossipinfo`).
fn max_output(command: &str) -> usize {
    match command.split_whitespace().nth(1) {
        Some("describering" | "ring") => 256 << 20,
        Some("tablestats") => 64 << 20,
        _ => 16 << 20,
    }
}

/// How nodetool is called on every node, and through what.
#[derive(Clone)]
pub struct Nodetool {
    transport: Arc<dyn Transport>,
    call: NodetoolCall,
    timeout: Duration,
}

impl Nodetool {
    /// Called like this, and given up after `timeout` where it only reads.
    pub fn new(transport: Arc<dyn Transport>, call: NodetoolCall, timeout: Duration) -> Self {
        Self { transport, call, timeout }
    }

    /// Runs a command that only reads and parses what it prints.
    ///
    /// # Errors
    /// The node isn't reached, or its nodetool gives no usable answer.
    pub(crate) async fn ask<T>(
        &self,
        target: &NodeHost,
        args: &[&str],
        parse: impl FnOnce(&str) -> Result<T, ParseError>,
    ) -> Result<T, NodetoolError> {
        let words: Vec<String> = args.iter().map(|arg| (*arg).to_owned()).collect();
        let (argv, private) = self.call.command(&target.host, &words);
        let asked = Asked::nodetool(&self.call, target, args);
        self.read(target, asked, argv, private, parse).await
    }

    /// Runs the cqlsh beside nodetool with these words, and parses what it prints.
    ///
    /// # Errors
    /// As with [`Nodetool::ask`].
    pub(crate) async fn ask_cqlsh<T>(
        &self,
        target: &NodeHost,
        words: Vec<String>,
        parse: impl FnOnce(&str) -> Result<T, ParseError>,
    ) -> Result<T, NodetoolError> {
        let argv = [self.call.cqlsh(), words].concat();
        self.read(target, Asked::cqlsh(&self.call, target), argv, Vec::new(), parse).await
    }

    async fn read<T>(
        &self,
        target: &NodeHost,
        asked: Box<Asked>,
        argv: Vec<String>,
        private: Vec<PrivateFile>,
        parse: impl FnOnce(&str) -> Result<T, ParseError>,
    ) -> Result<T, NodetoolError> {
        let max_output = max_output(&asked.command);
        let query = Query { argv, timeout: self.timeout, max_output, private };
        let (host, request, started) = (&target.host, asked.word(), Instant::now());
        tracing::trace!(%host, %request, "sending a request");
        let answer = self.transport.query(target, query).await;
        let ms = started.elapsed().as_millis();
        match &answer {
            Ok(answer) => {
                tracing::debug!(%host, %request, exit = ?answer.exit, ms, "request ended")
            }
            Err(error) => {
                tracing::debug!(%host, %request, fault = ?error.kind, ms, "request failed")
            }
        }
        let answer = answer.map_err(|mut error| {
            if error.kind == FaultKind::TimedOut {
                error.hint = asked.late_hint();
            }
            error
        })?;
        asked.read(&answer, parse)
    }

    /// An answer that was read and doesn't tell what it must.
    pub(crate) fn unreadable(
        &self,
        target: &NodeHost,
        args: &[&str],
        error: ParseError,
    ) -> NodetoolError {
        let asked = Asked::nodetool(&self.call, target, args);
        NodetoolError::Unreadable { asked, error, unread: Unread::Cut }
    }
}

impl Cluster for Nodetool {
    fn map<'a>(
        &'a self,
        seed: &'a NodeHost,
        given: &'a GivenReplications,
    ) -> BoxFuture<'a, Result<ClusterMap, ClusterError>> {
        Box::pin(async move { Ok(map::read(self, seed, given).await?) })
    }

    fn view<'a>(
        &'a self,
        observer: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Vec<Member>, ClusterError>> {
        Box::pin(async move { Ok(self.ask(observer, &["status"], parse::members).await?) })
    }

    fn own<'a>(&'a self, node: &'a NodeHost) -> BoxFuture<'a, Result<OwnState, ClusterError>> {
        Box::pin(async move {
            let info = self.ask(node, &["info"], parse::info).await?;
            let (host_id, serving) = (info.host_id, info.native_transport_active);
            Ok(OwnState { host_id, serving, generation: info.generation })
        })
    }

    fn streams<'a>(
        &'a self,
        node: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Vec<String>, ClusterError>> {
        Box::pin(async move {
            let stats = self.ask(node, &["netstats"], parse::netstats).await?;
            Ok(stats.topology_streams().map(|s| s.operation.description().to_owned()).collect())
        })
    }

    fn schema<'a>(
        &'a self,
        teller: &'a NodeHost,
    ) -> BoxFuture<'a, Result<SchemaTold, ClusterError>> {
        Box::pin(async move { Ok(schema::schema(self, teller).await?) })
    }

    fn mode<'a>(&'a self, node: &'a NodeHost) -> BoxFuture<'a, Result<String, ClusterError>> {
        Box::pin(async move { Ok(self.ask(node, &["netstats"], parse::netstats).await?.mode) })
    }

    fn version<'a>(&'a self, node: &'a NodeHost) -> BoxFuture<'a, Result<String, ClusterError>> {
        Box::pin(async move { Ok(self.ask(node, &["version"], parse::version).await?) })
    }

    fn measure<'a>(
        &'a self,
        node: &'a NodeHost,
        gauge: Gauge,
    ) -> BoxFuture<'a, Result<u64, ClusterError>> {
        Box::pin(gauges::measure(self, node, gauge))
    }

    /// nodetool, or what runs it.
    fn program(&self) -> &str {
        self.call.program.first().map_or("nodetool", String::as_str)
    }

    fn asks_from_here(&self) -> bool {
        self.call.from_here
    }

    fn nodetool(&self, host: &str, args: &[String]) -> CommandLine {
        let (argv, private) = self.call.command(host, args);
        CommandLine { argv, private }
    }
}
