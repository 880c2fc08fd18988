//! `record.sh` on real directories.
use crate::record::SCRIPT;
use std::process::Command;

/// Marks a node with one SSTable, whose directory is configured through a link.
const SETUP: &str = r#"
HOME=$(mktemp -d) && trap 'rm -rf "$HOME"' EXIT && cd -P "$HOME" && export HOME=$PWD || exit
step() { name=$1; shift; sh -c "$SCRIPT" sh "$name" j n1 "$@" 2>&1 | sed "s|$HOME/||g"; }
rename() { mkdir -p "$1"; mv 'my data'/s* "$1"; }
files() { find ./* ! -type d | sort; }
mkdir -p 'my data/system' 'my data/shop/t' other/ks/t
touch 'my data/shop/t/1-Data.db' other/ks/t/2-Data.db
ln -s 'my data' link
step write "directory $HOME/link" "directory $HOME/absent"
"#;
const UNTOUCHED: &str = "./link\n./other/ks/t/2-Data.db\n";

fn run(lines: &str) -> String {
    let mut command = Command::new("sh");
    command.args(["-c", &format!("{SETUP}{lines}")]).env("SCRIPT", SCRIPT).env("LC_ALL", "C");
    let output = command.output().unwrap();
    assert_eq!(String::from_utf8(output.stderr).unwrap(), "");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn verify_refuses_other_machine_or_data() {
    for (change, expected) in [
        ("rename 'my data.quorate-j-1'", "renamed my data.quorate-j-1"),
        ("rm -r .quorate-delete", "not the machine that the job has checked"),
        ("rename old", "no longer has the data"),
        ("rename 'my data.quorate-j-1'; mkdir link/system", "link has other data"),
    ] {
        let output = run(&format!("{change}; step verify"));
        assert!(output.contains(expected), "{output}");
    }
}

#[test]
fn purge_removes_only_what_the_job_renamed() {
    let purged = |place| run(&format!("rename 'my data{place}'; step purge; step purge; files"));
    for own in [".quorate-j-1", "/quorate-j-12/backups"] {
        assert_eq!(purged(own), UNTOUCHED);
    }
    for other in [".quorate-k-1", ".quorate-j-1.copy", ".quorate-j-1-2"] {
        assert!(purged(other).contains("1-Data.db"), "{other}");
    }
}

#[test]
fn purge_follows_no_link() {
    let output = run("rename old; ln -s other 'my data.quorate-j-1'; step purge; files");
    assert!(output.contains("through a symbolic link") && output.contains("2-Data.db"), "{output}");
    let output = run(r#"ln -s "$HOME/other/ks" link/sales; ln -s "$HOME/other/ks/t" link/shop/u
        rename 'my data.quorate-j-1'; step purge; files"#);
    assert!(output.starts_with("kept my data.quorate-j-1\n"), "{output}");
    assert!(output.contains("2-Data.db") && !output.contains("1-Data.db"), "{output}");
}

#[test]
fn purge_keeps_files_of_other_programs() {
    let output = run("mkdir -p link/srv/www; touch link/srv/www/index link/swapfile
        rename 'my data.quorate-j-1'; step purge; files");
    assert!(output.contains("www/index") && output.contains("swapfile"), "{output}");
}

#[test]
fn restored_data_blocks_purge_and_machine_deletion() {
    assert!(run("step purge").contains("was moved back"));
    assert!(run("step unused").contains("has data again"));
    assert_eq!(run("rename 'my data.quorate-j-1'; step unused"), "");
}

/// Cassandra 4.1 and later have this directory among the tables of `system`.
#[test]
fn purge_removes_paxos_state() {
    let output = run("mkdir link/system/_paxos_repair_state
        touch link/system/_paxos_repair_state/ballot.meta
        rename 'my data.quorate-j-1'; step purge; files");
    assert_eq!(output, UNTOUCHED);
}

#[test]
fn purge_removes_renamed_data_behind_a_link() {
    let output = run("rename 'my data.quorate-j-1'; ln -s ../other/ks link/sales
        cd other/ks; mkdir -p quorate-j-1/backups/sales; mv t quorate-j-1/backups/sales; cd
        step verify | tail -n 1; step purge; files");
    assert_eq!(output, "renamed other/ks/quorate-j-1/backups\n./link\n./my data/sales\n");
}

#[test]
fn check_refuses_a_link_in_system() {
    let output = run(r#"ln -s "$HOME/other/ks/t" link/system; step write "directory $HOME/link""#);
    assert!(output.starts_with("link/system/t is a link or a mount point"), "{output}");
}
