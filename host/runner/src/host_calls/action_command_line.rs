//! Turns a component's action request into the program that runs on the node.
use super::file_script;
use quorate_contract::NODETOOL_CALL;
use quorate_ports::{ActionKind, Cluster, CommandLine, PrivateFile, Program};

/// Returns the program of an action on this host, and the private files that the program needs.
pub(super) fn action_program(
    kind: ActionKind,
    cluster: &dyn Cluster,
    host: &str,
) -> (Program, Vec<PrivateFile>) {
    match kind {
        ActionKind::Shell(argv) => (Program::Argv(argv), Vec::new()),
        ActionKind::Files(words) => (file_script::program(words), Vec::new()),
        ActionKind::Nodetool(args) => {
            let CommandLine { argv, private_files } = cluster.nodetool_command(host, &args);
            (Program::Argv(argv), private_files)
        }
        ActionKind::Script { text, interpreter, mut args } => {
            let private_files = expand_nodetool_call(&mut args, cluster, host);
            (Program::Script { text, interpreter, args }, private_files)
        }
    }
}

/// Returns `true` if an action runs the host's nodetool command, or gives it to a script.
pub(super) fn uses_nodetool(kind: &ActionKind) -> bool {
    match kind {
        ActionKind::Nodetool(_) => true,
        ActionKind::Script { args, .. } => has_nodetool_call(args),
        ActionKind::Shell(_) | ActionKind::Files(_) => false,
    }
}

/// Returns `true` if a script's arguments ask for the host's nodetool command.
pub(super) fn has_nodetool_call(args: &[String]) -> bool {
    args.last().is_some_and(|last| last == NODETOOL_CALL)
}

/// Replaces a last argument [`NODETOOL_CALL`] with the host's nodetool command. Returns the private
/// files that the command needs.
pub(super) fn expand_nodetool_call(
    args: &mut Vec<String>,
    cluster: &dyn Cluster,
    host: &str,
) -> Vec<PrivateFile> {
    if args.pop_if(|last| last.as_str() == NODETOOL_CALL).is_none() {
        return Vec::new();
    }
    let call = cluster.nodetool_command(host, &[]);
    args.extend(call.argv);
    call.private_files
}
