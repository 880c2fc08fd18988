//! Reads `quorate repairs -c prod` as `quorate repairs status -c prod`, and so for other groups.
use clap::Command;
use std::ffi::OsString;

/// The subcommands that only read. The first that a group has is its default.
const READING: [&str; 3] = ["status", "list", "show"];

/// Adds a group's reading subcommand to a line that has flags, but no subcommand.
pub(crate) fn with_default_subcommand(tree: &Command, mut words: Vec<OsString>) -> Vec<OsString> {
    let [_, verb, first, ..] = &words[..] else { return words };
    // The subcommands of `plan` are commands.
    let group = tree.find_subcommand(verb).filter(|group| group.is_subcommand_required_set());
    let Some(group) = group.filter(|_| verb != "plan") else { return words };
    let decides = |word: &OsString| {
        word == "-h" || word == "--help" || word == "help" || group.find_subcommand(word).is_some()
    };
    if first.to_string_lossy().starts_with('-')
        && !words[2..].iter().any(decides)
        && let Some(name) = READING.into_iter().find(|name| group.find_subcommand(name).is_some())
    {
        words.insert(2, name.into());
    }
    words
}
