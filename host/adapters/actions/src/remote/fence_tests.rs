//! What keeps a job away from a node where another is at work, under every shell that is installed.
use super::{
    lease::{job, lines, place, shared},
    *,
};
use crate::remote::{leave, running, shared::tenant};
use quorate_ports::{Fence, Nonce};

/// An action of a job's run on a node.
fn of(node: &Node, n: u64, seq: u32, text: &str) -> Action {
    let fence = Fence {
        place: shared(node),
        node: "3a1c".into(),
        tenant: job(n),
        gone: Vec::new(),
        first: seq == 1,
    };
    let mut action = Action { fence: Some(fence), ..sh(text) };
    action.id.job = JobId(format!("job{n}"));
    (action.id.nonce, action.id.seq) = (Some(Nonce(n)), seq);
    action
}

fn entries(node: &Node) -> usize {
    fs::read_dir(place(node)).unwrap().count()
}

/// The jobs of the processes that a later job finds on the node.
fn at_work(node: &Node) -> Vec<Nonce> {
    let lines = lines(node, running(&shared(node), "3a1c").unwrap());
    let entries = lines.iter().filter_map(|line| line.strip_prefix("running "));
    entries.map(|entry| tenant(entry).unwrap().nonce).collect()
}

/// Who is at work there, where that refuses the action.
fn refused(finished: &Finished) -> Option<Nonce> {
    let Some(Frame::Unstarted(why)) = &finished.last else { return None };
    Some(tenant(why.split_once("fenced ")?.1)?.nonce)
}

#[test]
fn a_node_is_fenced_from_the_first_action_until_it_is_left() {
    for node in nodes() {
        let run = |action: &Action| node.deliver(action, Offsets::default()).finish();
        let first = of(&node, 1, 1, "echo one");
        assert_eq!(run(&first).code(), 0, "{}", node.shell);
        let other = of(&node, 2, 1, "touch ran");
        assert_eq!(refused(&run(&other)), Some(Nonce(1)), "{}", node.shell);
        assert!(!node.path("ran").exists(), "{}", node.shell);
        // Another of the node's jobs, on another node of the same machine.
        let mut beside = of(&node, 2, 1, "true");
        beside.id.stage = "beside".into();
        beside.fence.as_mut().unwrap().node = "77".into();
        assert_eq!(run(&beside).code(), 0, "{}", node.shell);
        // What has been begun isn't refused: its node may be stopped.
        assert_eq!(run(&of(&node, 2, 2, "true")).code(), 0, "{}", node.shell);
        wait_for("the end of the supervisors", || at_work(&node).is_empty());
        for n in [1, 2] {
            let fence = of(&node, n, 1, "").fence.unwrap();
            assert_eq!(lines(&node, leave(&fence).unwrap()), ["looked"]);
        }
        assert_eq!(entries(&node), 2, "{}: those of the other node", node.shell);
        let again = of(&node, 3, 1, "touch ran");
        assert_eq!(run(&again).code(), 0, "{}", node.shell);
        assert!(node.path("ran").exists(), "{}", node.shell);
    }
}

#[test]
fn a_fence_counts_as_long_as_its_action_runs_and_no_longer_than_its_time() {
    for node in nodes() {
        let mut slow = of(&node, 1, 1, "until test -e go; do sleep 0.05; done");
        let attached = node.deliver(&slow, Offsets::default());
        wait_for("a claim", || node.directory(&slow).join("run").exists());
        // As if ten minutes had passed.
        let mut all = fs::read_dir(place(&node)).unwrap().map(|entry| entry.unwrap().path());
        // The program's own entry has no time.
        let entry = all.find(|path| !path.to_str().unwrap().contains(",0,")).unwrap();
        let name = entry.file_name().unwrap().to_str().unwrap().to_owned();
        let mut fields: Vec<&str> = name.split(',').collect();
        fields[4] = "1";
        fs::rename(&entry, entry.with_file_name(fields.join(","))).unwrap();
        let other = of(&node, 2, 1, "true");
        let finished = node.deliver(&other, Offsets::default()).finish();
        assert_eq!(refused(&finished), Some(Nonce(1)), "{}: {finished:?}", node.shell);
        fs::write(node.path("go"), "").unwrap();
        assert_eq!(attached.finish().code(), 0);
        slow.id.seq = 9;
        wait_for("the end of a supervisor", || {
            let mut again = of(&node, 2, 1, "true");
            again.id.attempt = slow.id.seq;
            slow.id.seq += 1;
            refused(&node.deliver(&again, Offsets::default()).finish()).is_none()
        });
    }
}

#[test]
fn a_place_that_cannot_be_used_refuses_what_begins_and_nothing_that_has_begun() {
    for node in nodes() {
        let shared = node.path("shared");
        fs::create_dir(&shared).unwrap();
        fs::set_permissions(&shared, fs::Permissions::from_mode(0o755)).unwrap();
        assert_eq!(node.deliver(&of(&node, 1, 1, "true"), Offsets::default()).finish().code(), 0);
        let place = place(&node);
        fs::remove_dir_all(&place).unwrap();
        symlink("/", &place).unwrap();
        let finished = node.deliver(&of(&node, 2, 1, "true"), Offsets::default()).finish();
        let Some(Frame::Unstarted(why)) = &finished.last else { panic!("{finished:?}") };
        assert!(why.contains("is a link") && why.contains("--lease-dir"), "{why}");
        assert_eq!(node.deliver(&of(&node, 2, 2, "true"), Offsets::default()).finish().code(), 0);
    }
}

#[test]
fn what_jobs_left_that_nobody_runs_is_passed_over_once_nothing_of_them_runs() {
    for node in nodes() {
        for n in [1, 2] {
            let mut left = of(&node, n, 2, "true");
            left.fence.as_mut().unwrap().first = false;
            assert_eq!(node.deliver(&left, Offsets::default()).finish().code(), 0);
        }
        let mut next = of(&node, 3, 1, "true");
        let gone = |action: &mut Action, gone: &[u64]| {
            action.id.attempt += 1;
            action.fence.as_mut().unwrap().gone = gone.iter().copied().map(Nonce).collect();
        };
        gone(&mut next, &[2]);
        let finished = node.deliver(&next, Offsets::default()).finish();
        assert_eq!(refused(&finished), Some(Nonce(1)), "{}", node.shell);
        gone(&mut next, &[2, 1]);
        assert_eq!(node.deliver(&next, Offsets::default()).finish().code(), 0, "{}", node.shell);
    }
}

#[test]
fn many_actions_leave_few_entries() {
    for node in nodes() {
        for seq in 1..=40 {
            let finished = node.deliver(&of(&node, 1, seq, "true"), Offsets::default()).finish();
            assert_eq!(finished.code(), 0, "{}", node.shell);
        }
        assert!(entries(&node) <= 17, "{}: {}", node.shell, entries(&node));
    }
}

/// After `skip` the job leaves the node, and a lost action has no supervisor.
#[test]
fn running_action_is_listed_until_its_program_ends() {
    for node in nodes() {
        let slow = of(&node, 1, 1, "until test -e go; do sleep 0.05; done");
        let attached = node.deliver(&slow, Offsets::default());
        wait_for("supervisor and program", || at_work(&node) == [Nonce(1); 2]);
        assert_eq!(lines(&node, leave(slow.fence.as_ref().unwrap()).unwrap()), ["looked"]);
        assert_eq!(at_work(&node), [Nonce(1); 2], "{}", node.shell);
        let pids = fs::read_to_string(node.directory(&slow).join("pid")).unwrap();
        let kill = format!("kill -KILL {}", pids.split(' ').next().unwrap());
        assert!(std::process::Command::new("sh").args(["-c", &kill]).status().unwrap().success());
        wait_for("the program alone", || at_work(&node) == [Nonce(1)]);
        fs::write(node.path("go"), "").unwrap();
        wait_for("the program's end", || at_work(&node).is_empty());
        drop(attached);
        let next = node.deliver(&of(&node, 2, 1, "true"), Offsets::default()).finish();
        assert_eq!(next.code(), 0, "{}", node.shell);
    }
}
