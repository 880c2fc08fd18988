//! The scripts, run locally by every installed shell, with pipes in place of a channel.
use super::*;
use crate::output_frames::{Frame, FrameDecoder, ProgramEnd};
use quorate_ports::{Action, Exit, JobId, NodeKey, OutputStream, PrivateFile, Program};
use std::{
    fs,
    io::{Read, Write},
    os::unix::{
        fs::{MetadataExt, PermissionsExt, symlink},
        process::CommandExt,
    },
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    thread,
    time::{Duration, Instant},
};

#[path = "upload_tests.rs"]
mod upload;

#[path = "copies_tests.rs"]
mod copies;

#[path = "fence_tests.rs"]
mod fence;

#[path = "removal_tests.rs"]
mod removal;

#[path = "killed_tests.rs"]
mod killed;

#[path = "launch_tests.rs"]
mod launch;

#[path = "lease_tests.rs"]
mod lease;

#[path = "lease_dir_tests.rs"]
mod lease_dirs;

#[path = "ownership_tests.rs"]
mod ownership;

#[path = "private_file_tests.rs"]
mod private_file;

#[path = "probe_tests.rs"]
mod probe;

#[path = "query_tests.rs"]
mod queries;

#[path = "sudo_tests.rs"]
mod sudo;

/// A machine: a shell as its `sh`, and a home directory.
pub(crate) struct TestNode {
    pub(crate) shell: &'static str,
    pub(crate) path: String,
    pub(crate) home: tempfile::TempDir,
    /// What its login shell is given.
    loader: String,
}

pub(crate) fn find_program(program: &str) -> Option<PathBuf> {
    std::env::split_paths(&std::env::var_os("PATH")?)
        .map(|directory| directory.join(program))
        .find(|path| path.exists())
}

/// Writes a program. A child does it: children of tests beside this one inherit what is open for
/// writing here, and what anybody has open for writing can't be run ("Text file busy").
pub(crate) fn write_program(path: &Path, text: &str) {
    let mut install = Command::new("install");
    install.args(["-m", "755", "/dev/stdin"]).arg(path).env_remove("LD_LIBRARY_PATH");
    let mut child = install.stdin(Stdio::piped()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(text.as_bytes()).unwrap();
    assert!(child.wait().unwrap().success(), "{}", path.display());
}

/// One node for each shell. BusyBox gets nothing but itself.
pub(crate) fn nodes() -> Vec<TestNode> {
    let mut nodes = Vec::new();
    for shell in ["dash", "bash", "busybox"] {
        let Some(program) = find_program(shell) else {
            assert!(std::env::var_os("QUORATE_ALL_SHELLS").is_none(), "{shell} is not installed");
            eprintln!("{shell} is not installed: not tried");
            continue;
        };
        let home = tempfile::tempdir().unwrap();
        let bin = home.path().join("bin");
        fs::create_dir(&bin).unwrap();
        let path = match shell {
            "busybox" => {
                for applet in [
                    "sh", "cat", "date", "df", "id", "chmod", "dd", "ls", "mkdir", "mv", "rm",
                    "readlink", "rmdir", "seq", "setsid", "sleep", "tail", "touch", "tr", "wc",
                    "env", "true", "printf", "stat",
                ] {
                    symlink(&program, bin.join(applet)).unwrap();
                }
                bin.display().to_string()
            }
            _ => {
                symlink(&program, bin.join("sh")).unwrap();
                format!("{}:{}", bin.display(), std::env::var("PATH").unwrap())
            }
        };
        nodes.push(TestNode { shell, path, home, loader: LOADER.to_owned() });
    }
    assert!(!nodes.is_empty());
    nodes
}

/// A boot that isn't compared with any.
static UNKNOWN: BootId = BootId(String::new());

fn claim(action: &Action) -> ClaimRef<'_> {
    ClaimRef { id: &action.id, digest: &action.digest, boot: &UNKNOWN }
}

/// Returns a script's output: the bytes after its mark, which follows the shell's greeting.
fn after_mark<'a>(mark: &str, printed: &'a [u8]) -> Option<&'a [u8]> {
    let mark = format!("{mark}\n");
    let at = printed.windows(mark.len()).position(|part| part == mark.as_bytes())?;
    Some(&printed[at + mark.len()..])
}

/// An attachment in progress.
struct Attachment {
    child: Child,
    frames: FrameDecoder,
    marked: Option<Vec<u8>>,
    mark: String,
}

impl TestNode {
    fn spawn(&self, login_shell: &str) -> Child {
        quorate_signals::restore_defaults_for_children();
        Command::new(login_shell)
            .arg("-c")
            .arg(&self.loader)
            .env_clear()
            .env("PATH", &self.path)
            .env("HOME", self.home.path())
            .env("QUORATE_LEASE_DIR", self.home.path())
            .current_dir(self.home.path())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            // A session of its own, as sshd gives one: killing it must not reach this test.
            .process_group(0)
            .spawn()
            .unwrap()
    }

    fn run_script(&self, script: Script, input: &[u8]) -> Attachment {
        let mut child = self.spawn("sh");
        let mut stdin = child.stdin.take().unwrap();
        let mut bytes = [script.library, script.text].concat();
        bytes.extend_from_slice(input);
        // The other end may end before it has read all: then it wanted no more.
        thread::spawn(move || drop(stdin.write_all(&bytes)));
        let frames = FrameDecoder::new(&script.mark);
        Attachment { child, frames, marked: Some(Vec::new()), mark: script.mark }
    }

    fn deliver(&self, action: &Action, from: OutputOffsets) -> Attachment {
        let bundle = bundle(action, Duration::from_millis(500)).unwrap();
        let (script, behind) = start(claim(action), None, &bundle, from, false).unwrap();
        self.run_script(script, &behind.unwrap_or_default())
    }

    fn attach(&self, action: &Action, from: OutputOffsets) -> Attachment {
        self.run_script(attach(claim(action), None, from).unwrap(), b"")
    }

    pub(crate) fn directory(&self, action: &Action) -> PathBuf {
        self.home.path().join(".quorate/actions").join(action_dir_name(&action.id))
    }

    /// What is in the action's directory, without what a supervisor leaves until all of it is
    /// forgotten: an emptied bundle, and the pid and the status that it had written down before its
    /// claim.
    fn remaining_files(&self, action: &Action) -> Vec<String> {
        let mut names: Vec<_> = fs::read_dir(self.directory(action))
            .unwrap()
            .map(Result::unwrap)
            .filter(|entry| {
                let name = entry.file_name();
                let name = name.to_string_lossy();
                let emptied = name.starts_with("bundle.") && entry.metadata().unwrap().len() == 0;
                !emptied && !name.starts_with("pid.") && !name.starts_with("status.")
            })
            .map(|entry| entry.file_name().to_string_lossy().into_owned())
            .collect();
        names.sort();
        names
    }

    /// Does something first whenever this program is called. Not under BusyBox, which has its own.
    pub(crate) fn wrap(&self, program: &str, first: &str) {
        let own = find_program(program).unwrap().canonicalize().unwrap();
        let path = self.home.path().join("bin").join(program);
        write_program(&path, &format!("#!/bin/sh\n{first}\nexec {} \"$@\"\n", own.display()));
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }
}

impl Attachment {
    /// The next frame; `None` at the end of the stream.
    fn next(&mut self) -> Option<Frame> {
        loop {
            if self.marked.is_none()
                && let Some(frame) = self.frames.next().unwrap()
            {
                return Some(frame);
            }
            let mut buffer = vec![0; 65536];
            let read = self.child.stdout.as_mut().unwrap().read(&mut buffer).unwrap();
            if read == 0 {
                return None;
            }
            match &mut self.marked {
                None => self.frames.push(&buffer[..read]),
                Some(held) => {
                    held.extend_from_slice(&buffer[..read]);
                    if let Some(rest) = after_mark(&self.mark, held) {
                        self.frames.push(rest);
                        self.marked = None;
                    }
                }
            }
        }
    }

    /// Everything up to the end.
    fn finish(mut self) -> AttachmentResult {
        let mut finished = AttachmentResult::default();
        while let Some(frame) = self.next() {
            match frame {
                Frame::Claimed => finished.claimed = true,
                Frame::Heartbeat => {}
                Frame::Data { stream, bytes, .. } => match stream {
                    OutputStream::Stdout => finished.out.extend_from_slice(&bytes),
                    OutputStream::Stderr => finished.err.extend_from_slice(&bytes),
                },
                last => finished.last = Some(last),
            }
        }
        self.child.stderr.take().unwrap().read_to_string(&mut finished.script_stderr).unwrap();
        self.child.wait().unwrap();
        finished
    }

    /// Ends the attachment as a broken connection does: with its whole process group, at once.
    fn kill(mut self) {
        let group = format!("-{}", self.child.id());
        Command::new("kill").args(["-KILL", "--", &group]).status().unwrap();
        self.child.wait().unwrap();
    }
}

#[derive(Debug, Default)]
struct AttachmentResult {
    claimed: bool,
    out: Vec<u8>,
    err: Vec<u8>,
    last: Option<Frame>,
    script_stderr: String,
}

impl AttachmentResult {
    fn text(&self) -> &str {
        std::str::from_utf8(&self.out).unwrap()
    }

    fn code(&self) -> i32 {
        match self.last {
            Some(Frame::ProgramEnd(ProgramEnd::Exit(Exit::Code(code)))) => code,
            _ => panic!("{self:?}"),
        }
    }
}

pub(crate) fn action(argv: &[&str]) -> Action {
    Action {
        id: ActionId {
            job: JobId("j1".into()),
            node: NodeKey("10.0.0.1".into()),
            stage: "main".into(),
            attempt: 1,
            seq: 1,
            nonce: None,
        },
        digest: "ab12".into(),
        program: Program::Argv(argv.iter().map(ToString::to_string).collect()),
        stdin: Vec::new(),
        env: Vec::new(),
        timeout_ms: None,
        private_files: Vec::new(),
        fence: None,
        known_actions: None,
        has_secrets: false,
    }
}

pub(crate) fn sh(text: &str) -> Action {
    action(&["sh", "-c", text])
}

fn script(text: &str, interpreter: &str, args: &[&str]) -> Action {
    let args = args.iter().map(ToString::to_string).collect();
    Action {
        program: Program::Script { text: text.into(), interpreter: interpreter.into(), args },
        ..action(&[])
    }
}

pub(crate) fn wait_for(what: &str, mut holds: impl FnMut() -> bool) {
    let started = Instant::now();
    while !holds() {
        assert!(started.elapsed() < Duration::from_secs(20), "{what} did not come about");
        thread::sleep(Duration::from_millis(10));
    }
}

pub(crate) fn is_running(pid: &str) -> bool {
    let stat = fs::read_to_string(format!("/proc/{}/stat", pid.trim())).unwrap_or_default();
    stat.rsplit_once(") ").is_some_and(|(_, rest)| !rest.starts_with('Z'))
}

#[test]
fn action_gets_exact_arguments_variables_and_input() {
    let odd =
        ["a b", "", "'", "\"$HOME\"", "`id`", "\\n", "*", "é\u{81}\u{85}", "x\ny\n", "-n", "#"];
    for node in nodes() {
        let mut argv = vec![
            "sh",
            "-c",
            r#"printf '[%s]' "$@" "$SECRET" "$QUORATE_NODE" "$QUORATE_JOB" "$QUORATE_ACTION"; cat; echo oops >&2; exit 3"#,
            "sh",
        ];
        argv.extend(odd);
        let mut action = action(&argv);
        action.env = vec![("SECRET".into(), "it's\n$x\\".into())];
        action.stdin = (0..=255).chain(b"\nlast".iter().copied()).collect();
        let finished = node.deliver(&action, OutputOffsets::default()).finish();
        let mut expected: String = odd.iter().map(|text| format!("[{text}]")).collect();
        expected.push_str("[it's\n$x\\][10.0.0.1][j1][j1/10.0.0.1/main/1/1]");
        let mut expected = expected.into_bytes();
        expected.extend_from_slice(&action.stdin);
        assert_eq!(
            String::from_utf8_lossy(&finished.out),
            String::from_utf8_lossy(&expected),
            "{}",
            node.shell
        );
        assert_eq!(finished.out, expected, "{}", node.shell);
        assert_eq!(
            (finished.err.as_slice(), finished.code(), finished.script_stderr.as_str()),
            (&b"oops\n"[..], 3, ""),
            "{}",
            node.shell
        );
    }
}

#[test]
fn action_variables_may_reuse_our_names() {
    for node in nodes() {
        let mut action = script("echo $dir $owner $mask $limit $n $mark \"$1\"", "", &["argument"]);
        action.env = ["dir", "owner", "mask", "limit", "n", "mark"]
            .map(|name| (name.to_owned(), format!("my-{name}")))
            .to_vec();
        let finished = node.deliver(&action, OutputOffsets::default()).finish();
        assert_eq!(
            finished.text(),
            "my-dir my-owner my-mask my-limit my-n my-mark argument\n",
            "{}: {finished:?}",
            node.shell
        );
    }
}

#[test]
fn action_may_set_path_and_ifs() {
    for node in nodes() {
        let mut action = script("printf %s \"$PATH\"", "/bin/sh", &[]);
        action.env = vec![("PATH".into(), "/nowhere".into()), ("IFS".into(), "set".into())];
        let finished = node.deliver(&action, OutputOffsets::default()).finish();
        assert_eq!((finished.text(), finished.code()), ("/nowhere", 0), "{}", node.shell);
    }
}

#[test]
fn short_action_finishes_within_a_second() {
    for node in nodes() {
        // The best of a few: the machine may be busy. How long one takes is what `tests/bench`
        // measures.
        let best = (1..=5).map(|seq| {
            let mut action = action(&["true"]);
            action.id.seq = seq;
            let started = Instant::now();
            assert_eq!(node.deliver(&action, OutputOffsets::default()).finish().code(), 0);
            started.elapsed()
        });
        let best = best.min().unwrap();
        assert!(best < Duration::from_secs(1), "{}: {best:?}", node.shell);
    }
}

#[test]
fn repeated_delivery_starts_action_once() {
    for node in nodes() {
        let action = sh("echo begun >>count; sleep 0.3; echo done");
        let attached: Vec<_> =
            (0..6).map(|_| node.deliver(&action, OutputOffsets::default())).collect();
        for attached in attached {
            let finished = attached.finish();
            assert_eq!((finished.text(), finished.code()), ("done\n", 0), "{}", node.shell);
            assert!(finished.claimed);
        }
        let again = node.deliver(&action, OutputOffsets::default()).finish();
        assert_eq!(again.text(), "done\n");
        assert_eq!(fs::read_to_string(node.path("count")).unwrap(), "begun\n", "{}", node.shell);
    }
}

#[test]
fn output_resumes_at_any_offset() {
    for node in nodes() {
        // Beyond several blocks and one frame, with every byte of a different place different
        // enough.
        let action = sh("seq 1 60000");
        let whole = node.deliver(&action, OutputOffsets::default()).finish().out;
        assert_eq!(whole.len(), (1..=60000).map(|n: u32| n.to_string().len() + 1).sum::<usize>());
        for from in [1, 4095, 4096, 4097, 8191, 262_144, 262_145, whole.len() - 1, whole.len()] {
            let rest = node.attach(&action, OutputOffsets { out: from as u64, err: 0 }).finish();
            assert!(rest.out == whole[from..], "{} from {from}", node.shell);
        }
    }
}

/// Each write becomes an SSH packet.
#[test]
fn output_is_never_copied_byte_by_byte() {
    // BusyBox's dd is its own.
    for node in nodes().into_iter().filter(|node| node.shell != "busybox") {
        let action = sh("seq 1 1500");
        node.deliver(&action, OutputOffsets::default()).finish();
        node.wrap("dd", r#"echo "$*" >>"$HOME/copies""#);
        for from in [0, 7] {
            node.attach(&action, OutputOffsets { out: from, err: 0 }).finish();
        }
        let copies = fs::read_to_string(node.path("copies")).unwrap();
        assert!(copies.lines().all(|words| words.ends_with("count=1")), "{copies}");
    }
}

fn processes() -> Vec<String> {
    fs::read_dir("/proc")
        .unwrap()
        .filter_map(|entry| fs::read(entry.ok()?.path().join("cmdline")).ok())
        .map(|bytes| String::from_utf8_lossy(&bytes).replace('\0', " "))
        .collect()
}

#[test]
fn secrets_stay_out_of_arguments_and_files() {
    for node in nodes() {
        let mut action = sh(
            "touch started; while [ ! -f go ]; do sleep 0.02; done; read -r line; echo ${#line} ${#TOKEN}",
        );
        action.env = vec![("TOKEN".into(), "s3cret-in-a-variable".into())];
        action.stdin = b"s3cret-on-the-input\n".to_vec();
        let attached = node.deliver(&action, OutputOffsets::default());
        wait_for("the start", || node.path("started").exists());
        let seen: Vec<_> = processes().into_iter().filter(|line| line.contains("s3cret")).collect();
        assert_eq!(seen, Vec::<String>::new(), "{}", node.shell);
        // Its supervisor empties and removes what isn't needed any more while the program runs
        // already.
        wait_for("the end of what the program has taken", || {
            let holds = |name: &String| {
                let text = fs::read_to_string(node.directory(&action).join(name));
                text.is_ok_and(|text| text.contains("s3cret"))
            };
            !node
                .remaining_files(&action)
                .iter()
                .any(|name| name.starts_with("stdin") || holds(name))
        });
        for name in node.remaining_files(&action) {
            let path = node.directory(&action).join(&name);
            if path.is_file() {
                assert!(
                    !fs::read_to_string(&path).unwrap().contains("s3cret"),
                    "{}: {name}",
                    node.shell
                );
                assert_eq!(
                    fs::metadata(&path).unwrap().permissions().mode() & 0o077,
                    0,
                    "{}: {name}",
                    node.shell
                );
            }
        }
        assert_eq!(
            fs::metadata(node.directory(&action)).unwrap().permissions().mode() & 0o777,
            0o700
        );
        fs::write(node.path("go"), "").unwrap();
        assert_eq!(attached.finish().text(), "19 20\n", "{}", node.shell);
    }
}

#[test]
fn action_keeps_the_accounts_umask() {
    for node in nodes() {
        let expected = Command::new("sh").args(["-c", "umask"]).output().unwrap().stdout;
        assert_eq!(
            node.deliver(&sh("umask"), OutputOffsets::default()).finish().out,
            expected,
            "{}",
            node.shell
        );
    }
}

#[test]
fn attaching_to_missing_action_is_lost() {
    for node in nodes() {
        let finished = node.attach(&sh("true"), OutputOffsets::default()).finish();
        assert!(matches!(&finished.last, Some(Frame::Lost(_))), "{}: {finished:?}", node.shell);
    }
}
