//! A component's calls for machines that its job neither adds nor removes.
use crate::fake::{RunnerEnv, command};
use quorate_journal::{CallStatus, action_usage};
use quorate_ports::{
    JobCall, MachineCall, MachineRequest, Outcome, ProvidedMachine, Provider, ProviderFuture,
};
use quorate_ring::NodeId;
use quorate_schedule::Policy;
use std::sync::Arc;

/// A provider of one machine, which must only be listed.
struct UntouchedProvider(ProvidedMachine);

impl Provider for UntouchedProvider {
    fn create<'a>(&'a self, _: &'a MachineRequest) -> ProviderFuture<'a, ProvidedMachine> {
        panic!("a machine was created")
    }

    fn list(&self) -> ProviderFuture<'_, Vec<ProvidedMachine>> {
        Box::pin(async { Ok(vec![self.0.clone()]) })
    }

    fn stop<'a>(&'a self, _: &'a ProvidedMachine) -> ProviderFuture<'a, ()> {
        panic!("a machine was stopped")
    }

    fn delete<'a>(&'a self, _: &'a ProvidedMachine) -> ProviderFuture<'a, ()> {
        panic!("a machine was deleted")
    }
}

#[tokio::test(start_paused = true)]
async fn unplanned_calls_never_reach_the_provider() {
    use MachineCall::{Create, Delete, Find, Stop};
    let command = command(|input, calls| {
        Box::pin(async move {
            let key = input.node.key;
            for call in [Find(key.clone()), Create, Stop(key.clone()), Delete(key)] {
                // The journal has the results.
                let _ = calls.job_call(JobCall::Machine(call)).await;
            }
            Outcome::Done(String::new())
        })
    });
    let mut env = RunnerEnv::new(1, Policy::default(), command);
    env.deps.provider = Some(Arc::new(UntouchedProvider(ProvidedMachine {
        name: "one".into(),
        id: "i-1".into(),
        address: Some(env.view.definition.topology.node(NodeId(0)).address),
        other_addresses: Vec::new(),
        zone: "a".into(),
        is_running: true,
        host_keys: Vec::new(),
    })));
    env.drive().await.unwrap();
    let usage = action_usage(&env.store.records.lock().unwrap()).unwrap();
    let statuses = Vec::from_iter(usage.iter().map(|used| used.results[0].status));
    let refused = CallStatus::Refused;
    assert_eq!(statuses, [CallStatus::Ok, refused, refused, refused], "{usage:?}");
}
