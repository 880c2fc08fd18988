//! Image layout directories: as tools make them, and spoilt.

use quorate_registry::{Access, Digest, Error, Fetched, Source, fetch};
use std::{
    fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::Command,
};
use tempfile::TempDir;

const COMPONENT: &[u8] = b"\0asm of a component";

/// A directory with one component under each of these tags.
struct Made {
    directory: TempDir,
    manifest: Digest,
}

impl Made {
    fn new(tags: &[&str]) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let blobs = directory.path().join("blobs/sha256");
        fs::create_dir_all(&blobs).unwrap();
        let layer = Digest::of(COMPONENT);
        fs::write(blobs.join(layer.hex()), COMPONENT).unwrap();
        let manifest = format!(
            r#"{{"schemaVersion":2,"config":{{"mediaType":"application/vnd.wasm.config.v0+json",
            "digest":"{}","size":2}},"layers":[{{"mediaType":"application/wasm","digest":"{layer}",
            "size":{}}}]}}"#,
            Digest::of(b"{}"),
            COMPONENT.len()
        );
        let digest = Digest::of(manifest.as_bytes());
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
        self.path("blobs/sha256").join(Digest::of(COMPONENT).hex())
    }

    /// With this behind the directory's name.
    fn fetch(&self, end: &str) -> Result<Fetched, Error> {
        fetched(&format!("{}{end}", self.directory.path().display()))
    }
}

fn fetched(text: &str) -> Result<Fetched, Error> {
    fetch(&Source::named(text)?.unwrap(), &Access::default())
}

#[test]
fn a_component_is_found_by_its_tag_its_digest_or_as_the_only_one() {
    let made = Made::new(&["1.0", "latest"]);
    for end in ["", ":1.0", ":latest", &format!("@{}", made.manifest)] {
        let got = made.fetch(end).unwrap();
        assert_eq!((got.bytes.as_slice(), got.found.manifest), (COMPONENT, made.manifest.clone()));
    }
    let error = made.fetch(":2.0").unwrap_err();
    assert_eq!(error.hint, "the tags in this directory: 1.0, latest");
    assert!(made.fetch("@sha256:12").unwrap_err().what.contains("no digest"));
    for other in [made.path("blobs"), made.path("index.json"), made.path("none")] {
        assert_eq!(Source::named(other.to_str().unwrap()), Ok(None));
    }
}

/// Made with `oras push --config config.json:application/vnd.wasm.config.v0+json
/// empty.wasm:application/wasm`, and `oras copy --to-oci-layout`.
#[test]
fn what_oras_makes_is_read() {
    let made = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/oras:1.0.0");
    let got = fetched(made).unwrap();
    assert_eq!(got.bytes, b"\0asm\x0d\0\x01\0");
    assert!(got.found.manifest.hex().starts_with("0949974adcf8"), "{:?}", got.found);
}

#[test]
fn a_file_that_was_changed_is_refused() {
    let spoilt = |spoil: &dyn Fn(&Made), why: &str| {
        let made = Made::new(&["1.0"]);
        spoil(&made);
        let error = made.fetch("").unwrap_err().to_string();
        assert!(error.contains(why), "{error}");
    };
    let changed = [COMPONENT[..COMPONENT.len() - 1].to_vec(), vec![b'!']].concat();
    spoilt(&|made| fs::write(made.layer(), &changed).unwrap(), "it was changed");
    spoilt(&|made| fs::write(made.layer(), [COMPONENT, b"!"].concat()).unwrap(), "longer than 19");
    spoilt(&|made| fs::remove_file(made.layer()).unwrap(), "this copy isn't complete");
    let version = r#"{"imageLayoutVersion":"2.0.0"}"#;
    spoilt(&|made| fs::write(made.path("oci-layout"), version).unwrap(), "\"2.0.0\"");
    spoilt(&|made| fs::write(made.path("index.json"), vec![b' '; 1 << 21]).unwrap(), "longer than");
    let outside = r#"{"schemaVersion":2,"manifests":[{"mediaType":"x","digest":"sha256:../../x",
        "size":1}]}"#;
    spoilt(&|made| fs::write(made.path("index.json"), outside).unwrap(), "no digest");
}

#[test]
fn links_are_refused_and_pipes_dont_hang_it() {
    let replaced = |file: &str, why: &str, by: &dyn Fn(&Path, &Path)| {
        let made = Made::new(&["1.0"]);
        let path = if file.is_empty() { made.layer() } else { made.path(file) };
        let moved = made.path("moved");
        fs::rename(&path, &moved).unwrap();
        by(&moved, &path);
        let error = made.fetch("").unwrap_err();
        assert!(error.what.contains(why), "{file}: {error}");
    };
    let pipe = |_: &Path, at: &Path| {
        assert!(Command::new("mkfifo").arg(at).status().unwrap().success());
    };
    for file in ["", "blobs", "blobs/sha256", "index.json", "oci-layout"] {
        replaced(file, "it is a link", &|moved, at| symlink(moved, at).unwrap());
    }
    for file in ["", "index.json", "oci-layout"] {
        replaced(file, "it is no regular file", &pipe);
    }
}
