//! Compiles a plugin's source against the libraries of the bundled components. Cargo would build
//! those again for another workspace, so this calls rustc.
use crate::component_cql::guests::clear_build_env;
use quorate_fixtures::once_per_run;
use std::{
    fs,
    path::{Path, PathBuf},
};
use tokio::process::Command;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

/// Makes the libraries fit each other. Usually nothing is compiled, but the build of a test guest
/// may have renewed the SDK without them.
fn update_libraries(components: &Path, profile: &str) {
    let mut cargo = std::process::Command::new(env!("CARGO"));
    cargo.args(["build", "--locked", "--manifest-path=plugins/Cargo.toml", "--package=quorate-*"]);
    cargo.args(["--target=wasm32-wasip2", "--profile", profile, "--target-dir"]).arg(components);
    clear_build_env(cargo.current_dir(ROOT).env_remove("CARGO_INCREMENTAL"));
    let result = cargo.output().unwrap();
    assert!(result.status.success(), "{}", String::from_utf8_lossy(&result.stderr));
}

fn entries(directory: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path())
}

/// Compiles one crate. `sdk` is a stand-in for `quorate_sdk`, which finds the real one as `sdk`.
pub async fn compile(source: &str, kind: &str, sdk: Option<&Path>, output: &Path) {
    let components = quorate_fixtures::components_directory();
    let profile = if cfg!(debug_assertions) { "quick" } else { "release" };
    tokio::task::block_in_place(|| {
        let update = || update_libraries(&components, profile);
        once_per_run(env!("CARGO_TARGET_TMPDIR"), "plugin-libraries", update);
    });
    let libraries = components.join("wasm32-wasip2").join(profile);
    let mut rustc = Command::new("rustc");
    rustc.current_dir(ROOT);
    rustc.env("CARGO_PKG_VERSION", env!("CARGO_PKG_VERSION"));
    rustc.args([source, "--edition=2024", "--target=wasm32-wasip2", "--crate-type", kind]);
    rustc.args(["-Copt-level=s", "-Cpanic=abort", "-Cstrip=debuginfo", "-o"]).arg(output);
    rustc.arg(format!("--crate-name=plugin_{kind}"));
    for directory in [&libraries, &components.join(profile)] {
        let units = entries(&directory.join("build")).flat_map(|package| entries(&package));
        rustc.args(units.map(|unit| format!("-Ldependency={}/out", unit.display())));
    }
    for path in entries(&libraries) {
        let file = path.file_name().unwrap().to_str().unwrap();
        let name = file.strip_prefix("libquorate_").and_then(|rest| rest.strip_suffix(".rlib"));
        rustc.args(name.map(|name| match name {
            "sdk" => format!("--extern=sdk={}", path.display()),
            _ => format!("--extern=quorate_{name}={}", path.display()),
        }));
    }
    let real_sdk = libraries.join("libquorate_sdk.rlib");
    rustc.arg(format!("--extern=quorate_sdk={}", sdk.unwrap_or(&real_sdk).display()));
    let result = rustc.output().await.unwrap();
    assert!(result.status.success(), "{}", String::from_utf8_lossy(&result.stderr));
}
