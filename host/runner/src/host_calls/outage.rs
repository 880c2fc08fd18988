//! Holds a run between two actions until the guard allows its node to be out.
//!
//! A node whose Cassandra is drained or stopped is never held. A node that is held serves clients:
//! if its command has closed the CQL port ahead of a stop, the port is opened for that time.
use super::{NodeCalls, Note, stopped};
use crate::captures::Watch;
use quorate_ports::{
    ActionWatch, CallError, ClusterFault, CommandLine, Exit, HostCalls, LogLevel, Query, Stream,
    Work,
};
use quorate_schedule::Event;
use std::{sync::OnceLock, time::Duration};
use tokio::{sync::oneshot, time::sleep};

/// The first and the longest pause between two probes of a held node. Each may start a JVM.
const FIRST_PAUSE: Duration = Duration::from_secs(10);
const LONGEST_PAUSE: Duration = Duration::from_secs(60);

const NODETOOL_TIMEOUT: Duration = Duration::from_secs(60);
const NODETOOL_MAX_OUTPUT: usize = 1 << 20;

/// The operation modes in which a node is no live replica.
const DOWN_MODES: [&str; 3] = ["DRAINING", "DRAINED", "STARTING"];

/// What a node says of its Cassandra.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Liveness {
    /// It is stopped, drained or starting.
    Down,
    /// It accepts CQL clients.
    Serving,
    /// It may be a live replica, and is not known to accept clients.
    NotServing,
}

impl NodeCalls {
    /// Returns `true` if an outage began after the run was allowed, and the guard objects now.
    pub(super) fn must_ask(&self) -> bool {
        self.must_ask.borrow().contains(&self.node)
    }

    /// Returns why an action that was allowed a while ago must not be sent now.
    pub(super) fn withheld(&self, work: &Work) -> Option<&'static str> {
        let is_exempt = self.state.is_never_held(&work.kind) || self.state.is_admitted_as_down();
        let is_held = self.must_ask() && !is_exempt;
        self.overtaken().or(is_held.then_some("another node has gone out meanwhile"))
    }

    /// Waits until the guard readmits the node, or its Cassandra is found down. Returns `true` in
    /// the second case.
    pub(super) async fn wait_for_guard(&self) -> Result<bool, CallError> {
        let mut liveness = self.liveness().await;
        if liveness == Liveness::Down {
            return Ok(true);
        }
        let (wake, mut woken) = oneshot::channel();
        let _ = self.notes.send(Note::GoOn(self.node, wake));
        let closed_by = self.state.port_closed_by();
        // A process before this one may have opened the port.
        let mut may_be_open = liveness == Liveness::Serving;
        // After a crash the next round usually readmits the node: that is no hold yet.
        let (mut is_held, mut pause) = (self.must_ask(), FIRST_PAUSE);
        if is_held {
            let text = "held before its next action: another node is out";
            self.log(LogLevel::Warn, text.into());
        }
        loop {
            if is_held && closed_by.is_some() && liveness == Liveness::NotServing {
                may_be_open = true;
                self.switch_port(&["enablebinary".into()], "open the CQL port while held").await;
            }
            // Rounds may fail for as long as the outage lasts, so the node is asked as well.
            let probe = async {
                sleep(pause).await;
                self.liveness().await
            };
            liveness = tokio::select! {
                biased;
                woken = &mut woken => break woken.map_err(|_| stopped())?,
                liveness = probe => liveness,
            };
            if liveness == Liveness::Down {
                let _ = self.notes.send(Note::Event(Event::GoesOnUnasked(self.node)));
                return Ok(true);
            }
            (is_held, pause) = (true, (pause * 2).min(LONGEST_PAUSE));
        }
        if let Some(args) = closed_by.filter(|_| may_be_open) {
            self.switch_port(&args, "close the CQL port again").await;
        }
        Ok(false)
    }

    async fn liveness(&self) -> Liveness {
        let is_drained = self.state.is_drained();
        let unknown = if is_drained { Liveness::Down } else { Liveness::NotServing };
        let Ok(target) = self.target().await else { return unknown };
        match self.cluster.own(&target).await {
            Ok(own) if own.serving => Liveness::Serving,
            Ok(_) => match self.cluster.mode(&target).await {
                Ok(mode) if DOWN_MODES.contains(&mode.as_str()) => Liveness::Down,
                Ok(_) => Liveness::NotServing,
                Err(_) => unknown,
            },
            Err(error) if error.fault == ClusterFault::Stopped => Liveness::Down,
            Err(_) => unknown,
        }
    }

    /// Runs `enablebinary` or `disablebinary`. It is no action: it may run twice, and the command
    /// must not find it among its calls when it is replayed.
    async fn switch_port(&self, args: &[String], purpose: &str) {
        let switched = async {
            // A process that was deposed ends here.
            self.journal.write(Vec::new()).await.map_err(|error| error.to_string())?;
            let target = self.target().await.map_err(|error| error.to_string())?;
            let CommandLine { argv, private } = self.cluster.nodetool(&target.host, args);
            let (timeout, max_output) = (NODETOOL_TIMEOUT, NODETOOL_MAX_OUTPUT);
            let query = self.transport.query(&target, Query { argv, timeout, max_output, private });
            match query.await.map_err(|error| error.to_string())?.exit {
                Exit::Code(0) => Ok(()),
                exit => Err(exit.to_string()),
            }
        };
        let command = format!("nodetool {}", args.join(" "));
        match switched.await {
            Ok(()) => self.log(LogLevel::Info, format!("ran {command} to {purpose}")),
            Err(why) => self.log(LogLevel::Warn, format!("cannot {purpose}: {command}: {why}")),
        }
    }
}

/// Watches an action, and stops its redelivery once the action is withheld.
pub(super) struct Delivery<'a> {
    calls: &'a NodeCalls,
    work: &'a Work,
    watch: &'a Watch<'a>,
    withheld: OnceLock<&'static str>,
}

impl<'a> Delivery<'a> {
    pub(super) fn new(calls: &'a NodeCalls, work: &'a Work, watch: &'a Watch<'a>) -> Self {
        Self { calls, work, watch, withheld: OnceLock::new() }
    }

    /// Returns why a redelivery was stopped, if one was.
    pub(super) fn withheld(&self) -> Option<&'static str> {
        self.withheld.get().copied()
    }
}

impl ActionWatch for Delivery<'_> {
    fn output(&self, stream: Stream, bytes: &[u8]) -> Result<(), String> {
        self.watch.output(stream, bytes)
    }

    fn claimed(&self) {
        self.watch.claimed();
    }

    fn connection(&self, text: &str) {
        self.watch.connection(text);
    }

    fn attached(&self, text: &str) {
        self.watch.attached(text);
    }

    fn may_deliver(&self) -> bool {
        self.calls.withheld(self.work).map(|why| self.withheld.set(why)).is_none()
    }

    fn goes_down(&self) -> bool {
        self.watch.goes_down()
    }
}
