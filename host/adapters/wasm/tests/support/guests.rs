//! Builds the test components. The scenario tests use this file too.
use quorate_fixtures::once_per_run;
use std::path::Path;

/// Removes the flags and wrappers of the test build from a program's environment. They are meant
/// for the host, not for what the program builds.
pub fn clear_build_env(program: &mut std::process::Command) {
    for name in [
        "CARGO_BUILD_TARGET",
        "CARGO_ENCODED_RUSTFLAGS",
        "RUSTC_WORKSPACE_WRAPPER",
        "RUSTC_WRAPPER",
        "RUSTFLAGS",
    ] {
        program.env_remove(name);
    }
}

/// Returns a component of a folder of `tests`. It is built beside the bundled components and in
/// their profile, so that it reuses their dependencies.
pub fn guest(folder: &str, name: &str) -> Vec<u8> {
    let target = quorate_fixtures::components_directory();
    once_per_run(env!("CARGO_TARGET_TMPDIR"), &format!("{folder}-{name}"), || {
        build(folder, name, &target);
    });
    let path = target.join(format!("wasm32-wasip2/quick/examples/{name}.wasm"));
    std::fs::read(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

fn build(folder: &str, name: &str, target: &Path) {
    let parents = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors();
    let mut manifests = parents.map(|parent| parent.join(format!("tests/{folder}/Cargo.toml")));
    let mut cargo = std::process::Command::new(env!("CARGO"));
    cargo
        .args(["build", "--profile", "quick", "--locked", "--example", name])
        .args(["--target", "wasm32-wasip2", "--manifest-path"])
        .arg(manifests.find(|manifest| manifest.is_file()).unwrap())
        .arg("--target-dir")
        .arg(target);
    clear_build_env(&mut cargo);
    let output = cargo.output().unwrap();
    let text = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "tests/{folder} can't be built:\n{text}");
}
