//! How an action's program is launched, and what prevents that.
use super::*;

#[test]
fn script_runs_by_shebang_interpreter_or_sh() {
    for node in nodes() {
        let mut seq = 0;
        let mut run = |mut action: Action| {
            seq += 1;
            action.id.seq = seq;
            let finished = node.deliver(&action, OutputOffsets::default()).finish();
            wait_for("the script's removal", || {
                !node.remaining_files(&action).iter().any(|name| name.starts_with("script"))
            });
            (finished.text().to_owned(), finished.code())
        };
        assert_eq!(
            run(script("echo plain \"$1\"; exit 4", "", &["a 'b"])),
            ("plain a 'b\n".into(), 4),
            "{}",
            node.shell
        );
        assert_eq!(
            run(script("#!/usr/bin/env cat\nthe text's \\ \"$own\"\n", "", &[])).0,
            "#!/usr/bin/env cat\nthe text's \\ \"$own\"\n"
        );
        assert_eq!(
            run(script("#!/bin/false\nshown\n", "cat", &[])),
            ("#!/bin/false\nshown\n".into(), 0)
        );
        let missing = run(script("x", "no-such-interpreter", &[]));
        assert_eq!(missing.1, 127, "{}", node.shell);
    }
}

#[test]
fn missing_program_exits_with_127() {
    for node in nodes() {
        let finished =
            node.deliver(&action(&["no-such-program"]), OutputOffsets::default()).finish();
        assert_eq!(finished.code(), 127, "{}", node.shell);
        assert!(
            String::from_utf8_lossy(&finished.err).contains("no-such-program"),
            "{}",
            node.shell
        );
    }
}

#[test]
fn unusable_state_directory_refuses_action() {
    for node in nodes() {
        let action = sh("true");
        let bundle = bundle(&action, Duration::from_secs(1)).unwrap();
        for root in ["/proc/none", "/dev/null/x"] {
            let (script, _) =
                start(claim(&action), Some(root), &bundle, OutputOffsets::default(), false)
                    .unwrap();
            let finished = node.run_script(script, b"").finish();
            assert!(
                matches!(&finished.last, Some(Frame::Unstarted(why)) if why.contains(root)),
                "{}: {finished:?}",
                node.shell
            );
        }
        for root in ["~/else where", "else where", node.path("else where").to_str().unwrap()] {
            let (script, _) =
                start(claim(&action), Some(root), &bundle, OutputOffsets::default(), false)
                    .unwrap();
            assert_eq!(node.run_script(script, b"").finish().code(), 0, "{root}");
            assert!(node.path("else where/actions").join(action_dir_name(&action.id)).is_dir());
        }
    }
}

#[test]
fn without_setsid_uses_job_control_or_refuses() {
    // BusyBox brings its own.
    for mut node in nodes().into_iter().filter(|node| node.shell != "busybox") {
        let bin = node.path("few");
        fs::create_dir(&bin).unwrap();
        symlink(fs::read_link(node.path("bin/sh")).unwrap(), bin.join("sh")).unwrap();
        for tool in ["cat", "chmod", "dd", "ls", "mkdir", "mv", "rm", "sleep", "tail", "tr", "wc"] {
            symlink(find_program(tool).unwrap(), bin.join(tool)).unwrap();
        }
        node.path = bin.display().to_string();
        let mut action = sh("echo $$; sleep 100 & wait");
        action.timeout_ms = Some(200);
        let finished = node.deliver(&action, OutputOffsets::default()).finish();
        if node.shell == "bash" {
            assert_eq!(
                finished.last,
                Some(Frame::ProgramEnd(ProgramEnd::Timeout(200))),
                "{finished:?}"
            );
            wait_for("the end of the group", || !is_running(finished.text()));
        } else {
            assert!(
                matches!(&finished.last, Some(Frame::Unstarted(why)) if why.contains("setsid")),
                "{}: {finished:?}",
                node.shell
            );
        }
    }
}
