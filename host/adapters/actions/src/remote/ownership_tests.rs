//! Whose the directories must be that hold what runs, under every shell that is installed. Only
//! root can give something away: what isn't root's own is another's for everybody else, so that for
//! others some of these have nothing to try.
use super::{
    probe::{look, of, request},
    *,
};
use std::os::unix::fs::{DirBuilderExt, chown, lchown};

const THEIRS: Option<u32> = Some(65_534);

/// Nodes, where things can be given away.
fn nodes_of_root() -> Vec<Node> {
    let root = |node: &Node| fs::metadata(node.home.path()).unwrap().uid() == 0;
    let nodes: Vec<Node> = nodes().into_iter().filter(root).collect();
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

fn deliver_below(node: &Node, root: &Path, action: &Action, again: bool) -> Option<Frame> {
    let bundle = bundle(action, Duration::from_secs(1)).unwrap();
    let (script, _) =
        start(claim(action), root.to_str(), &bundle, Offsets::default(), again).unwrap();
    node.attached(script, b"").finish().last
}

const ENDED: Option<Frame> = Some(Frame::Ended(Ended::Exit(Exit::Code(0))));

#[test]
fn a_directory_that_others_may_change_is_refused_with_the_cure() {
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
                start(claim(&action), Some(root), &bundle, Offsets::default(), false).unwrap();
            node.attached(script, b"").finish().last
        };
        let ended = Some(Frame::Ended(Ended::Exit(Exit::Code(0))));
        let refused = |last: Option<Frame>, cure: String| {
            assert!(
                matches!(&last, Some(Frame::Unstarted(why)) if why.contains(&cure)),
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
        let told = look(&node, "n", link.to_str(), &request(&[], false));
        let why = of(&told, "unwritable");
        assert!(why.len() == 1 && why[0].contains("chmod go-w"), "{}: {told:?}", node.shell);
        assert_eq!(fs::read_to_string(node.path("count")).unwrap(), "x\nx\n");
    }
}

#[test]
fn a_directory_below_one_of_another_user_is_refused() {
    for node in nodes_of_root() {
        let parent = node.path("theirs");
        fs::create_dir(&parent).unwrap();
        chown(&parent, THEIRS, None).unwrap();
        let action = sh("echo x >>count");
        let bundle = bundle(&action, Duration::from_secs(1)).unwrap();
        let root = parent.join("q").display().to_string();
        let (script, _) =
            start(claim(&action), Some(&root), &bundle, Offsets::default(), false).unwrap();
        let last = node.attached(script, b"").finish().last;
        assert!(
            matches!(&last, Some(Frame::Unstarted(why)) if why.contains("belongs to another user (65534)")),
            "{}: {last:?}",
            node.shell
        );
        assert!(!node.path("count").exists(), "{}", node.shell);
    }
}

#[test]
fn nothing_is_used_through_a_link_that_another_user_can_lead_elsewhere() {
    for node in nodes_of_root() {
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
        chown(&theirs, THEIRS, None).unwrap();
        lchown(node.path("their link"), THEIRS, None).unwrap();
        for name in ["theirs/q", "their link", "by way", "by their directory"] {
            let root = node.path(name);
            let told = |last: &Option<Frame>| {
                let (Some(Frame::Fault(why)) | Some(Frame::Unstarted(why))) = last else {
                    panic!("{} by {name}: {last:?}", node.shell);
                };
                assert!(why.contains("belongs to another user (65534)"), "{name}: {why}");
            };
            for again in [false, true] {
                let last = deliver_below(&node, &root, &action, again);
                told(&last);
                assert_eq!(matches!(last, Some(Frame::Fault(_))), again, "{}", node.shell);
            }
            let (root, from) = (root.to_str(), Offsets::default());
            for script in [
                settle(claim(&action), root, from),
                attach(claim(&action), root, from),
                forget(&action.id, root),
                forget_job(&action.id.job, action.id.nonce, root),
            ] {
                let finished = node.attached(script.unwrap(), b"").finish();
                told(&finished.last);
                assert!(!finished.claimed, "{} by {name}", node.shell);
            }
            let seen = look(&node, "n", root, &request(&[], true));
            let why = of(&seen, "unwritable");
            assert!(why.len() == 1 && why[0].contains("(65534)"), "{}: {seen:?}", node.shell);
        }
        assert!(own.join("actions").join(key(&action.id)).join("status").exists());
        assert!(!own.join("probes/n").exists() && !own.join("probes/n,nap").exists());
        assert_eq!(fs::read_to_string(node.path("count")).unwrap(), "x\n", "{}", node.shell);
    }
}

#[test]
fn links_of_ones_own_are_followed() {
    for node in nodes() {
        let deep = node.path("é -> \u{fc}/b c");
        private_directories(&deep);
        private_directories(&node.path("links"));
        symlink("../é -> \u{fc}", node.path("links/1")).unwrap();
        symlink(node.path("links/1/"), node.path("links/2")).unwrap();
        symlink("links/../links/2/b c", node.path("3 *")).unwrap();
        let root = node.path("3 *");
        let told = look(&node, "n", root.to_str(), &request(&[], false));
        assert_eq!(of(&told, "unwritable"), Vec::<&str>::new(), "{}", node.shell);
        assert_eq!(deliver_below(&node, &root, &sh("true"), false), ENDED, "{}", node.shell);
        assert!(deep.join("actions").join(key(&sh("").id)).join("status").exists());
        // What is there must be ours, and not lead elsewhere either.
        let mut other = sh("true");
        other.id.job = JobId("j2".into());
        symlink(deep.join("actions/j1"), deep.join("actions/j2")).unwrap();
        let last = deliver_below(&node, &root, &other, false);
        assert!(
            matches!(&last, Some(Frame::Unstarted(why)) if why.contains("/actions/j2 is a link")),
            "{}: {last:?}",
            node.shell
        );
        symlink("round", node.path("round")).unwrap();
        let told = look(&node, "n", node.path("round").to_str(), &request(&[], false));
        assert_eq!(of(&told, "unwritable").len(), 1, "{}: {told:?}", node.shell);
    }
}

#[test]
fn every_delivery_looks_whose_the_directory_is() {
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
fn what_others_made_while_the_directory_was_open_to_them_is_refused() {
    for node in nodes_of_root() {
        let root = node.path("q");
        let action = sh("echo x >>count");
        let directory = root.join("actions").join(key(&action.id));
        // With a claim and an end, as if it had run.
        private_directories(&directory.join("run"));
        fs::write(directory.join("run").join(&action.digest), "").unwrap();
        for (name, text) in [("out", "false\n"), ("err", ""), ("status", "exit 0\n")] {
            fs::write(directory.join(name), text).unwrap();
        }
        for path in [directory.parent().unwrap(), &directory] {
            chown(path, THEIRS, None).unwrap();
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
fn a_fault_behind_somebodys_claim_is_not_told_as_unstarted() {
    // BusyBox has an rm of its own.
    for node in nodes().into_iter().filter(|node| node.shell != "busybox") {
        let action = sh("true");
        node.deliver(&action, Offsets::default()).finish();
        let rm = node.path("bin/rm");
        let _ = fs::remove_file(&rm);
        fs::write(&rm, "#!/bin/sh\necho it stays >&2\nexit 1\n").unwrap();
        mode(&rm, 0o755);
        // As a first delivery, which finds the claim there.
        let bundle = bundle(&action, Duration::from_secs(1)).unwrap();
        let (script, _) = start(claim(&action), None, &bundle, Offsets::default(), false).unwrap();
        let finished = node.attached(script, FORGET_LINE).finish();
        assert!(finished.claimed, "{}: {finished:?}", node.shell);
        assert_eq!(finished.last, Some(Frame::Fault("it stays".into())), "{}", node.shell);
    }
}
