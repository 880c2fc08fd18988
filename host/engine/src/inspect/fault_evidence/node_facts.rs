//! Runs `facts.sh` on a machine, and parses its answer.
use crate::installation::{Installation, NodeShell, RemoteShell, script_query};
use quorate_ports::{LoginTransport, NodeHost, TransportError, TransportErrorKind};
use quorate_schedule::{FreeSpace, LoginResult, MachineFacts, SeedEntry};
use std::{net::IpAddr, time::Duration};

const SCRIPT: &str = concat!(
    include_str!("../../../../../plugins/lib/lifecycle/src/daemon.sh"),
    include_str!("../../installation/has_sstables.sh"),
    include_str!("facts.sh")
);

const PACKAGE_DATA: &str = "/var/lib/cassandra/data";
const TIMEOUT: Duration = Duration::from_secs(30);

/// Reads the machines of one cluster.
#[derive(Clone, Copy)]
pub(super) struct FactReader<'a> {
    pub(super) logins: &'a dyn LoginTransport,
    /// The setting `conf-dir`, or the empty text.
    pub(super) conf_dir: &'a str,
}

impl FactReader<'_> {
    pub(super) async fn machine(self, host: &NodeHost) -> LoginResult {
        match read_machine(&RemoteShell(self.logins, host), self.conf_dir).await {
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
        read_seeds(&RemoteShell(self.logins, host), self.conf_dir).await
    }
}

async fn run_script(shell: &impl NodeShell, words: &[&str]) -> Result<String, TransportError> {
    let answer = shell.query(script_query(SCRIPT, words, TIMEOUT)).await?;
    Ok(String::from_utf8_lossy(&answer.stdout).into_owned())
}

async fn read_machine(shell: &impl NodeShell, conf_dir: &str) -> Result<String, TransportError> {
    let installation = Installation::read(shell, conf_dir).await?;
    let (commit_log, data) = stored_directories(&installation).unwrap_or_default();
    let mut words = match installation.paths.is_none() && conf_dir.is_empty() {
        // Without its configuration the data may be anywhere, so an empty directory proves nothing.
        true => vec!["machine", "", "", PACKAGE_DATA],
        false => vec!["machine", "no", commit_log.as_str()],
    };
    words.extend(data.iter().map(String::as_str));
    run_script(shell, &words).await
}

/// Returns a data directory that is certain to have no SSTable.
///
/// # Errors
/// None was found, but not all could be checked.
pub(crate) async fn empty_data_directory(
    shell: &impl NodeShell,
    conf_dir: &str,
) -> Result<Option<String>, String> {
    let installation = Installation::read(shell, conf_dir).await.map_err(|error| error.message)?;
    let (_, directories) = stored_directories(&installation)
        .ok_or("cannot read the directories from its cassandra.yaml")?;
    let mut result = Ok(None);
    for directory in directories {
        let output = run_script(shell, &["machine", "no", "", &directory]).await;
        match parse_machine(&output.map_err(|error| error.message)?)?.has_data {
            Some(true) => {}
            Some(false) => return Ok(Some(directory)),
            None => result = Err(format!("cannot read {directory}")),
        }
    }
    result
}

/// Returns the commit log's directory, empty unless it is configured, and the data directories.
/// `None` means that one is unknown: a missing disk would then go unnoticed.
fn stored_directories(installation: &Installation) -> Option<(String, Vec<String>)> {
    let directories = installation.directories()?;
    let commit_log = match installation.yaml.as_ref().ok()?.scalar("commitlog_directory").ok()? {
        Some(_) => directories.commitlog().ok()?,
        None => String::new(),
    };
    Some((commit_log, directories.data().ok()?))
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

/// Returns a seed without its port.
fn seed_host(seed: &str) -> String {
    let host = match (seed.strip_prefix('['), seed.split_once(':')) {
        (Some(rest), _) => rest.split(']').next().unwrap_or(rest),
        (None, Some((host, port))) if !port.contains(':') => host,
        (None, _) => seed,
    };
    host.chars().filter(char::is_ascii_graphic).take(255).collect()
}

/// Reads the seeds in a node's cassandra.yaml, and resolves their names on that node.
pub(crate) async fn read_seeds(
    shell: &impl NodeShell,
    conf_dir: &str,
) -> Result<Vec<SeedEntry>, String> {
    let yaml = Installation::read(shell, conf_dir).await.map_err(|error| error.message)?.yaml?;
    let provider = yaml.scalar("seed_provider.class_name").ok().flatten();
    if !provider.is_some_and(|class| class.ends_with("SimpleSeedProvider")) {
        return Err("the seed provider is not SimpleSeedProvider".into());
    }
    let mut hosts = Vec::from_iter(yaml.seeds().unwrap_or_default().into_iter().map(seed_host));
    hosts.retain(|host| !host.is_empty() && !host.starts_with('-'));
    if hosts.is_empty() {
        return Err("cannot find the line `seeds`".into());
    }
    let mut words = vec!["resolve"];
    words.extend(hosts.iter().map(String::as_str).filter(|host| host.parse::<IpAddr>().is_err()));
    let output = match words.len() {
        1 => None,
        _ => Some(run_script(shell, &words).await.map_err(|error| error.message)?),
    };
    let resolved = output.as_deref().map(facts).transpose()?.unwrap_or_default();
    let entry = |host: &String| {
        let own = resolved.iter().filter(|fact| fact.get(1) == Some(&host.as_str()));
        let texts = own.flatten().copied().chain([host.as_str()]);
        let parsed = texts.filter_map(|text| text.parse::<IpAddr>().ok());
        let addresses = parsed.map(|ip| ip.to_canonical().to_string()).collect();
        SeedEntry { host: host.clone(), addresses }
    };
    Ok(hosts.iter().map(entry).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::installation::{
        INSTALLATION_FUNCTIONS,
        tests::{LocalShell, block_on},
    };
    use std::{fs, path::Path, process::Command};

    /// Writes the yaml, and returns its directory.
    fn configure(root: &Path, yaml: &str) -> String {
        create(&root.join("conf/cassandra.yaml"), yaml);
        format!("{}/conf", root.display())
    }

    fn run(root: &Path, yaml: &str) -> String {
        block_on(read_machine(&LocalShell(root), &configure(root, yaml))).unwrap()
    }

    fn check_in_has_data(root: &Path, yaml: &str) -> Option<bool> {
        let script = format!("{INSTALLATION_FUNCTIONS} find_conf \"$1\"; has_data");
        let query = script_query(&script, &[&configure(root, yaml)], TIMEOUT);
        let output = block_on(LocalShell(root).query(query)).unwrap().stdout;
        (!output.trim_ascii().is_empty()).then(|| output.starts_with(b"yes"))
    }

    /// Returns whether the bundled scripts find a table, or `None` if they refuse the file.
    fn scripts_find_table(root: &Path, yaml: &str) -> Option<bool> {
        let scripts = concat!(env!("CARGO_MANIFEST_DIR"), "/../../plugins/scripts");
        let caller = r#"cd "$2"; . ./shared/data.sh; fail() { exit 1; }
            look() { printf 'yaml %s/cassandra.yaml\nstorage %s\n' "$2" "$2"; }
            CONF_DIR=$1; mkdir -p "$1/data"; each_table echo"#;
        let query = script_query(caller, &[&configure(root, yaml), scripts], TIMEOUT);
        let output = block_on(LocalShell(root).query(query)).unwrap();
        (output.exit == quorate_ports::Exit::Code(0)).then_some(!output.stdout.is_empty())
    }

    /// Returns the answer on which the host and the check-in script agree.
    fn agreed_has_data(root: &Path, yaml: &str) -> Option<bool> {
        let has_data = parse_machine(&run(root, yaml)).unwrap().has_data;
        assert_eq!(check_in_has_data(root, yaml), has_data, "{yaml}");
        has_data
    }

    fn create(path: &Path, text: &str) {
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    #[test]
    fn finds_data_in_each_form_of_the_setting() {
        let directory = tempfile::tempdir().unwrap();
        let (root, disk) = (directory.path(), directory.path().join("disk 2"));
        let has_data = |yaml: &str| agreed_has_data(root, yaml);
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
    fn shell_reader_agrees_with_the_parser_or_refuses() {
        let directory = tempfile::tempdir().unwrap();
        let (root, disk) = (directory.path(), directory.path().join("disk 2"));
        create(&disk.join("shop/orders-1/nb-1-big-Data.db"), "");
        for (form, expected) in [
            ("KEY:\n# - /old\n  - DISK # second\nother:\n  - /nowhere\n", Some(true)),
            ("KEY:\r\n- \"DISK\"\r\n", Some(true)),
            ("\"KEY\":\n- DISK\n", Some(true)),
            ("KEY:\n  ['DISK',\n   DISK\n]\n", Some(true)),
            ("KEY: [/nowhere]\nKEY: [DISK]\n", Some(true)),
            ("a: 1\rKEY:\r- DISK\r", Some(true)),
            ("\u{feff}'KEY' : [DISK]\n", Some(true)),
            ("KEY: &disks\n- DISK\n", None),
            ("KEY:\n- >-\n  DISK\n", None),
            ("  KEY: [DISK]\n", None),
            ("{\"KEY\": [\"DISK\"]}\n", None),
        ] {
            let yaml = form.replace("KEY", "data_file_directories");
            let yaml = yaml.replace("DISK", disk.to_str().unwrap());
            assert_eq!(parse_machine(&run(root, &yaml)).unwrap().has_data, Some(true), "{yaml}");
            assert_eq!(check_in_has_data(root, &yaml), expected, "{yaml}");
            assert_eq!(scripts_find_table(root, &yaml), expected, "{yaml}");
        }
    }

    #[test]
    fn unreadable_setting_leaves_the_data_unknown() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path();
        let has_data = |yaml: &str| agreed_has_data(root, yaml);
        create(&root.join("bin/cassandra"), "");
        for yaml in [
            "data_file_directories: &disks\n- /nowhere\n",
            "data_file_directories:\n- >-\n  /nowhere\n",
            "data_file_directories:\n- '/nowhere #1'\n",
            "data_file_directories: ['/nowhere,/1']\n",
            "  data_file_directories: [/nowhere]\n",
            "{\"data_file_directories\": [\"/nowhere\"]}\n",
        ] {
            assert_eq!(check_in_has_data(root, yaml), None, "{yaml}");
            assert_eq!(parse_machine(&run(root, yaml)).unwrap().has_data, Some(false), "{yaml}");
        }
        for value in ["*disks", "[/nowhere,", "[./nowhere]"] {
            assert_eq!(has_data(&format!("data_file_directories: {value}\n")), None, "{value}");
            let output = run(root, &format!("commitlog_directory: {value}\n"));
            assert_eq!(parse_machine(&output).unwrap().has_data, None, "{value}");
        }
        assert_eq!(has_data("num_tokens: 4\n"), Some(false));
        create(&root.join("conf/jvm-server.options"), "-Dcassandra.storagedir=/nowhere\n");
        assert_eq!(has_data("num_tokens: 4\n"), None);
    }

    #[test]
    fn other_installation_says_nothing_about_the_data() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path();
        create(&root.join("environment"), "CASSANDRA_HOME=ROOT/gone");
        assert_eq!(agreed_has_data(root, "num_tokens: 4\n"), None);

        create(&root.join("old/nb-1-big-Data.db"), "");
        for (variables, has_data) in [("", Some(true)), ("CASSANDRA_CONF=ROOT/closed", None)] {
            create(&root.join("environment"), variables);
            let guess = ["machine", "", "", root.to_str().unwrap()];
            let output = block_on(run_script(&LocalShell(root), &guess)).unwrap();
            assert_eq!(parse_machine(&output).unwrap().has_data, has_data);
        }
    }

    #[test]
    fn new_disk_is_empty_despite_lost_and_found() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path();
        create(&root.join("a/nb-1-big-Data.db"), "");
        create(&root.join("b/lost+found/nb-1-big-Data.db"), "");
        let yaml = format!("data_file_directories: [{0}/a, {0}/b]\n", root.display());
        let empty = block_on(empty_data_directory(&LocalShell(root), &configure(root, &yaml)));
        assert_eq!(empty, Ok(Some(format!("{}/b", root.display()))));
    }

    #[test]
    fn unknown_directories_do_not_pass_the_disk_check() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path();
        let conf_dir = configure(root, "data_file_directories: *disks\n");
        let why = block_on(empty_data_directory(&LocalShell(root), &conf_dir)).unwrap_err();
        assert!(why.contains("cassandra.yaml"), "{why}");
    }

    #[test]
    fn notices_one_missing_directory_of_several() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path();
        create(&root.join("a/nb-1-big-Data.db"), "");
        create(&root.join("log/CommitLog-7-1.log"), "");
        let lacks = |yaml: &str| {
            let yaml = yaml.replace("ROOT", root.to_str().unwrap());
            parse_machine(&run(root, &yaml)).unwrap().lacks_a_directory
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
        let output = run(root, &format!("data_file_directories: [{}]\n", data.display()));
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
        let has_process = || parse_machine(&run(root, "")).unwrap().has_process;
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
            let yaml =
                format!("seed_provider:\n  - class_name: {provider}\n    parameters:\n{line}\r\n");
            let root = directory.path();
            let seeds = block_on(read_seeds(&LocalShell(root), &configure(root, &yaml)))?;
            Ok::<_, String>(Vec::from_iter(seeds.into_iter().flat_map(|seed| seed.addresses)))
        };
        let line =
            "#   - seeds: x\n    - seeds: \"192.0.2.1:7000, [2001:db8:0::1]:7000,::2\" # a, b";
        assert_eq!(read("SimpleSeedProvider", line).unwrap(), ["192.0.2.1", "2001:db8::1", "::2"]);
        let named = read("SimpleSeedProvider", "    - {seeds: 'localhost:7000'}").unwrap();
        assert!(named[0].parse::<IpAddr>().unwrap().is_loopback());
        assert!(read("K8SeedProvider", line).unwrap_err().contains("not SimpleSeedProvider"));
        assert!(read("SimpleSeedProvider", "").unwrap_err().contains("cannot find"));
    }
}
