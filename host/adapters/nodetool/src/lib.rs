//! Implements the [`Cluster`] port with nodetool: builds the calls, reads their output, and adds
//! hints to failures. The parsers are in `quorate_ring::parse`. Callers decide which node to query
//! and when.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod command_builder;
mod error;
mod error_context;
mod error_hints;
mod interpret_output;
mod pre_4_0_topology;
mod read_gauges;
mod read_ranges;
mod read_schema_versions;
mod read_target;
mod topology_reader;

pub use command_builder::{JmxPassword, JmxUser, NodetoolCall};
pub(crate) use error::NodetoolError;
pub(crate) use error_context::{Invocation, UnreadableKind};

use quorate_ports::{
    BoxFuture, Cluster, ClusterError, CommandLine, DiscoveredTopology, Gauge, NodeHost, OwnState,
    PrivateFile, Query, ReplicationOverrides, SchemaReport, Transport, TransportErrorKind,
};
use quorate_ring::{
    Address, ClusterName, RingMember, canonical_release,
    parse::{self, DescribeClusterOutput, NodeInfo, ParseError},
};
use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};

/// Returns the limit on a command's output. `describering` of 1,000 nodes with 256 tokens is some
/// 100 MB, `ring` 30; `tablestats` has 2 KB for each table, and `netstats` for each streamed
/// SSTable; for any other command a cluster of 3,000 nodes prints 4 MB at most (`gossipinfo`).
fn max_output_bytes(command: &str) -> usize {
    match command.split_whitespace().nth(1) {
        Some("describering" | "ring") => 256 << 20,
        Some("tablestats" | "netstats") => 64 << 20,
        _ => 16 << 20,
    }
}

/// Cluster adapter that runs nodetool through a transport.
#[derive(Clone)]
pub struct Nodetool {
    transport: Arc<dyn Transport>,
    call: NodetoolCall,
    timeout: Duration,
    /// Set once a node has reported a counter as its host id. `info` then lists the tokens too.
    needs_tokens: Arc<AtomicBool>,
    /// The number of nodetool calls since [`Nodetool::take_call_count`].
    calls: Arc<AtomicU64>,
}

impl Nodetool {
    /// Creates the adapter. `timeout` limits read-only commands.
    pub fn new(transport: Arc<dyn Transport>, call: NodetoolCall, timeout: Duration) -> Self {
        Self { transport, call, timeout, needs_tokens: Arc::default(), calls: Arc::default() }
    }

    /// Returns the number of nodetool calls, each of which starts a JVM, and resets it.
    pub fn take_call_count(&self) -> u64 {
        self.calls.swap(0, Ordering::Relaxed)
    }

    /// Runs `nodetool info`, with the tokens if the node's host id does not identify it.
    async fn info(&self, node: &NodeHost) -> Result<NodeInfo, NodetoolError> {
        if !self.needs_tokens.load(Ordering::Relaxed) {
            let info = self.query(node, &["info"], parse::info).await?;
            if !info.host_id.is_counter() {
                return Ok(info);
            }
            self.needs_tokens.store(true, Ordering::Relaxed);
        }
        self.query(node, &["info", "-T"], parse::info).await
    }

    /// Runs a command that only reads and parses what it prints.
    ///
    /// # Errors
    /// The node isn't reached, or its nodetool gives no usable answer.
    pub(crate) async fn query<T>(
        &self,
        target: &NodeHost,
        args: &[&str],
        parse: impl FnOnce(&str) -> Result<T, ParseError>,
    ) -> Result<T, NodetoolError> {
        let words: Vec<String> = args.iter().map(|arg| (*arg).to_owned()).collect();
        let (argv, private) = self.call.command(&target.host, &words);
        let invocation = Invocation::nodetool(&self.call, target, args);
        self.calls.fetch_add(1, Ordering::Relaxed);
        self.run_and_parse(target, invocation, argv, private, parse).await
    }

    /// Runs the cqlsh beside nodetool with these words, and parses what it prints.
    ///
    /// # Errors
    /// As with [`Nodetool::query`].
    pub(crate) async fn query_cqlsh<T>(
        &self,
        target: &NodeHost,
        words: Vec<String>,
        parse: impl FnOnce(&str) -> Result<T, ParseError>,
    ) -> Result<T, NodetoolError> {
        let argv = [self.call.cqlsh_argv(), words].concat();
        self.run_and_parse(target, Invocation::cqlsh(&self.call, target), argv, Vec::new(), parse)
            .await
    }

    async fn run_and_parse<T>(
        &self,
        target: &NodeHost,
        invocation: Box<Invocation>,
        argv: Vec<String>,
        private_files: Vec<PrivateFile>,
        parse: impl FnOnce(&str) -> Result<T, ParseError>,
    ) -> Result<T, NodetoolError> {
        let max_output = max_output_bytes(&invocation.command);
        let query =
            Query { argv, timeout: self.timeout, max_output_bytes: max_output, private_files };
        let (host, request, started) = (&target.host, invocation.subcommand(), Instant::now());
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
            if error.kind == TransportErrorKind::TimedOut {
                error.hint = invocation.timeout_hint();
            }
            error
        })?;
        invocation.parse_answer(&answer, parse)
    }

    /// Returns the error for an answer that parsed but lacks required parts.
    pub(crate) fn truncated_error(
        &self,
        target: &NodeHost,
        args: &[&str],
        error: ParseError,
    ) -> NodetoolError {
        let invocation = Invocation::nodetool(&self.call, target, args);
        NodetoolError::Unreadable { invocation, error, unread: UnreadableKind::Truncated }
    }
}

impl Cluster for Nodetool {
    fn read_topology<'a>(
        &'a self,
        seed: &'a NodeHost,
        given: &'a ReplicationOverrides,
    ) -> BoxFuture<'a, Result<DiscoveredTopology, ClusterError>> {
        Box::pin(async move { Ok(topology_reader::read(self, seed, given).await?) })
    }

    fn ring_members<'a>(
        &'a self,
        observer: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Vec<RingMember>, ClusterError>> {
        Box::pin(async move { Ok(self.query(observer, &["status"], parse::members).await?) })
    }

    fn own_state<'a>(
        &'a self,
        node: &'a NodeHost,
    ) -> BoxFuture<'a, Result<OwnState, ClusterError>> {
        Box::pin(async move {
            let info = self.info(node).await?;
            Ok(OwnState {
                tokens: if info.host_id.is_counter() { info.tokens } else { Vec::new() },
                host_id: info.host_id,
                serving: info.native_transport_active,
                generation: info.generation,
                cluster: None,
            })
        })
    }

    fn cluster_name<'a>(
        &'a self,
        node: &'a NodeHost,
    ) -> BoxFuture<'a, Result<ClusterName, ClusterError>> {
        Box::pin(async move {
            let parse = parse::describecluster_of_any_version;
            Ok(match self.query(node, &["describecluster"], parse).await? {
                DescribeClusterOutput::Full(description) => description.name,
                DescribeClusterOutput::SchemaOnly(description) => description.name,
            })
        })
    }

    fn metadata_members<'a>(
        &'a self,
        observer: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Vec<Address>, ClusterError>> {
        Box::pin(async move {
            Ok(self.query(observer, &["cms", "describe"], parse::cms).await?.members)
        })
    }

    fn streams<'a>(
        &'a self,
        node: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Vec<String>, ClusterError>> {
        Box::pin(async move {
            let stats = self.query(node, &["netstats"], parse::netstats).await?;
            Ok(stats.topology_streams().map(|s| s.operation.description().to_owned()).collect())
        })
    }

    fn schema_versions<'a>(
        &'a self,
        node: &'a NodeHost,
    ) -> BoxFuture<'a, Result<SchemaReport, ClusterError>> {
        Box::pin(async move { Ok(read_schema_versions::read_schema(self, node).await?) })
    }

    fn running_compactions<'a>(
        &'a self,
        node: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Option<Vec<parse::Compaction>>, ClusterError>> {
        Box::pin(async move {
            Ok(Some(self.query(node, &["compactionstats"], parse::running_compactions).await?))
        })
    }

    fn jvm_stats<'a>(
        &'a self,
        node: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Option<parse::JvmStats>, ClusterError>> {
        Box::pin(async move {
            let info = self.info(node).await?;
            Ok(info.heap_bytes.map(|(heap_used_bytes, heap_max_bytes)| parse::JvmStats {
                uptime_s: info.uptime_seconds,
                heap_used_bytes,
                heap_max_bytes,
            }))
        })
    }

    fn loads<'a>(
        &'a self,
        observer: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Vec<(Address, u64)>, ClusterError>> {
        Box::pin(async move {
            let rows = self.query(observer, &["status"], parse::status).await?;
            Ok(rows.iter().filter_map(|row| Some((row.address, row.load_bytes()?))).collect())
        })
    }

    fn generations<'a>(
        &'a self,
        observer: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Vec<(Address, u64)>, ClusterError>> {
        Box::pin(async move {
            let gossip = self.query(observer, &["gossipinfo"], parse::gossipinfo).await?;
            Ok(gossip.into_iter().map(|(address, state)| (address, state.generation)).collect())
        })
    }

    fn net_stats<'a>(
        &'a self,
        node: &'a NodeHost,
    ) -> BoxFuture<'a, Result<parse::NetStats, ClusterError>> {
        Box::pin(async move { Ok(self.query(node, &["netstats"], parse::netstats).await?) })
    }

    fn version<'a>(&'a self, node: &'a NodeHost) -> BoxFuture<'a, Result<String, ClusterError>> {
        Box::pin(async move {
            Ok(canonical_release(&self.query(node, &["version"], parse::version).await?))
        })
    }

    fn measure<'a>(
        &'a self,
        node: &'a NodeHost,
        gauge: Gauge,
    ) -> BoxFuture<'a, Result<u64, ClusterError>> {
        Box::pin(read_gauges::measure(self, node, gauge))
    }

    fn nodetool_target<'a>(&'a self, node: &'a NodeHost) -> BoxFuture<'a, Option<(String, u16)>> {
        let argv = self.call.connection_argv(&node.host);
        Box::pin(
            async move { read_target::read(&*self.transport, node, &argv, self.timeout).await },
        )
    }

    /// nodetool, or what runs it.
    fn program(&self) -> &str {
        self.call.program.first().map_or("nodetool", String::as_str)
    }

    fn runs_locally(&self) -> bool {
        self.call.runs_locally
    }

    fn nodetool_command(&self, host: &str, args: &[String]) -> CommandLine {
        let (argv, private_files) = self.call.command(host, args);
        CommandLine { argv, private_files }
    }
}
