//! Packs the Debian package.
use super::{
    contents::{AFTER_INSTALL, BEFORE_REMOVAL, DOC_DIRECTORY},
    files,
    release::{CLUSTERS_DIRECTORY, DESCRIPTION, Release, SUMMARY, VERSION},
    tools,
};
use std::path::Path;

/// The file in which Debian's tools look for the licence.
const COPYRIGHT: &str = "\
quorate is licensed under the Apache License, Version 2.0.
Its text is in /usr/share/common-licenses/Apache-2.0.
The licences of the code that it includes are in THIRD-PARTY-LICENSES, in this directory.
";

/// Packs the files of `prefix` into `dist`. Returns the package's name.
pub(super) fn pack(
    release: &Release,
    prefix: &Path,
    work: &Path,
    dist: &Path,
) -> Result<String, String> {
    let tree = work.join("deb");
    let usr = tree.join("usr");
    files::copy(prefix, &usr)?;
    // Debian's zsh does not search `site-functions` below `/usr`.
    let zsh = usr.join("share/zsh");
    files::rename(&zsh.join("site-functions"), &zsh.join("vendor-completions"))?;
    files::write(&usr.join(DOC_DIRECTORY).join("copyright"), COPYRIGHT)?;
    files::create_directory(&tree.join(CLUSTERS_DIRECTORY))?;

    let installed = files::list(&tree)?;
    let kibibytes = installed.iter().map(|file| Ok(files::size(&tree.join(file))?.div_ceil(1024)));
    let kibibytes = kibibytes.sum::<Result<u64, String>>()?;
    let sums = tools::output(tools::isolated("md5sum").args(&installed).current_dir(&tree))?;
    files::write(&tree.join("DEBIAN/md5sums"), sums)?;
    files::write(&tree.join("DEBIAN/control"), control(release, kibibytes))?;
    files::write_script(&tree.join("DEBIAN/postinst"), AFTER_INSTALL)?;
    let unless_upgrade = format!("[ \"$1\" = remove ] || exit 0\n{BEFORE_REMOVAL}");
    files::write_script(&tree.join("DEBIAN/prerm"), &unless_upgrade)?;

    let name = format!("quorate_{VERSION}_{}.deb", release.debian_architecture);
    let mut dpkg = release.packer("dpkg-deb");
    dpkg.args(["--root-owner-group", "-Zxz", "--build"]);
    tools::output(dpkg.arg(&tree).arg(dist.join(&name)))?;
    Ok(name)
}

fn control(release: &Release, kibibytes: u64) -> String {
    let Release { revision, debian_architecture, .. } = release;
    let description = DESCRIPTION.replace('\n', "\n ");
    format!(
        "\
Package: quorate
Version: {VERSION}-{revision}
Architecture: {debian_architecture}
Maintainer: The quorate project
Installed-Size: {kibibytes}
Recommends: ca-certificates
Section: admin
Priority: optional
Description: {SUMMARY}
 {description}
"
    )
}
