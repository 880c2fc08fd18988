//! Parses and renders OCI manifests and indexes, and selects the component among their entries.
use crate::{OciDigest, RegistryError, error::sanitize};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

pub(crate) const IMAGE_MEDIA_TYPE: &str = "application/vnd.oci.image.manifest.v1+json";
pub(crate) const INDEX_MEDIA_TYPE: &str = "application/vnd.oci.image.index.v1+json";
pub(crate) const CONFIG_MEDIA_TYPE: &str = "application/vnd.wasm.config.v0+json";
pub(crate) const LAYER_MEDIA_TYPE: &str = "application/wasm";

/// The size limit of a manifest or an index.
pub(crate) const MAX_MANIFEST_BYTES: u64 = 1024 * 1024;

/// The size limit of a component. One written in Python has 18 MB.
pub(crate) const MAX_LAYER_BYTES: u64 = 64 * 1024 * 1024;

/// The annotation with the tag of an entry in a layout directory.
const TAG_ANNOTATION: &str = "org.opencontainers.image.ref.name";

/// A manifest's reference to a blob: type, digest and size.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Descriptor {
    pub(crate) media_type: String,
    pub(crate) digest: OciDigest,
    pub(crate) size: u64,
}

/// One of several manifests in an index.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct IndexEntry {
    #[serde(flatten)]
    pub(crate) descriptor: Descriptor,
    platform: Option<Platform>,
    artifact_type: Option<String>,
    #[serde(default)]
    annotations: BTreeMap<String, String>,
}

#[derive(Clone, Debug, Deserialize)]
struct Platform {
    architecture: String,
    os: String,
}

impl IndexEntry {
    pub(crate) fn tag(&self) -> Option<&str> {
        self.annotations.get(TAG_ANNOTATION).map(String::as_str)
    }

    /// Returns `true` if the entry declares itself a component.
    fn is_component(&self) -> bool {
        match &self.platform {
            // `wasip1` is that of core modules.
            Some(platform) => platform.architecture == "wasm" && platform.os != "wasip1",
            None => self
                .artifact_type
                .as_deref()
                .is_some_and(|kind| [CONFIG_MEDIA_TYPE, LAYER_MEDIA_TYPE].contains(&kind)),
        }
    }

    /// Describes the entry by its digest and its tag, platform or type.
    fn describe(&self) -> String {
        let platform = self.platform.as_ref().map(|p| format!("{}/{}", p.os, p.architecture));
        let known = self.tag().map(str::to_owned).or(platform).or(self.artifact_type.clone());
        let known = known.map(|known| format!(" ({})", sanitize(&known))).unwrap_or_default();
        format!("{}{known}", self.descriptor.digest)
    }
}

/// A manifest or an index before validation.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct RawManifest {
    schema_version: Option<u32>,
    media_type: Option<String>,
    config: Option<Descriptor>,
    layers: Option<Vec<Descriptor>>,
    manifests: Option<Vec<IndexEntry>>,
}

/// A validated manifest.
#[derive(Debug)]
pub(crate) enum OciManifest {
    /// A component's manifest, reduced to its only layer.
    Component(Descriptor),
    /// An index of other manifests.
    Index(Vec<IndexEntry>),
}

/// Parses a manifest. `at` is its location, for errors.
pub(crate) fn parse(bytes: &[u8], at: &str) -> Result<OciManifest, RegistryError> {
    let wrong = |why: String| RegistryError::new(format!("{at}: {why}"));
    let document: RawManifest = serde_json::from_slice(bytes)
        .map_err(|error| wrong(format!("invalid manifest: {error}")))?;
    if let Some(other) = document
        .media_type
        .as_deref()
        .filter(|kind| ![IMAGE_MEDIA_TYPE, INDEX_MEDIA_TYPE].contains(kind))
    {
        return Err(not_a_component(at, "manifest", other));
    }
    if document.schema_version != Some(2) {
        return Err(wrong("unsupported manifest: schemaVersion must be 2".into()));
    }
    let is_index = document.media_type.as_deref() == Some(INDEX_MEDIA_TYPE);
    match (document.manifests, document.config, document.layers) {
        (Some(entries), None, None) if is_index || document.media_type.is_none() => {
            Ok(OciManifest::Index(entries))
        }
        (None, Some(config), Some(layers)) if !is_index => {
            component_layer(&config, layers, at).map(OciManifest::Component)
        }
        // A document that is an index to one reader and a component to another is an attack.
        _ => Err(wrong("invalid manifest: neither an image manifest nor an index".into())),
    }
}

fn component_layer(
    config: &Descriptor,
    layers: Vec<Descriptor>,
    at: &str,
) -> Result<Descriptor, RegistryError> {
    if config.media_type != CONFIG_MEDIA_TYPE {
        return Err(not_a_component(at, "configuration", &config.media_type));
    }
    if let Some(other) = layers.iter().find(|layer| layer.media_type != LAYER_MEDIA_TYPE) {
        return Err(not_a_component(at, "layer", &other.media_type));
    }
    let count = layers.len();
    let [layer] = <[Descriptor; 1]>::try_from(layers).map_err(|_| {
        RegistryError::new(format!(
            "{at}: the image has {count} layers, but a plugin must have exactly one"
        ))
    })?;
    if layer.size > MAX_LAYER_BYTES {
        let (size, max_mib) = (layer.size, MAX_LAYER_BYTES >> 20);
        return Err(RegistryError::new(format!(
            "{at}: the plugin is too large ({size} bytes, limit {max_mib} MiB)"
        )));
    }
    Ok(layer)
}

fn not_a_component(at: &str, part: &str, kind: &str) -> RegistryError {
    RegistryError::new(format!(
        "{at} is not a WebAssembly component: its {part} has the type {:?}",
        sanitize(kind)
    ))
    .hint(format!(
        "publish it with `quorate plugin push` or `wkg oci push`; a plugin needs a \
             configuration of type {CONFIG_MEDIA_TYPE} and a layer of type {LAYER_MEDIA_TYPE}"
    ))
}

/// Selects the only component of an index. `pinned_reference` formats a digest as the operator
/// would type it.
pub(crate) fn choose_component(
    entries: Vec<IndexEntry>,
    at: &str,
    pinned_reference: impl Fn(&OciDigest) -> String,
) -> Result<IndexEntry, RegistryError> {
    let listing = |what: String, entries: &[IndexEntry]| {
        RegistryError::new(what).items(entries.iter().take(20).map(IndexEntry::describe))
    };
    let declared: Vec<IndexEntry> =
        entries.iter().filter(|entry| entry.is_component()).cloned().collect();
    let is_undeclared =
        |entry: &IndexEntry| entry.platform.is_none() && entry.artifact_type.is_none();
    // An entry that declares no type may be a component; its own manifest decides.
    let candidates = match declared.len() {
        0 => entries.iter().filter(|entry| is_undeclared(entry)).cloned().collect(),
        _ => declared,
    };
    match <[IndexEntry; 1]>::try_from(candidates) {
        Ok([one]) => Ok(one),
        Err(none) if none.is_empty() => Err(listing(
            format!("{at} lists {} manifests, but none is a WebAssembly component:", entries.len()),
            &entries,
        )),
        Err(several) => Err(listing(format!("{at} lists {} plugins:", several.len()), &several)
            .hint(format!(
                "choose one by its digest, such as {}",
                pinned_reference(&several[0].descriptor.digest)
            ))),
    }
}

/// A descriptor, for serialization.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct DescriptorJson<'a> {
    media_type: &'a str,
    digest: &'a str,
    size: usize,
}

/// Renders the manifest of a component with this configuration.
pub(crate) fn render(config: &[u8], component: &[u8]) -> Vec<u8> {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct Image<'a> {
        schema_version: u32,
        media_type: &'a str,
        config: DescriptorJson<'a>,
        layers: [DescriptorJson<'a>; 1],
    }

    let digests = (OciDigest::from_bytes(config), OciDigest::from_bytes(component));
    let image = Image {
        schema_version: 2,
        media_type: IMAGE_MEDIA_TYPE,
        config: DescriptorJson {
            media_type: CONFIG_MEDIA_TYPE,
            digest: digests.0.as_str(),
            size: config.len(),
        },
        layers: [DescriptorJson {
            media_type: LAYER_MEDIA_TYPE,
            digest: digests.1.as_str(),
            size: component.len(),
        }],
    };
    serde_json::to_vec(&image).expect("texts and numbers have a form in JSON")
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};
    use std::slice::from_ref;

    fn descriptor(kind: &str, size: u64) -> Value {
        json!({"mediaType": kind, "digest": OciDigest::from_bytes(kind.as_bytes()).as_str(), "size": size})
    }

    fn image(config: &str, layers: &[Value]) -> Value {
        json!({"schemaVersion": 2, "config": descriptor(config, 2), "layers": layers})
    }

    fn entry(name: &str, more: Value) -> Value {
        let mut entry = descriptor(IMAGE_MEDIA_TYPE, 2);
        entry["digest"] = OciDigest::from_bytes(name.as_bytes()).as_str().into();
        entry.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        entry
    }

    fn error(manifest: &Value) -> String {
        parse(manifest.to_string().as_bytes(), "x").unwrap_err().to_string()
    }

    #[test]
    fn manifest_survives_round_trip() {
        let written = render(b"{}", b"component");
        let OciManifest::Component(layer) = parse(&written, "x").unwrap() else {
            panic!("an index")
        };
        assert_eq!((layer.size, layer.digest), (9, OciDigest::from_bytes(b"component")));
    }

    #[test]
    fn rejects_anything_but_one_component() {
        let wasm = descriptor(LAYER_MEDIA_TYPE, 9);
        let image_config = "application/vnd.oci.image.config.v1+json";
        let tar = "application/vnd.oci.image.layer.v1.tar+gzip";
        let mut docker = image(CONFIG_MEDIA_TYPE, from_ref(&wasm));
        docker["mediaType"] = "application/vnd.docker.distribution.manifest.v2+json".into();
        let mut both = image(CONFIG_MEDIA_TYPE, from_ref(&wasm));
        both["manifests"] = json!([]);
        let mut old = image(CONFIG_MEDIA_TYPE, from_ref(&wasm));
        old["schemaVersion"] = 1.into();
        let mut sha512 = image(CONFIG_MEDIA_TYPE, from_ref(&wasm));
        sha512["layers"][0]["digest"] = "sha512:00".into();
        for (manifest, why) in [
            (image(image_config, from_ref(&wasm)), image_config),
            (image(CONFIG_MEDIA_TYPE, &[descriptor(tar, 9)]), tar),
            (image(CONFIG_MEDIA_TYPE, &[]), "0 layers"),
            (image(CONFIG_MEDIA_TYPE, &[wasm.clone(), wasm.clone()]), "2 layers"),
            (
                image(CONFIG_MEDIA_TYPE, &[descriptor(LAYER_MEDIA_TYPE, MAX_LAYER_BYTES + 1)]),
                "limit 64 MiB",
            ),
            (docker, "docker.distribution.manifest"),
            (both, "neither"),
            (old, "schemaVersion"),
            (sha512, "only sha256"),
            (json!([]), "invalid manifest"),
        ] {
            assert!(error(&manifest).contains(why), "{}", error(&manifest));
        }
    }

    fn chosen(entries: &[Value]) -> Result<OciDigest, RegistryError> {
        let index =
            json!({"schemaVersion": 2, "mediaType": INDEX_MEDIA_TYPE, "manifests": entries});
        let OciManifest::Index(entries) = parse(index.to_string().as_bytes(), "x")? else {
            panic!("a component")
        };
        choose_component(entries, "x", |digest| format!("x@{digest}"))
            .map(|entry| entry.descriptor.digest)
    }

    #[test]
    fn chooses_only_component_of_index() {
        let platform = |os: &str, kind: &str| json!({"platform": {"os": os, "architecture": kind}});
        let linux = entry("linux", platform("linux", "amd64"));
        let module = entry("module", platform("wasip1", "wasm"));
        let component = entry("component", platform("wasip2", "wasm"));
        let silent = entry("silent", json!({}));
        let (of_component, of_silent) =
            (OciDigest::from_bytes(b"component"), OciDigest::from_bytes(b"silent"));
        let some = [linux.clone(), module.clone(), component.clone(), silent.clone()];
        assert_eq!(chosen(&some), Ok(of_component.clone()));
        assert_eq!(chosen(&[linux.clone(), silent]), Ok(of_silent));
        let none = chosen(&[linux, module]).unwrap_err().to_string();
        assert!(none.contains("none is a WebAssembly") && none.contains("(linux/amd64)"), "{none}");
        let several = chosen(&[component.clone(), component]).unwrap_err();
        assert!(several.message.contains("2 plugins"), "{several}");
        assert!(several.hint.ends_with(&format!("x@{of_component}")), "{several}");
    }
}
