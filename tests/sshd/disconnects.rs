//! Connections that break while actions run.
use crate::server::{RecordingWatch, TestSshd, action, target, wait_for};
use quorate_ports::{ActionEnd, Exit, Transport};
use std::{fs, sync::Arc, time::Duration};

const DONE: ActionEnd = ActionEnd::Exited(Exit::Code(6));

#[tokio::test(flavor = "multi_thread")]
async fn output_is_exact_across_sshd_crashes() {
    let mut server = TestSshd::start();
    let client = Arc::new(server.ssh());
    let lines = 400;
    // Every hundred lines it waits to be let on, so that no break comes too late. Lines are long,
    // so that breaks fall into the middle of one.
    let command = format!(
        "echo ran >>$HOME/count; n=0; while [ $n -lt {lines} ]; do \
         echo \"line $n of many that are all of them a little long\"; echo \"error $n\" >&2; \
         n=$((n+1)); sleep 0.01; \
         if [ $((n % 100)) -eq 0 ]; then while [ ! -f $HOME/go$n ]; do sleep 0.02; done; fi; done; exit 6"
    );
    fs::write(server.node_home().join("go400"), "").unwrap();
    let watch = Arc::new(RecordingWatch::default());
    let running = tokio::spawn({
        let (client, watch, action) =
            (client.clone(), watch.clone(), action(&["sh", "-c", &command]));
        async move { client.act(&action, &*watch).await.unwrap() }
    });
    for hundred in 0..3 {
        // Some thirty lines into this hundred.
        watch.wait_for_output(hundred * 5_200 + 1_500).await;
        let told = watch.messages().len();
        server.kill();
        // At least one attempt meets nobody.
        wait_for("the break to be told", || watch.messages().len() > told + 1);
        assert!(server.listen(), "{}", server.log());
        wait_for("the new attachment", || {
            watch.messages().last().is_some_and(|line| line.starts_with("reconnected after"))
        });
        fs::write(server.node_home().join(format!("go{}", (hundred + 1) * 100)), "").unwrap();
    }
    assert_eq!(
        tokio::time::timeout(Duration::from_secs(60), running).await.unwrap().unwrap(),
        DONE
    );
    let expected = |word: &str, rest: &str| {
        (0..lines).map(|n| format!("{word} {n}{rest}\n")).collect::<String>()
    };
    assert_eq!(watch.text(), expected("line", " of many that are all of them a little long"));
    assert_eq!(watch.errors(), expected("error", ""));
    assert_eq!(fs::read_to_string(server.node_home().join("count")).unwrap(), "ran\n");
    let told = watch.messages();
    assert!(told[0].contains("the command is still running there"), "{told:?}");
    assert!(
        told.iter().any(|line| line.starts_with("still not connected") && line.contains("refused")),
        "{told:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn interrupted_delivery_is_retried_and_runs_once() {
    let mut server = TestSshd::start();
    let client = Arc::new(server.ssh());
    let mut action = action(&["sh", "-c", "echo ran >>$HOME/count; wc -c; exit 6"]);
    action.stdin = vec![b'x'; 40_000_000];
    let watch = Arc::new(RecordingWatch::default());
    let running = tokio::spawn({
        let (client, watch, action) = (client.clone(), watch.clone(), action.clone());
        async move { client.act(&action, &*watch).await.unwrap() }
    });
    let directory = server.node_home().join(".quorate/actions/j1/127.0.0.1,main,1,1");
    // In the middle of the bundle.
    wait_for("the delivery", || {
        fs::read_dir(&directory).is_ok_and(|mut all| {
            all.any(|entry| {
                entry.is_ok_and(|entry| entry.file_name().to_string_lossy().starts_with("bundle"))
            })
        })
    });
    server.kill();
    watch.wait_for_message("sending the command again").await;
    assert!(!directory.join("run").exists(), "the delivery was over before it was broken");
    assert!(server.listen());
    assert_eq!(
        tokio::time::timeout(Duration::from_secs(60), running).await.unwrap().unwrap(),
        DONE
    );
    assert_eq!(watch.text().trim(), "40000000");
    assert_eq!(fs::read_to_string(server.node_home().join("count")).unwrap(), "ran\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn reattach_reports_exit_during_disconnect() {
    let mut server = TestSshd::start();
    let client = Arc::new(server.ssh());
    let watch = Arc::new(RecordingWatch::default());
    let action = action(&[
        "sh",
        "-c",
        "echo begun; while [ ! -f $HOME/go ]; do sleep 0.02; done; echo ended; exit 6",
    ]);
    let running = tokio::spawn({
        let (client, watch, action) = (client.clone(), watch.clone(), action.clone());
        async move { client.act(&action, &*watch).await.unwrap() }
    });
    watch.wait_for_output(6).await;
    server.kill();
    watch.wait_for_message("reconnecting").await;
    fs::write(server.node_home().join("go"), "").unwrap();
    let status = server.node_home().join(".quorate/actions/j1/127.0.0.1,main,1,1/status");
    wait_for("the action's end", || status.exists());
    assert!(server.listen());
    assert_eq!(running.await.unwrap(), DONE);
    assert_eq!(watch.text(), "begun\nended\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn idle_shell_on_broken_connection_is_replaced() {
    let mut server = TestSshd::start();
    let client = server.ssh();
    let mut action = action(&["sh", "-c", "echo ran >>$HOME/count; exit 6"]);
    for seq in 1..=3 {
        action.id.seq = seq;
        let watch = RecordingWatch::default();
        assert_eq!(client.act(&action, &watch).await.unwrap(), DONE);
        assert_eq!(watch.messages(), Vec::<String>::new());
        client.ssh.remove_action(&target("127.0.0.1"), &action.id).await.unwrap();
        server.kill();
        assert!(server.listen(), "{}", server.log());
    }
    assert_eq!(fs::read_to_string(server.node_home().join("count")).unwrap(), "ran\n".repeat(3));
}

#[tokio::test(flavor = "multi_thread")]
async fn dropping_the_future_leaves_the_action_running() {
    let server = TestSshd::start();
    let action = action(&[
        "sh",
        "-c",
        "echo ran >>$HOME/count; echo begun; while [ ! -f $HOME/go ]; do sleep 0.02; done; exit 6",
    ]);
    {
        let client = server.ssh();
        let watch = RecordingWatch::default();
        tokio::select! {
            end = client.act(&action, &watch) => panic!("{end:?}"),
            () = watch.wait_for_output(6) => {}
        }
    }
    wait_for("the end of the first client's sessions", || server.sessions().is_empty());
    fs::write(server.node_home().join("go"), "").unwrap();
    // Another process of the operator's goes on with it.
    let watch = RecordingWatch::default();
    assert_eq!(server.ssh().act(&action, &watch).await.unwrap(), DONE);
    assert_eq!(watch.text(), "begun\n");
    assert_eq!(fs::read_to_string(server.node_home().join("count")).unwrap(), "ran\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn host_key_change_during_action_is_refused() {
    let mut server = TestSshd::start();
    let client = Arc::new(server.ssh());
    let watch = Arc::new(RecordingWatch::default());
    let action =
        action(&["sh", "-c", "echo begun; while [ ! -f $HOME/go ]; do sleep 0.02; done; exit 6"]);
    let running = tokio::spawn({
        let (client, watch, action) = (client.clone(), watch.clone(), action.clone());
        async move { client.act(&action, &*watch).await.unwrap() }
    });
    watch.wait_for_output(6).await;
    let key = server.path("host_key");
    let kept = server.path("kept");
    server.kill();
    fs::rename(&key, &kept).unwrap();
    crate::server::keygen(&key, &["ed25519"]);
    assert!(server.listen());
    watch.wait_for_message("CHANGED").await;
    server.kill();
    fs::rename(&kept, &key).unwrap();
    fs::write(server.node_home().join("go"), "").unwrap();
    assert!(server.listen());
    assert_eq!(running.await.unwrap(), DONE);
}

#[tokio::test(flavor = "multi_thread")]
async fn reboot_loses_action_and_changes_boot_id() {
    let mut server = TestSshd::start();
    let machine = server.path("proc");
    let boot_id = machine.join("sys/kernel/random/boot_id");
    fs::create_dir_all(boot_id.parent().unwrap()).unwrap();
    fs::write(&boot_id, "first\n").unwrap();
    // Every process of the node has this.
    let mark = format!("QUORATE_TEST_PROC={}", machine.display());
    server.add_config(&format!("SetEnv {mark} HOME={}", server.node_home().display()));
    server.kill();
    assert!(server.listen(), "{}", server.log());
    let client = Arc::new(server.ssh());
    let boot =
        async || client.ssh.prepare_action(&target("127.0.0.1")).await.unwrap().boot().clone();
    let before = boot().await;
    assert!(before.0.starts_with("first:"), "{before:?}");
    let watch = Arc::new(RecordingWatch::default());
    let running = tokio::spawn({
        let (client, watch) = (client.clone(), watch.clone());
        let action = action(&["sh", "-c", "echo going; exec sleep 600"]);
        async move { client.act(&action, &*watch).await.unwrap() }
    });
    watch.wait_for_output(6).await;
    server.kill();
    let of_node = || -> Vec<String> {
        let marked = |pid: &String| {
            let environment = fs::read(format!("/proc/{pid}/environ")).unwrap_or_default();
            environment.split(|byte| *byte == 0).any(|variable| variable == mark.as_bytes())
        };
        let all = fs::read_dir("/proc").unwrap().flatten();
        let pids = all.filter_map(|entry| entry.file_name().into_string().ok());
        pids.filter(|name| name.parse::<u32>().is_ok()).filter(marked).collect()
    };
    wait_for("the end of all that ran there", || {
        let pids = of_node();
        let _ = std::process::Command::new("kill").arg("-KILL").args(&pids).output();
        pids.is_empty()
    });
    fs::write(&boot_id, "second\n").unwrap();
    // Its home is in memory.
    fs::remove_dir_all(server.node_home().join(".quorate")).unwrap();
    assert!(server.listen(), "{}", server.log());
    let end = tokio::time::timeout(Duration::from_secs(60), running).await.unwrap().unwrap();
    assert!(matches!(end, ActionEnd::Lost(_)), "{end:?}");
    assert!(boot().await.0.starts_with("second:"));
}
