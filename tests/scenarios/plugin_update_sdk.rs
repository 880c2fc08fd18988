//! `plugin update-sdk`, and the warning of `plugin build` about an outdated SDK.
use crate::test_env::{CliOutput, TestEnv};
use quorate_templates::{SDK_LOCK, SDK_VERSION};
use std::{fs, path::PathBuf};

struct Project {
    env: TestEnv,
    directory: PathBuf,
}

impl Project {
    async fn new() -> Self {
        let env = TestEnv::new(1, 1, 1).await;
        let project = Self { directory: env.home.path().join("hello"), env };
        project.plugin("new", &["--lang", "python"]).await.code(0);
        project
    }

    async fn plugin(&self, subcommand: &str, flags: &[&str]) -> CliOutput {
        let words = ["plugin", subcommand, self.directory.to_str().unwrap()];
        self.env.run_cli(&[&words, flags].concat()).await
    }

    fn read(&self, path: &str) -> String {
        fs::read_to_string(self.directory.join(path)).unwrap()
    }

    fn write(&self, path: &str, text: &str) {
        fs::write(self.directory.join(path), text).unwrap();
    }

    fn set_version(&self, version: &str) {
        let lock = self.read(SDK_LOCK);
        let current = format!("version {SDK_VERSION}");
        self.write(SDK_LOCK, &lock.replace(&current, &format!("version {version}")));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn outdated_sdk_is_reported_and_updated() {
    let project = Project::new().await;
    project.write("build.sh", "exit 7\n");
    project.plugin("update-sdk", &["--check"]).await.code(0).assert_stdout("up to date");
    assert!(!project.plugin("build", &[]).await.code(3).err.contains("outdated"));

    project.set_version("0.1.5");
    let lock = project.read(SDK_LOCK);
    project.plugin("update-sdk", &["--check"]).await.code(1).assert_stdout("outdated (0.1.5; ");
    assert_eq!(project.read(SDK_LOCK), lock);
    project.plugin("build", &[]).await.code(3).assert_stderr("run `quorate plugin update-sdk ");

    let updated = format!("updated the SDK from 0.1.5 to {SDK_VERSION}");
    project.plugin("update-sdk", &[]).await.code(0).assert_stdout(&updated);
    project.plugin("update-sdk", &[]).await.code(0).assert_stdout("up to date");
    assert_eq!(project.read("build.sh"), "exit 7\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn edited_unversioned_sdk_needs_force() {
    let project = Project::new().await;
    fs::remove_file(project.directory.join(SDK_LOCK)).unwrap();
    project.write("quorate/sent.py", "mine");
    let refused = project.plugin("update-sdk", &[]).await.code(3);
    refused.assert_stderr("have local edits\n  quorate/sent.py\n").assert_stderr("--force");
    assert_eq!(project.read("quorate/sent.py"), "mine");
    let forced = project.plugin("update-sdk", &["--force"]).await.code(0);
    forced.assert_stdout("in quorate/sent.py.orig").assert_stdout("from an unversioned copy");
    assert_eq!(project.read("quorate/sent.py.orig"), "mine");
}

#[tokio::test(flavor = "multi_thread")]
async fn newer_sdk_needs_downgrade() {
    let project = Project::new().await;
    project.set_version("99.0.0");
    project.plugin("update-sdk", &["--check"]).await.code(0).assert_stdout("(99.0.0) is newer");
    project.plugin("update-sdk", &[]).await.code(3).assert_stderr("--downgrade");
    let downgraded = project.plugin("update-sdk", &["--downgrade"]).await.code(0);
    downgraded.assert_stdout("downgraded the SDK from 99.0.0");
}

#[tokio::test(flavor = "multi_thread")]
async fn directory_without_sdk_is_refused() {
    let project = Project::new().await;
    fs::remove_dir_all(project.directory.join("quorate")).unwrap();
    project.plugin("update-sdk", &[]).await.code(2).assert_stderr("no SDK found");
    assert!(!project.directory.join("quorate").exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn script_template_checks_pending_compactions() {
    let env = TestEnv::new(1, 1, 1).await;
    let script = env.home.path().join(".quorate/commands/backlog");
    env.run_cli(&["plugin", "new", script.to_str().unwrap(), "--lang", "script"]).await.code(0);
    for (limit, code, text) in [("0", 0, "0 pending compactions"), ("many", 1, "must be a number")]
    {
        let words = env.job_args("backlog", &["-v", "--max-pending", limit]);
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        env.run_cli(&words).await.code(code).assert_stdout(text);
    }
}
