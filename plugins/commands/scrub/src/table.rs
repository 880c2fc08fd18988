//! Operations on a table's files on a node, and the stop and start around them.
use crate::options::ScrubOptions;
use quorate_lifecycle::{Paths, StartLimit, StartLimits};
use quorate_repair::embedded::{NodeRepair, SegmentHost};
use quorate_sdk::{
    Args, Call, Condition, Failure, Files, Host, Node, OnLost, STAYS_OUT, Script, ServiceControl,
};

pub(crate) const SCRIPT: &str = include_str!("table.sh");
/// How long Cassandra may go on answering after its service has stopped.
const STOP_TIMEOUT_MS: u64 = 120_000;

/// Runs the verbs of `table.sh`.
pub(crate) struct TableFiles<'a, H> {
    node: &'a Node<H>,
    pub(crate) limits: StartLimits<'a, H>,
    directories: Vec<String>,
    variables: [(&'static str, String); 7],
}

impl<'a, H: Host + Script + Files> TableFiles<'a, H> {
    /// To be called before Cassandra is stopped, whose process may tell the paths.
    pub(crate) fn find(
        node: &'a Node<H>,
        args: &Args,
        options: &ScrubOptions,
    ) -> Result<Self, Failure> {
        let paths = Paths::find(node, args)?;
        let directories = paths.directory_settings(node)?.sstables()?;
        let limits = StartLimits::new(node, &paths);
        let chosen =
            if options.flags.all_sstables { "all".into() } else { options.sstables()?.join(" ") };
        let variables = [
            ("KEYSPACE", options.keyspace_name().to_owned()),
            ("TABLE", options.table().to_owned()),
            ("SSTABLES", chosen),
            ("JOB", node.context().job.clone()),
            ("ATTEMPT", node.context().attempt.to_string()),
            ("CONF_DIR", paths.conf_dir),
            ("HOME_DIR", paths.home.unwrap_or_default()),
        ];
        Ok(Self { node, limits, directories, variables })
    }

    pub(crate) fn call(&self, verb: &str) -> Call<'a> {
        let words = [verb.to_owned()].into_iter().chain(self.directories.clone());
        let call = self.node.script(SCRIPT, words).titled("the table's files");
        self.variables.iter().fold(call, |call, (name, value)| call.env(*name, value))
    }

    /// Runs a verb that is safe to repeat and returns its output.
    pub(crate) fn query(&self, verb: &str) -> Result<String, Failure> {
        let finished = self.call(verb).on_lost(OnLost::Again).internal().check()?;
        Ok(finished.stdout.text()?.trim_end().into())
    }

    /// Sets whether the stopped Cassandra refuses to start. That keeps a reboot, an operator or
    /// another job from starting it on half-changed files.
    ///
    /// The block is a file in the data directory, because the account may be unable to change the
    /// configuration. If that directory is a link, it has to be a line in cassandra-env.sh.
    pub(crate) fn set_start_blocked(&self, is_blocked: bool) -> Result<(), Failure> {
        let stopped = |failure: Failure| failure.because("Cassandra is stopped");
        let answer = self.query(if is_blocked { "block" } else { "unblock" }).map_err(stopped)?;
        if answer.lines().last() != Some("link") {
            return Ok(());
        }
        let limit = [StartLimit::NoStart { activity: "scrubbed" }];
        if !is_blocked {
            return self.limits.remove(&limit).map_err(stopped);
        }
        if let Err(failure) = self.limits.check() {
            self.node
                .warn(&format!("nothing blocks a start of Cassandra during the scrub: {failure}"));
            return Ok(());
        }
        self.limits.add(&limit).map_err(stopped)
    }
}

/// Stops Cassandra and sees that it is gone, so that its files may be touched.
pub(crate) fn stop<H: Host + ServiceControl>(node: &Node<H>) -> Result<(), Failure> {
    node.stop_cassandra()?;
    node.wait(Condition::Stopped {}, Some(STOP_TIMEOUT_MS)).map(drop)
}

/// Starts Cassandra and waits until the node is healthy.
pub(crate) fn start<H: Host + ServiceControl>(
    node: &Node<H>,
    options: &ScrubOptions,
) -> Result<(), Failure> {
    node.start_cassandra()?;
    node.progress("waiting until healthy");
    node.wait(Condition::Healthy {}, options.wait_ms()).map(drop)
}

/// Starts Cassandra after a harmless failure. The returned error describes both the failure and the
/// start.
pub(crate) fn start_after_failure<H: Host + ServiceControl>(
    node: &Node<H>,
    options: &ScrubOptions,
    failure: Failure,
) -> Failure {
    match start(node, options) {
        Ok(()) => failure.because("the node is running again, but the table is not fixed"),
        Err(down) => failure.because(format_args!("{down}; the first error was")),
    }
}

/// Repairs all of the node's ranges of the table.
pub(crate) fn repair_table(
    table: &TableFiles<'_, impl SegmentHost + Files>,
    options: &ScrubOptions,
) -> Result<(), Failure> {
    let size = table.query("size")?;
    let bytes = size.lines().last().and_then(|line| line.parse().ok());
    let bytes = bytes
        .ok_or_else(|| Failure::new("exit", format!("cannot read the table's size: {size}")))?;
    NodeRepair::new(table.node, "table").table(options.keyspace_name(), options.table(), bytes)
}

/// Makes a failure keep the node out, because it may lack data of the table.
pub(crate) fn stays_out(
    node: &Node<impl Host>,
    options: &ScrubOptions,
    failure: Failure,
) -> Failure {
    let what = format!(
        "the node may be missing data of {}, and counts as unavailable until `quorate continue {} \
         --retry-failed` has repaired it",
        options.qualified_table(),
        node.context().job
    );
    Failure { code: STAYS_OUT.into(), ..failure.because(what) }
}
