//! The workspace's dependency graph, read from `cargo metadata`.
use serde_json::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
    process::Command,
};

/// The folder of the workspace.
pub(crate) fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap().to_path_buf()
}

/// Every package of the dependency graph, ours and others'.
pub(crate) struct DependencyGraph {
    packages: BTreeMap<String, Package>,
    members: BTreeSet<String>,
}

/// One package.
pub(crate) struct Package {
    pub(crate) name: String,
    pub(crate) is_proc_macro: bool,
    /// Package ids of what it is built with: normal and build dependencies.
    dependencies: Vec<Dependency>,
}

struct Dependency {
    id: String,
    is_build: bool,
}

/// The platform that cargo builds for here; packages of other platforms may not be on this machine.
fn host_platform() -> String {
    let rustc = std::env::var_os("RUSTC").unwrap_or("rustc".into());
    let answer = Command::new(rustc).arg("-vV").output().unwrap();
    let text = String::from_utf8(answer.stdout).unwrap();
    text.lines().find_map(|line| line.strip_prefix("host: ")).unwrap().to_owned()
}

fn metadata(options: &[&str]) -> Value {
    let cargo = std::env::var_os("CARGO").unwrap_or("cargo".into());
    let answer = Command::new(cargo)
        .args(["metadata", "--format-version", "1", "--offline", "--locked"])
        .args(options)
        .current_dir(root())
        .output()
        .unwrap();
    assert!(
        answer.status.success(),
        "cargo metadata failed: {}",
        String::from_utf8_lossy(&answer.stderr)
    );
    serde_json::from_slice(&answer.stdout).unwrap()
}

fn list(value: &Value) -> &[Value] {
    value.as_array().unwrap()
}

/// Returns the folder of each of our packages, by name. This is much quicker than the graph.
pub(crate) fn member_folders() -> BTreeMap<String, PathBuf> {
    member_folders_of("Cargo.toml")
}

/// Returns the folder of each package, by name, in the workspace with this manifest.
pub(crate) fn member_folders_of(workspace_manifest: &str) -> BTreeMap<String, PathBuf> {
    let entry = |package: &Value| {
        let manifest = Path::new(package["manifest_path"].as_str().unwrap());
        (package["name"].as_str().unwrap().to_owned(), manifest.parent().unwrap().to_owned())
    };
    let members = metadata(&["--no-deps", "--manifest-path", workspace_manifest]);
    list(&members["packages"]).iter().map(entry).collect()
}

impl DependencyGraph {
    /// Asks cargo. Dev-dependencies are left out: tests may use what they like.
    pub(crate) fn load() -> Self {
        Self::read(&metadata(&["--filter-platform", &host_platform()]))
    }

    fn read(metadata: &Value) -> Self {
        let text = |value: &Value| value.as_str().unwrap().to_owned();
        let mut packages = BTreeMap::new();
        for package in list(&metadata["packages"]) {
            let is_proc_macro = list(&package["targets"])
                .iter()
                .any(|target| list(&target["kind"]).contains(&"proc-macro".into()));
            let read =
                Package { name: text(&package["name"]), is_proc_macro, dependencies: Vec::new() };
            packages.insert(text(&package["id"]), read);
        }
        for node in list(&metadata["resolve"]["nodes"]) {
            let mut needs = Vec::new();
            for need in list(&node["deps"]) {
                let kinds = list(&need["dep_kinds"]);
                let is_normal = kinds.iter().any(|kind| kind["kind"].is_null());
                let is_build = kinds.iter().any(|kind| kind["kind"] == "build");
                if is_normal || is_build {
                    needs.push(Dependency { id: text(&need["pkg"]), is_build: !is_normal });
                }
            }
            packages.get_mut(&text(&node["id"])).unwrap().dependencies = needs;
        }
        let members = list(&metadata["workspace_members"]).iter().map(text).collect();
        Self { packages, members }
    }

    /// Our own packages.
    pub(crate) fn members(&self) -> impl Iterator<Item = &Package> {
        self.members.iter().map(|id| &self.packages[id])
    }

    /// One of our own packages.
    pub(crate) fn member(&self, name: &str) -> &Package {
        self.members().find(|package| package.name == name).unwrap()
    }

    /// Names of those of our own packages that a package is built with.
    pub(crate) fn direct(&self, package: &Package) -> BTreeSet<&str> {
        let ours = package.dependencies.iter().filter(|need| self.members.contains(&need.id));
        ours.map(|need| self.packages[&need.id].name.as_str()).collect()
    }

    /// Names of other people's packages that are linked into a package, directly or not. What runs
    /// at build time only (procedural macros, build scripts) is left out.
    pub(crate) fn linked<'a>(&'a self, package: &'a Package) -> BTreeSet<&'a str> {
        let mut linked = BTreeSet::new();
        let mut waiting = vec![package];
        while let Some(package) = waiting.pop() {
            for need in package.dependencies.iter().filter(|need| !need.is_build) {
                let needed = &self.packages[&need.id];
                let is_new = !needed.is_proc_macro && linked.insert(needed.name.as_str());
                if is_new {
                    waiting.push(needed);
                }
            }
        }
        linked.retain(|name| !self.members().any(|package| package.name == *name));
        linked
    }
}
