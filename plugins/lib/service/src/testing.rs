//! A test host that expands the interface `service` into its remote commands, as quorate does.
use crate::{Service, block::ServiceBlock};
use core::cell::RefCell;
use quorate_sdk::{
    Args, CallError, Condition, Failure, Finished, Host, Level, Node, NodeFacts, Nodetool, Request,
    Script, ServiceControl, ServiceStep, Shell, Topology, WaitResult, testing::Scripted,
};

/// The host of a node from [`expand_service`].
pub struct ExpandingHost {
    node: Node<Scripted>,
    block: RefCell<ServiceBlock>,
}

/// Returns the same node on a host whose script gets each call within a stop or a start.
///
/// # Errors
/// `--service` is invalid.
pub fn expand_service(node: &Node<Scripted>, args: &Args) -> Result<Node<ExpandingHost>, Failure> {
    let block = RefCell::new(ServiceBlock::new(Service::read(args)?));
    let host = ExpandingHost { node: node.clone(), block };
    Ok(Node::new(host, node.facts().clone(), node.context().clone()))
}

impl ServiceControl for ExpandingHost {
    fn control_service(&self, step: ServiceStep) -> Result<(), Failure> {
        self.block.borrow_mut().take(&self.node, step)
    }
}

macro_rules! forward {
    ($interface:ident: $($name:ident($($argument:ident: $kind:ty),*) $(-> $result:ty)?;)*) => {
        impl $interface for ExpandingHost {
            $(fn $name(&self, $($argument: $kind),*) $(-> $result)? {
                self.node.host().$name($($argument),*)
            })*
        }
    };
}

type ActionResult = Result<Finished, CallError>;

forward! { Host:
    log(level: Level, text: &str);
    progress(text: &str, done: u64, total: u64);
    sleep_ms(duration_ms: u64);
    now_ms() -> u64;
    random() -> u64;
    topology() -> Result<Topology, CallError>;
    refresh(node: &str) -> Result<NodeFacts, CallError>;
    wait(condition: &Condition, timeout_ms: Option<u64>) -> Result<WaitResult, CallError>;
}
forward! { Nodetool: run_nodetool(args: &[String], request: &Request) -> ActionResult; }
forward! { Shell: run_shell(argv: &[String], request: &Request) -> ActionResult; }
forward! { Script: run_script(text: &[u8], args: &[String], request: &Request) -> ActionResult; }
