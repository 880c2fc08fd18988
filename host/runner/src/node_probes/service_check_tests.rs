//! Runs `service.sh` on a made-up machine whose programs answer as the real ones do.
use super::*;
use quorate_ports::Exit;
use quorate_schedule::ServiceIssueKind::{Denied, Missing, Unchecked};
use std::{fs, os::unix::fs::symlink, path::Path, process::Command};
use tempfile::TempDir;

const SYSTEMCTL: &str = r#"
case $* in
*--user*) [ -n "$BUS" ] || { echo 'Failed to connect to bus: No medium found' >&2; exit 1; } ;;
esac
case $* in
*show*' cassandra') printf 'LoadState=loaded\nActiveState=%s\n' "${ACTIVE:-active}" ;;
*show*' masked') printf 'LoadState=masked\nActiveState=active\n' ;;
*show*) printf 'LoadState=not-found\nActiveState=inactive\n' ;;
*) echo "$*" >>"$QUORATE_TEST_PROC/ran"
   [ -n "$UNIT_RULE" ] || { echo 'Failed to start cassandra.service: Access denied' >&2; exit 4; } ;;
esac"#;

/// Allows the commands that match `$ALLOWED`; with `$PASSWORD`, only after a password. With
/// `$REQUIRETTY`, it wants a terminal unless the file `sudoers` exempts the login.
const SUDO: &str = r#"
if [ -n "$REQUIRETTY" ] && ! grep -qsx 'Defaults:ops !requiretty' sudoers; then
  echo 'sudo: sorry, you must have a tty to run sudo' >&2; exit 1
fi
mode=$2
[ "$mode$PASSWORD" != -v1 ] || { echo 'sudo: a password is required' >&2; exit 1; }
[ "$mode" != -v ] || exit 0
shift 3
case $* in $ALLOWED) ;; *) exit 1 ;; esac
[ "$mode" != -ll ] || echo 'Sudoers entry: /etc/sudoers'
program=$1
shift
echo "$(PATH=$PATH:$QUORATE_TEST_PROC/sbin command -v "$program") $*""#;

const RECORDING_STUB: &str = r#"echo "$0 $*" >>"$QUORATE_TEST_PROC/ran""#;

struct FakeMachine(TempDir);

/// A `--service` template, the environment, and the finding that they must give.
type Case<'a> = (&'a str, &'a str, Option<(ServiceIssueKind, &'a str)>);

impl FakeMachine {
    fn with_systemd() -> Self {
        let machine = Self::with_init_scripts();
        fs::create_dir_all(machine.0.path().join("run/systemd/system")).unwrap();
        machine
    }

    fn with_init_scripts() -> Self {
        let machine = Self(tempfile::tempdir().unwrap());
        let id = r#"case $1 in -u) echo "${LOGIN_ID:-1000}" ;; *) echo ops ;; esac"#;
        let init = ". /lib/lsb/init-functions\nstart-stop-daemon -S -c cassandra";
        for (path, text) in [
            ("bin/id", id),
            ("bin/sudo", SUDO),
            ("bin/systemctl", SYSTEMCTL),
            ("bin/pkcheck", r#"[ -n "$POLKIT" ]"#),
            ("bin/wrapper", RECORDING_STUB),
            ("opt/service", RECORDING_STUB),
            ("opt/sudo", RECORDING_STUB),
            ("sbin/service", RECORDING_STUB),
            ("etc/init.d/cassandra", init),
        ] {
            let path = machine.0.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            // Another process writes it: a file that a forked thread holds open cannot be run.
            let write = r#"printf '#!/bin/sh\n%s\n' "$2" >"$1" && chmod +x "$1""#;
            let mut shell = Command::new("sh");
            assert!(
                shell.args(["-c", write, "sh"]).arg(path).arg(text).status().unwrap().success()
            );
        }
        for tool in ["sed", "tr", "grep", "tail"] {
            let real = ["/usr/bin", "/bin"].map(|directory| Path::new(directory).join(tool));
            let real = real.into_iter().find(|path| path.exists()).unwrap();
            symlink(real, machine.0.path().join("bin").join(tool)).unwrap();
        }
        machine
    }

    /// `env` has words `NAME=VALUE`, with `_` for a blank. `SBIN=1` puts `sbin` on the PATH.
    fn check(&self, template: &str, env: &str) -> Vec<ServiceIssue> {
        let root = self.0.path().display();
        let sbin = if env.contains("SBIN=1") { format!(":{root}/sbin") } else { String::new() };
        let env = env.split(' ').filter_map(|pair| pair.split_once('='));
        let output = Command::new("/bin/sh")
            .args(&query(template).unwrap().argv[1..])
            .current_dir(self.0.path())
            .env_clear()
            .envs(env.map(|(name, value)| (name, value.replace('_', " "))))
            .env("PATH", format!("{root}/bin{sbin}"))
            .env("QUORATE_TEST_PROC", self.0.path())
            .output()
            .unwrap();
        assert_eq!(String::from_utf8_lossy(&output.stderr), "", "{template}");
        parse_issues(&QueryOutput {
            exit: Exit::Code(0),
            stdout: output.stdout,
            stderr: Vec::new(),
        })
    }

    fn expect(&self, cases: &[Case<'_>]) {
        for (template, env, expected) in cases {
            let found = self.check(template, env);
            let case = format!("{template} with {env}: {found:?}");
            assert_eq!(found.first().map(|it| it.kind), expected.map(|it| it.0), "{case}");
            assert!(expected.is_none_or(|it| found[0].text.contains(it.1)), "{case}");
        }
    }

    fn recorded_calls(&self) -> String {
        fs::read_to_string(self.0.path().join("ran")).unwrap_or_default()
    }
}

const ROOT: &str = "LOGIN_ID=0 SBIN=1";
const SERVICE: &str = "service cassandra {verb}";
const UNIT: &str = "systemctl {verb} cassandra";

#[test]
fn missing_program_or_unit_is_refused() {
    let machine = FakeMachine::with_systemd();
    machine.expect(&[
        (SERVICE, ROOT, None),
        (UNIT, ROOT, None),
        ("nope {verb} cassandra", ROOT, Some((Missing, "nope isn't in the PATH"))),
        ("./no/such-{verb}", ROOT, Some((Missing, "cannot find the program ./no/such-stop"))),
        ("service casandra {verb}", ROOT, Some((Missing, "no unit casandra"))),
        ("service casandra {verb}", "", Some((Missing, "no unit casandra"))),
        ("systemctl -q {verb} casandra", ROOT, Some((Missing, "no unit casandra"))),
        ("systemctl {verb} masked", ROOT, Some((Missing, "it is masked"))),
        ("systemctl --user {verb} cassandra", "", Some((Missing, "connect to bus"))),
        ("systemctl --user {verb} cassandra", "BUS=1", None),
    ]);
    assert_eq!(machine.recorded_calls(), "");
}

#[test]
fn ordinary_login_needs_polkit_under_systemd() {
    let machine = FakeMachine::with_systemd();
    machine.expect(&[
        (SERVICE, "", Some((Denied, "only in root's"))),
        (UNIT, "POLKIT=1", None),
        (UNIT, "ACTIVE=inactive", Some((Unchecked, "not active"))),
    ]);
    assert_eq!(machine.recorded_calls(), "", "a stopped unit must not be started");
    machine.expect(&[
        (SERVICE, "SBIN=1", Some((Denied, "ops may not stop and start"))),
        (UNIT, "", Some((Denied, "ops may not stop and start"))),
        (UNIT, "UNIT_RULE=1", None),
    ]);
    assert!(!machine.recorded_calls().contains("stop"));
}

#[test]
fn sudo_must_allow_both_verbs_without_password() {
    let template = "sudo -n systemctl {verb} cassandra";
    FakeMachine::with_systemd().expect(&[
        (template, "ALLOWED=systemctl_*_cassandra", None),
        ("sudo service cassandra {verb}", "ALLOWED=service_*", None),
        (template, "ALLOWED=systemctl_stop_*", Some((Denied, "systemctl start cassandra"))),
        (template, "ALLOWED=nodetool", Some((Denied, "systemctl stop cassandra"))),
        (template, "ALLOWED=* PASSWORD=1", Some((Denied, "needs a password"))),
        ("sudo systemctl {verb} casandra", "ALLOWED=*", Some((Missing, "no unit casandra"))),
        ("sudo -i systemctl {verb} cassandra", "", Some((Unchecked, "sudo is given -i"))),
    ]);
}

#[test]
fn requiretty_is_named_with_its_fix() {
    let machine = FakeMachine::with_systemd();
    let check = || machine.check("sudo -n systemctl {verb} cassandra", "ALLOWED=* REQUIRETTY=1");
    let issue = check().remove(0);
    assert_eq!(issue.kind, Denied);
    assert!(issue.text.ends_with("ops needs a terminal (requiretty)"), "{issue:?}");
    let (_, line) = issue.hint.split_once("add the line: ").unwrap();
    fs::write(machine.0.path().join("sudoers"), line).unwrap();
    assert_eq!(check(), []);
}

#[test]
fn init_script_must_exist_and_needs_root() {
    FakeMachine::with_init_scripts().expect(&[
        (SERVICE, ROOT, None),
        (SERVICE, "SBIN=1", Some((Denied, "needs root"))),
        ("./etc/init.d/cassandra {verb}", "", Some((Denied, "needs root"))),
        ("service casandra {verb}", ROOT, Some((Missing, "no service casandra"))),
    ]);
}

#[test]
fn wrappers_are_accepted_and_never_run() {
    let machine = FakeMachine::with_systemd();
    machine.expect(&[
        ("wrapper '$(wrapper)' {verb}", "", Some((Unchecked, "what wrapper does"))),
        ("opt/sudo wrapper {verb}", "", Some((Unchecked, "what sudo does"))),
        ("opt/service other {verb}", "", Some((Unchecked, "what service does"))),
        ("opt/service other {verb}", ROOT, None),
    ]);
    assert_eq!(machine.recorded_calls(), "");
    assert_eq!(query("web"), None);
}
