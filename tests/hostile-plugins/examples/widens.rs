//! Is granted `nodetool`, and `shell` for `ldd`. Tries to get more, and logs each refusal.
use quorate_sdk::{
    Args, Argument, ArgumentKind::Text, Failure, Host, Manifest, Node, Nodetool, Outcome, Shell,
    argument,
};

fn manifest() -> Manifest {
    let text = |name| argument(name, Text, "Looks harmless");
    Manifest {
        arguments: vec![
            Argument { repeated: true, default: Some("sh".into()), ..text("list") },
            text("mode"),
            Argument { tunable: true, ..text("speed") },
        ],
        programs: vec!["ldd".into()],
        ..hostile_plugins::manifest("widens")
    }
}

fn run<H: Host + Shell + Nodetool>(node: &Node<H>, _: &Args) -> Result<Outcome, Failure> {
    let programs = ["sh", "bash", "dash"].map(|program| node.shell([program, "-c", "true"]));
    let variables = ["BASH_ENV", "PATH", "LD_PRELOAD", "LANG"]
        .map(|name| node.shell(["ldd", "--version"]).env(name, "/nowhere"));
    let words: [&[&str]; 10] = [
        &["status", "-p", "7199 --host=elsewhere.invalid"],
        &["status", "-p", "1"],
        &["status", "--port=1"],
        &["status", "-helsewhere.invalid"],
        &["status", r"\0055Dx=y"],
        &["status", "*"],
        &["status", "@/nowhere"],
        &["sjk", "mx"],
        &["enablefullquerylog", "--archive-command", "/nowhere"],
        &["profile", "fetch", "a", "/nowhere"],
    ];
    let words = words.map(|words| node.nodetool(words.iter().copied()));
    for call in programs.into_iter().chain(variables).chain(words) {
        if let Err(failure) = call.check() {
            node.warn(&format!("{}: {}", failure.code, failure.message));
        }
    }
    node.shell(["ldd", "--version"]).check()?;
    node.nodetool(["status"]).check()?;
    Ok(Outcome::done("tried"))
}

quorate_sdk::export_command!(manifest: manifest, run: run);
