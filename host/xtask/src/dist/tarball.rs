//! Packs the tarball, which can be unpacked anywhere.
use super::{
    files,
    release::{Release, VERSION},
    tools,
};
use std::path::Path;

/// Packs the files of `prefix` into `dist`. Returns the tarball's name.
pub(super) fn pack(
    release: &Release,
    prefix: &Path,
    work: &Path,
    dist: &Path,
) -> Result<String, String> {
    let folder = format!("quorate-{VERSION}-{}-linux", release.architecture);
    let name = format!("{folder}.tar.gz");
    files::copy(prefix, &work.join(&folder))?;
    let mut tar = release.packer("tar");
    tar.current_dir(work).args(["--create", "--format=ustar", "--sort=name"]);
    tar.args(["--owner=0", "--group=0", "--numeric-owner"]);
    tar.arg(format!("--mtime=@{}", release.timestamp));
    tar.arg("--use-compress-program=gzip -9 --no-name");
    tools::output(tar.arg("--file").arg(dist.join(&name)).arg(&folder))?;
    Ok(name)
}
