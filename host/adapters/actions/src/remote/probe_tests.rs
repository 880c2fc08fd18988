//! The probe script, under every installed shell.
use super::*;
use crate::remote::{outlived, probe};
use quorate_ports::SharedDir;

pub(super) fn request(programs: &[&str], thorough: bool) -> ProbeRequest {
    ProbeRequest {
        preflight_id: "look1".into(),
        shared_dir: SharedDir { cluster: "c".into(), dir: None },
        programs: programs.iter().map(ToString::to_string).collect(),
        thorough,
        timeout: Duration::from_secs(10),
    }
}

/// The lines that a script prints, but for its mark.
fn lines(node: &TestNode, script: Script) -> Vec<String> {
    let mut child = node.spawn("sh");
    child.stdin.take().unwrap().write_all(&script.text).unwrap();
    let output = child.wait_with_output().unwrap();
    assert_eq!(String::from_utf8_lossy(&output.stderr), "", "{}", node.shell);
    let text = std::str::from_utf8(after_mark(&script.mark, &output.stdout).unwrap()).unwrap();
    let said = |line: &str| line.strip_prefix(&format!("{} ", script.mark)).unwrap().to_owned();
    text.lines().map(said).collect()
}

pub(super) fn run_probe(
    node: &TestNode,
    key: &str,
    root: Option<&str>,
    request: &ProbeRequest,
) -> Vec<String> {
    lines(node, probe(&NodeKey(key.into()), request, root).unwrap())
}

pub(super) fn values_of<'a>(lines: &'a [String], word: &str) -> Vec<&'a str> {
    let value = |line: &'a String| line.strip_prefix(word)?.strip_prefix(' ');
    lines.iter().filter_map(value).collect()
}

#[test]
fn healthy_node_reports_its_facts() {
    for node in nodes() {
        let output =
            run_probe(&node, "10.0.0.1", None, &request(&["sh", "no-such-program"], false));
        assert_eq!(output.last().unwrap(), "looked", "{}: {output:?}", node.shell);
        let user = Command::new("id").arg("-un").output().unwrap().stdout;
        assert_eq!(values_of(&output, "user"), [String::from_utf8(user).unwrap().trim()]);
        let root = node.path(".quorate");
        assert_eq!(values_of(&output, "directory"), [root.to_str().unwrap()], "{}", node.shell);
        assert_eq!(values_of(&output, "absent"), ["no-such-program"], "{}", node.shell);
        assert_eq!(values_of(&output, "detaching"), ["setsid"], "{}", node.shell);
        for none in ["missing", "unwritable", "unseen", "sharing", "live", "fault"] {
            assert_eq!(values_of(&output, none), Vec::<&str>::new(), "{}: {output:?}", node.shell);
        }
        let number = |word: &str| values_of(&output, word)[0].parse::<f64>().unwrap();
        let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap();
        assert!((number("clock") - now.as_secs_f64()).abs() < 60.0, "{}: {output:?}", node.shell);
        assert!(number("kib") > 0.0, "{}: {output:?}", node.shell);
        assert_eq!(values_of(&output, "system").len(), 1, "{}: {output:?}", node.shell);
        let boot = fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap();
        assert_eq!(values_of(&output, "boot"), [boot.trim()], "{}", node.shell);
        // One small file is left, and nothing that others can read.
        let mark = root.join("probes/10.0.0.1");
        assert_eq!(fs::read_to_string(&mark).unwrap(), format!("look1 {}\n", boot.trim()));
        assert_eq!(fs::metadata(&mark).unwrap().permissions().mode() & 0o077, 0);
        assert_eq!(fs::read_dir(root.join("probes")).unwrap().count(), 1);
    }
}

#[test]
fn reports_unwritable_directory_with_reason() {
    for node in nodes() {
        let output = run_probe(&node, "n", Some("/proc/none"), &request(&[], true));
        let why = values_of(&output, "unwritable");
        assert!(why.len() == 1 && why[0].contains("/proc/none"), "{}: {output:?}", node.shell);
        assert_eq!(output.last().unwrap(), "looked");
        assert_eq!(
            lines(
                &node,
                outlived(&NodeKey("n".into()), &request(&[], true), Some("/proc/none")).unwrap()
            ),
            ["outlives unknown", "looked"]
        );
    }
}

#[test]
fn detects_full_disk_that_allows_empty_files() {
    for mut node in nodes() {
        // Files of this shell and its children end at no byte at all, as on a full disk.
        node.loader = format!("ulimit -f 0; trap \"\" XFSZ; {LOADER}");
        let output = run_probe(&node, "n", None, &request(&[], false));
        assert_eq!(values_of(&output, "unwritable").len(), 1, "{}: {output:?}", node.shell);
        let left = fs::read_dir(node.path(".quorate/probes")).unwrap().count();
        assert_eq!(left, 0, "{}", node.shell);
    }
}

#[test]
fn ls_variables_affect_actions_but_not_probe() {
    for mut node in nodes() {
        // Each by itself: the one that is asked for by ls alone comes first.
        for setting in ["BLOCK_SIZE=K", "LS_BLOCK_SIZE=K", "TIME_STYLE=+%s"] {
            let (name, value) = setting.split_once('=').unwrap();
            node.loader = format!("{setting} LC_ALL=C.UTF-8; export {name} LC_ALL; {LOADER}");
            let output = run_probe(&node, "n", None, &request(&[], false));
            for none in ["missing", "unwritable"] {
                assert_eq!(
                    values_of(&output, none),
                    Vec::<&str>::new(),
                    "{} {setting}",
                    node.shell
                );
            }
            let mut action = sh(&format!("echo ${name} $LC_ALL"));
            action.id.stage = name.into();
            let finished = node.deliver(&action, OutputOffsets::default()).finish();
            assert_eq!(finished.text(), format!("{value} C.UTF-8\n"), "{} {setting}", node.shell);
        }
    }
}

#[test]
fn detects_nodes_sharing_a_directory() {
    for node in nodes() {
        assert_eq!(
            values_of(&run_probe(&node, "fe80::1", None, &request(&[], false)), "sharing").len(),
            0
        );
        let output = run_probe(&node, "n2", None, &request(&[], false));
        let boot = fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap();
        assert_eq!(
            values_of(&output, "sharing"),
            [format!("fe80%3A%3A1 {}", boot.trim())],
            "{}",
            node.shell
        );
        // A mark of an earlier look means nothing.
        let later = ProbeRequest { preflight_id: "look2".into(), ..request(&[], false) };
        assert_eq!(
            values_of(&run_probe(&node, "n2", None, &later), "sharing").len(),
            0,
            "{}",
            node.shell
        );
    }
}

#[test]
fn lists_only_running_actions() {
    for node in nodes() {
        let mut done = sh("true");
        done.id.seq = 2;
        node.deliver(&done, OutputOffsets::default()).finish();
        let running = sh("while [ ! -f go ]; do sleep 0.02; done");
        let mut attached = node.deliver(&running, OutputOffsets::default());
        while attached.next() != Some(Frame::Claimed) {}
        wait_for("the supervisor", || node.directory(&running).join("pid").exists());
        let output = run_probe(&node, "n", None, &request(&[], false));
        assert_eq!(
            values_of(&output, "live"),
            ["j1 10.0.0.1,main,1,1"],
            "{}: {output:?}",
            node.shell
        );
        fs::write(node.path("go"), "").unwrap();
        assert_eq!(attached.finish().code(), 0);
        assert_eq!(values_of(&run_probe(&node, "n", None, &request(&[], false)), "live").len(), 0);
    }
}

#[test]
fn detects_whether_processes_outlive_connection() {
    for node in nodes() {
        let key = NodeKey("n".into());
        for killed in [false, true] {
            run_probe(&node, "n", None, &request(&[], true));
            let nap = node.path(".quorate/probes/n,nap");
            let pid = fs::read_to_string(nap.join("pid")).unwrap();
            let pid = pid.split(' ').next().unwrap().to_owned();
            assert!(is_running(&pid), "{}", node.shell);
            if killed {
                // As logind does with the processes of a session that is over.
                Command::new("kill").args(["-KILL", &pid]).status().unwrap();
                wait_for("its end", || !is_running(&pid));
            }
            let verdict = if killed { "outlives no" } else { "outlives yes" };
            let other = ProbeRequest { preflight_id: "look2".into(), ..request(&[], true) };
            let output = lines(&node, outlived(&key, &other, None).unwrap());
            assert_eq!(output, ["outlives unknown", "looked"], "{}", node.shell);
            let output = lines(&node, outlived(&key, &request(&[], true), None).unwrap());
            assert_eq!(output, [verdict, "looked"], "{}", node.shell);
            assert!(!nap.exists());
            wait_for("the end of what was left running", || !is_running(&pid));
        }
    }
}

#[test]
fn missing_tools_are_named() {
    for mut node in nodes().into_iter().filter(|node| node.shell != "busybox") {
        let bin = node.path("few");
        fs::create_dir(&bin).unwrap();
        symlink(fs::read_link(node.path("bin/sh")).unwrap(), bin.join("sh")).unwrap();
        for tool in ["cat", "chmod", "mkdir", "mv", "rm", "tail", "tr", "wc"] {
            symlink(find_program(tool).unwrap(), bin.join(tool)).unwrap();
        }
        node.path = bin.display().to_string();
        let output = run_probe(&node, "n", None, &request(&[], false));
        assert_eq!(
            values_of(&output, "missing"),
            ["dd", "ls", "sleep", "ls -ln", "dd"],
            "{output:?}"
        );
        let expected = if node.shell == "bash" { "job-control" } else { "no" };
        assert_eq!(values_of(&output, "detaching"), [expected], "{}", node.shell);
    }
}

#[test]
fn reports_unusable_lease_directory() {
    for node in nodes() {
        fs::write(node.path("file"), "").unwrap();
        let dir = Some(node.path("file").display().to_string());
        let shared_dir = SharedDir { cluster: "c".into(), dir };
        let output =
            run_probe(&node, "n", None, &ProbeRequest { shared_dir, ..request(&[], false) });
        let why = values_of(&output, "unseen");
        assert!(why.len() == 1 && why[0].contains("--lease-dir"), "{}: {output:?}", node.shell);
    }
}
