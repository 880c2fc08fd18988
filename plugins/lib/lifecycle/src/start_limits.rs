//! Limits on every start of a node whose data is old, incomplete or being changed.
//!
//! A limit is one marked line in cassandra-env.sh. It binds whoever starts Cassandra, overrides
//! cassandra.yaml, and outlives the job, so that another job can finish the work.
use crate::Paths;
use quorate_confedit::{Refusal, Yaml, env, is_true};
use quorate_sdk::{Failure, Files, Host, Node, Nodetool, OnLost, WriteOptions};

const MAX_FILE_BYTES: u64 = 1 << 20;
/// The start of the comment on each limit's line.
const COMMENT: &str = "\" # quorate until-";
const UNTIL_REPAIRED: &str = "until-repaired";
/// Cassandra's answer to `enablebinary` while it waits for gossip to settle.
const STILL_STARTING: &str = "setup() must be called first";
const OPEN_TRIES: u64 = 106;
/// The pauses between the tries grow in these steps.
const OPEN_STEP_MS: u64 = 250;
const MAX_OPEN_PAUSE_MS: u64 = 3_000;

/// A limit on the starts of a node.
#[derive(Clone, Copy, Debug)]
pub enum StartLimit<'a> {
    /// Cassandra exits, and logs `being_ACTIVITY_by_quorate_job_ID`. Unlike an unknown key in
    /// cassandra.yaml, this leaves the SSTable tools usable.
    NoStart {
        /// One word, such as `restored`.
        activity: &'a str,
    },
    /// The node accepts no clients, and so leads no counter writes. As a leader, it would add to
    /// its outdated shard, which then wins on all replicas. `disablebinary` does not prevent that,
    /// because it leaves `RPC_READY` set (`StorageProxy.findSuitableReplica`).
    NoClients {
        /// The `KEYSPACE.TABLE` that needs a repair; `None` for all data.
        table: Option<&'a str>,
    },
    /// The other nodes treat the node as down, and send it neither reads nor writes. It can still
    /// coordinate a repair.
    NoJoin,
}

impl StartLimit<'_> {
    fn mark(self) -> String {
        match self {
            Self::NoStart { activity } => format!("until-{activity}"),
            Self::NoClients { table: None } => UNTIL_REPAIRED.into(),
            Self::NoClients { table: Some(table) } => format!("{UNTIL_REPAIRED}:{table}"),
            Self::NoJoin => "until-joined".into(),
        }
    }

    fn jvm_options(self, job: &str) -> String {
        match self {
            Self::NoStart { activity } => {
                format!("-Dcassandra.config.loader=being_{activity}_by_quorate_job_{job}")
            }
            Self::NoClients { .. } => {
                "-Dcassandra.start_native_transport=false -Dcassandra.start_rpc=false".into()
            }
            Self::NoJoin => "-Dcassandra.join_ring=false".into(),
        }
    }
}

/// Returns the text of a cassandra-env.sh without any limit, as another node needs it.
pub fn without_start_limits(text: &str) -> String {
    text.split_inclusive('\n').filter(|line| !line.contains(COMMENT)).collect()
}

/// Checks that a cassandra-env.sh has no limit, before a command that may replace the file.
///
/// # Errors
/// Code `refused`: it has one. Else the file exists, and cannot be read.
pub fn require_no_start_limit(host: &impl Files, path: &str) -> Result<(), Failure> {
    let bytes = match host.read(path, MAX_FILE_BYTES) {
        Err(error) if error.code == "absent" => return Ok(()),
        content => content?.bytes,
    };
    if !String::from_utf8_lossy(&bytes).contains(COMMENT) {
        return Ok(());
    }
    let why = "its lines with `# quorate until-` protect a node that is not repaired yet: finish \
               the job that added them first";
    Err(Failure::new("refused", why).because(path))
}

fn closes_clients(line: &str) -> bool {
    !line.starts_with('#') && line.contains(&format!("\" # quorate {UNTIL_REPAIRED}"))
}

/// The limits of the run's node.
pub struct StartLimits<'a, H> {
    node: &'a Node<H>,
    paths: Paths,
    file: String,
}

impl<'a, H: Host + Files> StartLimits<'a, H> {
    /// Names the limits of this installation. Reads nothing.
    pub fn new(node: &'a Node<H>, paths: &Paths) -> Self {
        Self { node, paths: paths.clone(), file: format!("{}/cassandra-env.sh", paths.conf_dir) }
    }

    /// Checks that this login can add a limit.
    ///
    /// # Errors
    /// The file is missing, or cannot be changed.
    pub fn check(&self) -> Result<(), Failure> {
        let content = self.node.host().read(&self.file, MAX_FILE_BYTES)?;
        if content.facts.replaceable {
            return Ok(());
        }
        Err(Failure::new("refused", format!("cannot change {} (use --sudo, as root)", self.file)))
    }

    /// Returns `true` if the node has this limit.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn has(&self, limit: StartLimit<'_>) -> Result<bool, Failure> {
        let (text, _) = self.read()?;
        Ok(env::unmark(&text, &limit.mark()) != text)
    }

    /// Adds limits in one write. They apply from the next start.
    ///
    /// # Errors
    /// The file cannot be read, edited or written.
    pub fn add(&self, limits: &[StartLimit<'_>]) -> Result<(), Failure> {
        let job = &self.node.context().job;
        let add = |text: String, limit: &StartLimit<'_>| {
            env::mark(&text, &limit.mark(), &limit.jvm_options(job))
        };
        self.edit(|text| limits.iter().try_fold(text, add)).map(drop)
    }

    /// Removes limits in one write. A running Cassandra is not affected.
    ///
    /// # Errors
    /// The file cannot be read or written.
    pub fn remove(&self, limits: &[StartLimit<'_>]) -> Result<(), Failure> {
        let remove = |text: String, limit: &StartLimit<'_>| env::unmark(&text, &limit.mark());
        self.edit(|text| Ok(limits.iter().fold(text, remove))).map(drop)
    }

    /// Replaces the limits that abandoned jobs have left, for a node that gets all its data anew.
    ///
    /// # Errors
    /// The file cannot be read, edited or written.
    pub fn reset_to_no_clients(&self) -> Result<(), Failure> {
        let limit = StartLimit::NoClients { table: None };
        let options = limit.jvm_options(&self.node.context().job);
        self.edit(|text| env::mark(&without_start_limits(&text), &limit.mark(), &options)).map(drop)
    }

    /// Returns the steps by which an operator opens a closed node without its job.
    pub fn manual_opening(&self) -> String {
        format!(
            "run `quorate repair --node {}`, remove the lines with `{UNTIL_REPAIRED}` from {}, and \
             run `nodetool enablebinary` there",
            self.node.facts().address,
            self.file
        )
    }

    fn read(&self) -> Result<(String, Option<String>), Failure> {
        let content = self.node.host().read(&self.file, MAX_FILE_BYTES)?;
        let text = String::from_utf8(content.bytes)
            .map_err(|_| Failure::new("configuration", format!("{} isn't UTF-8", self.file)))?;
        Ok((text, content.facts.sha256))
    }

    /// Returns the new text. Needs no backup: removing the lines restores the file.
    fn edit(
        &self,
        edit: impl FnOnce(String) -> Result<String, Refusal>,
    ) -> Result<String, Failure> {
        let (old, replaces) = self.read()?;
        let new = edit(old.clone()).map_err(|refusal| invalid(&self.file, &refusal))?;
        if new != old {
            let options = WriteOptions { replaces, ..WriteOptions::default() };
            self.node.host().write_atomic(&self.file, new.as_bytes(), &options)?;
        }
        Ok(new)
    }
}

impl<H: Host + Files + Nodetool> StartLimits<'_, H> {
    /// Lets clients in after the repair of `table`, or of all data, as far as cassandra.yaml allows
    /// them.
    ///
    /// # Errors
    /// Other data of the node still needs a repair, or a step fails.
    pub fn open_to_clients(&self, table: Option<&str>) -> Result<(), Failure> {
        let text = self.edit(|text| {
            Ok(match table {
                Some(_) => env::unmark(&text, &StartLimit::NoClients { table }.mark()),
                None => text.split_inclusive('\n').filter(|line| !closes_clients(line)).collect(),
            })
        })?;
        if text.lines().any(closes_clients) {
            let why = format!(
                "another job has left data on this node unrepaired: finish that job, or {}",
                self.manual_opening()
            );
            return Err(Failure::new("not-ready", why));
        }
        let yaml = Yaml::parse(&self.paths.read_yaml(self.node)?.0)
            .map_err(|refusal| invalid(&self.paths.yaml, &refusal))?;
        let is_on = |key| yaml.scalar(key).ok().flatten().map(is_true);
        self.node.progress("accepting client connections again");
        match is_on("start_native_transport") {
            Some(false) => self.node.warn("CQL stays closed, because cassandra.yaml turns it off"),
            _ => self.enable("enablebinary")?,
        }
        if is_on("start_rpc") == Some(true) { self.enable("enablethrift") } else { Ok(()) }
    }

    /// Runs `enablebinary` or `enablethrift`, and repeats it while Cassandra is still starting.
    ///
    /// # Errors
    /// nodetool fails for another reason, or the start takes more than five minutes.
    pub fn enable(&self, command: &str) -> Result<(), Failure> {
        let mut tries = 1;
        loop {
            let end = self.node.nodetool([command]).on_lost(OnLost::Again).finish()?;
            if end.succeeded() {
                return Ok(());
            }
            let output = [&end.stdout.head[..], &end.stderr.head].concat();
            if tries == OPEN_TRIES || !String::from_utf8_lossy(&output).contains(STILL_STARTING) {
                return Err(Failure::new(
                    "exit",
                    format!("nodetool {command}: {}", end.describe()),
                ));
            }
            self.node.sleep_ms(MAX_OPEN_PAUSE_MS.min(tries * OPEN_STEP_MS));
            tries += 1;
        }
    }
}

fn invalid(path: &str, refusal: &Refusal) -> Failure {
    Failure::new("configuration", format!("{path}: {refusal}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::{
        Content, FileFacts,
        testing::{Reply, Scripted, exit, ok},
    };

    fn file(text: &str) -> Reply {
        Reply::Content(Content { bytes: text.into(), facts: FileFacts::default() })
    }

    fn closed() -> String {
        let limit = StartLimit::NoClients { table: None };
        env::mark("A=1\n", &limit.mark(), &limit.jvm_options("job")).unwrap()
    }

    fn open_orders(env: &str, calls: Vec<(&'static str, Reply)>) -> Result<(), Failure> {
        let host = Scripted::new([vec![("read /c/cassandra-env.sh", file(env))], calls].concat());
        let (conf_dir, yaml) = ("/c".into(), "/y".into());
        let paths = Paths { conf_dir, yaml, log: None, home: None, storage_dir: None };
        let end = StartLimits::new(&host.node("UN"), &paths).open_to_clients(Some("shop.orders"));
        host.assert_finished();
        end
    }

    #[test]
    fn repaired_table_does_not_open_a_restored_node() {
        let failure = open_orders(&closed(), Vec::new()).unwrap_err();
        assert!(failure.message.contains("`quorate repair --node 192.0.2.1`"), "{failure}");
    }

    #[test]
    fn opening_follows_the_yaml_and_awaits_the_startup() {
        open_orders("", vec![("read /y", file("start_native_transport: false\n"))]).unwrap();
        let calls = vec![
            ("read /y", file("start_rpc: true\n")),
            ("nodetool enablebinary", exit(2, STILL_STARTING)),
            ("sleep 250", ok()),
            ("nodetool enablebinary", ok()),
            ("nodetool enablethrift", ok()),
        ];
        open_orders("", calls).unwrap();
    }

    #[test]
    fn copy_for_another_node_has_no_limit() {
        assert_eq!(without_start_limits(&closed()), "A=1\n");
    }
}
