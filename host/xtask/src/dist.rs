//! `cargo xtask dist`: builds a static binary, and packs it as a `.deb`, an `.rpm` and a tarball.
//!
//! The output depends only on the commit and on the versions of the tools: not on paths, the time,
//! the user or the umask.
mod binary;
mod contents;
mod deb;
mod files;
mod licences;
mod release;
mod rpm;
mod tarball;
mod tools;

use release::Release;
use std::process::{Command, ExitCode};

/// Builds all packages into `target/dist`.
pub(crate) fn run() -> Result<ExitCode, String> {
    // Everything that can be refused comes before the long build.
    tools::check_installed()?;
    contents::check_no_system_scripts()?;
    let root = crate::root()?;
    let release = Release::of_checkout(&root)?;
    let target = crate::target_directory(&root)?;
    let (work, dist) = (target.join("dist-work"), target.join("dist"));
    files::empty_directory(&work)?;
    files::empty_directory(&dist)?;

    let binary = binary::build(&root, &target, &release)?;
    let prefix = contents::assemble(&root, &release, &binary, &work)?;
    let packages = [
        tarball::pack(&release, &prefix, &work, &dist)?,
        rpm::pack(&release, &prefix, &work, &dist)?,
        deb::pack(&release, &prefix, &work, &dist)?,
    ];
    let sums = tools::output(Command::new("sha256sum").args(&packages).current_dir(&dist))?;
    files::write(&dist.join("SHA256SUMS"), sums)?;
    for name in packages.iter().map(String::as_str).chain(["SHA256SUMS"]) {
        println!("{}", dist.join(name).display());
    }
    Ok(ExitCode::SUCCESS)
}
