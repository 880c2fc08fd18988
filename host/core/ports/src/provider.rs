//! The [`Provider`] port: the machines of one cluster.
use crate::BoxFuture;
use quorate_ring::Address;

/// A machine that is to be created.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MachineRequest {
    /// The machine's name, unique to a job and a node.
    pub name: String,
    /// The data center of its node.
    pub data_center: String,
    /// The availability zone, which is its node's rack.
    pub zone: String,
}

/// A machine that has the cluster's tag.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProvidedMachine {
    /// The machine's name.
    pub name: String,
    /// The provider's id, which no later machine has.
    pub id: String,
    /// The address that the provider has chosen for gossip; `None` while it has none.
    pub address: Option<Address>,
    /// Its other addresses. A node that quorate did not create may use any of them for gossip.
    pub other_addresses: Vec<Address>,
    /// Its availability zone.
    pub zone: String,
    /// `false` if it is powered off.
    pub is_running: bool,
    /// Its public SSH host keys, each as `TYPE BASE64`. Only `create` reports them.
    pub host_keys: Vec<String>,
}

impl ProvidedMachine {
    /// Returns all its addresses, the chosen one first.
    pub fn addresses(&self) -> impl Iterator<Item = Address> {
        self.address.into_iter().chain(self.other_addresses.iter().copied())
    }

    /// Returns the machines at a node's address. Other addresses count only if no machine has it
    /// as the chosen one, because separate networks can repeat an address.
    pub fn all_at(listed: &[Self], node: Address) -> impl Iterator<Item = &Self> {
        let is_chosen = listed.iter().any(|machine| machine.address == Some(node));
        listed.iter().filter(move |machine| match is_chosen {
            true => machine.address == Some(node),
            false => machine.other_addresses.contains(&node),
        })
    }
}

/// A failed call of a provider.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct ProviderError {
    /// `quota` or `provider`.
    pub code: &'static str,
    /// The operation, the machine and the cause.
    pub message: String,
}

/// The pending result of a provider's call. Dropping it ends the call.
pub type ProviderFuture<'a, T> = BoxFuture<'a, Result<T, ProviderError>>;

/// The machines of one cluster. Each call is idempotent, and sees only machines with the cluster's
/// tag.
pub trait Provider: Send + Sync {
    /// Creates a machine, or finds the one of that name, and waits until it runs. The result has
    /// an address and host keys.
    fn create<'a>(&'a self, request: &'a MachineRequest) -> ProviderFuture<'a, ProvidedMachine>;

    /// Lists the machines that exist.
    fn list(&self) -> ProviderFuture<'_, Vec<ProvidedMachine>>;

    /// Powers a machine off, and waits for that.
    fn stop<'a>(&'a self, machine: &'a ProvidedMachine) -> ProviderFuture<'a, ()>;

    /// Deletes a machine, and waits until it is gone.
    fn delete<'a>(&'a self, machine: &'a ProvidedMachine) -> ProviderFuture<'a, ()>;
}
