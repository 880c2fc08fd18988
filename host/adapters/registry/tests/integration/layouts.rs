//! Tests of image layout directories, both intact and corrupted.

use quorate_registry::{
    ComponentSource, OciDigest, PulledComponent, RegistryAccess, RegistryError, fetch,
};
use std::{
    fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::Command,
};
use tempfile::TempDir;

const COMPONENT: &[u8] = b"\0asm of a component";

/// A directory with one component under each of these tags.
struct TestLayout {
    directory: TempDir,
    manifest: OciDigest,
}

impl TestLayout {
    fn new(tags: &[&str]) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let blobs = directory.path().join("blobs/sha256");
        fs::create_dir_all(&blobs).unwrap();
        let layer = OciDigest::from_bytes(COMPONENT);
        fs::write(blobs.join(layer.hex()), COMPONENT).unwrap();
        let manifest = format!(
            r#"{{"schemaVersion":2,"config":{{"mediaType":"application/vnd.wasm.config.v0+json",
            "digest":"{}","size":2}},"layers":[{{"mediaType":"application/wasm","digest":"{layer}",
            "size":{}}}]}}"#,
            OciDigest::from_bytes(b"{}"),
            COMPONENT.len()
        );
        let digest = OciDigest::from_bytes(manifest.as_bytes());
        fs::write(blobs.join(digest.hex()), &manifest).unwrap();
        let entries: Vec<String> = tags
            .iter()
            .map(|tag| {
                format!(
                    r#"{{"mediaType":"application/vnd.oci.image.manifest.v1+json",
                    "digest":"{digest}","size":{},
                    "annotations":{{"org.opencontainers.image.ref.name":"{tag}"}}}}"#,
                    manifest.len()
                )
            })
            .collect();
        let index = format!(r#"{{"schemaVersion":2,"manifests":[{}]}}"#, entries.join(","));
        fs::write(directory.path().join("index.json"), index).unwrap();
        fs::write(directory.path().join("oci-layout"), r#"{"imageLayoutVersion":"1.0.0"}"#)
            .unwrap();
        Self { directory, manifest: digest }
    }

    fn path(&self, file: &str) -> PathBuf {
        self.directory.path().join(file)
    }

    fn layer(&self) -> PathBuf {
        self.path("blobs/sha256").join(OciDigest::from_bytes(COMPONENT).hex())
    }

    /// Fetches with `end` appended to the directory's name.
    fn fetch(&self, end: &str) -> Result<PulledComponent, RegistryError> {
        fetch_from(&format!("{}{end}", self.directory.path().display()))
    }
}

fn fetch_from(text: &str) -> Result<PulledComponent, RegistryError> {
    fetch(&ComponentSource::parse(text)?.unwrap(), &RegistryAccess::default())
}

#[test]
fn finds_component_by_tag_digest_or_default() {
    let layout = TestLayout::new(&["1.0", "latest"]);
    for end in ["", ":1.0", ":latest", &format!("@{}", layout.manifest)] {
        let got = layout.fetch(end).unwrap();
        assert_eq!(
            (got.bytes.as_slice(), got.resolved.manifest),
            (COMPONENT, layout.manifest.clone())
        );
    }
    let error = layout.fetch(":2.0").unwrap_err();
    assert_eq!(error.hint, "use one of the tags in this directory: 1.0, latest");
    assert!(layout.fetch("@sha256:12").unwrap_err().message.contains("invalid digest"));
    for other in [layout.path("blobs"), layout.path("index.json"), layout.path("none")] {
        assert_eq!(ComponentSource::parse(other.to_str().unwrap()), Ok(None));
    }
}

/// Made with `oras push --config config.json:application/vnd.wasm.config.v0+json
/// empty.wasm:application/wasm`, and `oras copy --to-oci-layout`.
#[test]
fn reads_layout_from_oras() {
    let layout = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/oras:1.0.0");
    let got = fetch_from(layout).unwrap();
    assert_eq!(got.bytes, b"\0asm\x0d\0\x01\0");
    assert!(got.resolved.manifest.hex().starts_with("0949974adcf8"), "{:?}", got.resolved);
}

#[test]
fn rejects_modified_files() {
    let assert_rejected = |corrupt: &dyn Fn(&TestLayout), why: &str| {
        let layout = TestLayout::new(&["1.0"]);
        corrupt(&layout);
        let error = layout.fetch("").unwrap_err().to_string();
        assert!(error.contains(why), "{error}");
    };
    let changed = [COMPONENT[..COMPONENT.len() - 1].to_vec(), vec![b'!']].concat();
    assert_rejected(&|layout| fs::write(layout.layer(), &changed).unwrap(), "the file was changed");
    assert_rejected(
        &|layout| fs::write(layout.layer(), [COMPONENT, b"!"].concat()).unwrap(),
        "larger than 19",
    );
    assert_rejected(&|layout| fs::remove_file(layout.layer()).unwrap(), "layout is incomplete");
    let version = r#"{"imageLayoutVersion":"2.0.0"}"#;
    assert_rejected(&|layout| fs::write(layout.path("oci-layout"), version).unwrap(), "\"2.0.0\"");
    assert_rejected(
        &|layout| fs::write(layout.path("index.json"), vec![b' '; 1 << 21]).unwrap(),
        "larger than",
    );
    let outside = r#"{"schemaVersion":2,"manifests":[{"mediaType":"x","digest":"sha256:../../x",
        "size":1}]}"#;
    assert_rejected(
        &|layout| fs::write(layout.path("index.json"), outside).unwrap(),
        "invalid digest",
    );
}

#[test]
fn rejects_links_and_pipes() {
    let replaced = |file: &str, why: &str, by: &dyn Fn(&Path, &Path)| {
        let layout = TestLayout::new(&["1.0"]);
        let path = if file.is_empty() { layout.layer() } else { layout.path(file) };
        let moved = layout.path("moved");
        fs::rename(&path, &moved).unwrap();
        by(&moved, &path);
        let error = layout.fetch("").unwrap_err();
        assert!(error.message.contains(why), "{file}: {error}");
    };
    let pipe = |_: &Path, at: &Path| {
        assert!(Command::new("mkfifo").arg(at).status().unwrap().success());
    };
    for file in ["", "blobs", "blobs/sha256", "index.json", "oci-layout"] {
        replaced(file, "symbolic link", &|moved, at| symlink(moved, at).unwrap());
    }
    for file in ["", "index.json", "oci-layout"] {
        replaced(file, "not a regular file", &pipe);
    }
}
