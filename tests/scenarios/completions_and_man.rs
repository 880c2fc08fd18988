//! Completion scripts and manual pages, as the shells and the formatter read them.
use crate::test_env::TestEnv;
use std::{
    collections::BTreeSet,
    fs,
    path::PathBuf,
    process::{Command, Output},
};

/// Whether a program is there. Where it isn't, what it would say can't be known.
fn is_installed(program: &str) -> bool {
    Command::new("sh")
        .args(["-c", &format!("command -v {program}")])
        .output()
        .unwrap()
        .status
        .success()
}

fn text(output: &Output) -> String {
    let err = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{err}");
    assert_eq!(err, "");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bash_completes_commands_and_their_flags() {
    let env = TestEnv::new(1, 1, 1).await;
    let script = env.home.path().join("quorate.bash");
    fs::write(&script, env.run_cli(&["completions", "bash"]).await.code(0).out).unwrap();
    let complete = |words: &str| {
        let last = words.split(' ').count() - 1;
        let line = format!(
            "source {}; COMP_WORDS=({words}); COMP_CWORD={last}; \
             _quorate quorate \"${{COMP_WORDS[$COMP_CWORD]}}\" \"${{COMP_WORDS[$COMP_CWORD-1]}}\"; \
             printf '%s\\n' \"${{COMPREPLY[@]}}\"",
            script.display()
        );
        text(&Command::new("bash").args(["--norc", "-c", &line]).output().unwrap())
    };
    assert_eq!(complete("quorate rest").trim(), "restart\nrestore\nrestore-cluster\nrestore-node");
    assert_eq!(complete("quorate repair --dc-f").trim(), "");
    assert_eq!(complete("quorate repair --keys").trim(), "");
    assert_eq!(complete("quorate restart --output-d").trim(), "--output-directory");
    assert_eq!(complete("quorate plan run --comm").trim(), "--command");
    assert!(complete("quorate jobs --output j").contains("json"));
    env.run_cli(&["completions", "tcsh"])
        .await
        .code(2)
        .assert_stderr("possible values: bash, zsh, fish");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn zsh_and_fish_can_read_their_scripts() {
    let env = TestEnv::new(1, 1, 1).await;
    for shell in ["zsh", "fish"] {
        let script = env.home.path().join(shell);
        let output =
            env.run_cli(&["completions", shell]).await.code(0).assert_stdout("output-directory");
        fs::write(&script, output.out).unwrap();
        if is_installed(shell) {
            text(&Command::new(shell).arg("-n").arg(&script).output().unwrap());
        }
    }
    env.shutdown().await;
}

/// Asserts that the pages have the usual sections, and no fault that the formatter would name.
fn assert_well_formed(pages: &[PathBuf]) {
    if is_installed("groff") {
        let warned = Command::new("groff")
            .args(["-K", "utf8", "-ww", "-man", "-Tutf8", "-z"])
            .args(pages)
            .output();
        text(&warned.unwrap());
    }
    for page in pages {
        let page = fs::read_to_string(page).unwrap();
        for part in [".TH ", ".SH NAME", ".SH SYNOPSIS", ".SH DESCRIPTION"] {
            assert!(page.lines().any(|line| line.starts_with(part)), "{part} isn't in\n{page}");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_command_has_a_page() {
    let env = TestEnv::new(1, 1, 1).await;
    let dir = env.home.path().join("man");
    env.run_cli(&["man", &dir.display().to_string()]).await.code(0);
    let pages: BTreeSet<String> = fs::read_dir(&dir)
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .collect();
    for name in ["quorate", "quorate-run", "quorate-plan-restart", "quorate-topology"] {
        assert!(pages.contains(&format!("{name}.1")), "{name}: {pages:?}");
    }
    assert_well_formed(&Vec::from_iter(pages.iter().map(|name| dir.join(name))));
    assert!(
        fs::read_to_string(dir.join("quorate-restart.1")).unwrap().contains(r"\-\-stop\-after")
    );
    // Again into what is there; not below what isn't.
    env.run_cli(&["man", &dir.display().to_string()]).await.code(0);
    let below = env.home.path().join("no/man");
    let output = env.run_cli(&["man", &below.display().to_string()]).await.code(3);
    output.assert_stderr("create its parent directory first: mkdir -p");
    assert!(!env.home.path().join("no").exists());
    let first = env.home.path().join("first.1");
    fs::write(&first, env.run_cli(&["man"]).await.code(0).assert_stdout("continue").out).unwrap();
    assert_well_formed(&[first]);
    env.shutdown().await;
}
