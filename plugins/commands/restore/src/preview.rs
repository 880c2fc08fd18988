//! The parts of a dry run that both kinds of restore share.
use quorate_sdk::{Host, Node};

/// Returns `true` in the stage of a dry run, which must change nothing.
pub(crate) fn is_running(node: &Node<impl Host>) -> bool {
    node.context().stage == "preview"
}

/// Returns the functions that end each script of the run: none, except in a dry run.
pub(crate) fn script(node: &Node<impl Host>) -> &'static str {
    if is_running(node) { include_str!("preview.sh") } else { "" }
}

/// Returns the SSTable versions with which a step's output begins.
pub(crate) fn versions(output: &str) -> &str {
    output.split_once("size ").map_or(output, |(versions, _)| versions)
}
