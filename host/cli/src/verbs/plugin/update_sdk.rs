//! `plugin update-sdk`: replaces a project's copy of the SDK with the one in this binary.
use crate::{
    args::UpdateSdkArgs,
    ui::stdout_stderr::{eprint_line, print_line},
};
use quorate_engine::EngineError;
use quorate_templates::{SDK_LOCK, SDK_VERSION, SdkError, SdkUpdate, UpdateOptions};
use std::path::Path;

/// The exit code of `--check` for an outdated copy.
const OUTDATED: u8 = 1;

/// Updates or checks a project. Returns the exit code.
pub(crate) fn update_sdk(args: &UpdateSdkArgs) -> Result<u8, EngineError> {
    let project = &args.directory;
    let update = SdkUpdate::for_project(project).map_err(engine_error)?.ok_or_else(|| {
        EngineError::usage("cannot update the SDK: no SDK found in the subdirectory quorate")
            .at(project.display())
            .hint("name the directory of a project that was created by `quorate plugin new`")
    })?;
    if args.check {
        return Ok(check(project, &update));
    }
    let options = UpdateOptions { force: args.force, downgrade: args.downgrade };
    let report = update.apply(options).map_err(engine_error)?;
    warn_about_edits(&report.kept);
    for backup in &report.backups {
        print_line(&format!("saved your edits in {backup}"));
    }
    let changed = match report.changed.len() {
        0 => {
            print_line(&format!("the SDK is up to date ({SDK_VERSION})"));
            return Ok(0);
        }
        1 => "1 file changed".to_owned(),
        count => format!("{count} files changed"),
    };
    let verb = if update.newer_version().is_some() { "downgraded" } else { "updated" };
    print_line(&match update.installed() {
        Some(old) if *old == SDK_VERSION => format!("refreshed the SDK {old} ({changed})"),
        Some(old) => format!("{verb} the SDK from {old} to {SDK_VERSION} ({changed})"),
        None => format!("updated the SDK from an unversioned copy to {SDK_VERSION} ({changed})"),
    });
    print_line(&format!("next: {}", command_for("build", project)));
    Ok(0)
}

/// Warns if the project's SDK is outdated, or if its version cannot be checked.
pub(super) fn warn_if_outdated(project: &Path) {
    match SdkUpdate::for_project(project) {
        Ok(Some(update)) if update.is_outdated() => {
            eprint_line(&format!("warning: {}", outdated_message(project, &update)));
        }
        // An SDK behind a link is not the project's own copy.
        Ok(_) | Err(SdkError::Symlink(_)) => {}
        Err(error) => eprint_line(&format!("warning: SDK version not checked: {error}")),
    }
}

/// Prints the state of the project's SDK. Returns the exit code.
fn check(project: &Path, update: &SdkUpdate) -> u8 {
    warn_about_edits(&update.edited_files());
    if update.is_outdated() {
        print_line(&outdated_message(project, update));
        return OUTDATED;
    }
    print_line(&match update.newer_version() {
        Some(newer) => format!("the SDK ({newer}) is newer than this quorate's ({SDK_VERSION})"),
        None => format!("the SDK is up to date ({SDK_VERSION})"),
    });
    0
}

fn warn_about_edits(paths: &[String]) {
    for path in paths {
        eprint_line(&format!("warning: the SDK file {path} has local edits"));
    }
}

fn outdated_message(project: &Path, update: &SdkUpdate) -> String {
    let state = match update.installed() {
        Some(old) if *old == SDK_VERSION => format!("its files differ from this quorate's {old}"),
        Some(old) => format!("{old}; this quorate has {SDK_VERSION}"),
        None => format!("no version; this quorate has {SDK_VERSION}"),
    };
    format!("the SDK is outdated ({state}): run `{}`", command_for("update-sdk", project))
}

/// Returns the command line that runs a subcommand of `plugin` on the project.
fn command_for(subcommand: &str, project: &Path) -> String {
    match project == Path::new(".") {
        true => format!("quorate plugin {subcommand}"),
        false => format!("quorate plugin {subcommand} {}", project.display()),
    }
}

fn engine_error(error: SdkError) -> EngineError {
    let plain = EngineError::not_started(&error);
    match error {
        SdkError::LocalEdits(paths) => plain
            .items(paths)
            .hint("add --force to replace them; your versions are saved as FILE.orig"),
        SdkError::Newer(_) => {
            plain.hint(format!("use a newer quorate, or add --downgrade to install {SDK_VERSION}"))
        }
        SdkError::Symlink(_) => {
            plain.hint("replace the link with a copy, or update the project that it points to")
        }
        SdkError::InvalidLock { .. } => {
            plain.hint(format!("restore {SDK_LOCK} from version control, or delete it"))
        }
        SdkError::NoGoModule(_) => plain.hint("run `go mod init NAME` in the project"),
        SdkError::Io { .. } => plain.hint("fix the cause, then run the command again"),
    }
}
