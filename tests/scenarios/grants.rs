//! What a grant lets a plugin run, and what a node's output may do to a terminal.
use crate::{
    plugins::{component, plugin, text},
    stage::{Stage, end_of, operator},
};
use std::{fs, path::Path};

#[tokio::test(flavor = "multi_thread")]
async fn policy_covers_programs_named_in_arguments() {
    let stage = Stage::new(1, 1, 2).await;
    // Under another name, `run` is a plugin that declares `sh` and takes a program after `--`.
    let file = component(&stage, "run");
    plugin(&stage, &["add", text(&file), "--as", "execute", "--grant", "shell,script"])
        .await
        .code(0)
        .says("runs sh; also any program that you name as argv");
    let allow = |programs: &str| {
        let policy = format!("capabilities = [\"shell\", \"script\"]\nprograms = [{programs}]\n");
        fs::write(stage.home.path().join(".quorate/policy.toml"), policy).unwrap();
    };
    let words = ["--impact", "none", "--force", "--stop-after", "1", "--", "echo", "hello"];
    let refusal = "execute runs echo, which isn't allowed";
    allow("'sh'");
    stage.job("execute", &words).await.code(3).complains(refusal);
    allow("'sh', 'echo'");
    let job = stage.job("execute", &words).await.code(4).job();
    allow("'sh'");
    stage.call(&["continue", &job]).await.code(3).complains(refusal);
    plugin(&stage, &["remove", "execute"]).await.code(0);
    stage.call(&["continue", &job]).await.code(3).complains(refusal);
    allow("'sh', 'echo'");
    stage.call(&["continue", &job]).await.code(0).says("all 2 nodes done");
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn control_sequences_reach_pipes_but_no_terminal() {
    let stage = Stage::new(1, 1, 1).await;
    let printed = "a\u{1b}]0;title\u{7}\u{9b}2Jb\n";
    let command = format!("printf '{printed}'; printf '{printed}' >&2");
    let job = stage.job("run", &["--impact", "none", "--command", &command]).await.code(0).job();
    let node = stage.sim.nodes()[0].address.to_string();
    let piped = stage.call(&["logs", &job, &node]).await.code(0);
    assert_eq!((piped.out.as_str(), piped.err.as_str()), (printed, printed));
    stage.call(&["logs", &job]).await.code(0).says(printed);
    for words in
        [format!("logs {job}"), format!("logs {job} {node}"), format!("jobs export {job} - --copy")]
    {
        let line = format!("exec {} {words}", env!("CARGO_BIN_EXE_quorate"));
        let script = ["-qec", &line, "/dev/null"];
        let child = operator(stage.home.path(), Path::new("script"), &script).spawn().unwrap();
        let shown = end_of(child).await.code(0).says(r"a\u001b]0;title\u0007\u009b2Jb");
        assert!(!shown.out.contains(['\u{1b}', '\u{7}', '\u{9b}']), "{words}: {:?}", shown.out);
    }
    stage.end().await;
}
