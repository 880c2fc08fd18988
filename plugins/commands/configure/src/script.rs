//! Runs `node.sh`.
use quorate_sdk::{Failure, Host, Node, OnLost, Script};

const SCRIPT: &str = include_str!("node.sh");

/// Runs one verb and returns the last line of its output.
pub(crate) fn run<'a, H: Host + Script>(
    node: &Node<H>,
    title: &str,
    words: impl IntoIterator<Item = &'a str>,
) -> Result<String, Failure> {
    let call = node.script(SCRIPT, words).titled(title).on_lost(OnLost::Again).internal();
    Ok(call.check()?.stdout.text()?.lines().last().unwrap_or_default().into())
}

/// Prints text on the run's standard output, which only a program on the node can write to.
pub(crate) fn print<H: Host + Script>(node: &Node<H>, text: &str) -> Result<(), Failure> {
    let call = node.script(SCRIPT, ["print"]).stdin(text).titled("printing the diff");
    call.on_lost(OnLost::Again).check().map(drop)
}
