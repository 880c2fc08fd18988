//! Runs the stored corpus through every fuzz target as an ordinary test, without libFuzzer. It
//! takes seconds and repeats the inputs that were once interesting.
use std::{
    fs, panic,
    path::{Path, PathBuf},
};

#[path = "src/outside.rs"]
mod outside;
#[path = "src/targets.rs"]
mod targets;

/// Minimum number of files in a corpus.
const MIN_CORPUS_FILES: usize = 6;

#[test]
fn node_output_never_panics_a_parser() {
    for (name, target) in targets::ALL {
        run(name, |bytes| {
            // The adapters reject bytes that are not text before a parser sees them.
            if let Ok(text) = str::from_utf8(bytes) {
                target(text);
            }
        });
    }
}

#[test]
fn operator_files_and_frames_never_panic_a_parser() {
    for (name, target) in outside::ALL {
        run(name, target);
    }
}

/// A target over its corpus, its seeds and the samples, whichever command printed them.
fn run(name: &str, target: impl Fn(&[u8]) + panic::RefUnwindSafe) {
    let tests = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut files = Vec::new();
    collect(&tests.join("fuzz/corpus").join(name), &mut files);
    assert!(files.len() >= MIN_CORPUS_FILES, "{name} has a corpus of {} files", files.len());
    let seeds = tests.join("fuzz/seeds").join(name);
    // What has samples needs no seeds.
    if seeds.exists() {
        collect(&seeds, &mut files);
    }
    let mut samples = Vec::new();
    collect(&tests.join("cassandra/samples"), &mut samples);
    if name == "failure" {
        // What failed said why on standard error. Long answers cost this target alone seconds.
        samples.retain(|file| file.extension().is_some_and(|kind| kind == "err"));
    }
    assert!(!samples.is_empty(), "{name} has no samples");
    files.append(&mut samples);
    for file in files {
        let bytes = fs::read(&file).unwrap_or_else(|e| panic!("{}: {e}", file.display()));
        let ended = panic::catch_unwind(|| target(&bytes));
        assert!(ended.is_ok(), "the target {name} panics at {}", file.display());
    }
}

/// Every file of a folder and of those in it.
fn collect(folder: &Path, files: &mut Vec<PathBuf>) {
    let entries = fs::read_dir(folder).unwrap_or_else(|e| panic!("{}: {e}", folder.display()));
    for entry in entries {
        let path = entry.unwrap_or_else(|e| panic!("{}: {e}", folder.display())).path();
        if path.is_dir() {
            collect(&path, files);
        } else {
            files.push(path);
        }
    }
}
