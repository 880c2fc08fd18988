//! Leases under every installed shell, in one directory for all accounts.
use super::*;
use crate::remote::lease_scripts::{ENTRY_TTL_SECS, hold_with_times, parse_entry};
use crate::remote::{holders, release};
use crate::ssh_leases::parse_survey;
use quorate_ports::{
    Lease, LeaseHolder, LeaseIdentity, Nonce, PreemptedHolder, Reservation, SharedDir,
};
use std::sync::{
    Barrier,
    atomic::{AtomicUsize, Ordering},
};
use std::time::SystemTime;

/// Where the jobs of a node see each other.
pub(super) fn lease_location(node: &TestNode) -> SharedDir {
    let dir = node.path("shared");
    fs::create_dir_all(&dir).unwrap();
    SharedDir { cluster: "Test Cluster".into(), dir: Some(dir.display().to_string()) }
}

pub(super) fn job(n: u64) -> LeaseIdentity {
    let holder = LeaseHolder {
        job: JobId(format!("job{n}")),
        owner: "anna".into(),
        host: format!("bastion{n}"),
        command: "restart".into(),
        since: 1_700_000_000,
    };
    LeaseIdentity { holder, nonce: Nonce(n), run: 0, preempted: None, reservation: None }
}

pub(super) fn lease(node: &TestNode, n: u64) -> Lease {
    Lease {
        shared_dir: lease_location(node),
        identity: job(n),
        preempted: Vec::new(),
        release_count: 0,
    }
}

pub(super) fn preempting(n: u64) -> Vec<PreemptedHolder> {
    vec![PreemptedHolder { nonce: Nonce(n), run: 0, is_gone: false, lent: None }]
}

/// Runs a script in a login shell and returns its lines.
pub(super) fn lines(node: &TestNode, script: Script) -> Vec<String> {
    let mut child = node.spawn("sh");
    child.stdin.take().unwrap().write_all(&script.text).unwrap();
    let output = child.wait_with_output().unwrap();
    assert_eq!(String::from_utf8_lossy(&output.stderr), "", "{}", node.shell);
    let text = std::str::from_utf8(after_mark(&script.mark, &output.stdout).unwrap()).unwrap();
    let response = |line: &str| line.strip_prefix(&format!("{} ", script.mark)).unwrap().to_owned();
    text.lines().map(response).collect()
}

/// Returns `true` if [`lines_of_account`] works here. Only root can be somebody else.
pub(super) fn has_other_accounts() -> bool {
    let uid = Command::new("id").arg("-u").output().unwrap().stdout;
    let has_others = uid == b"0\n" && find_program("setpriv").is_some();
    if !has_others {
        eprintln!("not root, or without setpriv: not tried");
    }
    has_others
}

/// Runs a script as another account, and returns its lines.
pub(super) fn lines_of_account(node: &TestNode, uid: u32, script: Script) -> Vec<String> {
    for dir in [node.home.path(), &node.path("shared")] {
        fs::set_permissions(dir, fs::Permissions::from_mode(0o1777)).unwrap();
    }
    let id = uid.to_string();
    let mut child = Command::new(find_program("setpriv").unwrap())
        .args(["--reuid", &id, "--regid", &id, "--clear-groups", "sh", "-c", &node.loader])
        .env_clear()
        .env("PATH", &node.path)
        .env("QUORATE_LEASE_DIR", node.home.path())
        .current_dir("/")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    child.stdin.take().unwrap().write_all(&script.text).unwrap();
    let text = String::from_utf8(child.wait_with_output().unwrap().stdout).unwrap();
    let prefix = format!("{} ", script.mark);
    text.lines().filter_map(|line| line.strip_prefix(&prefix)).map(str::to_owned).collect()
}

/// Returns the node's response to a lease request.
pub(super) fn request_lease(node: &TestNode, lease: &Lease) -> String {
    request_lease_for(node, lease, ENTRY_TTL_SECS)
}

fn request_lease_for(node: &TestNode, lease: &Lease, term: u32) -> String {
    lease_response(node, hold_with_times(lease, term, term / 10).unwrap())
}

fn lease_response(node: &TestNode, script: Script) -> String {
    let mut lines = lines(node, script);
    assert_eq!((lines.pop().as_deref(), lines.len()), (Some("looked"), 1), "{lines:?}");
    lines.remove(0)
}

/// The response has the seconds that are left, and some may have passed while the script ran.
fn is_granted(response: &str, term: u32) -> bool {
    let left = response.strip_prefix("mine ").and_then(|it| it.parse::<i64>().ok());
    left.is_some_and(|left| (0..5).contains(&(i64::from(term) - left)))
}

#[track_caller]
fn assert_granted(node: &TestNode, response: &str, term: u32) {
    assert!(is_granted(response, term), "{}: {response}", node.shell);
}

/// The directory that a job made in the shared one.
pub(super) fn lease_dir(node: &TestNode) -> PathBuf {
    let mut found = fs::read_dir(node.path("shared")).unwrap().flatten();
    found.find(|entry| entry.file_name().to_string_lossy().starts_with(".quorate-")).unwrap().path()
}

fn entries(node: &TestNode) -> usize {
    fs::read_dir(lease_dir(node)).unwrap().count()
}

#[test]
fn maintenance_mark_keeps_any_text_and_takes_no_lease() {
    use crate::remote::{marks, parse_marks};
    use quorate_ports::{MaintenanceMark, MarkEntry};
    let entry = |serial, reason: Option<&str>| MarkEntry {
        host_id: "a-1".into(),
        serial,
        mark: reason.map(|_| MaintenanceMark::new(None, reason, None, "ann@b1", 5)),
    };
    let reason = format!("it's $HOME, a/b * + {} 100%", "диск".repeat(30));
    for node in nodes() {
        let ask = |new: Option<&MarkEntry>| {
            let lines = lines(&node, marks(&lease_location(&node), new).unwrap());
            parse_marks(lines.iter().map(String::as_str))
        };
        assert_eq!(ask(None), []);
        let serial = 1_700_000_000_000;
        for new in [entry(9, Some(&reason)), entry(serial, None), entry(serial + 1, Some(""))] {
            ask(Some(&new));
            assert_eq!(ask(None), [new], "{}", node.shell);
        }
        assert_granted(&node, &request_lease(&node, &lease(&node, 1)), 600);
    }
}

#[test]
fn lease_is_exclusive_until_released() {
    for node in nodes() {
        let (one, other) = (lease(&node, 1), lease(&node, 2));
        assert_granted(&node, &request_lease(&node, &one), 600);
        let mode = fs::metadata(lease_dir(&node)).unwrap().permissions().mode();
        assert_eq!(mode & 0o7777, 0o1777, "{}", node.shell);
        for _ in 0..2 {
            let response = request_lease(&node, &other);
            let by =
                parse_entry(response.strip_prefix("held ").unwrap_or_else(|| panic!("{response}")));
            assert_eq!(by, Some(job(1)), "{}", node.shell);
            assert!(request_lease(&node, &one).starts_with("mine "), "{}", node.shell);
        }
        assert_eq!(entries(&node), 1, "{}: nothing is left of a bid", node.shell);
        let output = lines(&node, holders(&one.shared_dir).unwrap());
        assert_eq!(parse_survey(&output.join("\n")).holders, [job(1)], "{}", node.shell);
        assert_eq!(lines(&node, release(&one).unwrap()), ["looked"]);
        assert_eq!(entries(&node), 0, "{}", node.shell);
        assert_granted(&node, &request_lease(&node, &other), 600);
    }
}

#[test]
fn expired_lease_passes_to_another_job() {
    for node in nodes() {
        let (one, other) = (lease(&node, 1), lease(&node, 2));
        assert_granted(&node, &request_lease_for(&node, &one, 1), 1);
        wait_for("the end of a lease", || is_granted(&request_lease(&node, &other), 600));
        assert!(request_lease(&node, &one).starts_with("held "), "{}", node.shell);
        assert!(request_lease(&node, &other).starts_with("mine "), "{}", node.shell);
    }
}

#[test]
fn renewal_leaves_at_most_two_entries() {
    for node in nodes() {
        let one = lease(&node, 1);
        for term in (600..700).step_by(10) {
            // Written anew each time.
            let script = hold_with_times(&one, term, 0).unwrap();
            assert_granted(&node, &lease_response(&node, script), term);
            assert!(entries(&node) <= 2, "{}", node.shell);
        }
    }
}

#[test]
fn stolen_lease_names_thief_and_stays_exclusive() {
    for node in nodes() {
        let (one, third) = (lease(&node, 1), lease(&node, 3));
        let thief = Lease { preempted: preempting(1), ..lease(&node, 2) };
        assert_granted(&node, &request_lease(&node, &one), 600);
        let of_another = Lease { preempted: preempting(7), ..lease(&node, 2) };
        assert!(request_lease(&node, &of_another).starts_with("held "), "{}", node.shell);
        assert_granted(&node, &request_lease(&node, &thief), 600);
        assert!(request_lease(&node, &third).starts_with("held "), "{}", node.shell);
        let response = request_lease(&node, &one);
        let thief_told = response.strip_prefix("stolen ").and_then(parse_entry).unwrap();
        assert_eq!((thief_told.holder, thief_told.nonce), (job(2).holder, Nonce(2)));
        assert!(request_lease(&node, &thief).starts_with("mine "), "{}", node.shell);
        assert_eq!(entries(&node), 1, "{}: the victim's is gone", node.shell);
    }
}

#[test]
fn lease_stays_exclusive_when_stolen_back() {
    for node in nodes() {
        let run = |n: u64, run: u32, preempted: Vec<PreemptedHolder>| {
            let identity = LeaseIdentity { run, ..job(n) };
            Lease { identity, preempted, ..lease(&node, n) }
        };
        let of = |n: u64, run: u32| {
            vec![PreemptedHolder { nonce: Nonce(n), run, is_gone: false, lent: None }]
        };
        let says =
            |lease: &Lease| request_lease(&node, lease).split(' ').next().unwrap().to_owned();
        assert_eq!(says(&run(1, 0, Vec::new())), "mine", "{}", node.shell);
        assert_eq!(says(&run(2, 0, of(1, 0))), "mine", "{}", node.shell);
        // Each in turn, taken up anew, takes it from the other.
        for (thief, run_of_thief, victim, run_of_victim) in [(1, 1, 2, 0), (2, 1, 1, 1)] {
            let taken = run(thief, run_of_thief, of(victim, run_of_victim));
            assert_eq!(says(&taken), "mine", "{}", node.shell);
            for _ in 0..2 {
                let robbed = run(victim, run_of_victim, of(thief, run_of_thief - 1));
                assert_eq!(says(&robbed), "stolen", "{}", node.shell);
                assert_eq!(says(&taken), "mine", "{}", node.shell);
            }
        }
    }
}

#[test]
fn continued_job_reacquires_its_lease() {
    for node in nodes() {
        let next = Lease { identity: LeaseIdentity { run: 1, ..job(1) }, ..lease(&node, 1) };
        // Somebody looked while nobody ran the job.
        let mut beside = lease(&node, 2);
        beside.preempted =
            vec![PreemptedHolder { nonce: Nonce(1), run: 0, is_gone: true, lent: None }];
        assert_granted(&node, &request_lease(&node, &lease(&node, 1)), 600);
        assert_granted(&node, &request_lease(&node, &next), 600);
        assert!(request_lease(&node, &beside).starts_with("held "), "{}", node.shell);
        // What is late of the run before gives nothing back.
        lines(&node, release(&lease(&node, 1)).unwrap());
        assert!(request_lease(&node, &beside).starts_with("held "), "{}", node.shell);
    }
}

#[test]
fn release_removes_the_lease_of_a_killed_run() {
    for node in nodes() {
        let next = Lease { identity: LeaseIdentity { run: 2, ..job(1) }, ..lease(&node, 1) };
        assert_granted(&node, &request_lease(&node, &lease(&node, 1)), 600);
        lines(&node, release(&next).unwrap());
        assert_granted(&node, &request_lease(&node, &lease(&node, 2)), 600);
    }
}

#[test]
fn expired_lease_stays_expired_despite_pid_reuse() {
    let stat = fs::read_to_string("/proc/1/stat").unwrap();
    let began = stat.rsplit(") ").next().unwrap().split(' ').nth(19).unwrap();
    let boot = fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap();
    let boot = boot.split('-').next().unwrap();
    for node in nodes() {
        let one = lease(&node, 1);
        assert_granted(&node, &request_lease(&node, &one), 600);
        lines(&node, release(&one).unwrap());
        let entry = format!("lease,x,00000000000000ff,{boot},1,1,{began},-,anna,b,restart,1");
        fs::write(lease_dir(&node).join(entry), "").unwrap();
        assert_granted(&node, &request_lease(&node, &one), 600);
    }
}

#[test]
fn preempted_job_can_reacquire_free_lease() {
    for node in nodes() {
        let back = Lease { identity: LeaseIdentity { run: 1, ..job(1) }, ..lease(&node, 1) };
        let thief = Lease { preempted: preempting(1), ..lease(&node, 2) };
        assert_granted(&node, &request_lease(&node, &lease(&node, 1)), 600);
        assert_granted(&node, &request_lease_for(&node, &thief, 1), 1);
        // The thief sleeps until its lease is over.
        wait_for("the end of a lease", || is_granted(&request_lease(&node, &back), 600));
        assert!(request_lease(&node, &thief).starts_with("held "), "{}", node.shell);
    }
}

#[test]
fn ignores_lease_expired_before_boot() {
    let uptime = fs::read_to_string("/proc/uptime").unwrap();
    let uptime: u32 = uptime.split('.').next().unwrap().parse().unwrap();
    // As on a machine that began a moment ago: whatever had counted then may count still.
    let term = uptime + 600;
    for node in nodes() {
        let one = lease(&node, 1);
        assert!(request_lease_for(&node, &one, term).starts_with("mine "), "{}", node.shell);
        lines(&node, release(&one).unwrap());
        let of_before = "lease,x,00000000000000ff,c0ffee00,7,0,0,-,anna,b,restart,1";
        let entry = lease_dir(&node).join(of_before);
        fs::write(&entry, "").unwrap();
        assert!(request_lease_for(&node, &one, term).starts_with("held "), "{}", node.shell);
        let long_ago = SystemTime::now() - Duration::from_secs(u64::from(term) + 120);
        fs::File::options().write(true).open(&entry).unwrap().set_modified(long_ago).unwrap();
        assert!(request_lease_for(&node, &one, term).starts_with("mine "), "{}", node.shell);
    }
}

#[test]
fn concurrent_bids_have_at_most_one_winner() {
    for node in nodes() {
        for _ in 0..8 {
            let (had, start) = (AtomicUsize::new(0), Barrier::new(6));
            thread::scope(|scope| {
                for n in 1..=6 {
                    let (node, had, start) = (&node, &had, &start);
                    scope.spawn(move || {
                        start.wait();
                        let mine = request_lease(node, &lease(node, n)).starts_with("mine ");
                        had.fetch_add(usize::from(mine), Ordering::Relaxed);
                    });
                }
            });
            assert!(had.into_inner() <= 1, "{}", node.shell);
            for n in 1..=6 {
                lines(&node, release(&lease(&node, n)).unwrap());
            }
        }
    }
}

#[test]
fn planted_entries_and_links_are_never_followed() {
    for node in nodes() {
        let one = lease(&node, 1);
        assert_granted(&node, &request_lease(&node, &one), 600);
        lines(&node, release(&one).unwrap());
        let place = lease_dir(&node);
        // A name that says it counts for longer than any, of nobody, or nothing at all.
        let boot = fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap();
        let boot = boot.split('-').next().unwrap();
        let ends = |nonce: &str, ends: &str, pid: &str| {
            format!("lease,x,{nonce},{boot},{ends},{pid},1,-,$(touch ran),`touch ran`,c,1")
        };
        let nonce = "00000000000000ff";
        for name in [
            "lease,*".to_owned(),
            "lease,".to_owned(),
            format!("bid,{}", "x".repeat(200)),
            ends(nonce, "99999999999", "-"),
            ends(nonce, "9999999999999999999999", "-"),
            ends(nonce, "1", ".."),
            ends("$(touch ran)", "1", "-"),
            "lease,a\nb".to_owned(),
        ] {
            symlink("/dev/zero", place.join(name)).unwrap();
        }
        let pipe = Command::new("mkfifo").arg(place.join("lease,a,b,c,d,e,f,g,h,i,j,k")).status();
        assert!(pipe.unwrap().success());
        assert_granted(&node, &request_lease(&node, &one), 600);
        assert!(!node.path("ran").exists(), "{}", node.shell);
        fs::remove_dir_all(&place).unwrap();
        let elsewhere = node.path("elsewhere");
        fs::create_dir(&elsewhere).unwrap();
        symlink(&elsewhere, &place).unwrap();
        let response = lines(&node, hold_with_times(&one, ENTRY_TTL_SECS, 60).unwrap());
        assert!(
            response.len() == 1 && response[0].contains("is a symbolic link"),
            "{}: {response:?}",
            node.shell
        );
        assert_eq!(fs::read_dir(&elsewhere).unwrap().count(), 0, "{}", node.shell);
        fs::remove_file(&place).unwrap();
        fs::create_dir(&place).unwrap();
        let response = lines(&node, hold_with_times(&one, ENTRY_TTL_SECS, 60).unwrap());
        assert!(
            response.len() == 1 && response[0].contains("chmod 1777"),
            "{}: {response:?}",
            node.shell
        );
        fs::remove_dir(&place).unwrap();
        fs::write(&place, "").unwrap();
        let response = lines(&node, hold_with_times(&one, ENTRY_TTL_SECS, 60).unwrap());
        assert!(
            response.len() == 1 && response[0].contains("cannot create"),
            "{}: {response:?}",
            node.shell
        );
    }
}

#[test]
fn accounts_see_but_never_remove_each_others_entries() {
    if !has_other_accounts() {
        return;
    }
    for node in nodes() {
        let says = |uid: u32, lease: &Lease, term: u32| {
            lines_of_account(&node, uid, hold_with_times(lease, term, term / 10).unwrap()).remove(0)
        };
        let (one, other) = (lease(&node, 1), lease(&node, 2));
        assert_granted(&node, &says(4001, &one, 1), 1);
        // It is over, lies there still, and is succeeded.
        wait_for("the end of a lease", || is_granted(&says(4002, &other, 600), 600));
        assert_eq!(entries(&node), 2, "{}", node.shell);
        assert!(says(4001, &one, 600).starts_with("held "), "{}", node.shell);
        let thief = Lease { preempted: preempting(2), ..lease(&node, 3) };
        assert_granted(&node, &says(4001, &thief, 600), 600);
        assert!(says(4002, &other, 600).starts_with("stolen "), "{}", node.shell);
        assert!(says(0, &lease(&node, 4), 600).starts_with("held "), "{}", node.shell);
    }
}

#[test]
fn reserved_lease_goes_to_one_borrower_at_a_time() {
    for node in nodes() {
        let expect = |lease: &Lease, word: &str| {
            let response = request_lease(&node, lease);
            assert!(response.starts_with(word), "{}: {response}", node.shell);
        };
        let reservation = Reservation { incomplete_nodes: ["2001:db8::1".parse().unwrap()].into() };
        let lender = PreemptedHolder { lent: Some(reservation.checksum()), ..preempting(1)[0] };
        let borrower = |n| Lease { preempted: vec![lender], ..lease(&node, n) };
        let mut reserved = lease(&node, 1);
        expect(&reserved, "mine");
        expect(&borrower(2), "held");

        reserved.identity.reservation = Some(reservation);
        (0..2).for_each(|_| expect(&reserved, "mine"));
        let listed = lines(&node, holders(&reserved.shared_dir).unwrap());
        assert!(listed.iter().any(|line| parse_entry(line).as_ref() == Some(&reserved.identity)));
        expect(&lease(&node, 3), "held");
        let outdated = PreemptedHolder { lent: Some(Reservation::default().checksum()), ..lender };
        expect(&Lease { preempted: vec![outdated], ..lease(&node, 3) }, "held");
        expect(&borrower(2), "mine");
        expect(&borrower(3), "held");
        expect(&lease(&node, 1), "held");

        lines(&node, release(&borrower(2)).unwrap());
        let resumed = Lease { release_count: 1, ..lease(&node, 1) };
        expect(&resumed, "mine");
        // A late renewal of the reservation must not end the new lease.
        (0..2).for_each(|_| expect(&reserved, "mine"));
        expect(&borrower(2), "held");

        expect(&Lease { preempted: preempting(1), ..lease(&node, 3) }, "mine");
        expect(&reserved, "stolen");
    }
}
