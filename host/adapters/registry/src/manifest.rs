//! What manifests say, and which of what they name is the component.
use crate::{Digest, Error, error::short};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

pub(crate) const IMAGE: &str = "application/vnd.oci.image.manifest.v1+json";
pub(crate) const INDEX: &str = "application/vnd.oci.image.index.v1+json";
pub(crate) const CONFIG: &str = "application/vnd.wasm.config.v0+json";
pub(crate) const LAYER: &str = "application/wasm";

/// Most bytes of a manifest, or of an index of several.
pub(crate) const LONGEST_MANIFEST: u64 = 1024 * 1024;

/// Most bytes of a component. Those of Python have 18 MB.
pub(crate) const LONGEST_LAYER: u64 = 64 * 1024 * 1024;

/// The annotation that says which tag an entry of a layout directory has.
const TAG: &str = "org.opencontainers.image.ref.name";

/// What a manifest tells of some bytes.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Descriptor {
    pub(crate) media_type: String,
    pub(crate) digest: Digest,
    pub(crate) size: u64,
}

/// One of several manifests in an index.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Entry {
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

impl Entry {
    pub(crate) fn tag(&self) -> Option<&str> {
        self.annotations.get(TAG).map(String::as_str)
    }

    /// Whether it says of itself that it is a component.
    fn is_component(&self) -> bool {
        match &self.platform {
            // `wasip1` is that of core modules.
            Some(platform) => platform.architecture == "wasm" && platform.os != "wasip1",
            None => {
                self.artifact_type.as_deref().is_some_and(|kind| [CONFIG, LAYER].contains(&kind))
            }
        }
    }

    /// With what tells it from others, for people.
    fn in_words(&self) -> String {
        let platform = self.platform.as_ref().map(|p| format!("{}/{}", p.os, p.architecture));
        let known = self.tag().map(str::to_owned).or(platform).or(self.artifact_type.clone());
        let known = known.map(|known| format!(" ({})", short(&known))).unwrap_or_default();
        format!("{}{known}", self.descriptor.digest)
    }
}

/// Either kind of manifest, as it arrives.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Document {
    schema_version: Option<u32>,
    media_type: Option<String>,
    config: Option<Descriptor>,
    layers: Option<Vec<Descriptor>>,
    manifests: Option<Vec<Entry>>,
}

/// What a manifest is.
#[derive(Debug)]
pub(crate) enum Manifest {
    /// That of a component, and its only layer.
    Component(Descriptor),
    /// One that names others.
    Index(Vec<Entry>),
}

/// Reads a manifest. `at` says for people where it is.
pub(crate) fn read(bytes: &[u8], at: &str) -> Result<Manifest, Error> {
    let wrong = |why: String| Error::new(format!("{at}: {why}"));
    let document: Document = serde_json::from_slice(bytes)
        .map_err(|error| wrong(format!("its manifest can't be read: {error}")))?;
    if let Some(other) =
        document.media_type.as_deref().filter(|kind| ![IMAGE, INDEX].contains(kind))
    {
        return Err(not_a_component(at, "manifest", other));
    }
    if document.schema_version != Some(2) {
        return Err(wrong("its manifest isn't of schemaVersion 2".into()));
    }
    let is_index = document.media_type.as_deref() == Some(INDEX);
    match (document.manifests, document.config, document.layers) {
        (Some(entries), None, None) if is_index || document.media_type.is_none() => {
            Ok(Manifest::Index(entries))
        }
        (None, Some(config), Some(layers)) if !is_index => {
            component(&config, layers, at).map(Manifest::Component)
        }
        // What is an index to one reader and a component to another is a trick.
        _ => Err(wrong("its manifest is neither that of one thing nor an index of several".into())),
    }
}

fn component(config: &Descriptor, layers: Vec<Descriptor>, at: &str) -> Result<Descriptor, Error> {
    if config.media_type != CONFIG {
        return Err(not_a_component(at, "configuration", &config.media_type));
    }
    if let Some(other) = layers.iter().find(|layer| layer.media_type != LAYER) {
        return Err(not_a_component(at, "layer", &other.media_type));
    }
    let count = layers.len();
    let [layer] = <[Descriptor; 1]>::try_from(layers)
        .map_err(|_| Error::new(format!("{at}: it has {count} layers, and a component is one")))?;
    if layer.size > LONGEST_LAYER {
        let (size, most) = (layer.size, LONGEST_LAYER >> 20);
        return Err(Error::new(format!(
            "{at}: its component has {size} bytes, and the most is {most} MiB"
        )));
    }
    Ok(layer)
}

fn not_a_component(at: &str, part: &str, kind: &str) -> Error {
    Error::new(format!("{at} is no WebAssembly component: its {part} is of type {:?}", short(kind)))
        .hint(format!(
            "a component has a configuration of type {CONFIG} and a layer of type {LAYER}: \
             `wkg oci push` makes them"
        ))
}

/// The one component of an index. `again` makes of a digest what a person would type.
pub(crate) fn choose(
    entries: Vec<Entry>,
    at: &str,
    again: impl Fn(&Digest) -> String,
) -> Result<Entry, Error> {
    let listing = |what: String, entries: &[Entry]| {
        Error::new(what).items(entries.iter().take(20).map(Entry::in_words))
    };
    let said: Vec<Entry> = entries.iter().filter(|entry| entry.is_component()).cloned().collect();
    let is_silent = |entry: &Entry| entry.platform.is_none() && entry.artifact_type.is_none();
    // One that doesn't say what it is may be a component: its own manifest tells.
    let fitting = match said.len() {
        0 => entries.iter().filter(|entry| is_silent(entry)).cloned().collect(),
        _ => said,
    };
    match <[Entry; 1]>::try_from(fitting) {
        Ok([one]) => Ok(one),
        Err(none) if none.is_empty() => Err(listing(
            format!("{at} names {} manifests, and none of a WebAssembly component:", entries.len()),
            &entries,
        )),
        Err(several) => Err(listing(format!("{at} names {} components:", several.len()), &several)
            .hint(format!("name one of them, such as {}", again(&several[0].descriptor.digest)))),
    }
}

/// What is written of some bytes.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Written<'a> {
    media_type: &'a str,
    digest: &'a str,
    size: usize,
}

/// The manifest of a component with this configuration.
pub(crate) fn write(config: &[u8], component: &[u8]) -> Vec<u8> {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct Image<'a> {
        schema_version: u32,
        media_type: &'a str,
        config: Written<'a>,
        layers: [Written<'a>; 1],
    }

    let digests = (Digest::of(config), Digest::of(component));
    let image = Image {
        schema_version: 2,
        media_type: IMAGE,
        config: Written { media_type: CONFIG, digest: digests.0.as_str(), size: config.len() },
        layers: [Written { media_type: LAYER, digest: digests.1.as_str(), size: component.len() }],
    };
    serde_json::to_vec(&image).expect("texts and numbers have a form in JSON")
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};
    use std::slice::from_ref;

    fn descriptor(kind: &str, size: u64) -> Value {
        json!({"mediaType": kind, "digest": Digest::of(kind.as_bytes()).as_str(), "size": size})
    }

    fn image(config: &str, layers: &[Value]) -> Value {
        json!({"schemaVersion": 2, "config": descriptor(config, 2), "layers": layers})
    }

    fn entry(name: &str, more: Value) -> Value {
        let mut entry = descriptor(IMAGE, 2);
        entry["digest"] = Digest::of(name.as_bytes()).as_str().into();
        entry.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        entry
    }

    fn error(manifest: &Value) -> String {
        read(manifest.to_string().as_bytes(), "x").unwrap_err().to_string()
    }

    #[test]
    fn a_manifest_that_was_written_is_read() {
        let written = write(b"{}", b"component");
        let Manifest::Component(layer) = read(&written, "x").unwrap() else { panic!("an index") };
        assert_eq!((layer.size, layer.digest), (9, Digest::of(b"component")));
    }

    #[test]
    fn everything_but_one_component_is_refused_by_name() {
        let wasm = descriptor(LAYER, 9);
        let image_config = "application/vnd.oci.image.config.v1+json";
        let tar = "application/vnd.oci.image.layer.v1.tar+gzip";
        let mut docker = image(CONFIG, from_ref(&wasm));
        docker["mediaType"] = "application/vnd.docker.distribution.manifest.v2+json".into();
        let mut both = image(CONFIG, from_ref(&wasm));
        both["manifests"] = json!([]);
        let mut old = image(CONFIG, from_ref(&wasm));
        old["schemaVersion"] = 1.into();
        let mut sha512 = image(CONFIG, from_ref(&wasm));
        sha512["layers"][0]["digest"] = "sha512:00".into();
        for (manifest, why) in [
            (image(image_config, from_ref(&wasm)), image_config),
            (image(CONFIG, &[descriptor(tar, 9)]), tar),
            (image(CONFIG, &[]), "0 layers"),
            (image(CONFIG, &[wasm.clone(), wasm.clone()]), "2 layers"),
            (image(CONFIG, &[descriptor(LAYER, LONGEST_LAYER + 1)]), "the most is 64 MiB"),
            (docker, "docker.distribution.manifest"),
            (both, "neither"),
            (old, "schemaVersion"),
            (sha512, "only sha256"),
            (json!([]), "can't be read"),
        ] {
            assert!(error(&manifest).contains(why), "{}", error(&manifest));
        }
    }

    fn chosen(entries: &[Value]) -> Result<Digest, Error> {
        let index = json!({"schemaVersion": 2, "mediaType": INDEX, "manifests": entries});
        let Manifest::Index(entries) = read(index.to_string().as_bytes(), "x")? else {
            panic!("a component")
        };
        choose(entries, "x", |digest| format!("x@{digest}")).map(|entry| entry.descriptor.digest)
    }

    #[test]
    fn of_an_index_the_component_is_taken_where_there_is_one() {
        let platform = |os: &str, kind: &str| json!({"platform": {"os": os, "architecture": kind}});
        let linux = entry("linux", platform("linux", "amd64"));
        let module = entry("module", platform("wasip1", "wasm"));
        let component = entry("component", platform("wasip2", "wasm"));
        let silent = entry("silent", json!({}));
        let (of_component, of_silent) = (Digest::of(b"component"), Digest::of(b"silent"));
        let some = [linux.clone(), module.clone(), component.clone(), silent.clone()];
        assert_eq!(chosen(&some), Ok(of_component.clone()));
        assert_eq!(chosen(&[linux.clone(), silent]), Ok(of_silent));
        let none = chosen(&[linux, module]).unwrap_err().to_string();
        assert!(none.contains("none of a WebAssembly") && none.contains("(linux/amd64)"), "{none}");
        let several = chosen(&[component.clone(), component]).unwrap_err();
        assert!(several.what.contains("2 components"), "{several}");
        assert!(several.hint.ends_with(&format!("x@{of_component}")), "{several}");
    }
}
