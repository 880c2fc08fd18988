//! Ownership and permission checks for the directories that hold actions, under every installed
//! shell. Only root can give a file to another user, so some of these tests are skipped for other
//! users.
use super::{
    probe::{request, run_probe, values_of},
    *,
};
use std::os::unix::fs::{DirBuilderExt, chown, lchown};

const OTHER_UID: Option<u32> = Some(65_534);

/// Returns the test nodes if running as root, and none otherwise.
fn nodes_if_root() -> Vec<TestNode> {
    let root = |node: &TestNode| fs::metadata(node.home.path()).unwrap().uid() == 0;
    let nodes: Vec<TestNode> = nodes().into_iter().filter(root).collect();
    if nodes.is_empty() {
        eprintln!("not root: not tried");
    }
    nodes
}

fn mode(path: &Path, mode: u32) {
    fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
}

/// Whatever the umask is here.
fn private_directories(path: &Path) {
    fs::DirBuilder::new().recursive(true).mode(0o700).create(path).unwrap();
}

fn deliver_below(node: &TestNode, root: &Path, action: &Action, again: bool) -> Option<Frame> {
    let bundle = bundle(action, Duration::from_secs(1)).unwrap();
    let (script, _) =
        start(claim(action), root.to_str(), &bundle, OutputOffsets::default(), again).unwrap();
    node.run_script(script, b"").finish().last
}

const ENDED: Option<Frame> = Some(Frame::ProgramEnd(ProgramEnd::Exit(Exit::Code(0))));

#[test]
fn rejects_directory_writable_by_others() {
    for node in nodes() {
        let parent = node.path("shared");
        let root = parent.join("q");
        fs::create_dir(&parent).unwrap();
        let mut seq = 0;
        let mut deliver = || {
            let mut action = sh("echo x >>count");
            // Each is the first of its job.
            seq += 1;
            action.id.nonce = Some(Nonce(seq));
            let bundle = bundle(&action, Duration::from_secs(1)).unwrap();
            let root = root.to_str().unwrap();
            let (script, _) =
                start(claim(&action), Some(root), &bundle, OutputOffsets::default(), false)
                    .unwrap();
            node.run_script(script, b"").finish().last
        };
        let ended = Some(Frame::ProgramEnd(ProgramEnd::Exit(Exit::Code(0))));
        let refused = |last: Option<Frame>, hint: String| {
            assert!(
                matches!(&last, Some(Frame::Unstarted(why)) if why.contains(&hint)),
                "{}: {last:?}",
                node.shell
            );
        };
        mode(&parent, 0o1777);
        assert_eq!(deliver(), ended, "{}", node.shell);
        for open in [0o777, 0o775, 0o757] {
            mode(&parent, open);
            refused(deliver(), format!("chmod go-w {}", parent.display()));
        }
        mode(&parent, 0o755);
        // Here the sticky bit is no help: others could make what isn't there yet.
        for below in [root.clone(), root.join("actions")] {
            for open in [0o1777, 0o720] {
                mode(&below, open);
                let deepest = below.ends_with("actions");
                if deepest || open & 0o1000 == 0 {
                    refused(deliver(), format!("chmod go-w {}", below.display()));
                }
            }
            mode(&below, 0o700);
        }
        assert_eq!(deliver(), ended, "{}", node.shell);
        // A link is followed: what it leads to counts.
        mode(&parent, 0o777);
        let link = node.path("link");
        symlink(&root, &link).unwrap();
        let output = run_probe(&node, "n", link.to_str(), &request(&[], false));
        let why = values_of(&output, "unwritable");
        assert!(why.len() == 1 && why[0].contains("chmod go-w"), "{}: {output:?}", node.shell);
        assert_eq!(fs::read_to_string(node.path("count")).unwrap(), "x\nx\n");
    }
}

#[test]
fn rejects_parent_owned_by_another_user() {
    for node in nodes_if_root() {
        let parent = node.path("theirs");
        fs::create_dir(&parent).unwrap();
        chown(&parent, OTHER_UID, None).unwrap();
        let action = sh("echo x >>count");
        let bundle = bundle(&action, Duration::from_secs(1)).unwrap();
        let root = parent.join("q").display().to_string();
        let (script, _) =
            start(claim(&action), Some(&root), &bundle, OutputOffsets::default(), false).unwrap();
        let last = node.run_script(script, b"").finish().last;
        assert!(
            matches!(&last, Some(Frame::Unstarted(why)) if why.contains("belongs to another user (65534)")),
            "{}: {last:?}",
            node.shell
        );
        assert!(!node.path("count").exists(), "{}", node.shell);
    }
}

#[test]
fn rejects_links_controlled_by_another_user() {
    for node in nodes_if_root() {
        let own = node.path("own");
        let mut action = sh("echo x >>count");
        action.id.nonce = Some(Nonce(7));
        assert_eq!(deliver_below(&node, &own, &action, false), ENDED, "{}", node.shell);

        // A link in a directory of theirs, one of theirs elsewhere, and one of ours that leads over
        // one of theirs.
        let theirs = node.path("theirs");
        private_directories(&theirs);
        symlink(&own, theirs.join("q")).unwrap();
        symlink(&own, node.path("their link")).unwrap();
        symlink("their link", node.path("by way")).unwrap();
        symlink("./theirs/../theirs/q", node.path("by their directory")).unwrap();
        chown(&theirs, OTHER_UID, None).unwrap();
        lchown(node.path("their link"), OTHER_UID, None).unwrap();
        for name in ["theirs/q", "their link", "by way", "by their directory"] {
            let root = node.path(name);
            let output = |last: &Option<Frame>| {
                let (Some(Frame::Fault(why)) | Some(Frame::Unstarted(why))) = last else {
                    panic!("{} by {name}: {last:?}", node.shell);
                };
                assert!(why.contains("belongs to another user (65534)"), "{name}: {why}");
            };
            for again in [false, true] {
                let last = deliver_below(&node, &root, &action, again);
                output(&last);
                assert_eq!(matches!(last, Some(Frame::Fault(_))), again, "{}", node.shell);
            }
            let (root, from) = (root.to_str(), OutputOffsets::default());
            for script in [
                settle(claim(&action), root, from),
                attach(claim(&action), root, from),
                forget(&action.id, root),
                forget_job(&action.id.job, action.id.nonce, root),
            ] {
                let finished = node.run_script(script.unwrap(), b"").finish();
                output(&finished.last);
                assert!(!finished.claimed, "{} by {name}", node.shell);
            }
            let seen = run_probe(&node, "n", root, &request(&[], true));
            let why = values_of(&seen, "unwritable");
            assert!(why.len() == 1 && why[0].contains("(65534)"), "{}: {seen:?}", node.shell);
        }
        assert!(own.join("actions").join(action_dir_name(&action.id)).join("status").exists());
        assert!(!own.join("probes/n").exists() && !own.join("probes/n,nap").exists());
        assert_eq!(fs::read_to_string(node.path("count")).unwrap(), "x\n", "{}", node.shell);
    }
}

#[test]
fn follows_own_links() {
    for node in nodes() {
        let deep = node.path("é -> \u{fc}/b c");
        private_directories(&deep);
        private_directories(&node.path("links"));
        symlink("../é -> \u{fc}", node.path("links/1")).unwrap();
        symlink(node.path("links/1/"), node.path("links/2")).unwrap();
        symlink("links/../links/2/b c", node.path("3 *")).unwrap();
        let root = node.path("3 *");
        let output = run_probe(&node, "n", root.to_str(), &request(&[], false));
        assert_eq!(values_of(&output, "unwritable"), Vec::<&str>::new(), "{}", node.shell);
        assert_eq!(deliver_below(&node, &root, &sh("true"), false), ENDED, "{}", node.shell);
        assert!(deep.join("actions").join(action_dir_name(&sh("").id)).join("status").exists());
        // What is there must be ours, and not lead elsewhere either.
        let mut other = sh("true");
        other.id.job = JobId("j2".into());
        symlink(deep.join("actions/j1"), deep.join("actions/j2")).unwrap();
        let last = deliver_below(&node, &root, &other, false);
        assert!(
            matches!(&last, Some(Frame::Unstarted(why)) if why.contains("/actions/j2 is a symbolic link")),
            "{}: {last:?}",
            node.shell
        );
        symlink("round", node.path("round")).unwrap();
        let output = run_probe(&node, "n", node.path("round").to_str(), &request(&[], false));
        assert_eq!(values_of(&output, "unwritable").len(), 1, "{}: {output:?}", node.shell);
    }
}

#[test]
fn every_delivery_checks_ownership() {
    for node in nodes() {
        let (root, jobs) = (node.path("q"), node.path("q/actions"));
        let mut action = sh("echo x >>count");
        let mut next = |again: bool| {
            action.id.seq += 1;
            deliver_below(&node, &root, &action, again)
        };
        assert_eq!(next(false), ENDED, "{}", node.shell);
        // The job's directory is there, from the action before.
        for again in [false, true] {
            mode(&jobs, 0o770);
            let last = next(again);
            let ((Some(Frame::Unstarted(why)), false) | (Some(Frame::Fault(why)), true)) =
                (&last, again)
            else {
                panic!("{}: {last:?}", node.shell);
            };
            assert!(why.contains("chmod go-w"), "{}: {why}", node.shell);
            mode(&jobs, 0o700);
        }
        assert_eq!(next(false), ENDED, "{}", node.shell);
        assert_eq!(fs::read_to_string(node.path("count")).unwrap(), "x\nx\n");
        assert_eq!(fs::read_dir(jobs.join("j1")).unwrap().count(), 2, "{}", node.shell);
    }
}

#[test]
fn rejects_directories_planted_by_another_user() {
    for node in nodes_if_root() {
        let root = node.path("q");
        let action = sh("echo x >>count");
        let directory = root.join("actions").join(action_dir_name(&action.id));
        // With a claim and an end, as if it had run.
        private_directories(&directory.join("run"));
        fs::write(directory.join("run").join(&action.digest), "").unwrap();
        for (name, text) in [("out", "false\n"), ("err", ""), ("status", "exit 0\n")] {
            fs::write(directory.join(name), text).unwrap();
        }
        for path in [directory.parent().unwrap(), &directory] {
            chown(path, OTHER_UID, None).unwrap();
            let last = deliver_below(&node, &root, &action, false);
            assert!(
                matches!(&last, Some(Frame::Unstarted(why)) if why.contains("(65534)")),
                "{}: {last:?}",
                node.shell
            );
            chown(path, Some(0), None).unwrap();
        }
        assert!(!node.path("count").exists(), "{}", node.shell);
    }
}

#[test]
fn fault_after_claim_is_not_unstarted() {
    // BusyBox has an rm of its own.
    for node in nodes().into_iter().filter(|node| node.shell != "busybox") {
        let action = sh("true");
        node.deliver(&action, OutputOffsets::default()).finish();
        let rm = node.path("bin/rm");
        let _ = fs::remove_file(&rm);
        fs::write(&rm, "#!/bin/sh\necho it stays >&2\nexit 1\n").unwrap();
        mode(&rm, 0o755);
        // As a first delivery, which finds the claim there.
        let bundle = bundle(&action, Duration::from_secs(1)).unwrap();
        let (script, _) =
            start(claim(&action), None, &bundle, OutputOffsets::default(), false).unwrap();
        let finished = node.run_script(script, FORGET_LINE).finish();
        assert!(finished.claimed, "{}: {finished:?}", node.shell);
        assert_eq!(finished.last, Some(Frame::Fault("it stays".into())), "{}", node.shell);
    }
}
