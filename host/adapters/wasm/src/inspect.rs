//! Reads what a component is and what it wants, before any of its code is compiled or run.
use crate::{Capability, capability::Imports};
use quorate_ports::ComponentKind;
use wasmparser::{BinaryReaderError, Encoding, Parser, Payload};

/// What the outside of a component says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Inspected {
    /// Whether it is a command or a strategy.
    pub kind: ComponentKind,
    /// The permissions that it wants, in order and each once: those of its imports. A host links
    /// nothing else.
    pub capabilities: Vec<Capability>,
}

/// Names at a component's outside.
#[derive(Default)]
struct Outside<'a> {
    imports: Vec<&'a str>,
    exports: Vec<&'a str>,
}

/// Inspects a component.
///
/// # Errors
/// It is none, is neither a command nor a strategy, or wants what this host doesn't offer; for
/// people.
pub fn inspect(bytes: &[u8]) -> Result<Inspected, String> {
    let outside = Outside::read(bytes)?;
    let is = |interface: &str| outside.exports.iter().any(|name| name.contains(interface));
    let kind = match (is("/command-plugin@"), is("/strategy-plugin@")) {
        (true, true) => {
            return Err(
                "it is a command and a strategy at once: build one component of each".into()
            );
        }
        (false, true) => ComponentKind::Strategy,
        (_, false) => ComponentKind::Command,
    };
    let imports = Imports::of(kind, &outside.exports, &outside.imports)?;
    Ok(Inspected { kind, capabilities: imports.capabilities() })
}

impl<'a> Outside<'a> {
    fn read(bytes: &'a [u8]) -> Result<Self, String> {
        let fault = |error: BinaryReaderError| {
            let what = error.message().lines().next().unwrap_or_default();
            format!("it is no WebAssembly component: {}", what.trim_end_matches(['[', '=', ' ']))
        };
        let mut outside = Self::default();
        // Components lie within components; the outermost is the first that begins.
        let mut depth = 0;
        for payload in Parser::new(0).parse_all(bytes) {
            match payload.map_err(fault)? {
                Payload::Version { encoding: Encoding::Module, .. } if depth == 0 => {
                    return Err("it is a core module of WebAssembly and no component: build it for wasm32-wasip2".into());
                }
                Payload::Version { .. } => depth += 1,
                Payload::End(_) => depth -= 1,
                Payload::ComponentImportSection(section) if depth == 1 => {
                    for import in section {
                        outside.imports.push(import.map_err(fault)?.name.name);
                    }
                }
                Payload::ComponentExportSection(section) if depth == 1 => {
                    for export in section {
                        outside.exports.push(export.map_err(fault)?.name.name);
                    }
                }
                _ => {}
            }
        }
        Ok(outside)
    }
}
