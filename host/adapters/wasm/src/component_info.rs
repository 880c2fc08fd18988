//! Reads a component's kind and capabilities before any of its code is compiled or run.
use crate::{Capability, import_capabilities::CheckedImports};
use quorate_ports::ComponentKind;
use wasmparser::{BinaryReaderError, ComponentTypeRef, Encoding, Parser, Payload, TypeBounds};

/// The facts that follow from a component's imports and exports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ComponentInfo {
    /// Whether it is a command or a strategy.
    pub kind: ComponentKind,
    /// The capabilities that it imports, sorted and without duplicates. A host links nothing else.
    pub capabilities: Vec<Capability>,
}

/// The names of a component's top-level imports and exports.
#[derive(Default)]
struct ExternalNames<'a> {
    imports: Vec<&'a str>,
    exports: Vec<&'a str>,
}

/// Inspects a component.
///
/// # Errors
/// A message for the operator, if the bytes are not a component, are neither a command nor a
/// strategy, or import something that this host does not offer.
pub fn inspect(bytes: &[u8]) -> Result<ComponentInfo, String> {
    let names = ExternalNames::read(bytes)?;
    let is = |interface: &str| names.exports.iter().any(|name| name.contains(interface));
    let kind = match (is("/command-plugin@"), is("/strategy-plugin@")) {
        (true, true) => {
            return Err(
                "the plugin is both a command and a strategy: build them as two separate plugins"
                    .into(),
            );
        }
        (false, true) => ComponentKind::Strategy,
        (_, false) => ComponentKind::Command,
    };
    let imports = CheckedImports::from_names(kind, &names.exports, &names.imports)?;
    Ok(ComponentInfo { kind, capabilities: imports.capabilities() })
}

/// Checks that the bytes begin as every WebAssembly file does.
///
/// # Errors
/// A message for the operator, if they are another kind of file, such as a script.
pub fn check_is_webassembly(bytes: &[u8]) -> Result<(), String> {
    match bytes.starts_with(b"\0asm") {
        true => Ok(()),
        false => Err("it is not a WebAssembly component (a plugin's .wasm file)".into()),
    }
}

impl<'a> ExternalNames<'a> {
    fn read(bytes: &'a [u8]) -> Result<Self, String> {
        check_is_webassembly(bytes)?;
        // The parser's messages are about the binary format, and help no operator.
        let fault = |error: BinaryReaderError| {
            format!("the WebAssembly file is damaged or incomplete (at byte {})", error.offset())
        };
        let mut names = Self::default();
        // Components lie within components; the outermost is the first that begins.
        let mut depth = 0;
        for payload in Parser::new(0).parse_all(bytes) {
            match payload.map_err(fault)? {
                Payload::Version { encoding: Encoding::Module, .. } if depth == 0 => {
                    return Err(
                        "it is a core module, not a WebAssembly component: build it for the \
                         target wasm32-wasip2"
                            .into(),
                    );
                }
                Payload::Version { .. } => depth += 1,
                Payload::End(_) => depth -= 1,
                Payload::ComponentImportSection(section) if depth == 1 => {
                    for import in section {
                        let import = import.map_err(fault)?;
                        if !matches!(import.ty, ComponentTypeRef::Type(TypeBounds::Eq(_))) {
                            names.imports.push(import.name.name);
                        }
                    }
                }
                Payload::ComponentExportSection(section) if depth == 1 => {
                    for export in section {
                        names.exports.push(export.map_err(fault)?.name.name);
                    }
                }
                _ => {}
            }
        }
        Ok(names)
    }
}
