//! An action that is settled or forgotten, or whose job is finished, never runs afterwards. Runs
//! under every installed shell.
use super::*;

#[test]
fn forgets_finished_action_on_same_channel() {
    for node in nodes() {
        let action = sh("echo x >>count");
        let again = |line: &[u8]| {
            let script = attach(claim(&action), None, OutputOffsets::default()).unwrap();
            node.run_script(script, line).finish()
        };
        node.deliver(&action, OutputOffsets::default()).finish();
        // An input that ends, or says something else, leaves everything there.
        for line in [&b""[..], b"forge", b"forgetful\n"] {
            assert_eq!(again(line).code(), 0, "{}", node.shell);
            assert_eq!(node.remaining_files(&action), ["err", "out", "pid", "run", "status"]);
        }
        assert_eq!(again(FORGET_LINE).last, Some(Frame::Done), "{}", node.shell);
        assert_eq!(node.remaining_files(&action), ["run"], "{}", node.shell);
        assert!(matches!(again(b"").last, Some(Frame::Lost(_))), "{}", node.shell);
        let delivered = node.deliver(&action, OutputOffsets::default()).finish();
        assert!(matches!(delivered.last, Some(Frame::Lost(_))), "{}", node.shell);
        assert_eq!(fs::read_to_string(node.path("count")).unwrap(), "x\n");
    }
}

#[test]
fn forgotten_action_keeps_claim_and_never_reruns() {
    for node in nodes() {
        let action = sh("echo x >>count");
        node.deliver(&action, OutputOffsets::default()).finish();
        for _ in 0..2 {
            let finished = node.run_script(forget(&action.id, None).unwrap(), b"").finish();
            assert_eq!(finished.last, Some(Frame::Done), "{}", node.shell);
            wait_for("an empty directory", || node.remaining_files(&action) == ["run"]);
        }
        let again = node.deliver(&action, OutputOffsets::default()).finish();
        assert!(matches!(again.last, Some(Frame::Lost(_))), "{}: {again:?}", node.shell);
        assert_eq!(fs::read_to_string(node.path("count")).unwrap(), "x\n");

        let mut other = sh("while [ ! -f go ]; do sleep 0.02; done");
        other.id.seq = 9;
        let mut attached = node.deliver(&other, OutputOffsets::default());
        while attached.next() != Some(Frame::Claimed) {}
        let refused = node.run_script(forget(&other.id, None).unwrap(), b"").finish();
        assert!(
            matches!(&refused.last, Some(Frame::Fault(why)) if why.contains("still running")),
            "{}: {refused:?}",
            node.shell
        );
        fs::write(node.path("go"), "").unwrap();
        assert_eq!(attached.finish().code(), 0);
    }
}

#[test]
fn redelivery_after_reboot_never_runs() {
    for node in nodes() {
        let action = sh("echo x >>count");
        let made = bundle(&action, Duration::from_millis(500)).unwrap();
        let earlier = BootId("another".into());
        let then = ClaimRef { boot: &earlier, ..claim(&action) };
        // Its home may have been in memory: there is no claim, whether it ran or not.
        let (script, _) = start(then, None, &made, OutputOffsets::default(), true).unwrap();
        let last = node.run_script(script, b"").finish().last;
        assert!(
            matches!(&last, Some(Frame::Lost(why)) if why.contains("has rebooted")),
            "{}: {last:?}",
            node.shell
        );
        assert!(!node.path("count").exists(), "{}", node.shell);
    }
}

#[test]
fn forgetting_unclaimed_action_blocks_late_delivery() {
    for node in nodes() {
        let action = sh("echo x >>count");
        for _ in 0..2 {
            let finished = node.run_script(forget(&action.id, None).unwrap(), b"").finish();
            assert_eq!(finished.last, Some(Frame::Done), "{}", node.shell);
            assert_eq!(node.remaining_files(&action), ["run"], "{}", node.shell);
        }
        // As a wrapper that was stuck in an old connection does.
        let late = node.deliver(&action, OutputOffsets::default()).finish();
        assert!(matches!(late.last, Some(Frame::Unstarted(_))), "{}: {late:?}", node.shell);
        assert!(!late.claimed && !node.path("count").exists(), "{}", node.shell);
    }
}

#[test]
fn settling_takes_the_claim_or_attaches() {
    for node in nodes() {
        let action = sh("echo x >>count; exit 4");
        let ask = |action: &Action| {
            node.run_script(settle(claim(action), None, OutputOffsets::default()).unwrap(), b"")
                .finish()
        };
        for _ in 0..2 {
            let asked = ask(&action);
            assert!(matches!(asked.last, Some(Frame::Unstarted(_))), "{}: {asked:?}", node.shell);
        }
        let late = node.deliver(&action, OutputOffsets::default()).finish();
        assert!(matches!(late.last, Some(Frame::Unstarted(_))), "{}: {late:?}", node.shell);
        assert!(!node.path("count").exists(), "{}", node.shell);

        let mut begun = action;
        begun.id.seq = 2;
        node.deliver(&begun, OutputOffsets::default()).finish();
        assert_eq!(ask(&begun).code(), 4, "{}", node.shell);
        let other = Action { digest: "cd34".into(), ..begun };
        let asked = ask(&other);
        assert_eq!(asked.last, Some(Frame::Foreign("ab12".into())), "{}", node.shell);
        let attached = node.attach(&other, OutputOffsets::default()).finish();
        assert_eq!(attached.last, Some(Frame::Foreign("ab12".into())), "{}", node.shell);
        assert!(!attached.claimed && attached.out.is_empty());
        assert_eq!(fs::read_to_string(node.path("count")).unwrap(), "x\n");
    }
}

#[test]
fn removed_job_leaves_marker_and_starts_nothing() {
    for node in nodes() {
        let mut action = sh("echo x >>count; while [ ! -f go ]; do sleep 0.02; done");
        action.id.nonce = Some(Nonce(7));
        let job = node.directory(&action).parent().unwrap().to_owned();
        let over = || {
            let script = forget_job(&action.id.job, action.id.nonce, None).unwrap();
            node.run_script(script, b"").finish().last
        };
        let left = || -> Vec<_> {
            fs::read_dir(&job).unwrap().map(|entry| entry.unwrap().file_name()).collect()
        };
        let mut attached = node.deliver(&action, OutputOffsets::default());
        while attached.next() != Some(Frame::Claimed) {}
        let refused = over();
        assert!(
            matches!(&refused, Some(Frame::Fault(why)) if why.contains("still running")),
            "{}: {refused:?}",
            node.shell
        );
        fs::write(node.path("go"), "").unwrap();
        assert_eq!(attached.finish().code(), 0, "{}", node.shell);
        for _ in 0..2 {
            assert_eq!(over(), Some(Frame::Done), "{}", node.shell);
            assert_eq!(left(), ["over"], "{}", node.shell);
        }
        for (seq, again) in [(1, true), (2, false), (2, true)] {
            let mut late = action.clone();
            late.id.seq = seq;
            let made = bundle(&late, Duration::from_millis(500)).unwrap();
            let (script, _) =
                start(claim(&late), None, &made, OutputOffsets::default(), again).unwrap();
            let last = node.run_script(script, b"").finish().last;
            // Of the first delivery it is certain that nothing came of it.
            let (Some(Frame::Lost(why) | Frame::Unstarted(why)), true) =
                (&last, matches!(last, Some(Frame::Lost(_))) == again)
            else {
                panic!("{}, delivered again: {again}: {last:?}", node.shell);
            };
            assert!(why.contains("has finished"), "{}: {why}", node.shell);
        }
        // This one ran, and nobody can see that any more.
        let settled = settle(claim(&action), None, OutputOffsets::default()).unwrap();
        let settled = node.run_script(settled, b"").finish().last;
        assert!(
            matches!(&settled, Some(Frame::Lost(why)) if why.contains("has finished")),
            "{}: {settled:?}",
            node.shell
        );
        let forgotten = node.run_script(forget(&action.id, None).unwrap(), b"").finish();
        assert_eq!(forgotten.last, Some(Frame::Done), "{}", node.shell);
        assert_eq!(left(), ["over"], "{}: litter", node.shell);
        assert_eq!(fs::read_to_string(node.path("count")).unwrap(), "x\n");
    }
}

#[test]
fn supervisor_checks_job_marker_after_claiming() {
    for node in nodes() {
        let action = sh("echo x >>count");
        let made = bundle(&action, Duration::from_secs(1)).unwrap();
        // The job is cleaned up when the supervisor has been started, and before it makes the
        // claim.
        let staging = "stage() {\n";
        let text =
            made.text.unwrap().replace(staging, &format!("{staging}: >\"${{dir%/*}}/over\"\n"));
        let bundle = Bundle { bytes: text.clone().into(), text: Some(text) };
        let (script, _) =
            start(claim(&action), None, &bundle, OutputOffsets::default(), false).unwrap();
        let finished = node.run_script(script, b"").finish();
        assert!(
            matches!(&finished.last, Some(Frame::Unstarted(why)) if why.contains("has finished")),
            "{}: {finished:?}",
            node.shell
        );
        assert!(!node.path("count").exists(), "{}", node.shell);
    }
}

/// A query's shell that was killed, on a node without /dev/shm.
/// As many as no command line takes.
#[test]
fn removes_job_with_ten_thousand_actions() {
    // How many words a program can be given is the kernel's limit, and the same for every shell.
    for node in nodes().into_iter().take(1) {
        let mut action = sh("true");
        action.id.job = JobId("j1".into());
        let job = node.directory(&action).parent().unwrap().to_owned();
        let long = "x".repeat(240);
        for seq in 0..10_000 {
            fs::create_dir_all(job.join(format!("{long}{seq}"))).unwrap();
        }
        let over = forget_job(&action.id.job, None, None).unwrap();
        let finished = node.run_script(over, b"").finish();
        assert_eq!(finished.last, Some(Frame::Done), "{}: {finished:?}", node.shell);
        assert_eq!(fs::read_dir(&job).unwrap().count(), 1, "{}", node.shell);
    }
}

#[test]
fn job_removal_sweeps_only_stale_private_files() {
    for node in nodes() {
        if node.shell == "busybox" {
            symlink(find_program("busybox").unwrap(), node.path("bin/find")).unwrap();
        }
        let private = node.path(".quorate/private");
        for (name, age) in [("quorate-01", 3), ("quorate-02", 0), ("the account's own", 3)] {
            let directory = private.join(name);
            fs::create_dir_all(&directory).unwrap();
            fs::write(directory.join("0"), "s3cret").unwrap();
            let then = std::time::SystemTime::now() - Duration::from_secs(age * 86_400);
            fs::File::open(&directory).unwrap().set_modified(then).unwrap();
        }
        let over = forget_job(&JobId("j1".into()), None, None).unwrap();
        let finished = node.run_script(over, b"").finish();
        assert_eq!(finished.last, Some(Frame::Done), "{}: {finished:?}", node.shell);
        assert!(!private.join("quorate-01").exists(), "{}", node.shell);
        assert!(private.join("quorate-02/0").exists(), "{}", node.shell);
        assert!(private.join("the account's own/0").exists(), "{}", node.shell);
    }
}
