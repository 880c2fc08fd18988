//! The calls of `machines`. The provider's verbs are idempotent, so a call whose answer is not in
//! the journal is made again.
//!
//! A machine is stopped or deleted only if the job's plan allows that, the cluster confirms it now,
//! and the journal already has the machine's id.
use super::{
    call_error,
    call_log::CallLog,
    driver_link::{DriverLink, DriverMessage},
    node_access::NodeAccess,
    stopped_error, unwrap_or_park,
};
use crate::machine_directory::{MachineDirectory, MachineStatus};
use quorate_contract::Machine;
use quorate_journal::{LogLevel, MachineCall, Record};
use quorate_ports::{CallError, MachineRequest, ProvidedMachine, ProviderError};
use quorate_ring::{Address, Liveness, NodeId, RingMember};
use quorate_schedule::{JobEvent, JobMachine, MachineEvent, pick_observers};
use serde_json::{Value, json};
use std::{sync::Arc, time::Duration};
use tokio::sync::oneshot;

/// How long a new machine may take until it accepts the login, and the pause between two tries.
const LOGIN_TIMEOUT_MS: u64 = 300_000;
const LOGIN_PAUSE: Duration = Duration::from_secs(3);

/// How many members are asked whether the ring still needs a machine.
const MAX_OBSERVERS: usize = 3;

/// The machine calls of one run.
pub(crate) struct MachineCalls {
    pub(super) access: Arc<NodeAccess>,
    pub(super) link: DriverLink,
    pub(super) log: Arc<CallLog>,
    /// `None` if the job has no provider.
    pub(super) directory: Option<Arc<MachineDirectory>>,
}

impl MachineCalls {
    pub(super) async fn answer(&self, call: &MachineCall) -> Result<Value, CallError> {
        Ok(match call {
            MachineCall::Create => json!(self.create().await?),
            MachineCall::Find(key) => json!(self.find(self.target(key)?).await?),
            MachineCall::Stop(key) => self.stop(key).await.map(|()| Value::Null)?,
            MachineCall::Delete(key) => self.delete(key).await.map(|()| Value::Null)?,
        })
    }

    fn directory(&self) -> Result<&MachineDirectory, CallError> {
        let missing = || call_error("refused", "the cluster has no provider (--provider)".into());
        self.directory.as_deref().ok_or_else(missing)
    }

    fn target(&self, key: &str) -> Result<NodeId, CallError> {
        let unknown = || CallError::Invalid(format!("{key:?} is not a target of this job"));
        self.directory()?.target(key).ok_or_else(unknown)
    }

    async fn status(&self, node: NodeId) -> MachineStatus {
        let (reply, status) = oneshot::channel();
        self.link.send(DriverMessage::QueryMachine(node, reply));
        unwrap_or_park(status.await.map_err(|_| stopped_error())).await
    }

    /// Returns once the event is on disk: the driver journals it before it reads the next message.
    async fn record(&self, node: NodeId, event: MachineEvent) {
        self.link.event(JobEvent::Machine(node, event));
        self.status(node).await;
    }

    /// Journals the next step. This fails in a process that has lost the job, which must not act.
    async fn announce(&self, text: String) -> Result<(), CallError> {
        self.log.write(vec![Record::Progress { node: self.access.node, text, count: None }]).await
    }

    async fn create(&self) -> Result<Machine, CallError> {
        let (node, directory) = (self.access.node, self.directory()?);
        let unplanned =
            || call_error("refused", "the plan has no new machine for this node".into());
        let request = directory.request(node).ok_or_else(unplanned)?;
        let has_address = || !self.access.locator.topology().node(node).address.is_placeholder();
        let machine = match self.status(node).await.known.filter(|_| has_address()) {
            Some(known) => known.machine,
            None => self.request_machine(request).await?,
        };
        if !has_address() {
            let Machine { name, address, .. } = machine;
            let why = format!(
                "the new machine {name} got the address {address} of another node. If that node is \
                 dead, cancel this job and run `quorate replace --node {address}` without a new \
                 host, which uses this machine"
            );
            return Err(call_error("refused", why));
        }
        self.await_login(&machine).await.map(|()| machine)
    }

    async fn request_machine(&self, request: &MachineRequest) -> Result<Machine, CallError> {
        self.announce(format!("creating machine {}", request.name)).await?;
        let created = self.directory()?.provider.create(request).await.map_err(provider_error)?;
        let machine =
            created.address.map(|address| describe(&created, address)).ok_or_else(|| {
                call_error("provider", format!("the machine {} has no address", created.name))
            })?;
        self.record(self.access.node, MachineEvent::Created(machine.clone())).await;
        Ok(machine)
    }

    /// Waits until the new machine accepts a login.
    async fn await_login(&self, machine: &Machine) -> Result<(), CallError> {
        let NodeAccess { transport, clock, locator, node, .. } = &*self.access;
        let (host, until) = (locator.target(*node), clock.now() + LOGIN_TIMEOUT_MS);
        // A deleted machine may have had this address.
        transport.release_connection(&host);
        let mut reported = None;
        loop {
            let Err(error) = transport.prepare_action(&host).await.map(drop) else { return Ok(()) };
            if !error.kind.may_be_booting() || clock.now() >= until || self.access.is_timed_out() {
                let why = format!("cannot log in to the new machine {}: {error}", machine.name);
                return Err(call_error("transport", why));
            }
            if reported.replace(error.kind) != Some(error.kind) {
                self.announce(format!("waiting for SSH ({error})")).await?;
            }
            tokio::time::sleep(LOGIN_PAUSE).await;
        }
    }

    async fn find(&self, node: NodeId) -> Result<Option<Machine>, CallError> {
        let status = self.status(node).await;
        let topology = self.access.locator.topology();
        // Without a running ring that lists the node, its address may be another machine's by now.
        if status.known.is_some() || status.is_deleting_cluster || topology.gone.contains(&node) {
            return Ok(status.known.map(|known| known.machine));
        }
        let (address, now) = (topology.node(node).address, self.access.clock.now());
        let found = self.directory()?.find(address, now).await.map_err(provider_error)?;
        let machine = found.map(|machine| describe(&machine, address));
        if let Some(machine) = &machine {
            self.record(node, MachineEvent::Found(machine.clone())).await;
        }
        Ok(machine)
    }

    async fn stop(&self, key: &str) -> Result<(), CallError> {
        let refusal =
            |why| call_error("refused", format!("will not stop the machine of {key}: {why}"));
        let node = self.target(key)?;
        self.status(node).await.may_stop.map_err(refusal)?;
        let machine = self.find(node).await?.ok_or_else(|| refusal(NOT_OWNED.into()))?;
        let Some(present) = self.present(&machine).await? else { return Ok(()) };
        let rows = self.ring_rows(node, &present).await.map_err(refusal)?;
        if rows.iter().any(|row| row.status.liveness != Liveness::Down) {
            return Err(refusal("its node is up".into()));
        }
        self.announce(format!("stopping machine {}", machine.name)).await?;
        self.directory()?.provider.stop(&present).await.map_err(provider_error)
    }

    async fn delete(&self, key: &str) -> Result<(), CallError> {
        let refusal =
            |why| call_error("refused", format!("will not delete the machine of {key}: {why}"));
        let node = self.target(key)?;
        let status = self.status(node).await;
        status.may_delete.map_err(refusal)?;
        let JobMachine { machine, is_deleted } =
            status.known.ok_or_else(|| refusal(NOT_OWNED.into()))?;
        if is_deleted {
            return Ok(());
        }
        // A machine that is not listed is gone, or has lost its tag and is no longer the cluster's.
        if let Some(present) = self.present(&machine).await? {
            // A job may be continued days later, when the machine has become a node again.
            let host = self.access.locator.target(node);
            if status.is_deleting_cluster {
                if present.is_running && self.access.cluster.own_state(&host).await.is_ok() {
                    return Err(refusal("Cassandra is running there".into()));
                }
            } else if !self.ring_rows(node, &present).await.map_err(refusal)?.is_empty() {
                return Err(refusal("the ring has a node on it".into()));
            }
            self.announce(format!("deleting machine {}", machine.name)).await?;
            self.access.transport.release_connection(&host);
            self.directory()?.provider.delete(&present).await.map_err(provider_error)?;
        } else {
            let text =
                format!("the provider no longer lists {} with the cluster's tag", machine.name);
            self.log.message(LogLevel::Warn, text);
        }
        self.record(node, MachineEvent::Deleted).await;
        Ok(())
    }

    /// Returns the machine as the provider lists it now, or `None` if it is gone.
    async fn present(&self, machine: &Machine) -> Result<Option<ProvidedMachine>, CallError> {
        let all = self.directory()?.list(self.access.clock.now()).await.map_err(provider_error)?;
        Ok(all.iter().find(|it| it.id == machine.id).cloned())
    }

    /// Returns the rows that other members have now for a node, or for its machine's addresses.
    async fn ring_rows(
        &self,
        node: NodeId,
        machine: &ProvidedMachine,
    ) -> Result<Vec<RingMember>, String> {
        let topology = self.access.locator.topology();
        let unfit = topology.ids().filter(|id| !topology.node(*id).status.is_up_normal());
        let observers = pick_observers(&topology, &unfit.chain([node]).collect(), 0, MAX_OBSERVERS);
        let host_id = &topology.node(node).host_id;
        let is_its = |row: &RingMember| {
            machine.addresses().any(|own| own == row.address)
                || host_id.is_some() && row.host_id == *host_id
        };
        let (mut rows, mut answers, mut why) = (Vec::new(), 0, "no other node is up".to_owned());
        for observer in &observers {
            match self.access.locator.ring_members(*observer).await {
                Ok(members) => {
                    rows.extend(members.into_iter().filter(is_its));
                    answers += 1;
                }
                Err(error) => why = error.to_string(),
            }
            if answers * 2 > observers.len() {
                return Ok(rows);
            }
        }
        Err(format!("cannot read the ring: {why}"))
    }
}

const NOT_OWNED: &str = "the provider has listed no machine with the cluster's tag at its address";

fn provider_error(error: ProviderError) -> CallError {
    call_error(error.code, error.message)
}

/// Returns the contract's description of the machine whose node has this address.
fn describe(machine: &ProvidedMachine, address: Address) -> Machine {
    Machine { name: machine.name.clone(), id: machine.id.clone(), address: address.to_string() }
}
