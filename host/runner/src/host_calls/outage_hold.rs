//! Holds a run between two actions until the guard allows its node to be out.
//!
//! A node whose Cassandra is drained or stopped is never held, unless the policy denies it that
//! exemption. A node that is held serves clients: if its command has closed the CQL port ahead of a
//! stop, the port is opened for that time, unless the node was started without clients.
use super::{
    call_log::CallLog,
    cql_port,
    driver_link::{DriverLink, DriverMessage},
    node_access::NodeAccess,
    run_config::NodeRunConfig,
    state::RunState,
    stopped_error,
};
use quorate_ports::{CallError, ClusterErrorKind, LogLevel};
use quorate_schedule::JobEvent;
use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};
use tokio::{sync::oneshot, time::sleep};

/// The first and the longest pause between two probes of a held node. Each may start a JVM.
const FIRST_PAUSE: Duration = Duration::from_secs(10);
const MAX_PAUSE: Duration = Duration::from_secs(60);

/// The operation modes in which a node is not a live replica.
const DOWN_MODES: [&str; 3] = ["DRAINING", "DRAINED", "STARTING"];

/// The state of a node's Cassandra, as the node reports it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum CassandraState {
    /// It is stopped, drained or starting.
    Down,
    /// It accepts CQL clients.
    Serving,
    /// It may be a live replica, and is not known to accept clients.
    NotServing,
}

/// Returns why a run that the guard had allowed is now held.
pub(super) fn failed_check(changes_ring: bool) -> &'static str {
    match changes_ring {
        true => "the topology change is not safe now",
        false => "the quorum check now fails",
    }
}

/// Holds a run while another node is out.
pub(super) struct OutageHold {
    pub(super) state: Arc<RunState>,
    pub(super) access: Arc<NodeAccess>,
    pub(super) link: DriverLink,
    pub(super) log: Arc<CallLog>,
    /// The node served clients when one of the run's holds began.
    pub(super) found_serving: AtomicBool,
}

impl OutageHold {
    /// Waits until the guard readmits the node, or, if down nodes are exempt, until its Cassandra
    /// is found down. Returns `true` in the second case.
    pub(super) async fn wait_for_guard(&self, settings: &NodeRunConfig) -> Result<bool, CallError> {
        let NodeRunConfig { exempts_down_nodes: exempts_down, changes_ring, .. } = *settings;
        let mut state = self.probe_cassandra().await;
        if exempts_down && state == CassandraState::Down {
            return Ok(true);
        }
        let (wake, mut woken) = oneshot::channel();
        self.link.send(DriverMessage::Readmit(self.access.node, wake));
        let closed_by = self.state.port_closed_by();
        // An earlier process may have opened the port.
        let mut may_be_open = state == CassandraState::Serving;
        self.found_serving.fetch_or(may_be_open, Ordering::Relaxed);
        // After a crash the next round usually readmits the node, so that wait is not yet a hold.
        let (mut is_held, mut pause) = (self.link.must_ask(self.access.node), FIRST_PAUSE);
        if is_held {
            let text = format!("blocked before its next step: {}", failed_check(changes_ring));
            self.log.message(LogLevel::Warn, text);
        }
        let mut stays_closed = false;
        loop {
            if is_held && closed_by.is_some() && state == CassandraState::NotServing {
                match self.open_port("open the CQL port while blocked").await {
                    Ok(()) => may_be_open = true,
                    Err(why) if !stays_closed => {
                        stays_closed = true;
                        self.warn_of_closed_port(&why);
                    }
                    Err(_) => {}
                }
            }
            if closed_by.is_none() || stays_closed || state == CassandraState::Serving {
                self.link.event(JobEvent::SafeToInterrupt(self.access.node));
            }
            // Rounds may fail for as long as the outage lasts, so the node is asked as well.
            let probe = async {
                sleep(pause).await;
                self.probe_cassandra().await
            };
            state = tokio::select! {
                biased;
                woken = &mut woken => break woken.map_err(|_| stopped_error())?,
                state = probe => state,
            };
            if exempts_down && state == CassandraState::Down {
                self.link.event(JobEvent::ContinuedWithoutGuard(self.access.node));
                return Ok(true);
            }
            (is_held, pause) = (true, (pause * 2).min(MAX_PAUSE));
        }
        if let Some(args) = closed_by.filter(|_| may_be_open) {
            self.switch_port(&args, "close the CQL port again").await;
        }
        Ok(false)
    }

    /// Opens the CQL port if a hold found it open and closed it. This is for a run that turns out
    /// to be an old copy: none of its actions can start, so its command cannot open the port.
    pub(super) async fn restore_port(&self) {
        if !self.found_serving.load(Ordering::Relaxed) || self.state.port_closed_by().is_none() {
            return;
        }
        if let Err(why) = self.open_port("open the CQL port again").await {
            self.warn_of_closed_port(&why);
        }
    }

    /// Runs `enablebinary`, or returns why the port must stay closed.
    async fn open_port(&self, purpose: &str) -> Result<(), String> {
        cql_port::require_was_open(&self.access).await?;
        self.switch_port(&["enablebinary".into()], purpose).await;
        Ok(())
    }

    fn warn_of_closed_port(&self, why: &str) {
        self.log.message(LogLevel::Warn, format!("the CQL port stays closed: {why}"));
    }

    async fn probe_cassandra(&self) -> CassandraState {
        let is_drained = self.state.is_drained();
        let unknown = if is_drained { CassandraState::Down } else { CassandraState::NotServing };
        let Ok(target) = self.access.target().await else { return unknown };
        match self.access.cluster.own_state(&target).await {
            Ok(own) if own.serving => CassandraState::Serving,
            Ok(_) => match self.access.cluster.mode(&target).await {
                Ok(mode) if DOWN_MODES.contains(&mode.as_str()) => CassandraState::Down,
                Ok(_) => CassandraState::NotServing,
                Err(_) => unknown,
            },
            Err(error) if error.kind == ClusterErrorKind::Stopped => CassandraState::Down,
            Err(_) => unknown,
        }
    }

    /// Runs `enablebinary` or `disablebinary`, and logs the result.
    async fn switch_port(&self, args: &[String], purpose: &str) {
        let switched = async {
            // The empty write fails if another process has taken over the job.
            self.log.journal.write(Vec::new()).await.map_err(|error| error.to_string())?;
            cql_port::nodetool(&self.access, args).await.map(drop)
        };
        let command = format!("nodetool {}", args.join(" "));
        match switched.await {
            Ok(()) => self.log.message(LogLevel::Info, format!("ran {command} to {purpose}")),
            Err(why) => {
                self.log.message(LogLevel::Warn, format!("cannot {purpose}: {command}: {why}"))
            }
        }
    }
}
