//! The first half of `plugin try`: builds a plugin, and installs it in a temporary home. The binary
//! then runs it on a demo cluster.
use super::{add::install, build::run_build_script, plugins, test::component_file};
use crate::{
    args::{
        AddArgs, AddressingArgs, CqlArgs, DEMO_COMMAND, HostArgs, NodetoolArgs, ProviderArgs,
        SshArgs, TryArgs,
    },
    control::{detach, signals::SignalReceiver},
    manifest_flags,
    terminal_client::{create_demo_home, home, use_temporary_home},
    ui::stdout_stderr::{eprint_line, flush_all},
};
use clap::{Arg, Args, Command, parser::ValueSource};
use quorate_contract::{ArgumentRole, Manifest, Permission};
use quorate_engine::{Capability, EngineError, PluginManifest};
use std::{fs, os::unix::fs::DirBuilderExt, path::Path};
use tempfile::TempDir;

const NO_SANDBOX: &str = "warning: the demo's nodes are not a sandbox. What the plugin may run, \
    read or change on a node, it does on this machine, under your account.";

/// A plugin that is installed for a trial.
pub struct Trial {
    /// The command that runs it, with its flags.
    pub line: Vec<String>,
    /// The stop signals, which must not end the process before the directory is removed.
    pub signals: SignalReceiver,
    /// The directory with the temporary home.
    pub directory: TempDir,
}

/// Builds and installs a plugin. Returns `None` if a signal has stopped that.
pub async fn prepare_trial(args: &TryArgs) -> Result<Option<Trial>, EngineError> {
    let source = match Path::new(&args.source) {
        project if project.is_dir() => run_build_script(project).await?,
        _ => args.source.clone(),
    };
    // From here on, a stop signal must remove the directory and the cluster first.
    let mut signals = SignalReceiver::new();
    detach::forbid_detach();
    let directory = tempfile::tempdir().map_err(EngineError::not_started)?;
    // The first trial fills the author's cache for the next ones.
    let cache = home()?.cache();
    let created = fs::DirBuilder::new().recursive(true).mode(0o700).create(&cache);
    created.map_err(|error| EngineError::not_started(error).at(cache.display()))?;
    use_temporary_home(create_demo_home(&directory.path().join("home"))?.root().to_owned());
    let line = tokio::select! {
        biased;
        _ = signals.next() => return Ok(None),
        line = install_for_trial(component_file(directory.path(), &source)?, args) => line?,
    };
    Ok(Some(Trial { line, signals, directory }))
}

/// Installs the plugin after the author's consent. Returns the command that runs it, with flags.
async fn install_for_trial(source: String, args: &TryArgs) -> Result<Vec<String>, EngineError> {
    let TryArgs { name, consent, limits, words, .. } = args.clone();
    let add = AddArgs { source, name, consent, limits };
    let (name, manifest) = install(&plugins()?, &add, |name, manifest, wanted| {
        if let PluginManifest::Command(manifest) = manifest {
            refuse_access_flags(manifest, &words, args.allow_local_access)?;
        }
        let question = if args.allow_local_access {
            eprint_line(NO_SANDBOX);
            format!("run {name} on this machine")
        } else {
            refuse_local_access(wanted)?;
            format!("run {name} on a demo cluster")
        };
        // Output is queued by now, and the question is not.
        flush_all();
        Ok(question)
    })
    .await?;
    let mut line = match manifest {
        PluginManifest::Command(_) => [vec![name.to_string()], words].concat(),
        PluginManifest::Strategy(_) => {
            let head = [DEMO_COMMAND.into(), format!("--strategy={name}"), "--stable=1s".into()];
            head.into_iter()
                .chain(words.iter().map(|word| format!("--strategy-arg={word}")))
                .collect()
        }
    };
    line.splice(
        1..1,
        add.limits.plugin_limit.iter().map(|limit| format!("--plugin-limit={limit}")),
    );
    Ok(line)
}

/// Returns `true` if the plugin chooses programs or paths. On a demo node, those are the author's.
fn reaches_this_machine(capability: Capability) -> bool {
    match capability {
        Capability::Shell
        | Capability::Script
        | Capability::Files
        | Capability::PeerScript
        | Capability::PeerFiles => true,
        Capability::Nodetool
        | Capability::Cql
        | Capability::CqlChange
        | Capability::Jmx
        | Capability::JmxChange
        | Capability::JmxWrite
        | Capability::Machines
        | Capability::Service
        | Capability::Settings
        | Capability::SettingsChange
        | Capability::SettingsSave => false,
    }
}

/// Refuses the permissions whose calls the demo would carry out, instead of simulating them.
fn refuse_local_access(wanted: &[&str]) -> Result<(), EngineError> {
    let local = Capability::ALL.into_iter().filter(|capability| reaches_this_machine(*capability));
    let names = local.map(Capability::name).chain([Permission::NodetoolFiles.name()]);
    match Vec::from_iter(names.filter(|name| wanted.contains(name))).as_slice() {
        [] => Ok(()),
        names => Err(local_access_error(&names.join(", "))),
    }
}

fn local_access_error(cause: &str) -> EngineError {
    EngineError::not_started(format!(
        "cannot try the plugin safely: with {cause}, it would use the programs or files of this \
         machine, because the demo's nodes are not a sandbox"
    ))
    .hint("to see its calls without running them, use `plugin test` instead of `plugin try`")
    .hint("in a container or a virtual machine that you can throw away, add --allow-local-access")
}

/// Refuses the flags that could lead a job to other hosts or machines than the demo's, or to a real
/// Cassandra on this machine.
fn refuse_access_flags(
    manifest: &Manifest,
    words: &[String],
    allows_local_access: bool,
) -> Result<(), EngineError> {
    let groups: [fn(Command) -> Command; 6] = [
        HostArgs::augment_args,
        AddressingArgs::augment_args,
        SshArgs::augment_args,
        NodetoolArgs::augment_args,
        CqlArgs::augment_args,
        ProviderArgs::augment_args,
    ];
    let access = groups.into_iter().fold(Command::new("access"), |command, add| add(command));
    let command = manifest_flags::subcommand(manifest).no_binary_name(true).ignore_errors(true);
    // Only a request for help or for the version is an error here, and that starts no job.
    let Ok(matches) = command.clone().try_get_matches_from(words) else { return Ok(()) };
    let is_given = |id: &str| matches.value_source(id) == Some(ValueSource::CommandLine);
    let local = manifest.arguments.iter().find(|argument| {
        let roles = [ArgumentRole::Service, ArgumentRole::ConfDir];
        roles.iter().any(|role| argument.roles.contains(role))
            && is_given(&manifest_flags::arg_id(&argument.name))
    });
    if let Some(argument) = local.filter(|_| !allows_local_access) {
        return Err(local_access_error(&format!("--{}", argument.name)));
    }
    let is_refused = |flag: &&Arg| {
        let id = flag.get_id().as_str();
        let gives_access = id == manifest_flags::DESCRIPTION_ID
            || access.get_arguments().any(|known| known.get_id() == id);
        gives_access && flag.get_long() != Some("sudo") && is_given(id)
    };
    match command.get_arguments().find(is_refused).and_then(Arg::get_long) {
        Some(flag) => Err(EngineError::usage(format!(
            "`plugin try` takes no --{flag}: it reaches only its own demo cluster"
        ))
        .hint("to run the plugin on another cluster, install it with `quorate plugin add`")),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refuses_flags_that_reach_other_hosts() {
        let manifest = r#"{"name": "hello", "version": "1.0.0", "summary": "s", "impact": "down",
            "arguments": [{"name": "unit", "kind": "text", "help": "h", "roles": ["service"]},
                {"name": "etc", "kind": "text", "help": "h", "roles": ["conf-dir"]}]}"#;
        let manifest = serde_json::from_str(manifest).unwrap();
        let check = |line: &str| {
            refuse_access_flags(
                &manifest,
                &Vec::from_iter(line.split(' ').map(String::from)),
                false,
            )
        };
        for line in ["-c prod", "--seed-host=a", "-v --host a", "-vF a", "-J a", "--provider ec2"] {
            assert!(check(line).unwrap_err().message.contains("only its own demo"), "{line}");
        }
        assert!(check("-v --sudo --dc-filter dc1 --stop-after 1").is_ok());
        for line in ["--unit=a", "--etc /a"] {
            assert!(check(line).unwrap_err().message.contains("not a sandbox"), "{line}");
        }
    }

    #[test]
    fn refuses_permissions_that_are_not_simulated() {
        for name in ["shell", "script", "files", "peer-script", "peer-files", "nodetool-files"] {
            let error = refuse_local_access(&["nodetool", name]).unwrap_err();
            assert!(error.message.contains(&format!("with {name},")), "{error}");
        }
        assert!(refuse_local_access(&["nodetool", "service", "settings-change", "cql"]).is_ok());
    }
}
