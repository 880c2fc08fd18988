//! `plugin test`: has a component do its work on made-up nodes, and prints what it asks for.
//! Nothing is done, and the text is the same each time, so that it can be kept and compared.
use super::{
    build::{project_of, warn_of_changes},
    compiled,
    transcript::{self, Alike},
};
use crate::{
    args::TestArgs,
    plugin_args,
    printing::{complain, say},
    spec,
};
use quorate_contract::Manifest;
use quorate_engine::{Actor, Error, Plugins, Rehearsal, Rehearsed, wrap};
use quorate_ports::Outcome;
use quorate_spec::Spec;
use quorate_views::{counted, stage_lines};
use std::{
    fs::{self, File},
    io::Read,
    path::Path,
};

/// Tests a component. Gives the exit code.
pub(crate) async fn test(plugins: &Plugins, args: &TestArgs) -> Result<u8, Error> {
    let rehearsal = Rehearsal {
        nodes: [args.dcs, args.racks, args.nodes],
        state: args.state.clone(),
        version: args.cassandra.clone(),
        failing: args.failing.clone(),
        files: args.node_file.iter().map(|text| node_file(text)).collect::<Result<_, _>>()?,
        printing: args.printing.iter().map(|text| printing(text)).collect::<Result<_, _>>()?,
    };
    let dir = tempfile::tempdir().map_err(Error::not_started)?;
    let offer = plugins.look(&component(dir.path(), &args.file)?, None)?;
    warn_of_changes(Path::new(&args.file));
    let rehearsed = match compiled(plugins.actor(&offer)).await? {
        Actor::Command(command) => {
            let manifest = command.manifest();
            say(&format!("command {} {}: {}", manifest.name, manifest.version, manifest.summary));
            rehearsal.command(&*command, &given(manifest, &args.words)?).await?
        }
        Actor::Strategy(strategy) => {
            let manifest = strategy.manifest();
            say(&format!("strategy {} {}: {}", manifest.name, manifest.version, manifest.summary));
            rehearsal.strategy(&*strategy, &args.words).await?
        }
    };
    match rehearsed {
        Rehearsed::Command(policy, stages) => {
            for (place, runs) in stages.iter().enumerate() {
                if !policy.stages.is_empty() {
                    say(&stage_lines(&policy, place, &counted(runs.len(), "node")).join("\n"));
                }
                for Alike { nodes, lines } in transcript::of_runs(runs) {
                    say(&format!("on {}", nodes.join(", ")));
                    lines.iter().for_each(|line| say(&format!("  {line}")));
                }
            }
            for place in stages.len()..policy.stages.len() {
                say(&stage_lines(&policy, place, "not begun after the failure").join("\n"));
            }
            let runs = stages.concat();
            let failed = runs.iter().any(|(.., end)| matches!(end, Outcome::Failed { .. }));
            if let Some(begin) = rehearsal.without_effect(&runs) {
                return Err(Error::usage(format!("no action begins with '{begin}'"))
                    .hint("as the lines above have it: 'nodetool drain', 'shell df'"));
            }
            Ok(u8::from(failed))
        }
        Rehearsed::Strategy(nodes, proposal, lines) => {
            lines.iter().for_each(|(level, text)| say(&transcript::logged(*level, text)));
            transcript::groups(&nodes, &proposal).iter().for_each(|line| say(line));
            Ok(0)
        }
    }
}

/// `BEGIN=FILE`: how an action begins, and what it prints.
fn printing(text: &str) -> Result<(String, Vec<u8>), Error> {
    let (begin, file) = text.rsplit_once('=').ok_or_else(|| {
        Error::usage(format!("--printing '{text}'")).hint("BEGIN=FILE, as in 'nodetool info=a.txt'")
    })?;
    let printed = fs::read(file).map_err(|error| Error::unreadable(error).at(file))?;
    Ok((begin.to_owned(), printed))
}

/// `PATH=FILE`: where a file lies on each node, and what the file holds.
fn node_file(text: &str) -> Result<(String, Vec<u8>), Error> {
    let Some((path, file)) = text.rsplit_once('=').filter(|_| text.starts_with('/')) else {
        let hint = "PATH=FILE, as in /etc/cassandra/cassandra.yaml=a.yaml";
        return Err(Error::usage(format!("--node-file '{text}'")).hint(hint));
    };
    Ok((path.to_owned(), fs::read(file).map_err(|error| Error::unreadable(error).at(file))?))
}

/// What was given for a command: its flags as they are typed.
fn given(manifest: &Manifest, words: &[String]) -> Result<Spec, Error> {
    let command = plugin_args::subcommand(manifest)
        .override_usage("quorate plugin test FILE -- [ARGUMENTS OF THE COMMAND]");
    // No host is asked for anything.
    let before = [manifest.name.as_str(), "--seed-host", "nobody"].map(str::to_owned);
    let words = before.into_iter().chain(words.iter().cloned());
    let matches = command.try_get_matches_from(words).map_err(|error| {
        let text = error.render().to_string();
        Error::usage(text.trim_start_matches("error: ").trim_end())
    })?;
    Ok(spec::read(manifest, &matches)?.0)
}

/// The file of the component: where a script is named, one is made of it.
fn component(dir: &Path, file: &str) -> Result<String, Error> {
    let path = Path::new(file);
    let mut begin = [0; 4];
    let read = File::open(path).and_then(|mut file| file.read_exact(&mut begin));
    if path.is_dir() || read.is_err() || begin == *b"\0asm" {
        return Ok(file.to_owned());
    }
    if project_of(path).is_some() {
        return Err(Error::usage("it is a part of a project, and no component")
            .at(path.display())
            .hint("`quorate plugin build` makes the component, plugin.wasm"));
    }
    let (_, bytes, warnings) = wrap(path)?;
    warnings.iter().for_each(|warning| complain(&format!("warning: {warning}")));
    let made = dir.join("script.wasm");
    fs::write(&made, bytes).map_err(Error::not_started)?;
    Ok(made.display().to_string())
}
