//! The configuration that a component has in a registry, as the crate `oci-wasm` and `wkg` make it.
use crate::{Digest, Error};
use serde::Serialize;
use wasmparser::{BinaryReaderError, Encoding, Parser, Payload};

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Configuration<'a> {
    created: &'a str,
    author: Option<&'a str>,
    architecture: &'a str,
    os: &'a str,
    layer_digests: [&'a str; 1],
    component: Names<'a>,
}

/// What a component wants and gives, by the names of the contract.
#[derive(Debug, Default, PartialEq, Eq, Serialize)]
struct Names<'a> {
    exports: Vec<&'a str>,
    imports: Vec<&'a str>,
    target: Option<&'a str>,
}

/// The configuration as JSON.
pub(crate) fn configuration(component: &[u8], created: &str) -> Result<Vec<u8>, Error> {
    let names = names(component)
        .map_err(|error| Error::new(format!("this is no WebAssembly component: {error}")))?
        .ok_or_else(|| {
            Error::new("this is a core module of WebAssembly, and no component")
                .hint("`wasm-tools component new` makes a component of one")
        })?;
    let digest = Digest::of(component);
    let configuration = Configuration {
        created,
        author: None,
        architecture: "wasm",
        os: "wasip2",
        layer_digests: [digest.as_str()],
        component: names,
    };
    Ok(serde_json::to_vec(&configuration).expect("texts and lists have a form in JSON"))
}

/// None: it is a core module.
fn names(component: &[u8]) -> Result<Option<Names<'_>>, BinaryReaderError> {
    let (mut names, mut depth) = (Names::default(), 0);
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
    fn the_configuration_names_what_a_component_wants_and_gives() {
        let empty_instance = b"\x07\x03\x01\x42\x00";
        let import = b"\x0a\x0e\x01\x00\x09a:b/c@1.0\x05\x00";
        let export = b"\x0b\x0b\x01\x00\x05d:e/f\x05\x00\x00";
        let header = b"\0asm\x0d\0\x01\0";
        let component = [&header[..], empty_instance, import, export].concat();
        let made = configuration(&component, "2001-02-03T04:05:06Z").unwrap();
        let made: Value = serde_json::from_slice(&made).unwrap();
        let expected = json!({
            "created": "2001-02-03T04:05:06Z", "author": null, "architecture": "wasm",
            "os": "wasip2", "layerDigests": [Digest::of(&component).as_str()],
            "component": {"exports": ["d:e/f"], "imports": ["a:b/c@1.0"], "target": null},
        });
        assert_eq!(made, expected);
    }

    #[test]
    fn what_is_no_component_says_what_it_is() {
        for (bytes, what) in [
            (&b"\0asm\x01\0\0\0"[..], "a core module"),
            (b"#!/bin/sh\n", "no WebAssembly component"),
            (b"", "no WebAssembly component"),
        ] {
            let error = configuration(bytes, "").unwrap_err();
            assert!(error.what.contains(what), "{error}");
        }
    }
}
