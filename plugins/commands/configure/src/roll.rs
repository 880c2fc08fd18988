//! Applies a change to one node: writes, restarts, and rolls back if the node doesn't come up.
use crate::{change::FileChangeSet, request::ConfigureRequest, uploads};
use quorate_lifecycle::{Paths, Process, Started, try_start};
use quorate_sdk::{Failure, Files, Host, Node, Nodetool, Outcome, Remedy, Script, Shell};

/// Gates whose failure is the node's fault even if it believes that it serves: its peers don't see
/// it, clients don't reach it, or it started as another node.
const NODE_FAULT_GATES: [&str; 3] = ["not-up", "not-serving", "other-node"];

/// A node whose files need a restart.
pub(crate) struct NodeRollout<'a, H> {
    pub(crate) node: &'a Node<H>,
    pub(crate) request: &'a ConfigureRequest,
    pub(crate) paths: &'a Paths,
    pub(crate) change: FileChangeSet<'a, H>,
}

impl<H: Host + Files + Nodetool + Script + Shell> NodeRollout<'_, H> {
    pub(crate) fn run(mut self) -> Result<Outcome, Failure> {
        self.request.service.check(self.node)?;
        if let Err(failure) = self.write_and_stop() {
            self.restore(&failure)?;
            return Err(failure.because("the files are unchanged"));
        }
        // No later attempt or job may take back what the node has been started with.
        if self.request.irreversible_key().is_some() {
            self.change
                .commit()
                .map_err(|failure| failure.because("the new files are in place"))?;
        }
        match self.start().map_err(|failure| failure.because("the new files are in place"))? {
            Started::Healthy(healthy) => {
                self.change.commit()?;
                let seconds = healthy.waited_ms.div_ceil(1000);
                Ok(Outcome::done(format!("configured, healthy after {seconds} s")))
            }
            Started::Not(failure) => self.roll_back(failure),
        }
    }

    fn write_and_stop(&mut self) -> Result<(), Failure> {
        self.node.progress("writing");
        self.change.write()?;
        uploads::check(self.node, &self.change, self.request, self.paths)?;
        self.request.service.take_down(self.node, true)
    }

    fn start(&self) -> Result<Started, Failure> {
        try_start(self.node, &self.request.service, self.paths, self.request.roll_back_after_ms)
    }

    fn restore(&self, cause: &Failure) -> Result<(), Failure> {
        let what = format!("{cause}; cannot restore all old files");
        self.change.restore().map_err(|failure| failure.because(what))
    }

    /// Rolls the node back if that is possible and useful. Always returns an error that describes
    /// the node's final state.
    fn roll_back(&self, cause: Failure) -> Result<Outcome, Failure> {
        let serves = self.serves()?;
        if serves && !is_node_fault(&cause) {
            return Err(cause.because(
                "not rolled back, because the node is serving with the new configuration",
            ));
        }
        if let Some(key) = self.request.irreversible_key() {
            return Err(
                cause.because(format!("not rolled back, because changing {key} is irreversible"))
            );
        }
        if !self.change.has_markers() {
            return Err(cause.because("not rolled back, because quorate changed no file"));
        }
        self.node.progress("rolling back");
        self.restore(&cause)?;
        let context =
            |failure: Failure| failure.because(format!("{cause}; the old files were restored"));
        if serves {
            self.request.service.check(self.node).map_err(context)?;
            if let Err(failure) = quorate_service::drain(self.node) {
                self.node.warn(&format!("stopping Cassandra without a drain: {failure}"));
            }
        }
        self.request.service.halt(self.node).map_err(context)?;
        let Started::Not(again) = self.start().map_err(context)? else {
            return Err(Failure::new("rolled-back", format!("rolled back, healthy: {cause}"))
                .with_remedy(Remedy::CorrectChange));
        };
        let (code, state) = match !is_node_fault(&again) && self.serves().map_err(context)? {
            true => ("rolled-back", "rolled back, serving but not healthy"),
            false => ("down", "down with the old configuration"),
        };
        Err(Failure::new(code, format!("{state}: {again}; with the new configuration: {cause}")))
    }

    fn serves(&self) -> Result<bool, Failure> {
        Ok(Process::find(self.node)?.is_some_and(|process| process.serves))
    }
}

fn is_node_fault(failure: &Failure) -> bool {
    failure.extra.gate.as_deref().is_some_and(|gate| NODE_FAULT_GATES.contains(&gate))
}
