//! Builds a component's OCI configuration blob, as the crate `oci-wasm` and `wkg` do.
use crate::{OciDigest, RegistryError};
use serde::Serialize;
use wasmparser::{BinaryReaderError, Encoding, Parser, Payload};

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ImageConfig<'a> {
    created: &'a str,
    author: Option<&'a str>,
    architecture: &'a str,
    os: &'a str,
    layer_digests: [&'a str; 1],
    component: ComponentInterfaces<'a>,
}

/// The names of a component's imports and exports.
#[derive(Debug, Default, PartialEq, Eq, Serialize)]
struct ComponentInterfaces<'a> {
    exports: Vec<&'a str>,
    imports: Vec<&'a str>,
    target: Option<&'a str>,
}

/// Builds the configuration as JSON.
pub(crate) fn build_config(component: &[u8], created: &str) -> Result<Vec<u8>, RegistryError> {
    let names = read_interfaces(component)
        .map_err(|_| RegistryError::new("the file is not a valid WebAssembly component"))?
        .ok_or_else(|| {
            RegistryError::new("the file is a WebAssembly core module, not a component")
                .hint("convert it with `wasm-tools component new`")
        })?;
    let digest = OciDigest::from_bytes(component);
    let configuration = ImageConfig {
        created,
        author: None,
        architecture: "wasm",
        os: "wasip2",
        layer_digests: [digest.as_str()],
        component: names,
    };
    Ok(serde_json::to_vec(&configuration).expect("texts and lists have a form in JSON"))
}

/// Reads a component's imports and exports; `None` for a core module.
fn read_interfaces(component: &[u8]) -> Result<Option<ComponentInterfaces<'_>>, BinaryReaderError> {
    let (mut names, mut depth) = (ComponentInterfaces::default(), 0);
    for payload in Parser::new(0).parse_all(component) {
        match payload? {
            Payload::Version { encoding: Encoding::Module, .. } if depth == 0 => return Ok(None),
            Payload::ModuleSection { .. } | Payload::ComponentSection { .. } => depth += 1,
            Payload::End(_) => depth -= 1,
            Payload::ComponentImportSection(section) if depth == 0 => {
                for import in section {
                    names.imports.push(import?.name.name);
                }
            }
            Payload::ComponentExportSection(section) if depth == 0 => {
                for export in section {
                    names.exports.push(export?.name.name);
                }
            }
            _ => {}
        }
    }
    Ok(Some(names))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    #[test]
    fn config_lists_imports_and_exports() {
        let empty_instance = b"\x07\x03\x01\x42\x00";
        let import = b"\x0a\x0e\x01\x00\x09a:b/c@1.0\x05\x00";
        let export = b"\x0b\x0b\x01\x00\x05d:e/f\x05\x00\x00";
        let header = b"\0asm\x0d\0\x01\0";
        let component = [&header[..], empty_instance, import, export].concat();
        let made = build_config(&component, "2001-02-03T04:05:06Z").unwrap();
        let made: Value = serde_json::from_slice(&made).unwrap();
        let expected = json!({
            "created": "2001-02-03T04:05:06Z", "author": null, "architecture": "wasm",
            "os": "wasip2", "layerDigests": [OciDigest::from_bytes(&component).as_str()],
            "component": {"exports": ["d:e/f"], "imports": ["a:b/c@1.0"], "target": null},
        });
        assert_eq!(made, expected);
    }

    #[test]
    fn rejects_core_modules_and_other_files() {
        for (bytes, what) in [
            (&b"\0asm\x01\0\0\0"[..], "core module"),
            (b"#!/bin/sh\n", "not a valid WebAssembly component"),
            (b"", "not a valid WebAssembly component"),
        ] {
            let error = build_config(bytes, "").unwrap_err();
            assert!(error.message.contains(what), "{error}");
        }
    }
}
