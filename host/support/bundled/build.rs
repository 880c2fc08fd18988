//! Builds `plugins/` for wasm32-wasip2 and writes the `Bundle` that `src/lib.rs` includes.
//!
//! The components are a workspace of their own: with their own lock file, and here with a target
//! directory of their own, so that this cargo never waits for the lock of the one that runs it.
mod stable_metadata;

use std::{
    env,
    ffi::OsString,
    fmt::Display,
    fs,
    path::{Path, PathBuf},
    process::{Command, ExitCode},
};
use zstd::bulk::Compressor;

const TARGET: &str = "wasm32-wasip2";

/// The components' target directory, from `OUT_DIR`. Lints, docs and tests each have an `OUT_DIR`
/// of their own; beside these, the components are built once for all.
const COMPONENTS: &str = "../../../quorate-components";

/// The command that is the compression dictionary of the other components. They have most of their
/// code in common, and this one uses the most libraries.
const DICTIONARY: &str = "move-dc";

/// The sources of the components. Their workspaces' directories are not listed whole, because
/// native builds put target directories into them.
const INPUTS: [&str; 14] = [
    "Cargo.toml",
    "plugins/Cargo.toml",
    "plugins/Cargo.lock",
    "plugins/commands",
    "plugins/lib",
    "plugins/script",
    "plugins/scripts",
    "plugins/strategies",
    "sdk/rust/Cargo.toml",
    "sdk/rust/derive",
    "sdk/rust/src",
    "wit/0.1",
    "wit/Cargo.toml",
    "wit/src",
];

/// A command, script or strategy that has been built.
struct Plugin {
    kind: &'static str,
    name: String,
    /// Its file, relative to the components' target directory.
    file: String,
}

fn main() -> ExitCode {
    if stable_metadata::is_wrapper() {
        return stable_metadata::run_rustc();
    }
    match build() {
        Ok(()) => ExitCode::SUCCESS,
        Err(message) => {
            for line in message.lines() {
                println!("cargo::error={line}");
            }
            ExitCode::FAILURE
        }
    }
}

fn build() -> Result<(), String> {
    let root = PathBuf::from(variable("CARGO_MANIFEST_DIR")?).join("../../..");
    let root = root.canonicalize().map_err(at(&root))?;
    let out = PathBuf::from(variable("OUT_DIR")?);
    for input in INPUTS {
        println!("cargo::rerun-if-changed={}", root.join(input).display());
    }
    check_target(&PathBuf::from(variable("RUSTC")?))?;

    build_components(&root, &out)?;
    let lists = [
        ("commands", components(&root.join("plugins/commands"), "command")?),
        ("scripts", scripts(&root.join("plugins/scripts"), &out)?),
        ("strategies", components(&root.join("plugins/strategies"), "strategy")?),
    ];
    let runner = component("command", "script")?;
    let mut bundle = format!("script_runner: {},\n", entry(&out, &runner)?);
    let mut index = format!("script_runner {} {}\n", runner.name, runner.file);
    for (list, plugins) in &lists {
        let entries: Result<Vec<_>, _> = plugins.iter().map(|plugin| entry(&out, plugin)).collect();
        bundle += &format!("{list}: vec![\n{}\n],\n", entries?.join(",\n"));
        index.extend(
            plugins.iter().map(|Plugin { name, file, .. }| format!("{list} {name} {file}\n")),
        );
    }
    index.extend(INPUTS.map(|input| format!("input {input}\n")));
    // Tests read the plugins through this index, so that they need not link them.
    write(&out.join(COMPONENTS).join("bundle.txt"), index.as_bytes())?;
    let bundle = format!("Bundle {{\n{bundle}manifests: MANIFESTS,\n}}\n");
    write(&out.join("bundle.rs"), bundle.as_bytes())
}

/// Returns the profile of `plugins/Cargo.toml` to build with. Only a release build of quorate pays
/// for link-time optimisation.
fn profile() -> Result<&'static str, String> {
    Ok(if variable("PROFILE")? == "release" { "release" } else { "quick" })
}

fn build_components(root: &Path, out: &Path) -> Result<(), String> {
    let manifest = root.join("plugins/Cargo.toml");
    let target_dir = out.join(COMPONENTS);
    fs::create_dir_all(&target_dir).map_err(at(&target_dir))?;
    let target_dir = target_dir.canonicalize().map_err(at(&target_dir))?;
    let mut cargo = Command::new(variable("CARGO")?);
    cargo.args(["build", "--locked", "--target", TARGET, "--profile", profile()?]);
    cargo.arg("--manifest-path").arg(&manifest);
    cargo.arg("--target-dir").arg(target_dir).current_dir(root);
    for (name, _) in env::vars_os() {
        if name.to_str().is_some_and(belongs_to_the_outer_build) {
            cargo.env_remove(name);
        }
    }
    let remapping = path_remapping();
    if !remapping.is_empty() {
        cargo.env("CARGO_ENCODED_RUSTFLAGS", remapping);
        stable_metadata::wrap(&mut cargo)?;
    }
    let output = cargo.output().map_err(|error| format!("cannot run cargo: {error}"))?;
    if !output.status.success() {
        let text = String::from_utf8_lossy(&output.stderr);
        return Err(format!("cannot build {} ({}):\n{text}", manifest.display(), output.status));
    }
    Ok(())
}

/// Returns the outer build's `--remap-path-prefix` flags, encoded for cargo. A build that hides the
/// builder's paths, as `cargo xtask dist` does, must hide them in the components too.
fn path_remapping() -> String {
    let flags = env::var("CARGO_ENCODED_RUSTFLAGS").unwrap_or_default();
    let remapping = flags.split('\x1f').filter(|flag| flag.starts_with("--remap-path-prefix="));
    remapping.collect::<Vec<_>>().join("\x1f")
}

/// Writes each script of a folder as the one file that a node gets.
fn scripts(folder: &Path, out: &Path) -> Result<Vec<Plugin>, String> {
    let mut scripts = Vec::new();
    for file in names(folder)? {
        let Some(name) = file.strip_suffix(".sh") else { continue };
        write(&out.join(COMPONENTS).join(&file), joined(folder, &file)?.as_bytes())?;
        scripts.push(Plugin { kind: "script", name: name.into(), file });
    }
    Ok(scripts)
}

/// Compresses a plugin into a file of `out`. Returns the expression for the `Bundled` that includes
/// it, by a relative path, since a target directory may be moved.
fn entry(out: &Path, plugin: &Plugin) -> Result<String, String> {
    let (kind, name, bytes) = (plugin.kind, &plugin.name, bytes_of(out, plugin)?);
    let is_release = profile()? == "release";
    // A debug build unpacks slowly, so there only the strategies exercise the dictionary.
    let shares_code = kind == "strategy" || is_release && kind == "command" && name != DICTIONARY;
    let base = shares_code.then_some(DICTIONARY);
    let dictionary =
        base.map_or(Ok(Vec::new()), |base| bytes_of(out, &component("command", base)?))?;
    let file = format!("{kind}-{name}.zst");
    let level = match (is_release, shares_code) {
        (true, _) => 19,
        (false, true) => -5,
        // This level stores the bytes almost as they are.
        (false, false) => *zstd::compression_level_range().start(),
    };
    let packed = Compressor::with_dictionary(level, &dictionary)
        .and_then(|mut compressor| compressor.compress(&bytes));
    write(&out.join(&file), &packed.map_err(at(Path::new(&file)))?)?;
    Ok(format!("packed({name:?}, include_bytes!({file:?}), {}, {base:?})", bytes.len()))
}

fn bytes_of(out: &Path, plugin: &Plugin) -> Result<Vec<u8>, String> {
    let path = out.join(COMPONENTS).join(&plugin.file);
    fs::read(&path).map_err(at(&path))
}

/// Returns the text of a script, in which a line `. ./FILE` is replaced by that file.
fn joined(folder: &Path, file: &str) -> Result<String, String> {
    let expanded = |line: &str| match line.strip_prefix(". ./") {
        Some(shared) => joined(folder, shared),
        None => Ok(format!("{line}\n")),
    };
    read(&folder.join(file))?.lines().map(expanded).collect()
}

/// Flags, wrappers (clippy's among them), profiles and targets of the build that runs this script
/// mean the host, not the components. What says where to find crates is kept.
fn belongs_to_the_outer_build(name: &str) -> bool {
    const KEPT: [&str; 6] = [
        "CARGO_HOME",
        "CARGO_HTTP_",
        "CARGO_NET_",
        "CARGO_REGISTRIES_",
        "CARGO_REGISTRY_",
        "CARGO_SOURCE_",
    ];
    const OTHERS: [&str; 12] = [
        "RUSTC",
        "RUSTC_WRAPPER",
        "RUSTC_WORKSPACE_WRAPPER",
        "RUSTC_LINKER",
        "RUSTDOC",
        "RUSTFLAGS",
        "RUSTDOCFLAGS",
        "CLIPPY_ARGS",
        "MAKEFLAGS",
        "TARGET",
        "HOST",
        "LLVM_PROFILE_FILE",
    ];
    (name.starts_with("CARGO") && !KEPT.iter().any(|prefix| name.starts_with(prefix)))
        || name.starts_with("__CARGO")
        || OTHERS.contains(&name)
}

fn check_target(rustc: &Path) -> Result<(), String> {
    let output = Command::new(rustc)
        .args(["--print", "target-libdir", "--target", TARGET])
        .output()
        .map_err(at(rustc))?;
    let directory = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    if output.status.success() && Path::new(&directory).is_dir() {
        return Ok(());
    }
    // `cargo install` ignores our toolchain file, and the user's shell may select yet another one.
    let toolchain = env::var("RUSTUP_TOOLCHAIN").map(|name| format!(" --toolchain {name}"));
    Err(format!(
        "cannot build the bundled plugins: the Rust target {TARGET} is not installed\n\
         run this, then build again: rustup target add {TARGET}{}",
        toolchain.unwrap_or_default()
    ))
}

/// Lists the components of one kind. Every directory of the folder is a package `KIND-NAME`.
fn components(folder: &Path, kind: &'static str) -> Result<Vec<Plugin>, String> {
    let is_package = |name: &String| folder.join(name).join("Cargo.toml").is_file();
    names(folder)?.into_iter().filter(is_package).map(|name| component(kind, &name)).collect()
}

/// Returns the component of the package `KIND-NAME`.
fn component(kind: &'static str, name: &str) -> Result<Plugin, String> {
    let file = format!("{TARGET}/{}/{kind}_{}.wasm", profile()?, name.replace('-', "_"));
    Ok(Plugin { kind, name: name.into(), file })
}

/// The names of everything in a folder, sorted.
fn names(folder: &Path) -> Result<Vec<String>, String> {
    let mut names = Vec::new();
    for entry in fs::read_dir(folder).map_err(at(folder))? {
        names.push(entry.map_err(at(folder))?.file_name().to_string_lossy().into_owned());
    }
    names.sort();
    Ok(names)
}

fn variable(name: &str) -> Result<OsString, String> {
    env::var_os(name).ok_or(format!("{name} isn't set; run by cargo?"))
}

fn read(path: &Path) -> Result<String, String> {
    fs::read_to_string(path).map_err(at(path))
}

fn write(path: &Path, bytes: &[u8]) -> Result<(), String> {
    fs::write(path, bytes).map_err(at(path))
}

fn at<E: Display>(path: &Path) -> impl Fn(E) -> String {
    move |error| format!("{}: {error}", path.display())
}
