//! The procedure behind the interface `service`. quorate links it natively.
use crate::{Service, start_check::check_may_start};
use quorate_sdk::{Failure, Host, Node, NodeState, Nodetool, ServiceStep, Shell};

/// The service of one run, and the steps that the run has taken with it.
#[derive(Clone)]
pub struct ServiceBlock {
    service: Service,
    may_start: bool,
    /// The node's state after the run's last stop or start.
    state: Option<&'static str>,
}

impl ServiceBlock {
    /// Begins a run.
    pub fn new(service: Service) -> Self {
        Self { service, may_start: false, state: None }
    }

    /// Returns the service for a start that the caller makes after a stop. A later stop drains.
    pub fn begin_own_start(&mut self) -> &Service {
        self.state = Some("UN");
        &self.service
    }

    /// Returns the command line that stops the service.
    pub fn stop_argv(&self) -> Vec<String> {
        self.service.argv("stop")
    }

    /// Takes one step. The first one also checks that the node may start.
    ///
    /// # Errors
    /// Those of [`check_may_start`], [`Service::take_down`] and [`Service::bring_up`].
    pub fn take<H: Host + Nodetool + Shell + Clone>(
        &mut self,
        node: &Node<H>,
        step: ServiceStep,
    ) -> Result<(), Failure> {
        if !self.may_start {
            check_may_start(node)?;
            self.may_start = true;
        }
        match step {
            ServiceStep::CheckMayStart => {}
            ServiceStep::Stop { drain } => {
                // The facts are from the beginning of the run, and decide about the drain.
                let mut facts = node.facts().clone();
                facts.state = self.state.map_or(facts.state, |state| NodeState(state.into()));
                let node = Node::new(node.host().clone(), facts, node.context().clone());
                self.service.take_down(&node, drain)?;
                self.state = Some("DN");
            }
            ServiceStep::Start => {
                self.service.bring_up(node)?;
                self.state = Some("UN");
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::testing::{Reply, Scripted, args, facts, ok};

    const STOP: ServiceStep = ServiceStep::Stop { drain: true };

    fn block() -> ServiceBlock {
        ServiceBlock::new(Service::read(&args([])).unwrap())
    }

    #[test]
    fn ignored_refusal_does_not_start_a_joining_node() {
        let (mut block, node) = (block(), Scripted::new([]).node("DJ"));
        for step in [ServiceStep::CheckMayStart, STOP, ServiceStep::Start] {
            assert_eq!(block.take(&node, step).unwrap_err().code, "refused");
        }
    }

    #[test]
    fn drain_follows_the_runs_own_steps() {
        let wait = |call| (call, Reply::Node(facts("DN")));
        let host = Scripted::new([
            wait("wait state not-removed"),
            ("shell service cassandra start", ok()),
            wait("wait service-controllable"),
            ("nodetool disablebinary --force", ok()),
            ("nodetool drain", ok()),
            ("shell service cassandra stop", ok()),
            wait("wait stopped"),
            wait("wait service-controllable"),
            ("shell service cassandra stop", ok()),
            wait("wait stopped"),
        ]);
        let (mut block, node) = (block(), host.node("DL"));
        for step in [ServiceStep::Start, STOP, STOP] {
            block.take(&node, step).unwrap();
        }
        host.assert_finished();
    }
}
