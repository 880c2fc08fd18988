//! Leases under every shell that is installed, in one directory for all accounts.
use super::*;
use crate::remote::shared::{TERM, holds, tenant};
use crate::remote::{holders, release};
use quorate_ports::{Holder, Lease, Nonce, SharedPlace, Tenant, Victim};
use std::sync::{
    Barrier,
    atomic::{AtomicUsize, Ordering},
};
use std::time::SystemTime;

/// Where the jobs of a node see each other.
pub(super) fn shared(node: &Node) -> SharedPlace {
    let dir = node.path("shared");
    fs::create_dir_all(&dir).unwrap();
    SharedPlace { cluster: "Test Cluster".into(), dir: Some(dir.display().to_string()) }
}

pub(super) fn job(n: u64) -> Tenant {
    let holder = Holder {
        job: JobId(format!("job{n}")),
        owner: "anna".into(),
        host: format!("bastion{n}"),
        command: "restart".into(),
        since: 1_700_000_000,
    };
    Tenant { holder, nonce: Nonce(n), run: 0, robbed: None }
}

fn lease(node: &Node, n: u64) -> Lease {
    Lease { place: shared(node), tenant: job(n), victims: Vec::new(), turn: 0 }
}

fn from(n: u64) -> Vec<Victim> {
    vec![Victim { nonce: Nonce(n), run: 0, is_gone: false }]
}

/// The lines that a script says, in a login shell.
pub(super) fn lines(node: &Node, script: Script) -> Vec<String> {
    let mut child = node.spawn("sh");
    child.stdin.take().unwrap().write_all(&script.text).unwrap();
    let output = child.wait_with_output().unwrap();
    assert_eq!(String::from_utf8_lossy(&output.stderr), "", "{}", node.shell);
    let text = std::str::from_utf8(behind(&script.mark, &output.stdout).unwrap()).unwrap();
    let said = |line: &str| line.strip_prefix(&format!("{} ", script.mark)).unwrap().to_owned();
    text.lines().map(said).collect()
}

/// What a node says to who asks for the lease.
fn asks(node: &Node, lease: &Lease) -> String {
    asks_for(node, lease, TERM)
}

fn asks_for(node: &Node, lease: &Lease, term: u32) -> String {
    let mut lines = lines(node, holds(lease, term, term / 10).unwrap());
    assert_eq!((lines.pop().as_deref(), lines.len()), (Some("looked"), 1), "{lines:?}");
    lines.remove(0)
}

/// The directory that a job made in the shared one.
pub(super) fn place(node: &Node) -> PathBuf {
    let mut found = fs::read_dir(node.path("shared")).unwrap().flatten();
    found.find(|entry| entry.file_name().to_string_lossy().starts_with(".quorate-")).unwrap().path()
}

fn entries(node: &Node) -> usize {
    fs::read_dir(place(node)).unwrap().count()
}

#[test]
fn one_job_has_the_lease_until_it_gives_it_back() {
    for node in nodes() {
        let (one, other) = (lease(&node, 1), lease(&node, 2));
        assert_eq!(asks(&node, &one), "mine 600", "{}", node.shell);
        let mode = fs::metadata(place(&node)).unwrap().permissions().mode();
        assert_eq!(mode & 0o7777, 0o1777, "{}", node.shell);
        for _ in 0..2 {
            let said = asks(&node, &other);
            let by = tenant(said.strip_prefix("held ").unwrap_or_else(|| panic!("{said}")));
            assert_eq!(by, Some(job(1)), "{}", node.shell);
            assert!(asks(&node, &one).starts_with("mine "), "{}", node.shell);
        }
        assert_eq!(entries(&node), 1, "{}: nothing is left of a bid", node.shell);
        let told = lines(&node, holders(&one.place).unwrap());
        let by = told[0].strip_prefix("lease ").and_then(tenant);
        assert_eq!((by, told.len()), (Some(job(1)), 2), "{}", node.shell);
        assert_eq!(lines(&node, release(&one).unwrap()), ["looked"]);
        assert_eq!(entries(&node), 0, "{}", node.shell);
        assert_eq!(asks(&node, &other), "mine 600", "{}", node.shell);
    }
}

#[test]
fn a_lease_that_is_over_goes_to_another_and_is_not_had_any_more() {
    for node in nodes() {
        let (one, other) = (lease(&node, 1), lease(&node, 2));
        assert_eq!(asks_for(&node, &one, 1), "mine 1");
        wait_for("the end of a lease", || asks(&node, &other) == "mine 600");
        assert!(asks(&node, &one).starts_with("held "), "{}", node.shell);
        assert!(asks(&node, &other).starts_with("mine "), "{}", node.shell);
    }
}

#[test]
fn a_renewed_lease_leaves_no_more_than_two_entries() {
    for node in nodes() {
        let one = lease(&node, 1);
        for term in 600..610 {
            // Written anew each time.
            let script = holds(&one, term, 0).unwrap();
            assert_eq!(lines(&node, script), [format!("mine {term}"), "looked".into()]);
            assert!(entries(&node) <= 2, "{}", node.shell);
        }
    }
}

#[test]
fn a_stolen_lease_names_the_thief_and_nobody_else_gets_it() {
    for node in nodes() {
        let (one, third) = (lease(&node, 1), lease(&node, 3));
        let thief = Lease { victims: from(1), ..lease(&node, 2) };
        assert_eq!(asks(&node, &one), "mine 600");
        let of_another = Lease { victims: from(7), ..lease(&node, 2) };
        assert!(asks(&node, &of_another).starts_with("held "), "{}", node.shell);
        assert_eq!(asks(&node, &thief), "mine 600", "{}", node.shell);
        assert!(asks(&node, &third).starts_with("held "), "{}", node.shell);
        let said = asks(&node, &one);
        let thief_told = said.strip_prefix("stolen ").and_then(tenant).unwrap();
        assert_eq!((thief_told.holder, thief_told.nonce), (job(2).holder, Nonce(2)));
        assert!(asks(&node, &thief).starts_with("mine "), "{}", node.shell);
        assert_eq!(entries(&node), 1, "{}: the victim's is gone", node.shell);
    }
}

#[test]
fn a_lease_is_stolen_back_and_no_two_jobs_have_it() {
    for node in nodes() {
        let run = |n: u64, run: u32, victims: Vec<Victim>| {
            let tenant = Tenant { run, ..job(n) };
            Lease { tenant, victims, ..lease(&node, n) }
        };
        let of = |n: u64, run: u32| vec![Victim { nonce: Nonce(n), run, is_gone: false }];
        let says = |lease: &Lease| asks(&node, lease).split(' ').next().unwrap().to_owned();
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
fn who_goes_on_after_its_death_takes_the_lease_anew() {
    for node in nodes() {
        let next = Lease { tenant: Tenant { run: 1, ..job(1) }, ..lease(&node, 1) };
        // Somebody looked while nobody ran the job.
        let mut beside = lease(&node, 2);
        beside.victims = vec![Victim { nonce: Nonce(1), run: 0, is_gone: true }];
        assert_eq!(asks(&node, &lease(&node, 1)), "mine 600");
        assert_eq!(asks(&node, &next), "mine 600", "{}", node.shell);
        assert!(asks(&node, &beside).starts_with("held "), "{}", node.shell);
        // What is late of the run before gives nothing back.
        lines(&node, release(&lease(&node, 1)).unwrap());
        assert!(asks(&node, &beside).starts_with("held "), "{}", node.shell);
    }
}

#[test]
fn a_lease_that_ended_long_ago_is_over_whichever_process_has_its_numbers() {
    let stat = fs::read_to_string("/proc/1/stat").unwrap();
    let began = stat.rsplit(") ").next().unwrap().split(' ').nth(19).unwrap();
    let boot = fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap();
    let boot = boot.split('-').next().unwrap();
    for node in nodes() {
        let one = lease(&node, 1);
        assert_eq!(asks(&node, &one), "mine 600");
        lines(&node, release(&one).unwrap());
        let entry = format!("lease,x,00000000000000ff,{boot},1,1,{began},-,anna,b,restart,1");
        fs::write(place(&node).join(entry), "").unwrap();
        assert_eq!(asks(&node, &one), "mine 600", "{}", node.shell);
    }
}

#[test]
fn who_was_robbed_and_comes_back_for_a_free_lease_is_not_passed_over() {
    for node in nodes() {
        let back = Lease { tenant: Tenant { run: 1, ..job(1) }, ..lease(&node, 1) };
        let thief = Lease { victims: from(1), ..lease(&node, 2) };
        assert_eq!(asks(&node, &lease(&node, 1)), "mine 600");
        assert_eq!(asks_for(&node, &thief, 1), "mine 1", "{}", node.shell);
        // The thief sleeps until its lease is over.
        wait_for("the end of a lease", || asks(&node, &back) == "mine 600");
        assert!(asks(&node, &thief).starts_with("held "), "{}", node.shell);
    }
}

#[test]
fn what_ended_long_before_a_boot_is_passed_over() {
    let uptime = fs::read_to_string("/proc/uptime").unwrap();
    let uptime: u32 = uptime.split('.').next().unwrap().parse().unwrap();
    // As on a machine that began a moment ago: whatever had counted then may count still.
    let term = uptime + 600;
    for node in nodes() {
        let one = lease(&node, 1);
        assert!(asks_for(&node, &one, term).starts_with("mine "), "{}", node.shell);
        lines(&node, release(&one).unwrap());
        let of_before = "lease,x,00000000000000ff,c0ffee00,7,0,0,-,anna,b,restart,1";
        let entry = place(&node).join(of_before);
        fs::write(&entry, "").unwrap();
        assert!(asks_for(&node, &one, term).starts_with("held "), "{}", node.shell);
        let long_ago = SystemTime::now() - Duration::from_secs(u64::from(term) + 120);
        fs::File::options().write(true).open(&entry).unwrap().set_modified(long_ago).unwrap();
        assert!(asks_for(&node, &one, term).starts_with("mine "), "{}", node.shell);
    }
}

#[test]
fn of_many_that_come_at_the_same_time_no_two_have_the_lease() {
    for node in nodes() {
        for _ in 0..8 {
            let (had, start) = (AtomicUsize::new(0), Barrier::new(6));
            thread::scope(|scope| {
                for n in 1..=6 {
                    let (node, had, start) = (&node, &had, &start);
                    scope.spawn(move || {
                        start.wait();
                        let mine = asks(node, &lease(node, n)).starts_with("mine ");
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
fn what_somebody_planted_is_told_or_passed_over_and_never_followed() {
    for node in nodes() {
        let one = lease(&node, 1);
        assert_eq!(asks(&node, &one), "mine 600");
        lines(&node, release(&one).unwrap());
        let place = place(&node);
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
        assert_eq!(asks(&node, &one), "mine 600", "{}", node.shell);
        assert!(!node.path("ran").exists(), "{}", node.shell);
        fs::remove_dir_all(&place).unwrap();
        let elsewhere = node.path("elsewhere");
        fs::create_dir(&elsewhere).unwrap();
        symlink(&elsewhere, &place).unwrap();
        let said = lines(&node, holds(&one, TERM, 60).unwrap());
        assert!(said.len() == 1 && said[0].contains("is a link"), "{}: {said:?}", node.shell);
        assert_eq!(fs::read_dir(&elsewhere).unwrap().count(), 0, "{}", node.shell);
        fs::remove_file(&place).unwrap();
        fs::create_dir(&place).unwrap();
        let said = lines(&node, holds(&one, TERM, 60).unwrap());
        assert!(said.len() == 1 && said[0].contains("chmod 1777"), "{}: {said:?}", node.shell);
        fs::remove_dir(&place).unwrap();
        fs::write(&place, "").unwrap();
        let said = lines(&node, holds(&one, TERM, 60).unwrap());
        assert!(said.len() == 1 && said[0].contains("can't be made"), "{}: {said:?}", node.shell);
    }
}

#[test]
fn two_accounts_see_each_other_and_remove_nothing_of_the_other() {
    // Only root can be somebody else.
    let is_root = String::from_utf8(Command::new("id").arg("-u").output().unwrap().stdout);
    if is_root.unwrap().trim() != "0" || found("setpriv").is_none() {
        eprintln!("not root, or without setpriv: not tried");
        return;
    }
    for node in nodes() {
        fs::set_permissions(node.home.path(), fs::Permissions::from_mode(0o755)).unwrap();
        let dir = shared(&node).dir.unwrap();
        fs::set_permissions(&dir, fs::Permissions::from_mode(0o1777)).unwrap();
        let says = |uid: u32, lease: &Lease, term: u32| {
            let script = holds(lease, term, term / 10).unwrap();
            let id = uid.to_string();
            let mut child = Command::new(found("setpriv").unwrap())
                .args(["--reuid", &id, "--regid", &id, "--clear-groups", "sh", "-c", &node.loader])
                .env_clear()
                .env("PATH", &node.path)
                .current_dir("/")
                .stdin(Stdio::piped())
                .stdout(Stdio::piped())
                .spawn()
                .unwrap();
            child.stdin.take().unwrap().write_all(&script.text).unwrap();
            let output = child.wait_with_output().unwrap();
            let text = String::from_utf8(output.stdout).unwrap();
            let line = text.lines().find(|line| line.starts_with(&format!("{} ", script.mark)));
            line.unwrap_or_else(|| panic!("{text}")).split_once(' ').unwrap().1.to_owned()
        };
        let (one, other) = (lease(&node, 1), lease(&node, 2));
        assert_eq!(says(4001, &one, 1), "mine 1", "{}", node.shell);
        // It is over, lies there still, and is succeeded.
        wait_for("the end of a lease", || says(4002, &other, 600) == "mine 600");
        assert_eq!(entries(&node), 2, "{}", node.shell);
        assert!(says(4001, &one, 600).starts_with("held "), "{}", node.shell);
        let thief = Lease { victims: from(2), ..lease(&node, 3) };
        assert_eq!(says(4001, &thief, 600), "mine 600", "{}", node.shell);
        assert!(says(4002, &other, 600).starts_with("stolen "), "{}", node.shell);
        assert!(says(0, &lease(&node, 4), 600).starts_with("held "), "{}", node.shell);
    }
}
