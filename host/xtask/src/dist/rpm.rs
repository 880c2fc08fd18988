//! Packs the RPM package.
use super::{
    contents::{AFTER_INSTALL, BEFORE_REMOVAL, DOC_DIRECTORY},
    files,
    release::{CLUSTERS_DIRECTORY, DESCRIPTION, Release, SUMMARY, VERSION},
    tools,
};
use std::path::Path;

/// Macros that make rpmbuild pack the files unchanged, and the same way on every machine.
const MACROS: [&str; 7] = [
    "__os_install_post %{nil}",
    "_binary_payload w6.xzdio",
    "_build_id_links none",
    "_buildhost localhost",
    "clamp_mtime_to_source_date_epoch 1",
    "debug_package %{nil}",
    "use_source_date_epoch_as_buildtime 1",
];

/// Packs the files of `prefix` into `dist`. Returns the package's name.
pub(super) fn pack(
    release: &Release,
    prefix: &Path,
    work: &Path,
    dist: &Path,
) -> Result<String, String> {
    let top = work.join("rpm");
    files::write(&top.join("quorate.spec"), spec(release, prefix)?)?;
    let name = format!("quorate-{VERSION}.{}.rpm", release.architecture);
    let mut rpmbuild = release.packer("rpmbuild");
    rpmbuild.current_dir(&top).env("HOME", &top).env("QUORATE_PREFIX", prefix);
    rpmbuild.args(["-bb", "--quiet", "--nodeps", "quorate.spec"]);
    let places = [format!("_topdir {}", top.display()), format!("_rpmfilename {name}")];
    for definition in MACROS.into_iter().chain(places.iter().map(String::as_str)) {
        rpmbuild.args(["--define", definition]);
    }
    tools::output(&mut rpmbuild)?;
    files::rename(&top.join("RPMS").join(&name), &dist.join(&name))?;
    Ok(name)
}

fn spec(release: &Release, prefix: &Path) -> Result<String, String> {
    let revision = &release.revision;
    // Each file by name: rpmbuild's wildcards fail if the checkout's path has a space.
    let installed = files::list(prefix)?;
    let listed = installed.iter().filter(|file| !file.starts_with(DOC_DIRECTORY));
    let listed: Vec<_> = listed.map(|file| format!("/usr/{}", file.display())).collect();
    let listed = listed.join("\n");
    Ok(format!(
        r#"Name: quorate
Version: {VERSION}
Release: {revision}
Summary: {SUMMARY}
License: Apache-2.0
AutoReqProv: no

%description
{DESCRIPTION}

%install
mkdir -p "$RPM_BUILD_ROOT/{CLUSTERS_DIRECTORY}"
cp -R "$QUORATE_PREFIX" "$RPM_BUILD_ROOT/usr"

%post
{AFTER_INSTALL}
%preun
[ "$1" = 0 ] || exit 0
{BEFORE_REMOVAL}
%files
%dir /usr/share/quorate
%dir /etc/quorate
%dir /{CLUSTERS_DIRECTORY}
{listed}
%dir /usr/{DOC_DIRECTORY}
%license /usr/{DOC_DIRECTORY}/LICENSE
%license /usr/{DOC_DIRECTORY}/THIRD-PARTY-LICENSES
%doc /usr/{DOC_DIRECTORY}/README.md
%doc /usr/{DOC_DIRECTORY}/docs
"#
    ))
}
