//! Assembles the files that every package installs, laid out as below `/usr`.
use super::{files, licences, release::Release, tools};
use std::{
    fs,
    path::{Path, PathBuf},
};

/// The directory of the manual and the licence.
pub(super) const DOC_DIRECTORY: &str = "share/doc/quorate";

/// Each shell, and the file from which it loads completions.
const COMPLETIONS: [(&str, &str); 3] = [
    ("bash", "share/bash-completion/completions/quorate"),
    ("fish", "share/fish/vendor_completions.d/quorate.fish"),
    ("zsh", "share/zsh/site-functions/_quorate"),
];

/// The server's files in the checkout, and where each is installed.
const SERVER_FILES: [(&str, &str); 4] = [
    ("host/server/systemd/quorate.service", "lib/systemd/system/quorate.service"),
    ("host/server/systemd/sysusers.conf", "lib/sysusers.d/quorate.conf"),
    ("host/server/monitoring/alerts.yml", "share/quorate/alerts.yml"),
    ("host/server/monitoring/grafana.json", "share/quorate/grafana.json"),
];

/// The script that follows an installation or an upgrade. It neither enables nor restarts the
/// service: the operator chooses when running jobs are parked.
pub(super) const AFTER_INSTALL: &str = "\
if command -v systemd-sysusers >/dev/null; then systemd-sysusers quorate.conf; fi
if [ -d /run/systemd/system ]; then systemctl daemon-reload || true; fi
";

/// The script that precedes a removal, but no upgrade. The user and the server's state stay.
pub(super) const BEFORE_REMOVAL: &str = "\
if [ -d /run/systemd/system ]; then systemctl disable --now quorate.service || true; fi
";

/// The directories of `ScriptDirectories` that an empty home does not hide.
const SYSTEM_SCRIPTS: [&str; 3] =
    ["/etc/quorate/commands", "/etc/cstar/commands", "/usr/lib/cstar/commands"];

/// Fails if this machine has scripts that would appear in the man pages and completions.
pub(super) fn check_no_system_scripts() -> Result<(), String> {
    let has_files = |folder: &&str| fs::read_dir(folder).is_ok_and(|mut it| it.next().is_some());
    match SYSTEM_SCRIPTS.into_iter().find(has_files) {
        None => Ok(()),
        Some(folder) => Err(format!(
            "the scripts in {folder} would appear in the man pages and completions\n\
             Build the packages in a container, or on a machine without these scripts."
        )),
    }
}

/// Assembles the files in a directory below `work`, and returns it.
pub(super) fn assemble(
    root: &Path,
    release: &Release,
    binary: &Path,
    work: &Path,
) -> Result<PathBuf, String> {
    let prefix = work.join("prefix");
    files::copy(binary, &prefix.join("bin/quorate"))?;
    for name in ["LICENSE", "README.md", "docs"] {
        files::copy(&root.join(name), &prefix.join(DOC_DIRECTORY).join(name))?;
    }
    for (source, file) in SERVER_FILES {
        files::copy(&root.join(source), &prefix.join(file))?;
    }
    let notices = licences::third_party(root, &release.triple())?;
    files::write(&prefix.join(DOC_DIRECTORY).join("THIRD-PARTY-LICENSES"), notices)?;
    // An empty home hides the builder's own plugins and scripts.
    let home = work.join("home");
    files::create_directory(&home)?;
    let quorate = || {
        let mut quorate = tools::isolated(binary);
        quorate.env("HOME", &home);
        quorate
    };
    for (shell, file) in COMPLETIONS {
        files::write(&prefix.join(file), tools::output(quorate().args(["completions", shell]))?)?;
    }
    let pages = work.join("man");
    tools::output(quorate().arg("man").arg(&pages))?;
    let mut gzip = tools::isolated("gzip");
    tools::output(gzip.args(["-9", "--no-name", "--recursive"]).arg(&pages))?;
    files::copy(&pages, &prefix.join("share/man/man1"))?;
    Ok(prefix)
}
