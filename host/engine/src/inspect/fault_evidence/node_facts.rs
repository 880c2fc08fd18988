//! Runs `facts.sh` on a machine, and parses its answer.
use quorate_ports::{LoginTransport, NodeHost, Query, TransportError, TransportErrorKind};
use quorate_schedule::{FreeSpace, LoginResult, MachineFacts, SeedEntry};
use std::{net::IpAddr, time::Duration};

/// The shell functions that find Cassandra's configuration and data on a machine.
pub const INSTALLATION_FUNCTIONS: &str = include_str!("installation.sh");

const SCRIPT: &str = concat!(
    include_str!("../../../../../plugins/lib/lifecycle/src/daemon.sh"),
    include_str!("installation.sh"),
    include_str!("facts.sh")
);

const TIMEOUT: Duration = Duration::from_secs(30);

/// Reads the machines of one cluster.
#[derive(Clone, Copy)]
pub(super) struct FactReader<'a> {
    pub(super) logins: &'a dyn LoginTransport,
    /// The setting `conf-dir`, or the empty text.
    pub(super) conf_dir: &'a str,
}

impl FactReader<'_> {
    async fn run(self, host: &NodeHost, step: &str) -> Result<String, TransportError> {
        let argv = ["sh", "-c", SCRIPT, "sh", step, self.conf_dir].map(String::from).into();
        let query =
            Query { argv, timeout: TIMEOUT, max_output_bytes: 1 << 16, private_files: Vec::new() };
        Ok(String::from_utf8_lossy(&self.logins.query(host, query).await?.stdout).into_owned())
    }

    pub(super) async fn machine(self, host: &NodeHost) -> LoginResult {
        match self.run(host, "machine").await {
            Ok(output) => {
                parse_machine(&output).map_or_else(LoginResult::Failed, LoginResult::Answered)
            }
            Err(error) if error.kind == TransportErrorKind::Unreachable => {
                LoginResult::Unreachable(error.message)
            }
            Err(error) if error.kind == TransportErrorKind::HostKey => {
                LoginResult::WrongHostKey(error.message)
            }
            Err(error) => LoginResult::Failed(error.message),
        }
    }

    pub(super) async fn seeds(self, host: &NodeHost) -> Result<Vec<SeedEntry>, String> {
        parse_seeds(&self.run(host, "seeds").await.map_err(|error| error.message)?)
    }
}

/// Returns the words of each fact. Lines that the node's shell prints beside them are ignored.
fn facts(output: &str) -> Result<Vec<Vec<&str>>, String> {
    let lines = output.lines().filter_map(|line| line.strip_prefix("fact "));
    let facts: Vec<Vec<&str>> = lines.map(|line| line.split_whitespace().collect()).collect();
    match facts.last().is_some_and(|last| *last == ["end"]) {
        true => Ok(facts),
        false => Err("the script that reads the machine ended early".into()),
    }
}

fn parse_machine(output: &str) -> Result<MachineFacts, String> {
    let space = |free: &str, total: &str| {
        let total_kib = total.parse().ok().filter(|total| *total > 0)?;
        Some(FreeSpace { free_kib: free.parse().ok()?, total_kib })
    };
    let mut machine = MachineFacts::default();
    for fact in facts(output)? {
        match fact[..] {
            ["process", answer] => machine.has_process = Some(answer == "yes"),
            ["data", answer] => machine.has_data = Some(answer == "yes"),
            ["lacks-directory"] => machine.lacks_a_directory = true,
            ["memory", free, total] => machine.memory = space(free, total),
            ["disk", free, total] => {
                let both = machine.disk.into_iter().chain(space(free, total));
                machine.disk = both.min_by_key(|disk| (!disk.is_full_disk(), disk.percent()));
            }
            _ => {}
        }
    }
    Ok(machine)
}

fn parse_seeds(output: &str) -> Result<Vec<SeedEntry>, String> {
    let mut seeds = Vec::new();
    for fact in facts(output)? {
        match &fact[..] {
            ["error", words @ ..] => return Err(words.join(" ")),
            ["seed", all @ ..] if !all.is_empty() => {
                let parsed = all.iter().filter_map(|text| text.parse::<IpAddr>().ok());
                let addresses = parsed.map(|ip| ip.to_canonical().to_string()).collect();
                let host = all[0].chars().filter(char::is_ascii_graphic).take(255).collect();
                seeds.push(SeedEntry { host, addresses });
            }
            _ => {}
        }
    }
    if seeds.is_empty() { Err("cannot find the line `seeds`".into()) } else { Ok(seeds) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{fs, path::Path, process::Command};

    fn run(root: &Path, step: &str, yaml: &str) -> String {
        fs::create_dir_all(root.join("conf")).unwrap();
        fs::write(root.join("conf/cassandra.yaml"), yaml).unwrap();
        let mut shell = Command::new("sh");
        shell.args(["-c", SCRIPT, "sh", step]).arg(root.join("conf"));
        shell.env("QUORATE_TEST_PROC", root).env_remove("CASSANDRA_HOME");
        String::from_utf8(shell.output().unwrap().stdout).unwrap()
    }

    fn create(path: &Path, text: &str) {
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    #[test]
    fn finds_data_in_each_form_of_the_setting() {
        let directory = tempfile::tempdir().unwrap();
        let (root, disk) = (directory.path(), directory.path().join("disk 2"));
        let has_data = |yaml: &str| parse_machine(&run(root, "machine", yaml)).unwrap().has_data;
        let forms = [
            "data_file_directories:\n  - /nowhere\n# - /old\n  - DISK # second\nother:\n  - /\n",
            "data_file_directories:\r\n- \"DISK\"\r\n",
            "a: 1\rdata_file_directories:\r- DISK\r",
            "data_file_directories: [/nowhere, 'DISK']\n",
            "\"data_file_directories\":\n- DISK\n",
            "\u{feff}'data_file_directories' : [DISK]\n",
            "data_file_directories:\n  [/nowhere,\n   DISK\n]\nother: [/]\n",
            "data_file_directories: [/]\ndata_file_directories: [DISK]\n",
        ];
        let forms = forms.map(|form| form.replace("DISK", disk.to_str().unwrap()));
        assert_eq!(forms.each_ref().map(|yaml| has_data(yaml)), [Some(false); 8]);
        create(&disk.join("shop/orders-1/nb-1-big-Data.db"), "");
        assert_eq!(forms.each_ref().map(|yaml| has_data(yaml)), [Some(true); 8]);
        assert_eq!(has_data("# data_file_directories:\n"), None, "the installation is elsewhere");
        create(&root.join("bin/cassandra"), "");
        assert_eq!(has_data("# data_file_directories:\n"), Some(false));
        create(&root.join("data/data/system/local-1/nb-1-big-Data.db"), "");
        assert_eq!(has_data("# data_file_directories:\n"), Some(true));
    }

    #[test]
    fn unreadable_setting_leaves_the_data_unknown() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path();
        let has_data = |yaml: &str| parse_machine(&run(root, "machine", yaml)).unwrap().has_data;
        create(&root.join("bin/cassandra"), "");
        for yaml in [
            "data_file_directories: *disks\n",
            "data_file_directories: &disks\n- /nowhere\n",
            "data_file_directories:\n- >-\n  /nowhere\n",
            "data_file_directories:\n- '/nowhere #1'\n",
            "data_file_directories: ['/nowhere,/1']\n",
            "data_file_directories: [/nowhere,\n",
            "data_file_directories: [./nowhere]\n",
            "  data_file_directories: [/nowhere]\n",
            "{\"data_file_directories\": [\"/nowhere\"]}\n",
            "commitlog_directory: *log\n",
        ] {
            assert_eq!(has_data(yaml), None, "{yaml}");
        }
        assert_eq!(has_data("num_tokens: 4\n"), Some(false));
        create(&root.join("conf/jvm-server.options"), "-Dcassandra.storagedir=/nowhere\n");
        assert_eq!(has_data("num_tokens: 4\n"), None);
    }

    #[test]
    fn notices_one_missing_directory_of_several() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path();
        create(&root.join("a/nb-1-big-Data.db"), "");
        create(&root.join("log/CommitLog-7-1.log"), "");
        let lacks = |yaml: &str| {
            let yaml = yaml.replace("ROOT", root.to_str().unwrap());
            parse_machine(&run(root, "machine", &yaml)).unwrap().lacks_a_directory
        };
        assert!(!lacks("data_file_directories: [ROOT/a]\ncommitlog_directory: ROOT/log\n"));
        assert!(lacks("data_file_directories: [ROOT/a, ROOT/conf]\n"));
        assert!(lacks("data_file_directories: [ROOT/a]\ncommitlog_directory: ROOT/a\n"));
    }

    #[test]
    fn reports_the_disk_of_a_linked_table() {
        let directory = tempfile::tempdir().unwrap();
        let (root, data) = (directory.path(), directory.path().join("data"));
        fs::create_dir_all(data.join("shop")).unwrap();
        std::os::unix::fs::symlink("/dev", data.join(format!("shop/a-{:032}", 1))).unwrap();
        let output =
            run(root, "machine", &format!("data_file_directories: [{}]\n", data.display()));
        assert_eq!(output.matches("fact disk ").count(), 2, "{output}");
    }

    #[test]
    fn full_disk_is_reported_beside_a_smaller_one() {
        let output = "fact disk 7000 8000\nfact disk 10000 2000000\nfact end";
        assert_eq!(parse_machine(output).unwrap().disk.unwrap().total_kib, 2_000_000);
    }

    #[test]
    fn empty_default_directory_proves_nothing_without_a_configuration() {
        let home = tempfile::tempdir().unwrap();
        for conf in ["", "/nowhere"] {
            let script = format!("{INSTALLATION_FUNCTIONS} conf={conf} home=$1; has_data");
            let output = Command::new("sh").args(["-c", &script, "sh"]).arg(home.path()).output();
            let output = output.unwrap();
            assert!(output.status.success() && output.stdout.trim_ascii().is_empty(), "{output:?}");
        }
    }

    #[test]
    fn hidden_process_list_proves_nothing() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path();
        let has_process = || parse_machine(&run(root, "machine", "")).unwrap().has_process;
        assert_eq!(has_process(), None);
        create(&root.join("1/cmdline"), "init\0");
        assert_eq!(has_process(), Some(false));
        create(&root.join("7/cmdline"), "java\0org.apache.cassandra.service.CassandraDaemon\0");
        assert_eq!(has_process(), Some(true));
    }

    #[test]
    fn reads_seeds_without_ports_and_quotes() {
        let directory = tempfile::tempdir().unwrap();
        let read = |provider: &str, line: &str| {
            let yaml = format!("seed_provider:\n  - class_name: {provider}\n{line}\r\n");
            let seeds = parse_seeds(&run(directory.path(), "seeds", &yaml))?;
            Ok::<_, String>(Vec::from_iter(seeds.into_iter().flat_map(|seed| seed.addresses)))
        };
        let line =
            "#   - seeds: x\n    - seeds: \"192.0.2.1:7000, [2001:db8:0::1]:7000,::2\" # a, b";
        assert_eq!(read("SimpleSeedProvider", line).unwrap(), ["192.0.2.1", "2001:db8::1", "::2"]);
        assert!(read("K8SeedProvider", line).unwrap_err().contains("not SimpleSeedProvider"));
        assert!(read("SimpleSeedProvider", "").unwrap_err().contains("cannot find"));
    }
}
