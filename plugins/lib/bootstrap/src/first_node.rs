//! The first node of a cluster. Until its restart it serves CQL on loopback only, so that nobody
//! on the network can use the default password.
use crate::{
    Join, JoinKind,
    config_edits::{TRANSPORT_KEY, quote_address, setting},
    host_lookup::find_installation,
    installation::{LOOPBACK, edit_yaml, refuse_problems},
    scripts::{BootstrapHost, record},
    temporary_settings::remove_temporary_settings,
    watch::{LogEvents, await_join},
};
use quorate_sdk::{Args, Condition, Failure, Node};
use quorate_service::Service;

/// The line of the join's record with the `rpc_address` that the node gets back.
const CLIENT_ADDRESS: &str = "rpc-address";

/// Starts the node as a ring of one.
pub fn start(node: &Node<impl BootstrapHost>, args: &Args) -> Result<(), Failure> {
    let own = find_installation(node, args)?;
    let Some(address) = setting(&own.yaml, "rpc_address") else {
        return refuse_problems(&[format!("{} must have an rpc_address", own.paths.yaml)]);
    };
    record(node, &[format!("{CLIENT_ADDRESS} {address}")])?;
    edit_yaml(node, &own.paths.yaml, &|yaml| {
        yaml.set("rpc_address", LOOPBACK)?;
        yaml.set(TRANSPORT_KEY, "true")
    })?;
    Join::open(node, args, &[], JoinKind::First, own)?.run()
}

/// Restarts the node with its own `rpc_address`, and waits until it is back in the ring.
pub fn open(node: &Node<impl BootstrapHost>, args: &Args) -> Result<(), Failure> {
    let (own, service) = (find_installation(node, args)?, Service::read(args)?);
    let record = record(node, &[])?;
    // A retry of the start has recorded the loopback address after the real one.
    let address = record.values(CLIENT_ADDRESS).next().ok_or_else(|| {
        Failure::new("not-ready", "the job's record in ~/.quorate-join has no rpc-address")
    })?;
    edit_yaml(node, &own.paths.yaml, &|yaml| {
        yaml.set("rpc_address", &quote_address(address))?;
        remove_temporary_settings(yaml)
    })?;
    service.halt(node)?;
    own.await_exit(node)?;
    let log = LogEvents::read(node, &own.paths, None)?;
    service.bring_up(node)?;
    await_join(node, &own, log.position(), &Condition::Mode { is: "NORMAL".into() }, &[])
}
