//! The main loop over fake ports, in virtual time.

use crate::fake;
use crate::fake::{RunnerEnv, StartupTimes, command, fault, run_true_once, shell};
use quorate_contract::Condition;
use quorate_journal::{ExecutionSite, JobView};
use quorate_nodetool::{JmxPassword, JmxUser, NodetoolCall};
use quorate_ports::{
    ActionEnd, ActionKind, ActionRequest, CallError, Exit, OnLost, Outcome, OutputStream, Program,
    Secret, TransportErrorKind,
};
use quorate_ring::NodeId;
use quorate_runner::{RunnerError, StopRequest};
use quorate_schedule::{FailureBudget, Impact, Job, JobEnd, NodePhase, Policy, Strategy};
use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

#[tokio::test(start_paused = true)]
async fn action_is_journalled_before_send_and_cleanup() {
    let env = RunnerEnv::new(1, Policy::default(), run_true_once());
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
    let order = ["\"intended\"", "act k1/10.0.0.1/main/1/1", "acted 1", "\"finished\"", "forget"];
    let positions: Vec<_> = order.iter().map(|text| env.trace.position(text)).collect();
    assert!(positions.is_sorted(), "{positions:?} {:#?}", env.trace.all());
    assert!(env.trace.position("\"started\"") < positions[0]);
}

#[tokio::test(start_paused = true)]
async fn journal_alone_rebuilds_the_job() {
    let env = RunnerEnv::new(3, Policy::default(), run_true_once());
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
    let view = JobView::fold(env.store.records.lock().unwrap().iter()).unwrap();
    assert_eq!(view.job.end(), Some(&JobEnd::Completed));
    assert!(view.job.nodes().values().all(|run| run.phase == NodePhase::Done && !run.out));
    assert_eq!(view.last_exit(NodeId(2)), Some(Exit::Code(0)));
    let acted = env.trace.starting_with("act ");
    assert_eq!(acted.len(), 3, "each node once: {acted:?}");
}

#[tokio::test(start_paused = true)]
async fn only_job_without_polls_disconnects_finished_nodes() {
    for (impact, expected) in [(Impact::None, 3), (Impact::Load, 0), (Impact::Down, 0)] {
        let env = RunnerEnv::new(3, Policy { impact, ..Policy::default() }, run_true_once());
        assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
        assert_eq!(env.trace.starting_with("disconnect ").len(), expected, "{impact:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn node_is_disconnected_only_after_its_cleanup() {
    let policy = Policy { impact: Impact::None, ..Policy::default() };
    let env = RunnerEnv::new(1, policy, run_true_once());
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
    assert!(env.trace.position("forget") < env.trace.position("disconnect "));
}

/// Returns how many of nine components have begun one second into a job that starts all at once.
/// Each login fails after 20 s.
async fn components_begun(sleeps_first: bool) -> usize {
    let begun = Arc::new(AtomicUsize::new(0));
    let counter = begun.clone();
    let run = command(move |_, calls| {
        counter.fetch_add(1, Ordering::SeqCst);
        Box::pin(async move {
            if sleeps_first {
                calls.sleep(60_000).await;
            }
            drop(calls.run_action(shell(&["true"])).await);
            Outcome::Done(String::new())
        })
    });
    let policy = Policy { impact: Impact::None, strategy: Strategy::All, ..Policy::default() };
    let env = RunnerEnv::with(
        9,
        policy,
        run,
        |cluster| (cluster.connect_delay, cluster.is_unreachable) = (Duration::from_secs(20), true),
        usize::MAX,
    );
    let early = async {
        tokio::time::sleep(Duration::from_secs(1)).await;
        begun.load(Ordering::SeqCst)
    };
    let (end, early) = tokio::join!(env.drive(), early);
    end.unwrap();
    assert_eq!(begun.load(Ordering::SeqCst), 9, "a failed login must free its slot");
    early
}

#[tokio::test(start_paused = true)]
async fn components_begin_as_logins_become_free() {
    assert_eq!(components_begun(false).await, 4);
}

#[tokio::test(start_paused = true)]
async fn sleeping_component_delays_no_other() {
    assert_eq!(components_begun(true).await, 9);
}

#[tokio::test(start_paused = true)]
async fn unwritable_journal_stops_job_before_any_action() {
    let env = RunnerEnv::with(2, Policy::default(), run_true_once(), |_| {}, 1);
    let error = env.drive().await.unwrap_err();
    assert!(matches!(error, RunnerError::Store(_)));
    assert!(env.trace.starting_with("act ").is_empty(), "{:#?}", env.trace.all());
}

#[tokio::test(start_paused = true)]
async fn journal_failure_midway_sends_no_further_action() {
    // The creation, the taking up and the start are written; the intended action isn't.
    let env = RunnerEnv::with(2, Policy::default(), run_true_once(), |_| {}, 3);
    let error = env.drive().await.unwrap_err();
    assert!(error.to_string().contains("no space left"), "{error}");
    assert!(env.trace.starting_with("act ").is_empty(), "{:#?}", env.trace.all());
}

#[tokio::test(start_paused = true)]
async fn disk_gets_all_output_component_gets_ends() {
    let seen = Arc::new(std::sync::Mutex::new(None));
    let run = {
        let seen = seen.clone();
        command(move |_, calls| {
            let seen = seen.clone();
            Box::pin(async move {
                *seen.lock().unwrap() = Some(calls.run_action(shell(&["cat"])).await.unwrap());
                Outcome::Done(String::new())
            })
        })
    };
    let chunk = |byte: u8| (OutputStream::Stdout, vec![byte; 20_000]);
    let env = RunnerEnv::with(
        1,
        Policy::default(),
        run,
        |cluster| cluster.prints = (b'a'..=b'z').map(chunk).collect(),
        usize::MAX,
    );
    env.drive().await.unwrap();
    let files = env.outputs.disk.files.lock().unwrap();
    assert_eq!(files["10.0.0.1/Stdout"].len(), 520_000);
    assert_eq!(files["10.0.0.1/status"], b"exit status 0");
    let outcome = seen.lock().unwrap().clone().unwrap();
    assert_eq!((outcome.stdout.head.len(), outcome.stdout.tail.len()), (32 << 10, 32 << 10));
    assert_eq!((outcome.stdout.head[0], *outcome.stdout.tail.last().unwrap()), (b'a', b'z'));
    assert!(outcome.stdout.is_truncated() && outcome.stdout.total_bytes == 520_000);
    assert_eq!(outcome.stderr.total_bytes, 0);
}

#[tokio::test(start_paused = true)]
async fn health_wait_ends_only_when_healthy() {
    let waiting = command(|_, calls| {
        Box::pin(async move {
            match calls.wait(Condition::Healthy {}, Some(600_000)).await {
                Ok(result) => Outcome::Done(format!("{}", result.waited_ms)),
                Err(error) => Outcome::failed("wait", error.to_string()),
            }
        })
    });
    let env = RunnerEnv::new(2, Policy::default(), waiting);
    let cluster = env.cluster.clone();
    tokio::spawn(async move {
        tokio::time::sleep(Duration::from_secs(1)).await;
        cluster.down.lock().unwrap().insert(1);
        tokio::time::sleep(Duration::from_secs(60)).await;
        cluster.down.lock().unwrap().clear();
    });
    // Node 2 is held by node 1, which is out until it is healthy.
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
    let view = JobView::fold(env.store.records.lock().unwrap().iter()).unwrap();
    let span = |n: u32| {
        let run = &view.job.nodes()[&NodeId(n)];
        (run.started_at.unwrap(), run.confirmed_at.unwrap())
    };
    assert!(span(0).1 <= span(1).0, "one after the other: {:?} {:?}", span(0), span(1));
}

#[tokio::test(start_paused = true)]
async fn health_wait_honours_its_timeout() {
    let waiting = command(|_, calls| {
        Box::pin(async move {
            let end = calls.wait(Condition::Healthy {}, Some(30_000)).await;
            assert!(
                matches!(&end, Err(CallError::NotHealthy { limit_ms: 30_000, gate, .. }) if gate == "no-answer")
            );
            Outcome::failed("wait", "never healthy")
        })
    });
    let env = RunnerEnv::new(2, Policy::default(), waiting);
    let cluster = env.cluster.clone();
    tokio::spawn(async move {
        tokio::time::sleep(Duration::from_millis(500)).await;
        cluster.mute.lock().unwrap().insert(1);
    });
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Failed { failed: 1, left: 1 }));
}

#[tokio::test(start_paused = true)]
async fn transport_error_fails_node_with_hint() {
    let env = RunnerEnv::new(2, Policy::default(), run_true_once());
    *env.cluster.ends.lock().unwrap() =
        Some(Err(fault(TransportErrorKind::Unreachable, "refused")));
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Failed { failed: 1, left: 1 }));
    let view = JobView::fold(env.store.records.lock().unwrap().iter()).unwrap();
    let message = "10.0.0.1: refused (look at it)".to_owned();
    let expected = Outcome::failed("act", message);
    assert_eq!(view.job.nodes()[&NodeId(0)].outcome, Some(expected));
    assert!(env.trace.starting_with("forget").is_empty());
}

#[tokio::test(start_paused = true)]
async fn lost_action_is_reported_as_lost() {
    let env = RunnerEnv::new(1, Policy::default(), run_true_once());
    *env.cluster.ends.lock().unwrap() = Some(Ok(ActionEnd::Lost("its pid is gone".into())));
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Failed { failed: 1, left: 0 }));
    assert!(env.trace.has("its pid is gone"));
}

/// A command that ignores how its actions end. The second action may be repeated.
fn ignores_errors() -> Arc<dyn quorate_ports::CommandHost> {
    command(|_, calls| {
        Box::pin(async move {
            let _ = calls.run_action(shell(&["one"])).await;
            let _ =
                calls.run_action(ActionRequest { on_lost: OnLost::Again, ..shell(&["two"]) }).await;
            Outcome::Done("both".into())
        })
    })
}

fn lost() -> Result<ActionEnd, quorate_ports::TransportError> {
    Ok(ActionEnd::Lost("its pid is gone".into()))
}

fn ran() -> Result<ActionEnd, quorate_ports::TransportError> {
    Ok(ActionEnd::Exited(Exit::Code(0)))
}

#[tokio::test(start_paused = true)]
async fn lost_action_is_not_settled_by_another_call() {
    let env = RunnerEnv::new(1, Policy::default(), ignores_errors());
    // The first is lost for good; the second at its first try only.
    env.cluster.queued.lock().unwrap().extend([lost(), lost(), ran()]);
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Failed { failed: 1, left: 0 }));
    let view = JobView::fold(env.store.records.lock().unwrap().iter()).unwrap();
    let run = &view.job.nodes()[&NodeId(0)];
    assert!(run.out && run.phase == NodePhase::Failed, "{run:?}");
    let message = "the result of a remote command is unknown; the plugin reported: both".to_owned();
    assert_eq!(run.outcome, Some(Outcome::failed("lost", message)));
    let unsettled: Vec<_> = view.lost_actions().map(|(_, action)| action.id.seq).collect();
    assert_eq!(unsettled, [1], "the second call's first try was settled by its second");
}

#[tokio::test(start_paused = true)]
async fn successful_retry_settles_lost_tries() {
    let env = RunnerEnv::new(1, Policy::default(), ignores_errors());
    env.cluster.queued.lock().unwrap().extend([ran(), lost(), lost(), ran()]);
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
    let view = JobView::fold(env.store.records.lock().unwrap().iter()).unwrap();
    assert_eq!((view.lost_actions().count(), view.unfinished_actions().count()), (0, 0));
    let acted = env.cluster.received_actions.lock().unwrap();
    assert!(acted.iter().all(|action| action.id.nonce == env.view.definition.nonce));
    // What is asked for again is the same; another call's isn't.
    assert!(acted[1].digest == acted[3].digest && acted[0].digest != acted[1].digest);
}

#[tokio::test(start_paused = true)]
async fn unwritable_status_holds_node_until_written() {
    let env = RunnerEnv::new(1, Policy::default(), run_true_once());
    env.outputs.faults.unwritable_statuses.store(3, std::sync::atomic::Ordering::Relaxed);
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
    assert_eq!(env.outputs.disk.files.lock().unwrap()["10.0.0.1/status"], b"exit status 0");
    let messages = env.trace.containing("\"connection\"");
    assert!(
        messages.len() == 2 && messages[0].contains("cannot be written on this machine"),
        "{messages:?}"
    );
    // Its files on the node are needed until then.
    assert!(env.trace.position("the exit status is written") < env.trace.position("forget"));
}

#[tokio::test(start_paused = true)]
async fn output_is_stored_before_action_end() {
    let prints = |cluster: &mut fake::FakeCluster| {
        cluster.prints = vec![(OutputStream::Stdout, b"hello\n".to_vec())];
    };
    let env = RunnerEnv::with(1, Policy::default(), run_true_once(), prints, usize::MAX);
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
    assert!(env.trace.position("output 10.0.0.1") < env.trace.position("\"finished\""));
}

#[tokio::test(start_paused = true)]
async fn start_needs_a_majority_of_observers() {
    let env = RunnerEnv::new(4, Policy::default(), run_true_once());
    env.cluster.mute.lock().unwrap().extend([2, 3, 4]);
    let back = async {
        tokio::time::sleep(Duration::from_secs(120)).await;
        assert!(env.trace.starting_with("act ").is_empty());
        env.cluster.mute.lock().unwrap().clear();
    };
    let (end, ()) = tokio::join!(env.drive(), back);
    assert_eq!(end.unwrap(), Some(JobEnd::Completed));
}

#[tokio::test(start_paused = true)]
async fn node_timeout_ends_action_and_run() {
    let policy = Policy {
        timeout_ms: Some(20_000),
        max_failures: FailureBudget::Percent(100),
        ..Policy::default()
    };
    let run = command(|input, calls| {
        Box::pin(async move {
            assert_eq!(input.context.timeout_ms, Some(20_000));
            calls.run_action(shell(&["sleep", "forever"])).await.unwrap();
            unreachable!("the run is dropped when the node's time is over")
        })
    });
    let slow =
        |cluster: &mut fake::FakeCluster| cluster.action_duration = Duration::from_secs(86_400);
    let env = RunnerEnv::with(1, policy, run, slow, usize::MAX);
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Failed { failed: 1, left: 0 }));
    assert!(env.trace.starting_with("acted").is_empty());
}

/// The time is virtual.
#[tokio::test(start_paused = true)]
async fn node_timeout_ends_a_sleep_or_a_wait_at_once() {
    for sleeps in [true, false] {
        let policy = Policy { timeout_ms: Some(20_000), ..Policy::default() };
        let run = command(move |_, calls| {
            Box::pin(async move {
                match sleeps {
                    true => calls.sleep(3_600_000).await,
                    false => drop(calls.wait(Condition::Stopped {}, None).await),
                }
                Outcome::failed("timed-out", "")
            })
        });
        let (env, start) = (RunnerEnv::new(1, policy, run), tokio::time::Instant::now());
        assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Failed { failed: 1, left: 0 }));
        assert!(start.elapsed() < Duration::from_secs(30), "{sleeps}: {:?}", start.elapsed());
    }
}

#[tokio::test(start_paused = true)]
async fn operator_can_stop_starts_or_detach() {
    for (stop, end) in [
        (StopRequest::StopStarting, Some(JobEnd::Stopped { left: 2 })),
        (StopRequest::Detach, None),
    ] {
        let slow =
            |cluster: &mut fake::FakeCluster| cluster.action_duration = Duration::from_secs(60);
        let env = RunnerEnv::with(3, Policy::default(), run_true_once(), slow, usize::MAX);
        let sender = env.stop.clone();
        tokio::spawn(async move {
            tokio::time::sleep(Duration::from_secs(10)).await;
            sender.send_replace(stop);
        });
        assert_eq!(env.drive().await.unwrap(), end);
        let acted = env.trace.starting_with("acted").len();
        assert_eq!(acted, usize::from(stop == StopRequest::StopStarting), "{stop:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn secrets_reach_node_but_not_journal() {
    let command = command(|_, calls| {
        Box::pin(async move {
            let drain = ActionKind::Nodetool(vec!["drain".into()]);
            let own = vec![("A".to_owned(), "mine".to_owned())];
            let work = ActionRequest { kind: drain, env: own, ..shell(&[]) };
            match calls.run_action(work).await {
                Ok(outcome) => Outcome::Done(outcome.exit.to_string()),
                Err(error) => Outcome::failed("act", error.to_string()),
            }
        })
    });
    let digests = async |password: &str, token: &str| {
        let mut env = RunnerEnv::new(1, Policy::default(), command.clone());
        let password = JmxPassword::Given(Secret::new(password));
        let user = Some(JmxUser { name: "ops".into(), password });
        env.set_nodetool(NodetoolCall { user, ..NodetoolCall::default() });
        let variables = [("A", "the node's"), ("TOKEN", token)];
        let variables = variables.map(|(name, value)| (name.to_owned(), value.to_owned()));
        env.deps.variables.insert(NodeId(0), variables.to_vec());
        assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
        let records = env.trace.starting_with("record ");
        assert!(!records.concat().contains("s3cret"), "{records:#?}");
        let intended: Vec<_> =
            records.iter().filter(|line| line.contains("\"intended\"")).collect();
        assert!(intended[0].contains("\"nodetool drain\""), "{intended:?}");
        let acted = env.cluster.received_actions.lock().unwrap().clone();
        let action = &acted[0];
        // The command's own value wins: the last of a name does.
        let values = |name: &str| {
            let of = action.env.iter().filter(|(known, _)| known == name);
            of.map(|(_, value)| value.clone()).collect::<Vec<_>>()
        };
        assert_eq!(
            (values("A"), values("TOKEN")),
            (vec!["the node's".into(), "mine".into()], vec![token.into()])
        );
        assert!(action.private_files[0].bytes.expose().ends_with(b"\n"));
        assert!(!format!("{:?}", action.private_files).contains("s3cret"));
        intended[0].split("\"digest\":").nth(1).unwrap().to_owned()
    };
    // A password could be guessed from a digest that it is part of.
    assert_eq!(digests("s3cret-1", "s3cret-2").await, digests("s3cret-3", "s3cret-4").await);
}

#[tokio::test(start_paused = true)]
async fn local_action_gets_node_variables_and_local_nodetool() {
    let command = command(|_, calls| {
        Box::pin(async move {
            let drain = ActionKind::Nodetool(vec!["drain".into()]);
            let drained =
                calls.run_action(ActionRequest { kind: drain, ..shell(&[]) }).await.is_ok();
            let own = vec![("NODE_DC".to_owned(), "mine".to_owned())];
            let work = ActionRequest { env: own, ..shell(&["ssh", "ann@{}", "id"]) };
            match calls.run_action(work).await {
                Ok(_) => Outcome::Done(format!("drained: {drained}")),
                Err(error) => Outcome::failed("act", error.to_string()),
            }
        })
    });
    for nodetool in [false, true] {
        let mut env = RunnerEnv::new(2, Policy::default(), command.clone());
        env.view.definition.execution_site =
            ExecutionSite::Local { directory: "/".into(), nodetool };
        env.set_nodetool(NodetoolCall { runs_locally: nodetool, ..NodetoolCall::default() });
        let variables = [("NODE_RACK".to_owned(), "somebody's".to_owned())];
        env.deps.variables.insert(NodeId(0), variables.to_vec());
        assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
        let acted = env.cluster.received_actions.lock().unwrap().clone();
        if nodetool {
            // It is run, on this machine, against the node.
            let argv = ["nodetool", "-h", "10.0.0.1", "drain"].map(String::from).to_vec();
            assert_eq!(acted[0].program, Program::Argv(argv));
            continue;
        }
        for (action, address) in acted.iter().zip(["10.0.0.1", "10.0.0.2"]) {
            let argv = ["ssh", &format!("ann@{address}"), "id"].map(String::from).to_vec();
            assert_eq!(action.program, Program::Argv(argv));
            // The last of a name counts.
            let value = |name: &str| {
                let mut all = action.env.iter().rev();
                all.find(|(known, _)| known == name).map(|(_, value)| value.clone()).unwrap()
            };
            assert_eq!(value("NODE_ADDRESS"), address);
            assert_eq!((value("NODE_DC"), value("NODE_RACK")), ("dc1".into(), "r1".into()));
            assert_eq!(
                (value("NODE_STATUS"), value("NODE_CLUSTER").is_empty()),
                ("UN".into(), false)
            );
        }
        assert_eq!(acted.len(), 2);
    }
}

/// As `scrub --mode delete` does: the node lacks data from its start until its repair has ended.
#[tokio::test(start_paused = true)]
async fn restarted_node_shuts_clients_out_beside_a_dead_neighbour() {
    let scrub = command(|_, calls| {
        Box::pin(async move {
            calls.run_action(shell(&["stop"])).await.unwrap();
            calls.wait(Condition::Stopped {}, None).await.unwrap();
            calls.run_action(shell(&["start"])).await.unwrap();
            calls.wait(Condition::Healthy {}, None).await.unwrap();
            for word in ["disablebinary", "repair"] {
                let kind = ActionKind::Nodetool(vec![word.into()]);
                calls.run_action(ActionRequest { kind, ..shell(&[]) }).await.unwrap();
            }
            Outcome::Done(String::new())
        })
    });
    let second = Duration::from_secs(1);
    let boot = Some(StartupTimes { answers: second, serves: second, up: second });
    let mut env = RunnerEnv::with(5, Policy::default(), scrub, |it| it.boot = boot, usize::MAX);
    env.set_job(Job::new(fake::topology(5), &[NodeId(0)].into(), Policy::default()).unwrap());
    let meanwhile = async {
        while env.trace.starting_with("act ").is_empty() {
            tokio::time::sleep(second / 10).await;
        }
        env.cluster.down.lock().unwrap().insert(2);
        tokio::time::sleep(120 * second).await;
        let last = env.trace.starting_with("act ").pop().unwrap();
        assert!(last.contains("disablebinary"), "only the repair is held: {last}");
        env.cluster.down.lock().unwrap().clear();
    };
    assert_eq!(tokio::join!(env.drive(), meanwhile).0, Ok(Some(JobEnd::Completed)));
}
