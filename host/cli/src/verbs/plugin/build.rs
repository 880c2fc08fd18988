//! `plugin build`: builds a project's component with the project's `build.sh`.
use super::{
    describe, import_warnings::import_warnings, update_sdk::warn_if_outdated, with_compile_message,
};
use crate::{
    args::BuildArgs,
    ui::stdout_stderr::{eprint_line, print_line},
};
use quorate_engine::{EngineError, PluginCandidate, PluginManager, PluginManifest};
use std::{
    fs,
    path::{self, Path, PathBuf},
    process::Stdio,
};
use tokio::process::Command;

/// Returns the project that a file belongs to: its directory or the parent, whichever has a
/// `build.sh`.
pub(super) fn find_project(file: &Path) -> Option<PathBuf> {
    let file = path::absolute(file).ok()?;
    let mut above = file.ancestors().skip(1).take(2);
    above.find(|directory| directory.join("build.sh").is_file()).map(Path::to_owned)
}

/// Warns if a project's source is newer than its component.
pub(super) fn warn_if_stale(component: &Path) {
    let changed = |path: &Path| path.metadata().and_then(|file| file.modified()).ok();
    let Some((project, made)) = find_project(component).zip(changed(component)) else { return };
    let sources = ["plugin.py", "plugin.js", "plugin.ts", "plugin.go", "src/lib.rs"];
    if let Some(source) = sources.iter().find(|s| changed(&project.join(s)) > Some(made)) {
        eprint_line(&format!(
            "warning: {source} has changed since the last build: run `quorate plugin build`"
        ));
    }
}

/// Builds a project. Returns the exit code.
pub(crate) async fn build(plugins: &PluginManager, args: &BuildArgs) -> Result<u8, EngineError> {
    let plugins = &plugins.with_limits(&args.limits.plugin_limit)?;
    let component = run_build_script(Path::new(&args.directory)).await?;
    let offer = plugins.fetch(&component, None)?;
    print_line(&describe::offer_text(&offer));
    // The file may be for another machine, with other policies.
    let warn = |error| eprint_line(&format!("warning: built, but cannot be loaded here: {error}"));
    if let Err(denial) = plugins.check_may_load(&offer) {
        warn(denial);
        return Ok(0);
    }
    // The next verb finds the compiled form in the cache.
    let manifest = with_compile_message(plugins.read_manifest(&offer)).await?;
    if let PluginManifest::Command(manifest) = &manifest {
        let has_world = Path::new(&args.directory).join("wit/world.wit").is_file();
        for warning in import_warnings(manifest, &offer.capabilities, has_world) {
            eprint_line(&format!("warning: {warning}"));
        }
    }
    grants_line(plugins, &offer, &manifest).map_or_else(warn, |line| print_line(&line));
    Ok(0)
}

/// Names the plugin and all its permissions.
fn grants_line(
    plugins: &PluginManager,
    offer: &PluginCandidate,
    manifest: &PluginManifest,
) -> Result<String, EngineError> {
    let (name, entry) = plugins.build_lock_entry(offer, manifest, None)?;
    Ok(match describe::wanted_grants(offer, &entry).as_slice() {
        [] => format!("{name} asks for no permission"),
        wanted => format!("{name} asks for: {}", wanted.join(",")),
    })
}

/// Runs a project's `build.sh`. Returns the path of the component.
pub(super) async fn run_build_script(directory: &Path) -> Result<String, EngineError> {
    if !directory.join("build.sh").is_file() {
        return Err(EngineError::usage("cannot build the plugin: build.sh not found")
            .at(directory.display())
            .hint("create a project with `quorate plugin new`"));
    }
    warn_if_outdated(directory);
    // The script of older Rust projects follows this variable. Their crates all have one name, so
    // in a shared directory cargo would take another project's build for this one's.
    let shares_builds = fs::read_to_string(directory.join("build.sh"))
        .is_ok_and(|script| script.contains("${CARGO_TARGET_DIR:-target}"));
    // The build's output goes straight to the operator.
    let status = Command::new("sh")
        .envs(shares_builds.then_some(("CARGO_TARGET_DIR", "target")))
        .arg("./build.sh")
        .current_dir(directory)
        .stdin(Stdio::null())
        .status()
        .await
        .map_err(|error| {
            EngineError::not_started(format!("cannot run build.sh: {error}"))
                .at(directory.display())
        })?;
    if !status.success() {
        return Err(
            EngineError::not_started(format!("build.sh failed ({status})")).at(directory.display())
        );
    }
    Ok(directory.join("plugin.wasm").display().to_string())
}
