//! Decides which arguments of a command amount to a shell on the nodes, and parses references to
//! uploaded files.
use quorate_contract::{Argument, ArgumentKind, ArgumentRole};
use quorate_spec::CommandRoles;

/// Returns `true` if the argument's value is a file on the caller's machine.
pub fn takes_file(argument: &Argument) -> bool {
    matches!(argument.kind, ArgumentKind::File | ArgumentKind::Upload)
}

fn is_word(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_alphanumeric())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "_.,-%".contains(c))
}

/// Returns `true` for `COUNT [dc=NAME] [zones=A,B,C]` with plain names.
fn is_machine_group(text: &str) -> bool {
    let mut words = text.split(' ');
    words.next().is_some_and(|count| count.parse::<u32>().is_ok())
        && words
            .all(|word| matches!(word.split_once('='), Some(("dc" | "zones", it)) if is_word(it)))
}

/// Returns `true` if a caller who may give this value could run any program on the nodes.
pub fn needs_shell(roles: &CommandRoles, argument: &Argument, text: &str) -> bool {
    let has = |role| roles.argument_has(&argument.name, role);
    let is_name = is_word(text) || text.parse::<core::net::Ipv6Addr>().is_ok();
    // Scripts have only text arguments. The default shows which of them are switches or numbers.
    let is_switch = |text: &str| matches!(text, "yes" | "no");
    let is_number = |text: &str| text.parse::<u32>().is_ok();
    let is_like_default = argument.default.as_deref().is_some_and(|default| {
        text == default
            || is_switch(default) && is_switch(text)
            || is_number(default) && is_number(text)
    });
    match argument.kind {
        ArgumentKind::Flag | ArgumentKind::Integer | ArgumentKind::Duration => false,
        ArgumentKind::File | ArgumentKind::Upload => true,
        ArgumentKind::Text if argument.program || argument.trailing || argument.new_hosts => true,
        ArgumentKind::Text if has(ArgumentRole::MaintenanceReason) => false,
        // The engine refuses every other value.
        ArgumentKind::Text if !argument.choices.is_empty() => false,
        // The command parses these into names and numbers, and the provider is the admin's choice.
        ArgumentKind::Text if has(ArgumentRole::NewMachines) => !is_machine_group(text),
        ArgumentKind::Text if has(ArgumentRole::ReplicationFactor) => {
            !text.split_once('=').is_some_and(|(name, factor)| is_word(name) && is_number(factor))
        }
        ArgumentKind::Text => !(is_like_default || is_name && has(ArgumentRole::Identifier)),
    }
}

/// Checks that `text` is a SHA-256 digest.
///
/// # Errors
/// A description of valid digests.
pub fn check_digest(text: &str) -> Result<(), &'static str> {
    match text.len() == 64 && text.bytes().all(|it| matches!(it, b'0'..=b'9' | b'a'..=b'f')) {
        true => Ok(()),
        false => Err("expected a SHA-256 digest of 64 lower-case hexadecimal digits"),
    }
}

/// The value of a file argument in a request: `DIGEST/NAME`, or `DIGEST/NAME:REST`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BlobReference<'a> {
    /// The SHA-256 digest of a blob that the caller has sent.
    pub digest: &'a str,
    /// The file's name, as the command sees it.
    pub name: &'a str,
    /// The text after the colon, such as a path on the nodes.
    pub rest: Option<&'a str>,
}

impl<'a> BlobReference<'a> {
    /// Parses a reference.
    ///
    /// # Errors
    /// A description of valid references.
    pub fn parse(text: &'a str) -> Result<Self, &'static str> {
        let (file, rest) = text.split_once(':').map_or((text, None), |(a, b)| (a, Some(b)));
        let is_file_name = |name: &str| {
            !matches!(name, "" | "." | "..")
                && name.len() <= 200
                && !name.contains(|c: char| c == '/' || c.is_control())
        };
        match file.split_once('/') {
            Some((digest, name)) if check_digest(digest).is_ok() && is_file_name(name) => {
                Ok(Self { digest, name, rest })
            }
            _ => Err("expected DIGEST/NAME of an uploaded blob; a request cannot name a path"),
        }
    }
}
