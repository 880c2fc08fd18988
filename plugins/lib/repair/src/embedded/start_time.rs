//! Keeps the time at which a pass of repairs first began, in `~/.quorate-repair/JOB,KEY`.
//!
//! The journal has all segments of the job. Only those that began after this time count for the
//! pass: the node may have lost data, or become a replica, after an earlier one.
use quorate_sdk::{Failure, Host, Node, OnLost, Script};

pub(super) const SCRIPT: &str = include_str!("start_time.sh");

/// Returns the start of a pass, whose name is one word. A new pass starts at `now_ms`.
pub(super) fn recall(
    node: &Node<impl Host + Script>,
    pass: &str,
    now_ms: u64,
) -> Result<u64, Failure> {
    let file = format!("{},{}", node.context().job, node.facts().key);
    let call = node.script(SCRIPT, [file, pass.into(), now_ms.to_string()]);
    let call = call.titled("recording the start of the repair").on_lost(OnLost::Again).internal();
    let finished = call.finish()?;
    let time = finished.stdout.last_line().and_then(|line| line.parse().ok());
    Ok(time.filter(|_| finished.succeeded()).unwrap_or_else(|| {
        let why = finished.describe();
        node.warn(&format!("cannot write to ~/.quorate-repair, so a retry starts over: {why}"));
        now_ms
    }))
}

/// Makes every job repair the node from the start. Call it when the node loses data.
///
/// # Errors
/// The recorded times cannot be removed.
pub fn forget_segments(node: &Node<impl Host + Script>) -> Result<(), Failure> {
    let call = node.script(SCRIPT, [node.facts().key.as_str()]);
    call.titled("forgetting earlier repairs").on_lost(OnLost::Again).internal().check().map(drop)
}
