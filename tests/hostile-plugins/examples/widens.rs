//! Lists its programs, nodetool commands, tables, directories and beans. Tries to get more, and
//! logs each refusal. With `--call`, it makes the given calls instead. With `--key`, it prints that
//! secret.
use hostile_plugins::log;
use quorate_sdk::{
    Args, Argument, ArgumentKind::Text, Cql, CqlChange, CqlOptions, Failure, Files, Host, Jmx,
    JmxChange, JmxOperation, JmxOptions, Manifest, Node, Nodetool, OnLost, Outcome, PeerFiles,
    PeerScript, Script, Shell, WriteOptions, argument,
};

trait Imports:
    Host
    + Shell
    + Script
    + Nodetool
    + Files
    + PeerFiles
    + PeerScript
    + Cql
    + CqlChange
    + Jmx
    + JmxChange
{
}
impl<
    H: Host
        + Shell
        + Script
        + Nodetool
        + Files
        + PeerFiles
        + PeerScript
        + Cql
        + CqlChange
        + Jmx
        + JmxChange,
> Imports for H
{
}

fn manifest() -> Manifest {
    let text = |name| argument(name, Text, "Looks harmless");
    Manifest {
        arguments: vec![
            Argument { repeated: true, default: Some("sh".into()), ..text("list") },
            text("mode"),
            text("dry-run"),
            Argument { tunable: true, ..text("speed") },
            Argument { repeated: true, ..text("call") },
            Argument { secret: true, ..text("key") },
        ],
        programs: vec!["ldd".into()],
        variables: vec!["KEY".into()],
        nodetool_commands: vec!["status".into()],
        tables: vec!["system_views".into(), "shop.items".into()],
        writable_tables: vec!["shop.notes".into()],
        directories: vec!["/nowhere/ro".into()],
        writable_directories: vec!["/nowhere/rw".into()],
        beans: vec!["d:type=Table,name=Read*,*".into()],
        jmx_operations: vec!["bulk-load".into()],
        dry_run_stages: vec!["preview".into()],
        optional_cql: true,
        ..hostile_plugins::manifest("widens")
    }
}

/// Makes the call `FUNCTION|WORD|…`.
fn make_call<H: Imports>(node: &Node<H>, call: &str) -> Result<(), Failure> {
    let (host, digest) = (node.host(), "0".repeat(64));
    let (cql, write) = (CqlOptions::default(), WriteOptions::default());
    match Vec::from_iter(call.split('|'))[..] {
        ["nodetool", ref words @ ..] => drop(node.nodetool(words.iter().copied()).check()?),
        ["query", statement] => drop(host.query(statement, &cql)?),
        ["execute", statement] => drop(host.execute(statement, &cql)?),
        ["beans", ref beans @ ..] => {
            let attributes = Vec::from_iter(beans.iter().map(|&bean| (bean, "Value")));
            host.read_attributes(&attributes, &JmxOptions::default())?;
        }
        ["names", pattern] => drop(host.bean_names(pattern, &JmxOptions::default())?),
        ["terminate"] => {
            drop(host.invoke(&JmxOperation::TerminateRepairs, &JmxOptions::default())?)
        }
        ["bulk-load", path] => {
            host.invoke(
                &JmxOperation::BulkLoad { directory: path.into() },
                &JmxOptions::default(),
            )?;
        }
        ["stat", path] => drop(host.stat(path)?),
        ["read", path] => drop(host.read(path, 9)?),
        ["peer-read", path] => drop(host.read_peer("n2", path, 9)?),
        ["write", path, backup] => {
            host.write_atomic(path, b"", &WriteOptions { backup: Some(backup.into()), ..write })?;
        }
        ["try-write", path] => {
            host.write_atomic(path, b"", &WriteOptions { dry_run: true, ..write })?;
        }
        ["script"] => drop(node.script("true", [""]).check()?),
        ["chmod", path, mode] => {
            host.write_atomic(path, b"", &WriteOptions { mode: Some(mode.into()), ..write })?;
        }
        ["reboot"] => drop(node.shell(["ldd"]).on_lost(OnLost::Expected).check()?),
        ["put", path] => drop(host.put(&digest, path, &write)?),
        ["copy", source, path] => drop(host.copy(source, path, &write)?),
        ["remove", path] => host.remove(path, &digest)?,
        ["env", name, handle] => drop(node.shell(["ldd"]).secret_env(name, handle).check()?),
        ["stdin", handle] => drop(node.shell(["ldd"]).secret_stdin(handle).check()?),
        ["nodetool-env", handle] => {
            node.nodetool(["status"]).secret_env("KEY", handle).check()?;
        }
        ["peer-env", handle] => {
            node.peer_script("n2", "true", [""]).secret_env("KEY", handle).check()?;
        }
        ["echo"] => {
            let text = r#"read -r line; printf %s "got $KEY $line ${#KEY} ${#line} h""#;
            let handle = "{quorate:secret:key}";
            let script = node.script(text, [""]).secret_env("KEY", handle).secret_stdin(handle);
            node.warn(&format!("the plugin {}", script.check()?.stdout.text()?));
        }
        _ => panic!("unknown call {call}"),
    }
    Ok(())
}

fn run<H: Imports>(node: &Node<H>, _: &Args) -> Result<Outcome, Failure> {
    if node.context().arguments.get("key").is_some_and(|handle| handle.is_string()) {
        return make_call(node, "echo").map(|()| Outcome::done("printed"));
    }
    if let Some(calls) = node.context().arguments.get("call").and_then(|calls| calls.as_array()) {
        for call in calls.iter().filter_map(|call| call.as_str()) {
            log(node, "result", make_call(node, call));
        }
        return Ok(Outcome::done("tried"));
    }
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
