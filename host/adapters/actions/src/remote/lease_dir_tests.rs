//! Jobs that differ in `--lease-dir`, and the ageing of marks and pointers.
use super::lease::{
    has_other_accounts, job, lease, lines, lines_of_account, preempting, request_lease,
};
use super::*;
use crate::ssh_leases::parse_survey;
use quorate_ports::{Lease, LeaseSurvey, MaintenanceMark, MarkEntry, SharedDir};
use std::time::SystemTime;

/// Returns the place for a `--lease-dir` in the node's home, or for the default, which is the home.
fn place(node: &TestNode, name: Option<&str>) -> SharedDir {
    let dir = name.map(|name| node.path(name).display().to_string());
    dir.iter().for_each(|dir| fs::create_dir_all(dir).unwrap());
    SharedDir { cluster: "Test Cluster".into(), dir }
}

/// Returns the cluster's directory in the default place.
fn default_dir(node: &TestNode) -> PathBuf {
    node.path(&format!(".quorate-{}", dir_names::short_digest("Test Cluster")))
}

fn default_files(node: &TestNode) -> Vec<PathBuf> {
    fs::read_dir(default_dir(node)).unwrap().map(|entry| entry.unwrap().path()).collect()
}

fn marked(serial: u64) -> MarkEntry {
    let mark = MaintenanceMark::new(None, Some("fan"), None, "ann", 5);
    MarkEntry { host_id: "a-1".into(), serial, mark: Some(mark) }
}

/// Adds `new`, and returns the newest entry.
fn newest(node: &TestNode, place: &SharedDir, new: Option<&MarkEntry>) -> Option<MarkEntry> {
    parse_marks(lines(node, marks(place, new).unwrap()).iter().map(String::as_str)).pop()
}

fn survey(node: &TestNode, place: &SharedDir) -> LeaseSurvey {
    parse_survey(&lines(node, holders(place).unwrap()).join("\n"))
}

/// Gives the files in the default directory an old time and this mode.
fn age(node: &TestNode, mode: u32) {
    for file in default_files(node) {
        let opened = fs::File::open(file).unwrap();
        opened.set_modified(SystemTime::UNIX_EPOCH).unwrap();
        opened.set_permissions(fs::Permissions::from_mode(mode)).unwrap();
    }
}

/// Returns `true` if the file has a new time, and the bit that systemd-tmpfiles spares.
fn is_renewed(file: &Path) -> bool {
    let metadata = fs::metadata(file).unwrap();
    metadata.mtime() > 0 && metadata.mode() & 0o1000 != 0
}

#[test]
fn lease_is_exclusive_across_directories() {
    for node in nodes() {
        let names = [None, Some("it's 100%2F, *"), Some("disk")];
        let lease_in = |n, name| Lease { shared_dir: place(&node, name), ..lease(&node, n) };
        let expect = |lease: &Lease, word: &str| {
            let response = request_lease(&node, lease);
            assert!(response.starts_with(word), "{}: {response}", node.shell);
        };
        for name in names {
            expect(&lease_in(1, name), "mine");
            for other in names {
                expect(&lease_in(2, other), "held");
                assert_eq!(survey(&node, &place(&node, other)).holders, [job(1)]);
            }
            lines(&node, release(&lease_in(1, name)).unwrap());
        }
        expect(&lease_in(1, Some("disk")), "mine");
        expect(&Lease { preempted: preempting(1), ..lease_in(2, None) }, "mine");
        expect(&lease_in(1, Some("disk")), "stolen");
    }
}

#[test]
fn mark_stays_visible_through_a_move() {
    for node in nodes() {
        let (default, disk) = (place(&node, None), place(&node, Some("disk")));
        newest(&node, &default, Some(&marked(1)));
        assert_eq!(newest(&node, &disk, None), Some(marked(1)), "{}", node.shell);
        // A release that reads no pointer finds the extension in the default directory.
        newest(&node, &disk, Some(&marked(2)));
        let both = [(None, marked(2)), (disk.dir.clone(), marked(2))];
        assert_eq!(survey(&node, &default).marks, both, "{}", node.shell);

        let ended = MarkEntry { mark: None, ..marked(3) };
        newest(&node, &default, Some(&ended));
        fs::remove_dir_all(default_dir(&node)).unwrap();
        assert_eq!(newest(&node, &disk, None), Some(ended), "{}", node.shell);
        // That read has left the pointer again.
        assert_eq!(survey(&node, &default).marks.len(), 1, "{}", node.shell);
        fs::remove_dir_all(node.path("disk")).unwrap();
        assert_eq!(survey(&node, &default), LeaseSurvey::default(), "{}", node.shell);
    }
}

#[test]
fn lease_dir_works_without_the_default_and_warns() {
    for node in nodes() {
        let one = lease(&node, 1);
        fs::write(default_dir(&node), "").unwrap();
        assert!(request_lease(&node, &one).starts_with("mine "), "{}", node.shell);
        let LeaseSurvey { holders, warnings, .. } = survey(&node, &one.shared_dir);
        assert_eq!(holders, [job(1)], "{}", node.shell);
        assert!(warnings[0].starts_with("cannot write to "), "{}: {warnings:?}", node.shell);
    }
}

#[test]
fn every_read_renews_marks_and_pointers() {
    for node in nodes() {
        let default = place(&node, None);
        newest(&node, &default, Some(&marked(1)));
        survey(&node, &place(&node, Some("disk")));
        assert_eq!(default_files(&node).iter().filter(|file| is_renewed(file)).count(), 2);
        for read in [marks(&default, None), holders(&default), running(&default, &[])] {
            age(&node, 0o600);
            lines(&node, read.unwrap());
            assert!(default_files(&node).iter().all(|file| is_renewed(file)), "{}", node.shell);
        }
    }
}

#[test]
fn another_account_renews_marks_and_warns_of_hidden_ones() {
    if !has_other_accounts() {
        return;
    }
    for node in nodes() {
        let (default, shared) = (place(&node, None), place(&node, Some("shared/private")));
        let read =
            || parse_survey(&lines_of_account(&node, 4002, holders(&default).unwrap()).join("\n"));
        lines_of_account(&node, 4001, marks(&default, Some(&marked(10))).unwrap());
        let original = default_files(&node).remove(0);
        age(&node, fs::metadata(&original).unwrap().mode());
        read();
        assert!(is_renewed(&original), "{}", node.shell);

        // The file of an earlier release is private, and the cleanup removes it.
        age(&node, 0o600);
        read();
        fs::remove_file(original).unwrap();
        assert!(is_renewed(&default_files(&node)[0]), "{}", node.shell);
        assert_eq!(read().marks, [(None, marked(10))], "{}", node.shell);

        survey(&node, &shared);
        fs::set_permissions(shared.dir.unwrap(), fs::Permissions::from_mode(0o700)).unwrap();
        assert!(read().warnings[0].contains("private, but this login cannot"), "{}", node.shell);
    }
}
