//! Version 0.1 of the contract, `wit/0.1`, as the host serves it. A later version that breaks with
//! it gets a module of its own beside this one, and components of 0.1 go on as they are.
pub(crate) mod convert;
mod exports;
mod files;
mod imports;

pub(crate) use exports::{CommandPlugin, Exports, Refused, StrategyPlugin};

use crate::{
    capability::{Capability, Imports, Interface},
    state::State,
    wasi_imports,
};
use bindings::quorate::plugin::{
    cluster, flow, log, nodetool, replicas, script, shell, tunables, types,
};
use wasmtime::{
    Engine,
    component::{HasSelf, Linker},
};

/// Bindings of the contract: every interface that a command can import.
mod bindings {
    #![allow(missing_docs, unreachable_pub)]

    wasmtime::component::bindgen!({
        path: "../../../wit/0.1",
        inline: "
            package quorate:host;
            world everything {
                include quorate:plugin/command@0.1.0;
                import quorate:plugin/replicas@0.1.0;
                import quorate:plugin/tunables@0.1.0;
                import quorate:plugin/nodetool@0.1.0;
                import quorate:plugin/shell@0.1.0;
                import quorate:plugin/files@0.1.0;
                import quorate:plugin/script@0.1.0;
            }
        ",
        world: "quorate:host/everything",
        imports: { default: async | trappable },
        exports: { default: async },
    });

    /// The world of strategies. What it shares with commands is the one above.
    pub(crate) mod strategy {
        wasmtime::component::bindgen!({
            path: "../../../wit/0.1",
            world: "quorate:plugin/strategy",
            imports: { default: async | trappable },
            exports: { default: async },
            with: {
                "quorate:plugin/types": super::quorate::plugin::types,
                "quorate:plugin/log": super::quorate::plugin::log,
            },
        });
    }
}

/// A linker that holds WASI's stubs and what a component imports, and nothing else.
pub(crate) fn linker(engine: &Engine, imports: &Imports) -> wasmtime::Result<Linker<State>> {
    let mut linker = Linker::new(engine);
    wasi_imports::add_to_linker(&mut linker)?;
    imports.interfaces().iter().try_for_each(|interface| link(&mut linker, *interface))?;
    Ok(linker)
}

fn link(linker: &mut Linker<State>, interface: Interface) -> wasmtime::Result<()> {
    match interface {
        Interface::Types => types::add_to_linker::<_, HasSelf<State>>(linker, |state| state),
        Interface::Log => log::add_to_linker::<_, HasSelf<State>>(linker, |state| state),
        Interface::Flow => flow::add_to_linker::<_, HasSelf<State>>(linker, |state| state),
        Interface::Replicas => replicas::add_to_linker::<_, HasSelf<State>>(linker, |state| state),
        Interface::Tunables => tunables::add_to_linker::<_, HasSelf<State>>(linker, |state| state),
        Interface::Cluster => cluster::add_to_linker::<_, HasSelf<State>>(linker, |state| state),
        Interface::Granted(Capability::Nodetool) => {
            nodetool::add_to_linker::<_, HasSelf<State>>(linker, |state| state)
        }
        Interface::Granted(Capability::Shell) => {
            shell::add_to_linker::<_, HasSelf<State>>(linker, |state| state)
        }
        Interface::Granted(Capability::Files) => bindings::quorate::plugin::files::add_to_linker::<
            _,
            HasSelf<State>,
        >(linker, |state| state),
        Interface::Granted(Capability::Script) => {
            script::add_to_linker::<_, HasSelf<State>>(linker, |state| state)
        }
    }
}
