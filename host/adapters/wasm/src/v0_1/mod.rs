//! The host side of version 0.1 of the contract, `wit/0.1`. An incompatible later version gets its
//! own module next to this one, so that 0.1 components keep working.
mod backup_imports;
mod block_imports;
mod cql_imports;
mod file_imports;
mod guest_exports;
mod host_imports;
mod jmx_imports;
mod machine_imports;
mod peer_imports;
mod procedure_pass;
mod repair_imports;
mod result_imports;
pub(crate) mod type_conversion;

pub(crate) use guest_exports::{CommandPlugin, Exports, GuestRefusal, StrategyPlugin};

use crate::{
    guest_state::GuestState,
    import_capabilities::{Capability, CheckedImports, ContractInterface},
    wasi_linker,
};
use bindings::quorate::plugin::{
    backups, cluster, cql, cql_change, flow, jmx, jmx_change, jmx_write, log, machines, nodetool,
    peer_files, peer_script, repairs, replicas, results, script, service, settings,
    settings_change, settings_save, shell, tunables, types,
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
                import quorate:plugin/repairs@0.1.0;
                import quorate:plugin/backups@0.1.0;
                import quorate:plugin/results@0.1.0;
                import quorate:plugin/tunables@0.1.0;
                import quorate:plugin/nodetool@0.1.0;
                import quorate:plugin/shell@0.1.0;
                import quorate:plugin/files@0.1.0;
                import quorate:plugin/script@0.1.0;
                import quorate:plugin/peer-script@0.1.0;
                import quorate:plugin/peer-files@0.1.0;
                import quorate:plugin/cql@0.1.0;
                import quorate:plugin/cql-change@0.1.0;
                import quorate:plugin/jmx@0.1.0;
                import quorate:plugin/jmx-change@0.1.0;
                import quorate:plugin/jmx-write@0.1.0;
                import quorate:plugin/machines@0.1.0;
                import quorate:plugin/service@0.1.0;
                import quorate:plugin/settings@0.1.0;
                import quorate:plugin/settings-change@0.1.0;
                import quorate:plugin/settings-save@0.1.0;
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
pub(crate) fn linker(
    engine: &Engine,
    imports: &CheckedImports,
) -> wasmtime::Result<Linker<GuestState>> {
    let mut linker = Linker::new(engine);
    wasi_linker::add_to_linker(&mut linker)?;
    imports.interfaces().iter().try_for_each(|interface| link(&mut linker, *interface))?;
    Ok(linker)
}

fn link(linker: &mut Linker<GuestState>, interface: ContractInterface) -> wasmtime::Result<()> {
    match interface {
        ContractInterface::Types => {
            types::add_to_linker::<_, HasSelf<GuestState>>(linker, |state| state)
        }
        ContractInterface::Log => {
            log::add_to_linker::<_, HasSelf<GuestState>>(linker, |state| state)
        }
        ContractInterface::Flow => {
            flow::add_to_linker::<_, HasSelf<GuestState>>(linker, |state| state)
        }
        ContractInterface::Replicas => {
            replicas::add_to_linker::<_, HasSelf<GuestState>>(linker, |state| state)
        }
        ContractInterface::Repairs => {
            repairs::add_to_linker::<_, HasSelf<GuestState>>(linker, |state| state)
        }
        ContractInterface::Backups => {
            backups::add_to_linker::<_, HasSelf<GuestState>>(linker, |state| state)
        }
        ContractInterface::Results => {
            results::add_to_linker::<_, HasSelf<GuestState>>(linker, |state| state)
        }
        ContractInterface::Tunables => {
            tunables::add_to_linker::<_, HasSelf<GuestState>>(linker, |state| state)
        }
        ContractInterface::Cluster => {
            cluster::add_to_linker::<_, HasSelf<GuestState>>(linker, |state| state)
        }
        ContractInterface::Granted(Capability::Nodetool) => {
            nodetool::add_to_linker::<_, HasSelf<GuestState>>(linker, |state| state)
        }
        ContractInterface::Granted(Capability::Shell) => {
            shell::add_to_linker::<_, HasSelf<GuestState>>(linker, |state| state)
        }
        ContractInterface::Granted(Capability::Files) => {
            bindings::quorate::plugin::files::add_to_linker::<_, HasSelf<GuestState>>(
                linker,
                |state| state,
            )
        }
        ContractInterface::Granted(Capability::PeerScript) => {
            peer_script::add_to_linker::<_, HasSelf<GuestState>>(linker, |state| state)
        }
        ContractInterface::Granted(Capability::PeerFiles) => {
            peer_files::add_to_linker::<_, HasSelf<GuestState>>(linker, |state| state)
        }
        ContractInterface::Granted(Capability::Cql) => {
            cql::add_to_linker::<_, HasSelf<GuestState>>(linker, |state| state)
        }
        ContractInterface::Granted(Capability::CqlChange) => {
            cql_change::add_to_linker::<_, HasSelf<GuestState>>(linker, |state| state)
        }
        ContractInterface::Granted(Capability::JmxChange) => {
            jmx_change::add_to_linker::<_, HasSelf<GuestState>>(linker, |state| state)
        }
        ContractInterface::Granted(Capability::JmxWrite) => {
            jmx_write::add_to_linker::<_, HasSelf<GuestState>>(linker, |state| state)
        }
        ContractInterface::Granted(Capability::Jmx) => {
            jmx::add_to_linker::<_, HasSelf<GuestState>>(linker, |state| state)
        }
        ContractInterface::Granted(Capability::Service) => {
            service::add_to_linker::<_, HasSelf<GuestState>>(linker, |state| state)
        }
        ContractInterface::Granted(Capability::Settings) => {
            settings::add_to_linker::<_, HasSelf<GuestState>>(linker, |state| state)
        }
        ContractInterface::Granted(Capability::SettingsChange) => {
            settings_change::add_to_linker::<_, HasSelf<GuestState>>(linker, |state| state)
        }
        ContractInterface::Granted(Capability::SettingsSave) => {
            settings_save::add_to_linker::<_, HasSelf<GuestState>>(linker, |state| state)
        }
        ContractInterface::Granted(Capability::Machines) => {
            machines::add_to_linker::<_, HasSelf<GuestState>>(linker, |state| state)
        }
        ContractInterface::Granted(Capability::Script) => {
            script::add_to_linker::<_, HasSelf<GuestState>>(linker, |state| state)
        }
    }
}
