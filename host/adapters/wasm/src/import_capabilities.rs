//! Derives a component's capabilities from its imports, without running any of its code.
use crate::guest_error::printable;
use quorate_ports::ComponentKind;
use std::fmt;
use wasmtime::{
    Engine,
    component::{Component, types::ComponentItem},
};

/// The version of `quorate:plugin` that this host serves. All of 0.1 is supported, because existing
/// interfaces never change and new ones are only added.
const SUPPORTED_VERSION_PREFIX: &str = "0.1.";
const PACKAGE: &str = "quorate:plugin";
/// The WASI 0.2 packages that are stubbed here. Standard libraries import them even if unused.
const STUBBED_WASI_PACKAGES: [&str; 6] =
    ["wasi:cli", "wasi:clocks", "wasi:filesystem", "wasi:io", "wasi:random", "wasi:sockets"];
/// An import of every component that componentize-py builds. It has only types: nothing is linked.
const PYTHON_BUILD_TYPES: &str = "componentize-py:init/types";

/// A permission beyond what every command has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Capability {
    /// Run nodetool on nodes.
    Nodetool,
    /// Run programs on nodes.
    Shell,
    /// Run scripts on nodes.
    Script,
    /// Read and write files on nodes.
    Files,
    /// Run scripts on any target of the job, without waiting for that node's turn.
    PeerScript,
    /// Read files on any target of the job.
    PeerFiles,
    /// Run CQL queries.
    Cql,
    /// Run CQL statements that change data, schema or roles.
    CqlChange,
    /// Read the listed MBeans.
    Jmx,
    /// Invoke the listed JMX operations.
    JmxChange,
    /// Set the listed JMX attributes.
    JmxWrite,
    /// Create, stop and delete machines through the cluster's provider.
    Machines,
    /// Stop and start Cassandra.
    Service,
    /// Find Cassandra's paths, and read settings other than secrets.
    Settings,
    /// Edit the listed keys of cassandra.yaml.
    SettingsChange,
    /// Save the running values of the listed keys in cassandra.yaml.
    SettingsSave,
}

impl Capability {
    /// All capabilities.
    pub const ALL: [Self; 16] = [
        Self::Nodetool,
        Self::Shell,
        Self::Script,
        Self::Files,
        Self::PeerScript,
        Self::PeerFiles,
        Self::Cql,
        Self::CqlChange,
        Self::Jmx,
        Self::JmxChange,
        Self::JmxWrite,
        Self::Machines,
        Self::Service,
        Self::Settings,
        Self::SettingsChange,
        Self::SettingsSave,
    ];

    /// Returns the name of its interface, as `--grant` takes it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Nodetool => "nodetool",
            Self::Shell => "shell",
            Self::Script => "script",
            Self::Files => "files",
            Self::PeerScript => "peer-script",
            Self::PeerFiles => "peer-files",
            Self::Cql => "cql",
            Self::CqlChange => "cql-change",
            Self::Jmx => "jmx",
            Self::JmxChange => "jmx-change",
            Self::JmxWrite => "jmx-write",
            Self::Machines => "machines",
            Self::Service => "service",
            Self::Settings => "settings",
            Self::SettingsChange => "settings-change",
            Self::SettingsSave => "settings-save",
        }
    }
}

/// The description that the operator reads at installation.
impl fmt::Display for Capability {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Nodetool => "run nodetool on your nodes, even to drain or decommission them",
            Self::Shell => "run any program on your nodes",
            Self::Script => "run any script on your nodes",
            Self::Files => "read and write any file on your nodes",
            Self::PeerScript => {
                "run any script on any target without a quorum check or a check that it only reads"
            }
            Self::PeerFiles => "read any file on any target",
            Self::Cql => "read any table that your CQL login may read, on any node of the cluster",
            Self::CqlChange => {
                "change or delete any data, schema and roles that your CQL login may change"
            }
            Self::Jmx => "read the listed MBeans on any node of the cluster",
            Self::JmxChange => "invoke the listed JMX operations on any node of the cluster",
            Self::JmxWrite => "set over JMX",
            Self::Machines => {
                "create, stop and delete your cluster's machines, which may cost money"
            }
            Self::Service => {
                "drain, stop and start Cassandra with your service command, after the quorum check"
            }
            Self::Settings => {
                "find Cassandra's directories, and read settings other than passwords"
            }
            Self::SettingsChange => "change the listed settings in cassandra.yaml",
            Self::SettingsSave => {
                "save the running values of the listed settings in cassandra.yaml"
            }
        })
    }
}

/// An interface of the contract that a component imports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ContractInterface {
    Types,
    Log,
    Flow,
    Cluster,
    Replicas,
    Repairs,
    Backups,
    Results,
    Tunables,
    Granted(Capability),
}

/// A component's imports, all of which this host supports.
#[derive(Debug)]
pub(crate) struct CheckedImports(Vec<ContractInterface>);

impl CheckedImports {
    /// Checks the imports and exports of a component that is to be used as `kind`.
    ///
    /// # Errors
    /// A message for the operator, if the component is of another kind or imports something that
    /// this host does not offer it.
    pub(crate) fn from_component(
        kind: ComponentKind,
        engine: &Engine,
        component: &Component,
    ) -> Result<Self, String> {
        let ty = component.component_type();
        let exports: Vec<&str> = ty.exports(engine).map(|(name, _)| name).collect();
        let imports = ty.imports(engine).filter(|(_, it)| !matches!(it.ty, ComponentItem::Type(_)));
        let imports: Vec<&str> = imports.map(|(name, _)| name).collect();
        Self::from_names(kind, &exports, &imports)
    }

    /// Like [`Self::from_component`], from the names of exports and imports. An imported type gives
    /// access to nothing, and is left out.
    pub(crate) fn from_names(
        kind: ComponentKind,
        exports: &[&str],
        imports: &[&str],
    ) -> Result<Self, String> {
        // The names come from the component, and are unchecked before it is compiled.
        let sanitise = |error: String| printable(&error, 400);
        // Check the exports first: a wrong kind explains more than a wrong import.
        check_exports(kind, exports).map_err(sanitise)?;
        let interfaces = parse_imports(imports).map_err(sanitise)?;
        if kind == ComponentKind::Strategy {
            check_strategy_imports(&interfaces)?;
        }
        Ok(Self(interfaces))
    }

    /// Returns the capabilities among the imports, sorted and without duplicates.
    pub(crate) fn capabilities(&self) -> Vec<Capability> {
        let mut all: Vec<Capability> = self
            .0
            .iter()
            .filter_map(|interface| match interface {
                ContractInterface::Granted(capability) => Some(*capability),
                _ => None,
            })
            .collect();
        all.sort_unstable();
        all.dedup();
        all
    }

    /// Returns all imported interfaces.
    pub(crate) fn interfaces(&self) -> &[ContractInterface] {
        &self.0
    }
}

fn check_exports(kind: ComponentKind, exports: &[&str]) -> Result<(), String> {
    let interface = |kind: ComponentKind| match kind {
        ComponentKind::Command => "command-plugin",
        ComponentKind::Strategy => "strategy-plugin",
    };
    let exported = |kind| {
        let prefix = format!("{PACKAGE}/{}@", interface(kind));
        exports.iter().find_map(|name| Some((*name, name.strip_prefix(&prefix)?)))
    };
    match exported(kind) {
        Some((_, version)) if version.starts_with(SUPPORTED_VERSION_PREFIX) => return Ok(()),
        Some((other, _)) => {
            return Err(format!("it exports {other}, but {}", supported_version_hint()));
        }
        None => {}
    }
    let another = match kind {
        ComponentKind::Command => ComponentKind::Strategy,
        ComponentKind::Strategy => ComponentKind::Command,
    };
    Err(match exported(another) {
        Some((other, _)) => format!("it is a {another}, not a {kind}: it exports {other}"),
        None => {
            format!("it is not a quorate {kind}: it does not export {PACKAGE}/{}", interface(kind))
        }
    })
}

fn supported_version_hint() -> String {
    format!(
        "this quorate supports only version {SUPPORTED_VERSION_PREFIX}x of {PACKAGE}: rebuild the \
         plugin for that version, or use a quorate that supports the plugin's version"
    )
}

fn parse_imports(imports: &[&str]) -> Result<Vec<ContractInterface>, String> {
    let mut interfaces = Vec::new();
    for &import in imports {
        let (name, version) = import.split_once('@').unwrap_or((import, ""));
        let (package, interface) = name.split_once('/').unwrap_or((name, ""));
        let is_stubbed = STUBBED_WASI_PACKAGES.contains(&package) && version.starts_with("0.2.");
        if is_stubbed || import == PYTHON_BUILD_TYPES {
            continue;
        }
        if package != PACKAGE {
            return Err(format!("it imports {import}, which quorate does not provide"));
        }
        if !version.starts_with(SUPPORTED_VERSION_PREFIX) {
            return Err(format!("it imports {import}, but {}", supported_version_hint()));
        }
        interfaces.push(match interface {
            "types" => ContractInterface::Types,
            "log" => ContractInterface::Log,
            "flow" => ContractInterface::Flow,
            "cluster" => ContractInterface::Cluster,
            "replicas" => ContractInterface::Replicas,
            "repairs" => ContractInterface::Repairs,
            "backups" => ContractInterface::Backups,
            "results" => ContractInterface::Results,
            "tunables" => ContractInterface::Tunables,
            _ => {
                let named = Capability::ALL.into_iter().find(|known| known.name() == interface);
                ContractInterface::Granted(named.ok_or_else(|| {
                    format!(
                        "it imports {import}, which this version of quorate does not provide; try \
                         a newer quorate"
                    )
                })?)
            }
        });
    }
    Ok(interfaces)
}

/// Rejects the interfaces that this host serves to commands but not to strategies.
fn check_strategy_imports(interfaces: &[ContractInterface]) -> Result<(), String> {
    let refused = interfaces.iter().find_map(|interface| match interface {
        // `types` is imported along with any interface that uses it.
        ContractInterface::Types | ContractInterface::Log => None,
        ContractInterface::Flow => Some("flow"),
        ContractInterface::Cluster => Some("cluster"),
        ContractInterface::Replicas => Some("replicas"),
        ContractInterface::Repairs => Some("repairs"),
        ContractInterface::Backups => Some("backups"),
        ContractInterface::Results => Some("results"),
        ContractInterface::Tunables => Some("tunables"),
        ContractInterface::Granted(capability) => Some(capability.name()),
    });
    match refused {
        None => Ok(()),
        Some(name) => Err(format!(
            "it imports {PACKAGE}/{name}, but a strategy may import only {PACKAGE}/log, because \
             it only proposes the order of nodes"
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn imports_are_read_by_name_and_version() {
        let imports = [
            "wasi:cli/environment@0.2.6",
            "quorate:plugin/types@0.1.0",
            "quorate:plugin/script@0.1.0",
            "quorate:plugin/nodetool@0.1.0",
        ];
        let imports = CheckedImports(parse_imports(&imports).unwrap());
        assert_eq!(imports.capabilities(), [Capability::Nodetool, Capability::Script]);
    }

    #[test]
    fn each_interface_needs_its_own_capability() {
        for capability in Capability::ALL {
            let import = format!("quorate:plugin/{}@0.1.0", capability.name());
            let imports = CheckedImports(parse_imports(&[&import]).unwrap());
            assert_eq!(imports.capabilities(), [capability]);
        }
    }

    #[test]
    fn unknown_imports_are_rejected_by_name() {
        for refused in [
            "quorate:plugin/secrets@0.1.0",
            "quorate:plugin/shell@0.2.0",
            "quorate:plugin/shell",
            "quorate:pluginx/shell@0.1.0",
            "wasi:http/outgoing-handler@0.2.0",
            "wasi:cli/environment@0.3.0",
            "wasi:cli-more/x@0.2.0",
            "exec",
        ] {
            let error = parse_imports(&[refused]).unwrap_err();
            assert!(error.contains(refused), "{error}");
        }
    }

    #[test]
    fn strategy_may_import_only_log_and_stubs() {
        let check = |imports: &[&str]| check_strategy_imports(&parse_imports(imports).unwrap());
        // Python's standard library names them all; none leads anywhere.
        let harmless = [
            "wasi:cli/environment@0.2.6",
            "wasi:sockets/tcp@0.2.6",
            "quorate:plugin/types@0.1.0",
            "quorate:plugin/log@0.1.0",
        ];
        assert_eq!(check(&harmless), Ok(()));
        for served in ["flow", "cluster"].into_iter().chain(Capability::ALL.map(Capability::name)) {
            let import = format!("quorate:plugin/{served}@0.1.0");
            let error = check(&[harmless[2], harmless[3], &import]).unwrap_err();
            let name = format!("quorate:plugin/{served}, but a strategy may import");
            assert!(error.contains(&name), "{error}");
        }
    }

    #[test]
    fn later_patch_versions_are_accepted() {
        assert_eq!(parse_imports(&["quorate:plugin/log@0.1.7"]), Ok(vec![ContractInterface::Log]));
        let error = parse_imports(&["quorate:plugin/tuning@0.1.7"]).unwrap_err();
        assert!(
            error.contains("quorate:plugin/tuning@0.1.7") && error.contains("a newer quorate"),
            "{error}"
        );
        let later = ["quorate:plugin/command-plugin@0.1.7"];
        assert_eq!(check_exports(ComponentKind::Command, &later), Ok(()));
    }

    #[test]
    fn exports_determine_the_kind() {
        let (command, strategy) =
            ("quorate:plugin/command-plugin@0.1.0", "quorate:plugin/strategy-plugin@0.1.0");
        let check = |kind, exports: &[&str]| check_exports(kind, exports);
        assert_eq!(check(ComponentKind::Strategy, &[strategy]), Ok(()));
        assert_eq!(check(ComponentKind::Command, &[strategy, command]), Ok(()));
        let error = check(ComponentKind::Strategy, &[command]).unwrap_err();
        assert!(
            error.contains("it is a command, not a strategy") && error.contains(command),
            "{error}"
        );
        let error = check(ComponentKind::Command, &[strategy]).unwrap_err();
        assert!(
            error.contains("it is a strategy, not a command") && error.contains(strategy),
            "{error}"
        );
        let newer = "quorate:plugin/strategy-plugin@0.2.0";
        let error = check(ComponentKind::Strategy, &[newer]).unwrap_err();
        assert!(
            error.contains(newer) && error.contains("supports the plugin's version"),
            "{error}"
        );
        let error = check(ComponentKind::Strategy, &["oracle"]).unwrap_err();
        assert!(
            error.contains("it is not a quorate strategy") && error.contains("strategy-plugin"),
            "{error}"
        );
    }
}
