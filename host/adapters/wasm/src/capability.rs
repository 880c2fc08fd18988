//! What a component may do, read from what it imports. No code of it runs for that.
use crate::ended::printable;
use quorate_ports::ComponentKind;
use std::fmt;
use wasmtime::{Engine, component::Component};

/// The version of `quorate:plugin` that this host serves: all of 0.1, since what is in it never
/// changes, and further interfaces only add to it.
const SERVED: &str = "0.1.";
const PACKAGE: &str = "quorate:plugin";
/// Packages of WASI 0.2 that are stubs here; standard libraries import them unasked.
const WASI: [&str; 6] =
    ["wasi:cli", "wasi:clocks", "wasi:filesystem", "wasi:io", "wasi:random", "wasi:sockets"];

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
}

impl Capability {
    /// Each of them.
    pub const ALL: [Self; 4] = [Self::Nodetool, Self::Shell, Self::Script, Self::Files];

    /// The interface that stands for it, as `--grant` takes it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Nodetool => "nodetool",
            Self::Shell => "shell",
            Self::Script => "script",
            Self::Files => "files",
        }
    }
}

/// What the person who installs it reads.
impl fmt::Display for Capability {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Nodetool => "run nodetool on your nodes",
            Self::Shell => "run commands on your nodes",
            Self::Script => "run any script on your nodes",
            Self::Files => "read and write any file on your nodes",
        })
    }
}

/// An interface of the contract that a component imports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Interface {
    Types,
    Log,
    Flow,
    Cluster,
    Replicas,
    Tunables,
    Granted(Capability),
}

/// What a component imports, all of it known to this host.
#[derive(Debug)]
pub(crate) struct Imports(Vec<Interface>);

impl Imports {
    /// Reads the type of a component that is to be used as this.
    ///
    /// # Errors
    /// That it is something else, or the name of what this host doesn't serve to it; for people.
    pub(crate) fn read(
        kind: ComponentKind,
        engine: &Engine,
        component: &Component,
    ) -> Result<Self, String> {
        let ty = component.component_type();
        let exports: Vec<&str> = ty.exports(engine).map(|(name, _)| name).collect();
        let imports: Vec<&str> = ty.imports(engine).map(|(name, _)| name).collect();
        Self::of(kind, &exports, &imports)
    }

    /// The same from the names of what it exports and imports.
    pub(crate) fn of(
        kind: ComponentKind,
        exports: &[&str],
        imports: &[&str],
    ) -> Result<Self, String> {
        // Names are the component's own words, and nobody has checked them before it is compiled.
        let shown = |error: String| printable(&error, 400);
        // First, for what it is says more than what it wants.
        check_exports(kind, exports).map_err(shown)?;
        let interfaces = known(imports).map_err(shown)?;
        if kind == ComponentKind::Strategy {
            check_strategy(&interfaces)?;
        }
        Ok(Self(interfaces))
    }

    /// The permissions among them, in order and each once.
    pub(crate) fn capabilities(&self) -> Vec<Capability> {
        let mut all: Vec<Capability> = self
            .0
            .iter()
            .filter_map(|interface| match interface {
                Interface::Granted(capability) => Some(*capability),
                _ => None,
            })
            .collect();
        all.sort_unstable();
        all.dedup();
        all
    }

    /// All of them.
    pub(crate) fn interfaces(&self) -> &[Interface] {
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
        Some((_, version)) if version.starts_with(SERVED) => return Ok(()),
        Some((other, _)) => return Err(format!("it exports {other}, and {}", served())),
        None => {}
    }
    let another = match kind {
        ComponentKind::Command => ComponentKind::Strategy,
        ComponentKind::Strategy => ComponentKind::Command,
    };
    Err(match exported(another) {
        Some((other, _)) => format!("it is a {another} and no {kind}: it exports {other}"),
        None => format!("it is no {kind}: it doesn't export {PACKAGE}/{}", interface(kind)),
    })
}

fn served() -> String {
    format!(
        "this quorate runs version {SERVED}x of {PACKAGE}: build it against that version, or use a \
         quorate of its version"
    )
}

fn known(imports: &[&str]) -> Result<Vec<Interface>, String> {
    let mut interfaces = Vec::new();
    for &import in imports {
        let (name, version) = import.split_once('@').unwrap_or((import, ""));
        let (package, interface) = name.split_once('/').unwrap_or((name, ""));
        if WASI.contains(&package) && version.starts_with("0.2.") {
            continue;
        }
        if package != PACKAGE {
            return Err(format!("it imports {import}, which this quorate doesn't offer"));
        }
        if !version.starts_with(SERVED) {
            return Err(format!("it imports {import}, and {}", served()));
        }
        interfaces.push(match interface {
            "types" => Interface::Types,
            "log" => Interface::Log,
            "flow" => Interface::Flow,
            "cluster" => Interface::Cluster,
            "replicas" => Interface::Replicas,
            "tunables" => Interface::Tunables,
            "nodetool" => Interface::Granted(Capability::Nodetool),
            "shell" => Interface::Granted(Capability::Shell),
            "script" => Interface::Granted(Capability::Script),
            "files" => Interface::Granted(Capability::Files),
            _ => {
                return Err(format!(
                    "it imports {import}, which this quorate doesn't offer; a newer one may"
                ));
            }
        });
    }
    Ok(interfaces)
}

/// Looks for what a strategy may not have among what this host serves.
fn check_strategy(interfaces: &[Interface]) -> Result<(), String> {
    let refused = interfaces.iter().find_map(|interface| match interface {
        // Shapes come along with what uses them.
        Interface::Types | Interface::Log => None,
        Interface::Flow => Some("flow"),
        Interface::Cluster => Some("cluster"),
        Interface::Replicas => Some("replicas"),
        Interface::Tunables => Some("tunables"),
        Interface::Granted(capability) => Some(capability.name()),
    });
    match refused {
        None => Ok(()),
        Some(name) => Err(format!(
            "it imports {PACKAGE}/{name}, and a strategy may import {PACKAGE}/log alone: it only \
             proposes an order"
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
        let imports = Imports(known(&imports).unwrap());
        assert_eq!(imports.capabilities(), [Capability::Nodetool, Capability::Script]);
    }

    #[test]
    fn everything_else_is_refused_by_its_name() {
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
            let why = known(&[refused]).unwrap_err();
            assert!(why.contains(refused), "{why}");
        }
    }

    #[test]
    fn a_strategy_gets_lines_and_stubs_and_nothing_else() {
        let check = |imports: &[&str]| check_strategy(&known(imports).unwrap());
        // Python's standard library names them all; none leads anywhere.
        let harmless = [
            "wasi:cli/environment@0.2.6",
            "wasi:sockets/tcp@0.2.6",
            "quorate:plugin/types@0.1.0",
            "quorate:plugin/log@0.1.0",
        ];
        assert_eq!(check(&harmless), Ok(()));
        for served in ["flow", "cluster", "nodetool", "shell", "script", "files"] {
            let import = format!("quorate:plugin/{served}@0.1.0");
            let why = check(&[harmless[2], harmless[3], &import]).unwrap_err();
            let name = format!("quorate:plugin/{served}, and a strategy may import");
            assert!(why.contains(&name), "{why}");
        }
    }

    #[test]
    fn later_versions_of_what_is_known_are_known() {
        assert_eq!(known(&["quorate:plugin/log@0.1.7"]), Ok(vec![Interface::Log]));
        let why = known(&["quorate:plugin/tuning@0.1.7"]).unwrap_err();
        assert!(
            why.contains("quorate:plugin/tuning@0.1.7") && why.contains("a newer one"),
            "{why}"
        );
        let later = ["quorate:plugin/command-plugin@0.1.7"];
        assert_eq!(check_exports(ComponentKind::Command, &later), Ok(()));
    }

    #[test]
    fn what_is_exported_says_what_it_is() {
        let (command, strategy) =
            ("quorate:plugin/command-plugin@0.1.0", "quorate:plugin/strategy-plugin@0.1.0");
        let check = |kind, exports: &[&str]| check_exports(kind, exports);
        assert_eq!(check(ComponentKind::Strategy, &[strategy]), Ok(()));
        assert_eq!(check(ComponentKind::Command, &[strategy, command]), Ok(()));
        let why = check(ComponentKind::Strategy, &[command]).unwrap_err();
        assert!(why.contains("it is a command and no strategy") && why.contains(command), "{why}");
        let why = check(ComponentKind::Command, &[strategy]).unwrap_err();
        assert!(why.contains("it is a strategy and no command") && why.contains(strategy), "{why}");
        let newer = "quorate:plugin/strategy-plugin@0.2.0";
        let why = check(ComponentKind::Strategy, &[newer]).unwrap_err();
        assert!(why.contains(newer) && why.contains("a quorate of its version"), "{why}");
        let why = check(ComponentKind::Strategy, &["oracle"]).unwrap_err();
        assert!(why.contains("it is no strategy") && why.contains("strategy-plugin"), "{why}");
    }
}
