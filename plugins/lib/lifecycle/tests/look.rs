//! The script that looks at a node, under `sh`, with a directory in place of `/proc`.
#![allow(clippy::unwrap_used)]
use std::{fs, process::Command};

struct Machine(tempfile::TempDir);

impl Machine {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    /// `@` stands for the machine's root in all texts.
    fn rooted(&self, text: &str) -> String {
        text.replace('@', self.0.path().to_str().unwrap())
    }

    fn write(&self, path: &str, text: &str) {
        let path = self.0.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, self.rooted(text)).unwrap();
    }

    fn link(&self, target: &str, name: &str) {
        std::os::unix::fs::symlink(self.0.path().join(target), self.0.path().join(name)).unwrap();
    }

    fn start(&self, pid: u32, home: &str) {
        self.write(&format!("{home}/conf/cassandra.yaml"), "");
        self.write(&format!("{home}/bin/cassandra"), "");
        let words = format!(
            "java\0-Dcassandra.logdir=/log{pid}\0-cp\0@/{home}/bin/../conf:a.jar\0\
             org.apache.cassandra.service.CassandraDaemon\0"
        );
        self.write(&format!("proc/{pid}/cmdline"), &words);
    }

    fn look(&self, words: &[&str]) -> Result<String, String> {
        let mut sh = Command::new("sh");
        sh.args(["-c", ". src/daemon.sh; . src/usual_conf.sh; . src/look.sh", "sh"])
            .args(words.iter().map(|word| self.rooted(word)));
        let path = self.rooted("@/own/bin:") + env!("PATH");
        sh.env_clear().env("PATH", path).env("QUORATE_TEST_PROC", self.rooted("@/proc"));
        let end = sh.output().unwrap();
        let text = |bytes| String::from_utf8(bytes).unwrap().replace(&self.rooted("@"), "@");
        if end.status.success() { Ok(text(end.stdout)) } else { Err(text(end.stderr)) }
    }
}

#[test]
fn the_running_process_tells_its_paths() {
    let machine = Machine::new();
    machine.start(7, "a b");
    machine.write("proc/8/cmdline", "less\0service.CassandraDaemon.txt\0");
    assert_eq!(
        machine.look(&["paths"]).unwrap(),
        "conf @/a b/conf\nyaml @/a b/conf/cassandra.yaml\nhome @/a b\nlog /log7/system.log\n\
         storage @/a b/data\n"
    );
}

#[test]
fn last_property_counts_and_stays_literal() {
    let machine = Machine::new();
    machine.write("conf/cassandra.yaml", "");
    machine.write(
        "proc/7/cmdline",
        "java\0-Dcassandra.logdir=/old\0-Dcassandra.logdir=/a=b *\0-classpath\0@/conf\0\
         org.apache.cassandra.service.CassandraDaemon\0",
    );
    assert!(machine.look(&["paths"]).unwrap().contains("log /a=b */system.log\n"));
}

#[test]
fn directory_beside_nodetool_is_not_guessed() {
    let machine = Machine::new();
    machine.write("own/conf/cassandra.yaml", "");
    machine.write("own/bin/nodetool", "");
    let executable = std::os::unix::fs::PermissionsExt::from_mode(0o755);
    fs::set_permissions(machine.rooted("@/own/bin/nodetool"), executable).unwrap();
    assert!(machine.look(&["paths"]).unwrap_err().contains("set --conf-dir"));
    machine.write("proc/etc/cassandra/cassandra.yaml", "");
    assert!(machine.look(&["paths"]).unwrap().starts_with("conf @/proc/etc/cassandra\n"));
}

#[test]
fn of_two_processes_one_has_to_be_named() {
    let machine = Machine::new();
    machine.start(7, "a");
    machine.start(8, "b");
    assert!(machine.look(&["paths"]).unwrap_err().contains("several Cassandra processes"));
    assert!(machine.look(&["paths", "@/a/conf/"]).unwrap().contains("log /log7/system.log"));
    assert!(
        machine.look(&["paths", "@/c"]).unwrap_err().contains("cannot find @/c/cassandra.yaml")
    );
}

#[test]
fn the_last_error_is_told_without_a_password() {
    let machine = Machine::new();
    machine.write("log", "ERROR one\nERROR keystore_password: hunter2\nINFO no ERROR\n");
    assert_eq!(machine.look(&["last-error", "@/log"]).unwrap(), "ERROR keystore_password ...\n");
    machine.write("log", "ERROR passphrase=hunter2\n");
    assert_eq!(machine.look(&["last-error", "@/log"]).unwrap(), "ERROR passphrase ...\n");
    machine.write("log", "ERROR during startup\nboth keys\n\tat a.b\n");
    assert_eq!(
        machine.look(&["last-error", "@/log"]).unwrap(),
        "ERROR during startup | both keys\n"
    );
}

#[test]
fn a_process_is_missed_only_by_an_account_that_sees_all() {
    let machine = Machine::new();
    machine.write("proc/9/cmdline", "sh\0");
    assert_eq!(machine.look(&["process"]).unwrap(), "maybe\n");
    machine.write("proc/1/cmdline", "init\0");
    assert_eq!(machine.look(&["process"]).unwrap(), "none\n");
    machine.start(7, "a");
    assert_eq!(machine.look(&["process"]).unwrap(), "maybe\n");
}

#[test]
fn configuration_that_no_process_uses_is_refused() {
    let machine = Machine::new();
    machine.write("default.conf/cassandra.yaml", "");
    assert!(machine.look(&["paths", "@/default.conf"]).is_ok(), "nothing runs");
    machine.start(7, "a");
    assert_eq!(
        machine.look(&["paths", "@/default.conf"]).unwrap_err(),
        "no running Cassandra uses the configuration in @/default.conf (from --conf-dir); the running one uses @/a/conf\n"
    );
    assert!(machine.look(&["paths", "@/default.conf", "stopped"]).is_ok());
    // This process may be the node's own.
    machine
        .write("proc/8/cmdline", "java\0-jar\0x\0org.apache.cassandra.service.CassandraDaemon\0");
    assert!(machine.look(&["paths", "@/default.conf"]).is_ok());
}

#[test]
fn configuration_is_recognized_under_any_name() {
    let machine = Machine::new();
    machine.start(7, "a");
    machine.link("a/conf", "etc");
    machine.link("a/bin", "bin");
    for name in ["@/etc", "@//a/./conf//", "@/bin/../conf"] {
        let paths = machine.look(&["paths", name]).unwrap();
        assert!(paths.contains("log /log7/system.log") && !paths.contains("home \n"), "{paths}");
    }
}

#[test]
fn two_names_of_one_configuration_are_one_cassandra() {
    let machine = Machine::new();
    machine.start(7, "a");
    machine.link("a", "current");
    machine.start(8, "current");
    assert!(machine.look(&["paths"]).is_ok());
}

#[test]
fn configuration_in_a_container_is_recognized() {
    let machine = Machine::new();
    machine.start(8, "other");
    machine.write("volume/cassandra.yaml", "");
    machine.write(
        "proc/7/cmdline",
        "java\0-Dcassandra.config=file:///inside/cassandra.yaml\0\
         org.apache.cassandra.service.CassandraDaemon\0",
    );
    let root = "proc/7/root";
    machine.write(&format!("{root}/.dockerenv"), "");
    machine.link("volume", &format!("{root}/inside"));
    assert!(machine.look(&["paths", "@/volume"]).unwrap().contains("yaml @/volume/cassandra.yaml"));
}

#[test]
fn working_directory_is_that_of_the_process() {
    let machine = Machine::new();
    machine.start(7, "a");
    machine.link("a/bin", "proc/7/cwd");
    assert_eq!(machine.look(&["working-directory", "@/a/conf"]).unwrap(), "@/a/bin\n");
    assert_eq!(machine.look(&["working-directory", "@/b/conf"]).unwrap(), "\n");
}

#[test]
fn bundled_scripts_search_the_usual_directories() {
    let machine = Machine::new();
    machine.write("etc/cassandra/cassandra.yaml", "");
    let mut sh = Command::new("sh");
    sh.args(["-euc", ". ./shared/data.sh; look paths"]).current_dir("../../scripts");
    sh.env_clear().env("PATH", env!("PATH")).env("QUORATE_TEST_PROC", machine.rooted("@"));
    let end = sh.output().unwrap();
    assert!(end.stdout.starts_with(machine.rooted("conf @/etc/cassandra\n").as_bytes()), "{end:?}");
}
