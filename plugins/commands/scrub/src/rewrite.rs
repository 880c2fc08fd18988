//! The modes `online` and `offline`, in which Cassandra rewrites what it can read.
use crate::{
    options::Options,
    table::{Table, start, start_after, stop},
};
use quorate_sdk::{
    Args, Failure, Files, Finished, Host, Node, Nodetool, OnLost, Outcome, Script, Shell,
};
use quorate_service::Service;

/// The pause between two looks at a scrub that may last for days.
const LOOK_MS: u64 = 60_000;

pub(crate) fn online<H: Host + Nodetool>(
    node: &Node<H>,
    options: &Options,
) -> Result<Outcome, Failure> {
    wait_for_scrubs(node)?;
    node.progress("scrubbing");
    let jobs = options.jobs.unwrap_or(1).to_string();
    let mut words = vec!["scrub"];
    words.extend(options.skip_corrupted.then_some("-s"));
    words.extend(["-j", &jobs, &options.keyspace_name, &options.table]);
    let Err(failure) = node.nodetool(words).check().and_then(nothing_given_up) else {
        return Ok(scrubbed(options));
    };
    // The server's scrub outlives its nodetool, and the node stays busy for that long.
    Err(match wait_for_scrubs(node) {
        Ok(()) => failure,
        Err(unknown) => failure.because(format_args!("Cassandra may still scrub ({unknown})")),
    })
}

fn wait_for_scrubs<H: Host + Nodetool>(node: &Node<H>) -> Result<(), Failure> {
    loop {
        let stats = node.nodetool(["compactionstats"]).on_lost(OnLost::Again).internal().check()?;
        if !stats.stdout.text()?.lines().any(|row| row.split_whitespace().nth(1) == Some("Scrub")) {
            return Ok(());
        }
        node.progress("waiting until Cassandra's scrub is over");
        node.sleep_ms(LOOK_MS);
    }
}

pub(crate) fn offline<H: Host + Nodetool + Shell + Script + Files>(
    node: &Node<H>,
    args: &Args,
    options: &Options,
) -> Result<Outcome, Failure> {
    let (service, table) = (Service::read(args)?, Table::find(node, args, options)?);
    stop(node, &service)?;
    node.progress("scrubbing");
    let flags = [(!options.validate).then_some("-n"), options.skip_corrupted.then_some("-s")];
    let flags = Vec::from_iter(flags.into_iter().flatten()).join(" ");
    let scrub = table.call("scrub").env("FLAGS", flags).titled("sstablescrub");
    let scrub = options.heap.iter().fold(scrub, |call, heap| call.env("SCRUB_HEAP", heap));
    if let Err(failure) = scrub.check().and_then(nothing_given_up) {
        return Err(match table.ask("idle") {
            Ok(_) => start_after(node, &service, options, failure),
            Err(_) => failure.because("Cassandra stays stopped, since sstablescrub may still run"),
        });
    }
    start(node, &service, options)?;
    Ok(scrubbed(options))
}

/// Both tools may end with 0 where they have passed over an SSTable: see Cassandra's `NodeProbe`
/// and `StandaloneScrubber`.
fn nothing_given_up(end: Finished) -> Result<(), Failure> {
    let said = [end.stderr.head, end.stderr.tail, vec![b'\n'], end.stdout.head, end.stdout.tail];
    let said = String::from_utf8_lossy(&said.concat()).into_owned();
    let marks = ["Aborted scrubbing", "Error Loading ", "Error scrubbing "];
    match said.lines().find(|line| marks.iter().any(|mark| line.starts_with(mark))) {
        Some(line) => Err(Failure::new("exit", line.chars().take(400).collect::<String>())),
        None => Ok(()),
    }
}

fn scrubbed(options: &Options) -> Outcome {
    let table = options.name();
    Outcome::done(format!(
        "scrubbed {table}; repair the table, then clear the snapshot pre-scrub-*"
    ))
}
