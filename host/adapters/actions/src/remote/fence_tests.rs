//! Fences, which keep a job off a node where another job is working. Runs under every installed
//! shell.
use super::{
    lease::{job, lease_dir, lease_location, lines},
    *,
};
use crate::remote::{lease_scripts::parse_entry, leave, running};
use quorate_ports::{Fence, Nonce};

/// An action of a job's run on a node.
fn fenced_action(node: &TestNode, n: u64, seq: u32, text: &str) -> Action {
    let fence = Fence {
        shared_dir: lease_location(node),
        node: "3a1c".into(),
        identity: job(n),
        abandoned_jobs: Vec::new(),
        is_first_action: seq == 1,
    };
    let mut action = Action { fence: Some(fence), ..sh(text) };
    action.id.job = JobId(format!("job{n}"));
    (action.id.nonce, action.id.seq) = (Some(Nonce(n)), seq);
    action
}

fn entries(node: &TestNode) -> usize {
    fs::read_dir(lease_dir(node)).unwrap().count()
}

/// The jobs of the processes that a later job finds on the node.
fn running_jobs(node: &TestNode) -> Vec<Nonce> {
    let lines =
        lines(node, running(&lease_location(node), &["::1".into(), "3a1c".into()]).unwrap());
    let entries = lines.iter().filter_map(|line| line.strip_prefix("running "));
    entries.map(|entry| parse_entry(entry).unwrap().nonce).collect()
}

/// Returns the job whose fence refused the action, if any.
fn refused_by(finished: &AttachmentResult) -> Option<Nonce> {
    let Some(Frame::Unstarted(why)) = &finished.last else { return None };
    Some(parse_entry(why.split_once("fenced ")?.1)?.nonce)
}

#[test]
fn fence_lasts_from_first_action_until_removed() {
    for node in nodes() {
        let run = |action: &Action| node.deliver(action, OutputOffsets::default()).finish();
        let first = fenced_action(&node, 1, 1, "echo one");
        assert_eq!(run(&first).code(), 0, "{}", node.shell);
        let other = fenced_action(&node, 2, 1, "touch ran");
        assert_eq!(refused_by(&run(&other)), Some(Nonce(1)), "{}", node.shell);
        assert!(!node.path("ran").exists(), "{}", node.shell);
        // Another of the node's jobs, on another node of the same machine.
        let mut concurrent = fenced_action(&node, 2, 1, "true");
        concurrent.id.stage = "beside".into();
        concurrent.fence.as_mut().unwrap().node = "77".into();
        assert_eq!(run(&concurrent).code(), 0, "{}", node.shell);
        // A job that has started on a node is not refused there: the node may be stopped.
        assert_eq!(run(&fenced_action(&node, 2, 2, "true")).code(), 0, "{}", node.shell);
        wait_for("the end of the supervisors", || running_jobs(&node).is_empty());
        for n in [1, 2] {
            let fence = fenced_action(&node, n, 1, "").fence.unwrap();
            assert_eq!(lines(&node, leave(&fence).unwrap()), ["looked"]);
        }
        assert_eq!(entries(&node), 2, "{}: those of the other node", node.shell);
        let again = fenced_action(&node, 3, 1, "touch ran");
        assert_eq!(run(&again).code(), 0, "{}", node.shell);
        assert!(node.path("ran").exists(), "{}", node.shell);
    }
}

#[test]
fn expired_fence_holds_while_its_action_runs() {
    for node in nodes() {
        let mut slow = fenced_action(&node, 1, 1, "until test -e go; do sleep 0.05; done");
        let attached = node.deliver(&slow, OutputOffsets::default());
        wait_for("a claim", || node.directory(&slow).join("run").exists());
        // As if ten minutes had passed.
        let mut all = fs::read_dir(lease_dir(&node)).unwrap().map(|entry| entry.unwrap().path());
        // The program's own entry has no time.
        let entry = all.find(|path| !path.to_str().unwrap().contains(",0,")).unwrap();
        let name = entry.file_name().unwrap().to_str().unwrap().to_owned();
        let mut fields: Vec<&str> = name.split(',').collect();
        fields[4] = "1";
        fs::rename(&entry, entry.with_file_name(fields.join(","))).unwrap();
        let other = fenced_action(&node, 2, 1, "true");
        let finished = node.deliver(&other, OutputOffsets::default()).finish();
        assert_eq!(refused_by(&finished), Some(Nonce(1)), "{}: {finished:?}", node.shell);
        fs::write(node.path("go"), "").unwrap();
        assert_eq!(attached.finish().code(), 0);
        slow.id.seq = 9;
        wait_for("the end of a supervisor", || {
            let mut again = fenced_action(&node, 2, 1, "true");
            again.id.attempt = slow.id.seq;
            slow.id.seq += 1;
            refused_by(&node.deliver(&again, OutputOffsets::default()).finish()).is_none()
        });
    }
}

#[test]
fn unusable_lease_dir_refuses_only_first_actions() {
    for node in nodes() {
        let shared = node.path("shared");
        fs::create_dir(&shared).unwrap();
        fs::set_permissions(&shared, fs::Permissions::from_mode(0o755)).unwrap();
        assert_eq!(
            node.deliver(&fenced_action(&node, 1, 1, "true"), OutputOffsets::default())
                .finish()
                .code(),
            0
        );
        let place = lease_dir(&node);
        fs::remove_dir_all(&place).unwrap();
        symlink("/", &place).unwrap();
        let finished =
            node.deliver(&fenced_action(&node, 2, 1, "true"), OutputOffsets::default()).finish();
        let Some(Frame::Unstarted(why)) = &finished.last else { panic!("{finished:?}") };
        assert!(why.contains("is a symbolic link") && why.contains("--lease-dir"), "{why}");
        assert_eq!(
            node.deliver(&fenced_action(&node, 2, 2, "true"), OutputOffsets::default())
                .finish()
                .code(),
            0
        );
    }
}

#[test]
fn fences_of_dead_jobs_are_ignored() {
    for node in nodes() {
        for n in [1, 2] {
            let mut left = fenced_action(&node, n, 2, "true");
            left.fence.as_mut().unwrap().is_first_action = false;
            assert_eq!(node.deliver(&left, OutputOffsets::default()).finish().code(), 0);
        }
        let mut next = fenced_action(&node, 3, 1, "true");
        let gone = |action: &mut Action, gone: &[u64]| {
            action.id.attempt += 1;
            action.fence.as_mut().unwrap().abandoned_jobs =
                gone.iter().copied().map(Nonce).collect();
        };
        gone(&mut next, &[2]);
        let finished = node.deliver(&next, OutputOffsets::default()).finish();
        assert_eq!(refused_by(&finished), Some(Nonce(1)), "{}", node.shell);
        gone(&mut next, &[2, 1]);
        assert_eq!(
            node.deliver(&next, OutputOffsets::default()).finish().code(),
            0,
            "{}",
            node.shell
        );
    }
}

#[test]
fn many_actions_leave_few_entries() {
    for node in nodes() {
        for seq in 1..=40 {
            let finished = node
                .deliver(&fenced_action(&node, 1, seq, "true"), OutputOffsets::default())
                .finish();
            assert_eq!(finished.code(), 0, "{}", node.shell);
        }
        assert!(entries(&node) <= 17, "{}: {}", node.shell, entries(&node));
    }
}

/// After `skip` the job leaves the node, and a lost action has no supervisor.
#[test]
fn running_action_is_listed_until_its_program_ends() {
    for node in nodes() {
        let slow = fenced_action(&node, 1, 1, "until test -e go; do sleep 0.05; done");
        let attached = node.deliver(&slow, OutputOffsets::default());
        wait_for("supervisor and program", || running_jobs(&node) == [Nonce(1); 2]);
        assert_eq!(lines(&node, leave(slow.fence.as_ref().unwrap()).unwrap()), ["looked"]);
        assert_eq!(running_jobs(&node), [Nonce(1); 2], "{}", node.shell);
        let pids = fs::read_to_string(node.directory(&slow).join("pid")).unwrap();
        let kill = format!("kill -KILL {}", pids.split(' ').next().unwrap());
        assert!(std::process::Command::new("sh").args(["-c", &kill]).status().unwrap().success());
        wait_for("the program alone", || running_jobs(&node) == [Nonce(1)]);
        fs::write(node.path("go"), "").unwrap();
        wait_for("the program's end", || running_jobs(&node).is_empty());
        drop(attached);
        let next =
            node.deliver(&fenced_action(&node, 2, 1, "true"), OutputOffsets::default()).finish();
        assert_eq!(next.code(), 0, "{}", node.shell);
    }
}
