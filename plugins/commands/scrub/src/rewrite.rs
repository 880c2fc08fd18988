//! The modes `online` and `offline`, in which Cassandra rewrites what it can read.
use crate::{
    options::ScrubOptions,
    table::{TableFiles, start, start_after_failure, stop},
};
use quorate_sdk::{
    Args, Failure, Files, Finished, Host, Node, Nodetool, OnLost, Outcome, Script, Shell,
};
use quorate_service::Service;

/// The pause between polls of a scrub, which may last for days.
const POLL_MS: u64 = 60_000;

pub(crate) fn online<H: Host + Nodetool>(
    node: &Node<H>,
    options: &ScrubOptions,
) -> Result<Outcome, Failure> {
    wait_for_scrubs(node)?;
    node.progress("scrubbing");
    let jobs = options.jobs.unwrap_or(1).to_string();
    let mut words = vec!["scrub"];
    words.extend(options.skip_corrupted.then_some("-s"));
    words.extend(["-j", &jobs, options.keyspace_name(), options.table()]);
    let Err(failure) = node.nodetool(words).check().and_then(require_no_skipped_sstable) else {
        return Ok(scrubbed_outcome(options));
    };
    // The server's scrub outlives its nodetool, and the node stays busy for that long.
    Err(match wait_for_scrubs(node) {
        Ok(()) => failure,
        Err(unknown) => failure.because(format_args!("the scrub may still be running ({unknown})")),
    })
}

fn wait_for_scrubs<H: Host + Nodetool>(node: &Node<H>) -> Result<(), Failure> {
    loop {
        let stats = node.nodetool(["compactionstats"]).on_lost(OnLost::Again).internal().check()?;
        if !stats.stdout.text()?.lines().any(|row| row.split_whitespace().nth(1) == Some("Scrub")) {
            return Ok(());
        }
        node.progress("waiting for Cassandra to finish the scrub");
        node.sleep_ms(POLL_MS);
    }
}

pub(crate) fn offline<H: Host + Nodetool + Shell + Script + Files>(
    node: &Node<H>,
    args: &Args,
    options: &ScrubOptions,
) -> Result<Outcome, Failure> {
    let (service, table) = (Service::read(args)?, TableFiles::find(node, args, options)?);
    stop(node, &service)?;
    node.progress("scrubbing");
    let flags = [(!options.validate).then_some("-n"), options.skip_corrupted.then_some("-s")];
    let flags = Vec::from_iter(flags.into_iter().flatten()).join(" ");
    let scrub = table.call("scrub").env("FLAGS", flags).titled("sstablescrub");
    let scrub = options.heap.iter().fold(scrub, |call, heap| call.env("SCRUB_HEAP", heap));
    if let Err(failure) = scrub.check().and_then(require_no_skipped_sstable) {
        return Err(match table.query("idle") {
            Ok(_) => start_after_failure(node, &service, options, failure),
            Err(_) => failure
                .because("Cassandra stays stopped, because sstablescrub may still be running"),
        });
    }
    start(node, &service, options)?;
    Ok(scrubbed_outcome(options))
}

/// Fails if the output reports a skipped SSTable. Both tools may exit with 0 in that case: see
/// Cassandra's `NodeProbe` and `StandaloneScrubber`.
fn require_no_skipped_sstable(end: Finished) -> Result<(), Failure> {
    let output = [end.stderr.head, end.stderr.tail, vec![b'\n'], end.stdout.head, end.stdout.tail];
    let output = String::from_utf8_lossy(&output.concat()).into_owned();
    let marks = ["Aborted scrubbing", "Error Loading ", "Error scrubbing "];
    match output.lines().find(|line| marks.iter().any(|mark| line.starts_with(mark))) {
        Some(line) => Err(Failure::new("exit", line.chars().take(400).collect::<String>())),
        None => Ok(()),
    }
}

fn scrubbed_outcome(options: &ScrubOptions) -> Outcome {
    let table = options.qualified_table();
    Outcome::done(format!(
        "scrubbed {table}; repair the table, then clear the snapshot pre-scrub-*"
    ))
}
