//! Generates the table of template files that `src/lib.rs` includes.
use std::{
    env, fs, io,
    path::{Path, PathBuf},
    process::ExitCode,
};

/// Files and directories that build tools leave next to sources.
const IGNORED_NAMES: [&str; 5] = [".build", "Cargo.lock", "__pycache__", "node_modules", "target"];

fn main() -> ExitCode {
    match build() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            println!("cargo::error={error}");
            ExitCode::FAILURE
        }
    }
}

fn build() -> io::Result<()> {
    let directory = |name| env::var_os(name).map(PathBuf::from).unwrap_or_default();
    let root = directory("CARGO_MANIFEST_DIR").join("../../..").canonicalize()?;
    let mut files = Vec::new();
    for part in ["Cargo.toml", "plugins/Cargo.toml", "sdk", "wit"] {
        println!("cargo::rerun-if-changed={}", root.join(part).display());
        collect(&root.join(part), &mut files)?;
    }
    files.sort();
    let mut table = String::from("static FILES: &[(&str, &[u8])] = &[\n");
    for file in files {
        let name = file.strip_prefix(&root).map_err(io::Error::other)?;
        table.push_str(&format!("    ({:?}, include_bytes!({:?})),\n", name, file));
    }
    table.push_str("];\n");
    fs::write(directory("OUT_DIR").join("files.rs"), table)
}

fn collect(path: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    if IGNORED_NAMES.contains(&&*name) {
        return Ok(());
    }
    if !path.is_dir() {
        files.push(path.to_owned());
        return Ok(());
    }
    for entry in fs::read_dir(path)? {
        collect(&entry?.path(), files)?;
    }
    Ok(())
}
