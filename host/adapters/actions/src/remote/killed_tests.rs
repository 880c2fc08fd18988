//! Killed connections, killed supervisors and timed-out programs, under every installed shell.
use super::*;

#[test]
fn action_survives_disconnect_and_output_resumes() {
    for node in nodes() {
        let action = sh(
            "n=0; while [ $n -lt 300 ]; do echo line $n; echo err $n >&2; n=$((n+1)); [ $n -ne 150 ] || { touch half; while [ ! -f go ]; do sleep 0.02; done; }; done",
        );
        let (mut from, mut out, mut err) = (OutputOffsets::default(), Vec::new(), Vec::new());
        let mut attached = node.deliver(&action, from);
        wait_for("the half", || node.path("half").exists());
        let mut frames = 0;
        while frames < 2 {
            if let Some(Frame::Data { stream, offset, bytes }) = attached.next() {
                frames += 1;
                match stream {
                    OutputStream::Stdout => {
                        assert_eq!(offset, from.out);
                        from.out += bytes.len() as u64;
                        out.extend_from_slice(&bytes);
                    }
                    OutputStream::Stderr => {
                        from.err += bytes.len() as u64;
                        err.extend_from_slice(&bytes);
                    }
                }
            }
        }
        attached.kill();
        fs::write(node.path("go"), "").unwrap();
        let rest = node.attach(&action, from).finish();
        out.extend_from_slice(&rest.out);
        err.extend_from_slice(&rest.err);
        let lines = |word: &str| (0..300).map(|n| format!("{word} {n}\n")).collect::<String>();
        assert_eq!(String::from_utf8(out).unwrap(), lines("line"), "{}", node.shell);
        assert_eq!(String::from_utf8(err).unwrap(), lines("err"), "{}", node.shell);
        assert_eq!(rest.code(), 0);
    }
}

#[test]
fn action_of_the_released_supervisor_is_followed_and_not_repeated() {
    follow_action_of(include_str!("../../../../../tests/golden/1d9d2f63/supervisor.txt"));
    follow_action_of(include_str!("../../../../../tests/golden/93571e54/supervisor.txt"));
}

/// Starts an action with the shell code of a released supervisor, and follows it with today's.
fn follow_action_of(released: &str) {
    let action = sh("echo x >>count; until [ -f go ]; do sleep 0.02; done; echo ended; exit 3");
    let made = bundle(&action, Duration::from_secs(1)).unwrap().text.unwrap();
    let text = [made.strip_suffix(bundle::SUPERVISE.as_str()).unwrap(), released].concat();
    let (old, from) =
        (Bundle { bytes: text.clone().into(), text: Some(text) }, OutputOffsets::default());
    for node in nodes() {
        let first = node.run_script(start(claim(&action), None, &old, from, false).unwrap().0, b"");
        wait_for("the start", || node.path("count").exists());
        first.kill();
        let mut second = node.run_script(settle(claim(&action), None, from).unwrap(), b"");
        assert_eq!(second.next(), Some(Frame::Claimed), "{}", node.shell);
        fs::write(node.path("go"), "").unwrap();
        for finished in [second.finish(), node.deliver(&action, from).finish()] {
            assert_eq!(finished.code(), 3, "{}", node.shell);
            assert_eq!(finished.text(), "ended\n", "{}", node.shell);
        }
        assert_eq!(fs::read_to_string(node.path("count")).unwrap(), "x\n", "{}", node.shell);
    }
}

#[test]
fn killed_supervisor_means_lost_action() {
    for node in nodes() {
        let mut attached = node.deliver(&sh("echo begun; sleep 100"), OutputOffsets::default());
        let action = sh("");
        while !matches!(attached.next(), Some(Frame::Data { .. })) {}
        let pid = fs::read_to_string(node.directory(&action).join("pid")).unwrap();
        let pid = pid.split(' ').next().unwrap().to_owned();
        let children = fs::read_to_string(format!("/proc/{pid}/task/{pid}/children")).unwrap();
        Command::new("kill").args(["-KILL", &pid]).status().unwrap();
        let finished = attached.finish();
        assert!(
            matches!(&finished.last, Some(Frame::Lost(why)) if why.contains("supervisor")),
            "{}: {finished:?}",
            node.shell
        );
        // A delivery afterwards is told the same, and starts nothing.
        let again = node.deliver(&action, OutputOffsets { out: 6, err: 0 }).finish();
        assert!(matches!(again.last, Some(Frame::Lost(_))), "{}: {again:?}", node.shell);
        // A reset of the node may have left less than what was sent: nobody has emptied it, and
        // nothing is sent twice.
        let less = node.attach(&action, OutputOffsets { out: 60, err: 0 }).finish();
        assert!(matches!(less.last, Some(Frame::Lost(_))), "{}: {less:?}", node.shell);
        assert!(less.out.is_empty(), "{}: {less:?}", node.shell);
        for child in children.split_whitespace() {
            Command::new("kill").args(["-KILL", "--", &format!("-{child}")]).status().unwrap();
        }
    }
}

#[test]
fn timeout_kills_process_group_and_is_reported() {
    for node in nodes() {
        let started = Instant::now();
        // The program and its child ignore SIGTERM.
        let mut action = sh("trap '' TERM; sleep 100 & echo $$ $!; wait; sleep 100");
        action.timeout_ms = Some(300);
        let finished = node.deliver(&action, OutputOffsets::default()).finish();
        assert_eq!(
            finished.last,
            Some(Frame::ProgramEnd(ProgramEnd::Timeout(300))),
            "{}",
            node.shell
        );
        assert!(
            started.elapsed() >= Duration::from_millis(800)
                && started.elapsed() < Duration::from_secs(20)
        );
        for pid in finished.text().split_whitespace() {
            wait_for("the end of the group", || !is_running(pid));
        }

        let mut action = sh("trap 'echo bye; exit 0' TERM; while :; do sleep 0.05; done");
        action.id.seq = 2;
        // Long enough for it to set its trap.
        action.timeout_ms = Some(2000);
        let finished = node.deliver(&action, OutputOffsets::default()).finish();
        assert_eq!(
            finished.last,
            Some(Frame::ProgramEnd(ProgramEnd::Timeout(2000))),
            "{}",
            node.shell
        );
        assert_eq!(finished.text(), "bye\n", "{}", node.shell);
    }
}

#[test]
fn finished_action_leaves_only_its_daemons() {
    for node in nodes() {
        let mut action = sh("sleep 60 >/dev/null 2>&1 & echo $!; exit 7");
        action.timeout_ms = Some(3_600_123);
        let finished = node.deliver(&action, OutputOffsets::default()).finish();
        assert_eq!(finished.code(), 7, "{}", node.shell);
        let daemon = finished.text().trim().to_owned();
        assert!(is_running(&daemon), "{}: a service that an action started was ended", node.shell);
        Command::new("kill").arg(&daemon).status().unwrap();
        // The guard of the limit would sleep for an hour.
        wait_for("the end of the guard", || {
            !processes().iter().any(|line| line.contains("3600.123"))
        });
        wait_for("the supervisor's last words", || {
            node.remaining_files(&action) == ["err", "out", "pid", "run", "status"]
        });
    }
}

#[test]
fn late_timer_does_not_mask_exit_status() {
    for node in nodes() {
        let mut action = sh("exit 5");
        action.timeout_ms = Some(3_600_124);
        let made = bundle(&action, Duration::from_secs(1)).unwrap().text.unwrap();
        // The guard's signal comes when the program was waited for, and before anybody looks.
        let waited = "wait \"$program\"\ncode=$?\n";
        assert_eq!(made.matches(waited).count(), 1);
        let text = made.replace(waited, &format!("{waited}kill -USR1 $$\n"));
        let bundle = Bundle { bytes: text.clone().into(), text: Some(text) };
        let (script, _) =
            start(claim(&action), None, &bundle, OutputOffsets::default(), false).unwrap();
        assert_eq!(node.run_script(script, b"").finish().code(), 5, "{}", node.shell);
    }
}

/// The process limit of the account, or the end of memory: what was delivered stayed there with its
/// secrets.
#[test]
fn unstarted_action_leaves_no_secret() {
    let mut action = sh("echo ran");
    action.env = vec![("TOKEN".into(), "s3cret-in-a-variable".into())];
    // BusyBox brings its own setsid.
    for node in nodes().into_iter().filter(|node| node.shell != "busybox") {
        node.wrap("setsid", "exit 1");
        let finished = node.deliver(&action, OutputOffsets::default()).finish();
        assert!(matches!(finished.last, Some(Frame::Unstarted(_))), "{}: {finished:?}", node.shell);
        let all: Vec<_> = fs::read_dir(node.directory(&action)).unwrap().collect();
        assert_eq!(all.len(), 1, "{}: {all:?}", node.shell);
        assert_eq!(node.remaining_files(&action), ["run"], "{}", node.shell);
        // Nothing is started of it any more.
        fs::remove_file(node.path("bin/setsid")).unwrap();
        let again = node.deliver(&action, OutputOffsets::default()).finish();
        assert!(matches!(again.last, Some(Frame::Unstarted(_))), "{}: {again:?}", node.shell);
    }
    // A delivery or a supervisor that was killed before its claim.
    for node in nodes() {
        let directory = node.directory(&action);
        fs::create_dir_all(&directory).unwrap();
        fs::create_dir(directory.join("private.7")).unwrap();
        for name in ["bundle.7", "script.7", "stdin.7", "private.7/0"] {
            fs::write(directory.join(name), "s3cret").unwrap();
        }
        let settled =
            node.run_script(settle(claim(&action), None, OutputOffsets::default()).unwrap(), b"");
        let settled = settled.finish();
        assert!(matches!(settled.last, Some(Frame::Unstarted(_))), "{}: {settled:?}", node.shell);
        assert_eq!(node.remaining_files(&action), ["run"], "{}", node.shell);
    }
}

/// `echo … >/dev/stderr`: nothing came of the file until it was longer than what had been sent
/// before.
#[test]
fn truncated_output_restarts_at_offset_zero() {
    for node in nodes() {
        let texts = ["warning 1", "warning 2", "a much longer line", "short"];
        let echo = |text: &str| {
            format!("echo '{text}' >/dev/stderr; while [ ! -f '{text}' ]; do sleep 0.02; done\n")
        };
        let action = sh(&texts.map(echo).concat());
        let (mut attached, mut seen) =
            (node.deliver(&action, OutputOffsets::default()), Vec::new());
        let last = loop {
            match attached.next().unwrap() {
                Frame::Data { offset, bytes, .. } => {
                    assert_eq!(offset, 0, "{}: {bytes:?}", node.shell);
                    let text = String::from_utf8(bytes.to_vec()).unwrap();
                    fs::write(node.path(text.trim_end()), "").unwrap();
                    seen.push(text.trim_end().to_owned());
                }
                Frame::Truncated(OutputStream::Stderr) => seen.push("emptied".to_owned()),
                Frame::Claimed | Frame::Heartbeat => {}
                last => break last,
            }
        };
        assert_eq!(last, Frame::ProgramEnd(ProgramEnd::Exit(Exit::Code(0))), "{}", node.shell);
        assert_eq!(seen.join(", "), texts.join(", emptied, "), "{}", node.shell);
    }
}

#[test]
fn truncation_during_send_breaks_no_frame() {
    // BusyBox's dd is its own.
    for node in nodes().into_iter().filter(|node| node.shell != "busybox") {
        let action = sh("echo 1234567890");
        node.deliver(&action, OutputOffsets::default()).finish();
        let out = node.directory(&action).join("out");
        let first = format!(
            "case $1 in if=*/out) [ -f '{0}.was' ] || echo x >'{0}'; : >'{0}.was';; esac",
            out.display()
        );
        node.wrap("dd", &first);
        let mut attached = node.attach(&action, OutputOffsets::default());
        let mut frames = Vec::new();
        while let Some(frame) = attached.next() {
            frames.push(frame);
        }
        let [
            Frame::Claimed,
            Frame::Truncated(OutputStream::Stdout),
            Frame::Data { bytes, .. },
            end,
        ] = frames.as_slice()
        else {
            panic!("{}: {frames:?}", node.shell)
        };
        assert_eq!(
            (&bytes[..], end),
            (&b"x\n"[..], &Frame::ProgramEnd(ProgramEnd::Exit(Exit::Code(0))))
        );
    }
}
