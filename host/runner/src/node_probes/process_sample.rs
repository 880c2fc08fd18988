//! One look at Cassandra's process and log on a node, by `process.sh`.
use quorate_ports::Query;
use quorate_ring::parse::is_unprintable;
use std::{collections::BTreeSet, time::Duration};

const SCRIPT: &str = concat!(
    include_str!("../../../../plugins/lib/lifecycle/src/daemon.sh"),
    include_str!("../../../../plugins/lib/lifecycle/src/usual_conf.sh"),
    include_str!("process.sh")
);

/// The answer of the script. The default value says that nothing is known.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProcessSample {
    /// The script ran to its end.
    pub(crate) is_complete: bool,
    /// The visible processes that may be this node's Cassandra.
    pub pids: BTreeSet<u32>,
    /// The login sees every process of the machine, and none is a Cassandra.
    pub is_absent: bool,
    /// systemd is about to start Cassandra.
    pub is_pending: bool,
    /// The directory of a readable `system.log`.
    pub log_dir: Option<String>,
    /// The time since that log last changed, in whole seconds.
    pub(crate) log_age_s: Option<u64>,
    /// The beginning of the first line of the last start, with its time.
    pub(crate) start_line: Option<String>,
    /// The last error since that start, with its causes.
    pub error: Option<String>,
    /// Cassandra exits after that error.
    pub is_fatal: bool,
    /// The file in which a job has closed the node to clients until its repair.
    pub closed_by: Option<String>,
    /// The file in which a job keeps the node from joining the ring.
    pub unjoined_by: Option<String>,
}

impl ProcessSample {
    /// Returns the query. `log_dir` is that of an earlier sample: only a process that runs shows a
    /// directory that its service sets.
    pub fn query(conf_dir: Option<&str>, log_dir: Option<&str>) -> Query {
        let (conf_dir, log_dir) = (conf_dir.unwrap_or_default(), log_dir.unwrap_or_default());
        let argv = ["sh", "-c", SCRIPT, "sh", conf_dir, log_dir];
        Query {
            argv: argv.map(str::to_owned).into(),
            timeout: Duration::from_secs(30),
            max_output_bytes: 1 << 20,
            private_files: Vec::new(),
        }
    }

    /// Reads the script's output. Output that is cut off proves nothing.
    pub fn parse(stdout: &[u8]) -> Self {
        let (text, mut sample) = (String::from_utf8_lossy(stdout), Self::default());
        for line in text.lines().filter_map(|line| line.strip_prefix("process ")) {
            let (key, value) = line.split_once(' ').unwrap_or((line, ""));
            let value = value.replace(is_unprintable, " ");
            match key {
                "pid" => sample.pids.extend(value.parse::<u32>().ok()),
                "absent" => sample.is_absent = true,
                "pending" => sample.is_pending = true,
                "logs" => sample.log_dir = Some(value),
                "age" => sample.log_age_s = value.parse().ok(),
                "start" => sample.start_line = Some(value),
                "error" => sample.error = Some(value),
                "fatal" => sample.is_fatal = true,
                "until-repaired" => sample.closed_by = Some(value),
                "until-joined" => sample.unjoined_by = Some(value),
                "end" => return Self { is_complete: true, ..sample },
                _ => {}
            }
        }
        Self::default()
    }

    /// Returns `true` if the log has changed within this time, give or take the rounding.
    pub(crate) fn has_logged_within(&self, span_ms: u64) -> bool {
        self.log_age_s.is_some_and(|age_s| age_s <= span_ms.div_ceil(1000))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{fs, process::Command};

    const LOG: &str = "var/log/cassandra/system.log";
    const START: &str = "INFO  [main] 10:00 Configuration location: file:/c\n";
    const FAILED: &str = "ERROR [main] 10:01 Exception encountered during startup\n\
        ConfigurationException: Invalid yaml\n\tat a.b(C.java:1)\n\
        Caused by: bad keystore_password: hunter2\n in 'reader', line 7, column 1:\n    hunter2\n\
        ERROR [hook] 10:02 cannot flush\n";

    /// Runs the script on a machine with these files. `ROOT` stands for its directory.
    fn sample(files: &[(&str, &str)]) -> ProcessSample {
        let machine = tempfile::tempdir().unwrap();
        let root = machine.path().to_str().unwrap();
        for (name, text) in files {
            let path = machine.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text.replace("ROOT", root)).unwrap();
        }
        let argv = ProcessSample::query(Some(&format!("{root}/own")), None).argv;
        let mut shell = Command::new("sh");
        shell.env_clear().env("PATH", "/usr/bin:/bin").env("QUORATE_TEST_PROC", root);
        let sample = ProcessSample::parse(&shell.args(&argv[1..]).output().unwrap().stdout);
        assert!(sample.is_complete);
        sample
    }

    #[test]
    fn absence_needs_view_of_whole_machine() {
        assert!(sample(&[("1/comm", "init\n")]).is_absent);
        assert!(!sample(&[("1/comm", "sshd\n")]).is_absent);
        assert!(!sample(&[]).is_absent);
        assert!(!ProcessSample::parse(b"process absent\n").is_absent);
    }

    #[test]
    fn finds_own_process_and_its_log() {
        let java = |conf: &str| {
            format!(
                "java\0-Dcassandra.logdir=ROOT/{conf}\0-cp\0ROOT/{conf}:a.jar\0\
                 org.apache.cassandra.service.CassandraDaemon\0"
            )
        };
        let found = sample(&[
            ("1/comm", "init\n"),
            ("7/cmdline", &java("own")),
            ("8/cmdline", &java("other")),
            ("own/system.log", START),
            ("other/system.log", FAILED),
        ]);
        assert_eq!(found.pids, [7].into());
        assert!(found.start_line.is_some() && !found.is_fatal && !found.is_absent);
    }

    #[test]
    fn fatal_error_has_causes_and_no_password() {
        let found = sample(&[(LOG, &format!("{START}{FAILED}"))]);
        assert!(found.is_fatal && found.has_logged_within(600_000));
        assert_eq!(
            found.error.unwrap(),
            "ERROR [main] 10:01 Exception encountered during startup | ConfigurationException: \
             Invalid yaml | Caused by: bad keystore_password ... |  in 'reader', line 7, column 1:"
        );
    }

    #[test]
    fn finds_start_limits_that_are_not_commented_out() {
        let lines =
            "A=\"a\" # quorate until-repaired:shop.orders\n#A=\"b\" # quorate until-joined\n";
        let found = sample(&[("own/cassandra-env.sh", lines)]);
        assert!(found.closed_by.unwrap().ends_with("/own/cassandra-env.sh"));
        assert_eq!(found.unjoined_by, None);
    }

    #[test]
    fn new_start_clears_error() {
        let found = sample(&[(LOG, &format!("{FAILED}{START}"))]);
        assert!(!found.is_fatal && found.error.is_none());
    }
}
