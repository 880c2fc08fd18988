//! The digest that identifies an action's content, and the summary that names it for display.
use data_encoding::HEXLOWER;
use quorate_ports::{Action, ActionKind, ActionSecrets, Nonce, Program};
use sha2::{Digest, Sha256};

/// Returns the SHA-256 of everything that defines the action, except possible secrets: a password
/// could be guessed from its digest. Only the names of node variables and private files count.
/// `copy_nonce` gives each copy of a job its own digests.
pub(super) fn action_digest(
    action: &Action,
    variables: &[(String, String)],
    secrets: &ActionSecrets,
    copy_nonce: Option<Nonce>,
) -> String {
    let mut hash = Sha256::new();
    let mut part = |bytes: &[u8]| {
        hash.update((bytes.len() as u64).to_le_bytes());
        hash.update(bytes);
    };
    match &action.program {
        Program::Argv(argv) => {
            part(b"argv");
            argv.iter().for_each(|word| part(word.as_bytes()));
        }
        Program::Script { text, interpreter, args } => {
            part(b"script");
            part(text);
            part(interpreter.as_bytes());
            args.iter().for_each(|word| part(word.as_bytes()));
        }
    }
    part(&action.stdin);
    for (name, value) in &action.env {
        part(name.as_bytes());
        part(value.as_bytes());
    }
    variables.iter().for_each(|(name, _)| part(name.as_bytes()));
    action.private_files.iter().for_each(|file| part(file.name.as_bytes()));
    secrets.descriptions().for_each(|handle| part(handle.as_bytes()));
    copy_nonce.iter().for_each(|copy_nonce| part(copy_nonce.to_string().as_bytes()));
    HEXLOWER.encode(&hash.finalize())
}

/// Returns the program's name, for display. Arguments are left out, since they may be sensitive.
pub(super) fn action_summary(work: &ActionKind) -> String {
    match work {
        ActionKind::Files(words) => format!("files {}", words[..words.len().min(2)].join(" ")),
        ActionKind::Script { .. } => "script".into(),
        ActionKind::Nodetool(args) => match args.first() {
            Some(command) => format!("nodetool {command}"),
            None => "nodetool".into(),
        },
        ActionKind::Shell(argv) => match argv.as_slice() {
            [tool, command, ..] if tool.ends_with("nodetool") && !command.starts_with('-') => {
                format!("nodetool {command}")
            }
            [program, ..] => program.clone(),
            [] => String::new(),
        },
    }
}
