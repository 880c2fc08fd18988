//! Private files, under every installed shell: only their program sees them, and they are removed
//! when it ends.
use super::{queries::private_query, *};
use quorate_ports::Secret;

fn contains(path: &Path, secret: &str) -> bool {
    let bytes = fs::read(path).unwrap_or_default();
    bytes.windows(secret.len()).any(|window| window == secret.as_bytes())
}

/// Processes whose arguments or variables hold this.
fn seen_in_processes(secret: &str) -> Vec<PathBuf> {
    let processes = fs::read_dir("/proc").unwrap().flatten();
    let files = processes.flat_map(|entry| ["cmdline", "environ"].map(|f| entry.path().join(f)));
    files.filter(|path| contains(path, secret)).collect()
}

/// Files below a directory that hold this. Links are skipped: they lead to the system's programs.
fn seen_in_files(directory: &Path, secret: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(directory).unwrap().flatten() {
        let (path, kind) = (entry.path(), entry.file_type().unwrap());
        if kind.is_dir() {
            found.extend(seen_in_files(&path, secret));
        } else if !kind.is_symlink() && contains(&path, secret) {
            found.push(path);
        }
    }
    found
}

/// Nobody else on this machine has it in an argument, this test neither.
fn password() -> String {
    format!("pa'ss \"$x\\{:016x}", RandomState::new().build_hasher().finish())
}

fn password_file(bytes: impl Into<Vec<u8>>) -> PrivateFile {
    PrivateFile { name: "password", bytes: Secret::new(bytes) }
}

#[test]
fn only_the_action_sees_its_private_files() {
    for node in nodes() {
        let secret = password();
        let bytes = [secret.as_bytes(), b"\0\xff\n", b"end"].concat();
        let files = vec![
            password_file(bytes.clone()),
            PrivateFile { name: "empty", bytes: Secret::new("") },
        ];
        let text = "cp \"$1\" copy; stat -c %a \"$1\" \"${1%/*}\"; wc -c <\"$2\"; cat; touch begun; while [ ! -f go ]; do sleep 0.02; done";
        let (first, second) = (files[0].placeholder(), files[1].placeholder());
        for mut action in [
            action(&["sh", "-c", text, "sh", &first, &second]),
            script(text, "", &[&first, &second]),
        ] {
            action.id.seq += u32::from(matches!(action.program, Program::Script { .. }));
            action.private_files.clone_from(&files);
            action.stdin = b"the input".to_vec();
            let attached = node.deliver(&action, OutputOffsets::default());
            wait_for("the start", || node.path("begun").exists());
            assert_eq!(fs::read(node.path("copy")).unwrap(), bytes, "{}", node.shell);
            fs::remove_file(node.path("copy")).unwrap();
            assert_eq!(seen_in_processes(&secret), Vec::<PathBuf>::new(), "{}", node.shell);
            let files = seen_in_files(node.home.path(), &secret);
            assert!(
                files.len() == 1 && files[0].ends_with("password"),
                "{}: {files:?}",
                node.shell
            );
            fs::write(node.path("go"), "").unwrap();
            let finished = attached.finish();
            let lines: Vec<_> = finished.text().lines().map(str::trim).collect();
            assert_eq!(lines, ["600", "700", "0", "the input"], "{}: {finished:?}", node.shell);
            // A script goes after its end was told.
            wait_for("the removal of what isn't needed any more", || {
                node.remaining_files(&action) == ["err", "out", "pid", "run", "status"]
            });
            assert_eq!(seen_in_files(node.home.path(), &secret), Vec::<PathBuf>::new());
            fs::remove_file(node.path("go")).unwrap();
            fs::remove_file(node.path("begun")).unwrap();
        }
    }
}

#[test]
fn timed_out_or_lost_action_leaves_no_private_files() {
    for node in nodes() {
        let secret = password();
        let file = password_file(secret.clone());
        let mut late = action(&["sh", "-c", "sleep 100", "sh", &file.placeholder()]);
        late.private_files = vec![file.clone()];
        late.timeout_ms = Some(200);
        let finished = node.deliver(&late, OutputOffsets::default()).finish();
        assert_eq!(
            finished.last,
            Some(Frame::ProgramEnd(ProgramEnd::Timeout(200))),
            "{}",
            node.shell
        );
        assert_eq!(seen_in_files(node.home.path(), &secret), Vec::<PathBuf>::new());

        let text = r#"printf '%s\n' $$ "$KEY"; sleep 100"#;
        let mut lost = action(&["sh", "-c", text, "sh", &file.placeholder()]);
        (lost.env, lost.has_secrets) = (vec![("KEY".into(), secret.clone())], true);
        lost.id.seq = 2;
        lost.private_files = vec![file];
        let mut attached = node.deliver(&lost, OutputOffsets::default());
        let program = loop {
            if let Some(Frame::Data { bytes, .. }) = attached.next() {
                break String::from_utf8(bytes.to_vec()).unwrap();
            }
        };
        let pid = fs::read_to_string(node.directory(&lost).join("pid")).unwrap();
        Command::new("kill").args(["-KILL", pid.split(' ').next().unwrap()]).status().unwrap();
        assert!(matches!(attached.finish().last, Some(Frame::Lost(_))), "{}", node.shell);
        assert_eq!(seen_in_files(node.home.path(), &secret), Vec::<PathBuf>::new());
        let forgotten = node.run_script(forget(&lost.id, None).unwrap(), b"").finish();
        assert_eq!(forgotten.last, Some(Frame::Done), "{}", node.shell);
        let group = format!("-{}", program.lines().next().unwrap());
        Command::new("kill").args(["-KILL", "--", &group]).status().unwrap();
    }
}

#[test]
fn next_contact_removes_secrets_of_a_lost_action() {
    let (from, earlier) = (OutputOffsets::default(), &BootId("another".into()));
    for node in nodes() {
        for (seq, boot, status, is_ended, has_secrets) in [
            (1, earlier, "", false, true),
            (2, earlier, "", true, true),
            (3, &UNKNOWN, "ex", false, true),
            (4, &UNKNOWN, "", true, true),
            (5, &UNKNOWN, "exit 0", true, true),
            (6, earlier, "", true, false),
        ] {
            let mut action = Action { has_secrets, ..sh("echo s3cret; echo s3cret >&2") };
            action.id.seq = seq;
            assert_eq!(node.deliver(&action, from).finish().code(), 0);
            // A power cut can undo the supervisor's last changes.
            let directory = node.directory(&action);
            for (name, text) in [("status", status), ("bundle.7", "s3cret"), ("stdin.7", "s3cret")]
            {
                fs::write(directory.join(name), text).unwrap();
            }
            let past = PastAction {
                id: action.id.clone(),
                digest: action.digest.clone(),
                boot: boot.clone(),
                output_lengths: [0; 2],
                claimed: true,
                close: None,
            };
            let script = match is_ended {
                true => end(&past, None, Duration::ZERO),
                false => attach(ClaimRef { boot, ..claim(&action) }, None, from),
            };
            let last = node.run_script(script.unwrap(), b"").finish().last;
            assert!(matches!(last, Some(Frame::Done | Frame::Lost(_))), "{seq}: {last:?}");
            // The output of other actions stays, for inspection.
            let left = seen_in_files(&directory, "s3cret");
            assert_eq!(left.len(), if has_secrets { 0 } else { 2 }, "{} {left:?}", node.shell);
        }
    }
}

/// Directories of private files in memory that hold this.
fn seen_in_memory(secret: &str) -> Vec<PathBuf> {
    let ours = |path: &PathBuf| path.file_name().unwrap().to_string_lossy().starts_with("quorate-");
    let folders = fs::read_dir("/dev/shm").into_iter().flatten().flatten().map(|e| e.path());
    // Those of others end at any time.
    folders
        .filter(ours)
        .filter(|path| path.is_dir())
        .filter(|path| {
            let mut files = fs::read_dir(path).into_iter().flatten().flatten();
            files.any(|file| contains(&file.path(), secret))
        })
        .collect()
}

#[test]
fn query_gets_and_removes_private_files() {
    for node in nodes() {
        let secret = password();
        let bytes = [secret.as_bytes(), b"\0\xff\n\nend\n"].concat();
        let file = password_file(bytes.clone());
        let text = "cp \"$1\" copy; echo \"$1\"; stat -c %a \"$1\" \"${1%/*}\"; umask; cat; exit 4";
        let argv = ["sh", "-c", text, "sh", &file.placeholder()].map(String::from).to_vec();
        let (out, err, code) = private_query(&node, "sh", argv, vec![file], None);
        let (out, err) = (String::from_utf8(out).unwrap(), String::from_utf8(err).unwrap());
        let lines: Vec<_> = out.lines().collect();
        assert_eq!((&lines[1..3], err.as_str(), code), (&["600", "700"][..], "", Some(4)), "{out}");
        assert!(!lines[3].ends_with("77"), "{}: the umask is the login's own: {out}", node.shell);
        assert_eq!(fs::read(node.path("copy")).unwrap(), bytes, "{}", node.shell);
        assert!(!Path::new(lines[0]).parent().unwrap().exists(), "{}: {out}", node.shell);
    }
}

#[test]
fn query_runs_only_with_whole_private_files() {
    for node in nodes() {
        // The first is more than a pipe holds.
        let contents =
            [("long", "a\0\n".repeat(50_000)), ("empty", String::new()), ("last", "bc".into())];
        let files =
            contents.clone().map(|(name, text)| PrivateFile { name, bytes: Secret::new(text) });
        let mut argv = ["sh", "-c", "cp \"$@\" .", "sh"].map(String::from).to_vec();
        argv.extend(files.iter().map(PrivateFile::placeholder));
        let timeout = Duration::from_secs(10);
        let request = Query { argv, timeout, max_output_bytes: 100, private_files: files.into() };

        let text = query(&request, None).unwrap().text;
        let mut child = node.spawn("sh");
        child.stdin.take().unwrap().write_all(&text[..text.len() - 1]).unwrap();
        let errors = child.wait_with_output().unwrap().stderr;
        assert!(errors.ends_with(b": last arrived incomplete\n"), "{}", node.shell);
        assert!(!node.path("long").exists(), "{}", node.shell);

        let (_, _, code) = private_query(&node, "sh", request.argv, request.private_files, None);
        assert_eq!(code, Some(0), "{}", node.shell);
        for (name, text) in contents {
            assert!(fs::read_to_string(node.path(name)).unwrap() == text, "{} {name}", node.shell);
        }
    }
}

#[test]
fn abandoned_query_leaves_no_private_files() {
    for node in nodes() {
        for hang_up in [false, true] {
            let secret = password();
            let file = password_file(secret.clone());
            let argv = ["sh", "-c", "echo $$ >pid; sleep 100; true", "sh", &file.placeholder()];
            let request = Query {
                argv: argv.map(String::from).to_vec(),
                timeout: Duration::from_secs(10),
                max_output_bytes: 100,
                private_files: vec![file],
            };
            let mut child = node.spawn("sh");
            let mut stdin = child.stdin.take().unwrap();
            stdin.write_all(&query(&request, None).unwrap().text).unwrap();
            let pid = || fs::read_to_string(node.path("pid")).unwrap_or_default();
            wait_for("the start", || pid().ends_with('\n'));
            assert_eq!(seen_in_processes(&secret), Vec::<PathBuf>::new(), "{}", node.shell);
            let laid =
                seen_in_memory(&secret).len() + seen_in_files(node.home.path(), &secret).len();
            assert_eq!(laid, 1, "{}", node.shell);
            let group = pid().trim().to_owned();
            if hang_up {
                let process = child.id().to_string();
                Command::new("kill").args(["-HUP", &process]).status().unwrap();
            } else {
                drop(stdin);
            }
            wait_for("the end of the program", || !is_running(&group));
            child.wait().unwrap();
            assert_eq!(seen_in_memory(&secret), Vec::<PathBuf>::new(), "{}", node.shell);
            assert_eq!(seen_in_files(node.home.path(), &secret), Vec::<PathBuf>::new());
            fs::remove_file(node.path("pid")).unwrap();
        }
    }
}

#[test]
fn signal_during_removal_leaves_no_private_files() {
    // BusyBox has an rm of its own.
    for node in nodes().into_iter().filter(|node| node.shell != "busybox") {
        let secret = password();
        let file = password_file(secret.clone());
        node.wrap(
            "rm",
            "touch \"$HOME/removing\"; while [ ! -e \"$HOME/go\" ]; do sleep 0.01; done",
        );
        for signal in ["-HUP", "-TERM", "-INT", "-PIPE"] {
            let request = Query {
                argv: ["true", &file.placeholder()].map(String::from).to_vec(),
                timeout: Duration::from_secs(10),
                max_output_bytes: 100,
                private_files: vec![file.clone()],
            };
            let mut child = node.spawn("sh");
            let mut stdin = child.stdin.take().unwrap();
            stdin.write_all(&query(&request, None).unwrap().text).unwrap();
            wait_for("the removal", || node.path("removing").exists());
            assert_eq!(seen_in_memory(&secret).len(), 1, "{}", node.shell);
            let group = format!("-{}", child.id());
            Command::new("kill").args([signal, "--", &group]).status().unwrap();
            fs::write(node.path("go"), "").unwrap();
            child.wait().unwrap();
            assert_eq!(seen_in_memory(&secret), Vec::<PathBuf>::new(), "{} {signal}", node.shell);
            for name in ["removing", "go"] {
                fs::remove_file(node.path(name)).unwrap();
            }
        }
    }
}

#[test]
fn signal_at_exit_leaves_no_private_files() {
    for node in nodes() {
        for signal in ["HUP", "TERM", "INT", "PIPE"] {
            let secret = password();
            let file = password_file(secret.clone());
            let request = Query {
                argv: ["true", &file.placeholder()].map(String::from).to_vec(),
                timeout: Duration::from_secs(10),
                max_output_bytes: 100,
                private_files: vec![file],
            };
            let script = String::from_utf8(query(&request, None).unwrap().text.into()).unwrap();
            // As the removal begins, and before it can have done anything.
            let begins = "tidy() {\n";
            assert_eq!(script.matches(begins).count(), 1);
            let signalled =
                format!("{begins}[ -n \"$hit\" ] || {{ hit=1; kill -{signal} $$; true >hit; }}\n");
            let mut child = node.spawn("sh");
            let mut stdin = child.stdin.take().unwrap();
            stdin.write_all(script.replace(begins, &signalled).as_bytes()).unwrap();
            child.wait().unwrap();
            assert_eq!(seen_in_memory(&secret), Vec::<PathBuf>::new(), "{} {signal}", node.shell);
            assert!(!node.path("hit").exists(), "{}: the signal ended nothing", node.shell);
        }
    }
}

#[test]
fn private_files_fall_back_to_state_directory() {
    // BusyBox has a mkdir of its own.
    for node in nodes().into_iter().filter(|node| node.shell != "busybox") {
        node.wrap("mkdir", "case $* in */dev/shm/*) exit 1 ;; esac");
        let file = password_file("x");
        let run = |root| {
            let argv = ["sh", "-c", "echo \"$1\"; cat \"$1\"", "sh", &file.placeholder()];
            private_query(&node, "sh", argv.map(String::from).to_vec(), vec![file.clone()], root)
        };
        for (root, below) in
            [(None, ".quorate/private"), (Some("~/else where"), "else where/private")]
        {
            let (out, err, code) = run(root);
            let (out, err) = (String::from_utf8(out).unwrap(), String::from_utf8(err).unwrap());
            assert!(out.starts_with(node.path(below).to_str().unwrap()), "{out} {err}");
            assert!(out.ends_with("\nx") && code == Some(0), "{out} {err}");
            assert_eq!(fs::read_dir(node.path(below)).unwrap().count(), 0);
        }
        let (out, err, code) = run(Some("/proc/none"));
        let err = String::from_utf8(err).unwrap();
        assert!(out.is_empty() && code == Some(1), "{err}");
        assert!(err.starts_with("quorate-") && err.contains(" /proc/none/private"), "{err}");
        // A link that another user could lead elsewhere; only root can make one.
        if fs::metadata(node.home.path()).unwrap().uid() == 0 {
            symlink("else where", node.path("theirs")).unwrap();
            std::os::unix::fs::lchown(node.path("theirs"), Some(65_534), None).unwrap();
            let (out, err, code) = run(Some("~/theirs"));
            let err = String::from_utf8(err).unwrap();
            assert!(out.is_empty() && code == Some(1), "{err}");
            assert!(err.contains("/theirs belongs to another user (65534)"), "{err}");
        }
    }
}
