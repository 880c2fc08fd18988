//! Runs `machine.sh` on a node, and parses its answers.
use crate::installation::{Installation, NodeShell, Search, script_query};
use quorate_ports::TransportError;
use quorate_runner::ProcessSample;
use quorate_views::{DiskUse, NodeLog, NodeReading, ProcessTraces, SnapshotUse, safe_log_line};
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(30);

/// The most bytes of one node's lines, and of those of all nodes.
const MAX_LOG_BYTES: usize = 1_500_000;
const MAX_ALL_LOGS_BYTES: usize = 32 << 20;

/// The part of a log that is wanted.
#[derive(Clone, Debug)]
pub struct LogRequest {
    /// The most lines.
    pub lines: u64,
    /// Keep only warnings and errors, with their stack traces.
    pub only_warnings: bool,
    /// Keep only the entries of so many last seconds.
    pub since_s: Option<u64>,
    /// The position of an earlier answer. One that does not fit the file is its beginning.
    pub after: Option<String>,
}

impl LogRequest {
    /// The number of lines, unless the operator names one.
    pub const DEFAULT_LINES: u64 = 50;
    /// The most lines of one answer.
    pub const MAX_LINES: u64 = 10_000;
}

/// A machine whose Cassandra files have been searched for.
pub(super) struct MachineReader<S> {
    shell: S,
    installation: Installation,
    conf_dir: String,
}

fn first_word(text: &str) -> (&str, &str) {
    text.split_once(' ').unwrap_or((text, ""))
}

/// Splits a text into its leading number and the rest.
fn numbered(text: &str) -> Option<(u64, &str)> {
    let (number, rest) = first_word(text);
    Some((number.parse().ok()?, rest))
}

fn add_disk(disks: &mut Vec<DiskUse>, fact: &str) -> Option<()> {
    let (holds, rest) = first_word(fact);
    let (used_kib, rest) = numbered(rest)?;
    let (free_kib, mount) = numbered(rest)?;
    match disks.iter_mut().find(|disk| disk.mount == mount) {
        Some(disk) if disk.holds.iter().any(|known| known == holds) => {}
        Some(disk) => disk.holds.push(holds.into()),
        None => disks.push(DiskUse {
            mount: mount.into(),
            holds: vec![holds.into()],
            used_bytes: used_kib.saturating_mul(1024),
            free_bytes: free_kib.saturating_mul(1024),
        }),
    }
    Some(())
}

impl<S: NodeShell> MachineReader<S> {
    /// Logs in. `conf_dir` is empty if the cluster names none.
    pub(super) async fn open(shell: S, conf_dir: &str) -> Result<Self, TransportError> {
        let installation = Installation::read(&shell, conf_dir, Search::AlsoNodetool).await?;
        Ok(Self { shell, installation, conf_dir: conf_dir.into() })
    }

    /// Runs a step of the script, and returns its facts, each a name and a value.
    async fn run(&self, words: &[&str]) -> Result<Vec<(String, String)>, String> {
        let query = script_query(include_str!("machine.sh"), words, TIMEOUT);
        let failed = |why: &str| format!("cannot read the {}: {why}", words[0]);
        let answer = self.shell.query(query).await.map_err(|error| failed(&error.message))?;
        let output = String::from_utf8_lossy(&answer.stdout);
        let facts = output.lines().filter_map(|line| line.strip_prefix("node ")).map(first_word);
        let facts =
            Vec::from_iter(facts.map(|(name, text)| (name.to_owned(), safe_log_line(text))));
        match facts.iter().any(|(name, _)| name == "end") {
            true => Ok(facts),
            false => Err(failed("the script ended early")),
        }
    }

    fn log_dir(&self) -> Option<&str> {
        self.installation.paths.as_ref()?.log.as_ref()?.strip_suffix("/system.log")
    }

    /// Looks at Cassandra's process, and finds a readable log.
    pub(super) async fn sample(&self) -> Result<ProcessSample, String> {
        let query = ProcessSample::query(Some(&self.conf_dir), self.log_dir());
        let answer = self.shell.query(query).await.map_err(|error| error.message)?;
        Ok(ProcessSample::parse(&answer.stdout))
    }

    /// Adds the disks, and then the snapshots, which take longer and may time out.
    pub(super) async fn add_storage(&self, node: &mut NodeReading) -> Result<(), String> {
        let unknown = |why: &str| format!("the disks are unknown: {}", safe_log_line(why));
        self.installation.yaml.as_ref().map_err(|why| unknown(why))?;
        let directories = self.installation.directories();
        let directories = directories.ok_or_else(|| unknown("cannot parse cassandra.yaml"))?;
        let data = directories.sstables().map_err(|failure| unknown(&failure.message))?;
        let (commit_log, hints) = (directories.commitlog().ok(), directories.hints().ok());
        let mut words = vec!["disks"];
        words.extend(data.iter().flat_map(|path| ["data", path.as_str()]));
        words.extend(commit_log.iter().flat_map(|path| ["commitlog", path.as_str()]));
        words.extend(hints.iter().flat_map(|path| ["hints", path.as_str()]));
        words.extend(self.log_dir().into_iter().flat_map(|path| ["logs", path]));
        for (name, value) in self.run(&words).await? {
            if name == "disk" {
                add_disk(&mut node.disks, &value);
            } else if name == "missing" && data.contains(&value) {
                node.missing_directories.push(value);
            }
        }
        let words =
            Vec::from_iter(["snapshots"].into_iter().chain(data.iter().map(String::as_str)));
        let mut largest = Vec::new();
        for (name, value) in self.run(&words).await? {
            match (name.as_str(), numbered(&value)) {
                ("tag", Some((bytes, tag))) => largest.push((tag.to_owned(), bytes)),
                ("total", Some((count, bytes))) => {
                    let (count, own_bytes) = (count as usize, bytes.parse().unwrap_or_default());
                    node.snapshots = Some(SnapshotUse { count, own_bytes, largest });
                    return Ok(());
                }
                _ => {}
            }
        }
        Err("cannot list the snapshots: a data directory is unreadable; try --sudo".into())
    }

    pub(super) async fn traces(&self, sample: &ProcessSample) -> Result<ProcessTraces, String> {
        let paths = self.installation.paths.as_ref();
        let words = [
            "traces",
            sample.log_dir.as_deref().unwrap_or_default(),
            paths.map_or("", |paths| &paths.conf_dir),
            paths.and_then(|paths| paths.storage_dir.as_deref()).unwrap_or_default(),
        ];
        let yaml = self.installation.yaml.as_ref().ok();
        let starts_cql = yaml.and_then(|yaml| yaml.scalar("start_native_transport").ok());
        let mut traces = ProcessTraces {
            starts_cql: starts_cql.map(|set| set.is_none_or(|it| !quorate_confedit::is_false(it))),
            conf_dir: paths.map(|paths| paths.conf_dir.clone()),
            fatal_line: sample.error.clone().filter(|_| sample.is_fatal),
            ..ProcessTraces::default()
        };
        for (name, value) in self.run(&words).await? {
            match name.as_str() {
                "active" => traces.log_age_s = value.parse().ok(),
                "boot" => traces.boot_age_s = value.parse().ok(),
                "configured" => traces.configuration_age_s = value.parse().ok(),
                "dump" => traces.heap_dump_age_s = value.parse().ok(),
                "kernel" | "kill" => {
                    let kill = numbered(&value).map(|(age_s, line)| (age_s, line.to_owned()));
                    traces.kills.get_or_insert_default().extend(kill);
                }
                "stop" => traces.stop_line = Some(value),
                "halt" => traces.halt_line = Some(value),
                "heap" => traces.heap_line = Some(value),
                "unopened" => traces.never_opened_cql = true,
                "left" => traces.left_line = Some(value),
                _ => {}
            }
        }
        Ok(traces)
    }

    /// Reads the log, as one of `node_count` that share the limit of an answer.
    pub(super) async fn log(
        &self,
        request: &LogRequest,
        node_count: usize,
    ) -> Result<NodeLog, String> {
        let directory = self.sample().await?.log_dir.ok_or(
            "cannot find a readable system.log; check --sudo, and the cluster's setting conf-dir",
        )?;
        let file = format!("{directory}/system.log");
        let after = request.after.as_deref().and_then(|position| position.split_once('-'));
        let numbers = |(inode, offset): (&str, &str)| inode.parse().ok().zip(offset.parse().ok());
        let (inode, offset): (u64, u64) = after.and_then(numbers).unwrap_or_default();
        let most = request.lines.clamp(1, LogRequest::MAX_LINES);
        let [lines, inode, offset] = [most, inode, offset].map(|number| number.to_string());
        let level = if request.only_warnings { "warnings" } else { "all" };
        let mut log = NodeLog { file: Some(file.clone()), ..NodeLog::default() };
        let since = request.since_s.map(|seconds| seconds.to_string()).unwrap_or_default();
        let budget = (MAX_ALL_LOGS_BYTES / node_count.max(1)).min(MAX_LOG_BYTES).to_string();
        let words = ["log", &file, &lines, level, &inode, &offset, &since, &budget];
        for (name, value) in self.run(&words).await? {
            match name.as_str() {
                "position" => log.position = Some(value.replace(' ', "-")),
                "earlier" => log.earlier = value.parse().unwrap_or_default(),
                "searched" => log.searched_seconds = value.parse().ok(),
                "undated" => return Err(format!("--since finds no dates in {file}")),
                "line" => log.lines.push(value),
                _ => {}
            }
        }
        log.cut_by_size = log.earlier > 0 && (log.lines.len() as u64) < most;
        Ok(log)
    }
}
