//! The loop over made-up ports, in virtual time.

use crate::fake;
use crate::fake::{Boot, Play, command, fault, once, shell};
use quorate_contract::Condition;
use quorate_journal::{JobView, Place};
use quorate_nodetool::{JmxPassword, JmxUser, NodetoolCall};
use quorate_ports::{
    ActionEnd, CallError, Exit, FaultKind, OnLost, Outcome, Program, Secret, Stream, Work, WorkKind,
};
use quorate_ring::NodeId;
use quorate_runner::{RunnerError, Stop};
use quorate_schedule::{End, FailureBudget, Job, Phase, Policy};
use std::{sync::Arc, time::Duration};

#[tokio::test(start_paused = true)]
async fn an_action_is_on_disk_before_it_reaches_the_node_and_forgotten_after_its_end_is() {
    let play = Play::new(1, Policy::default(), once());
    assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
    let order = ["\"intended\"", "act k1/10.0.0.1/main/1/1", "acted 1", "\"finished\"", "forget"];
    let places: Vec<_> = order.iter().map(|text| play.tale.place(text)).collect();
    assert!(places.is_sorted(), "{places:?} {:#?}", play.tale.all());
    assert!(play.tale.place("\"started\"") < places[0]);
}

#[tokio::test(start_paused = true)]
async fn the_records_alone_give_the_job_again() {
    let play = Play::new(3, Policy::default(), once());
    assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
    let view = JobView::fold(play.store.records.lock().unwrap().iter()).unwrap();
    assert_eq!(view.job.end(), Some(&End::Completed));
    assert!(view.job.nodes().values().all(|run| run.phase == Phase::Done && !run.out));
    assert_eq!(view.last_exit(NodeId(2)), Some(Exit::Code(0)));
    let acted = play.tale.beginning("act ");
    assert_eq!(acted.len(), 3, "each node once: {acted:?}");
}

#[tokio::test(start_paused = true)]
async fn a_journal_that_cannot_be_written_stops_everything_before_anything_happens() {
    let play = Play::with(2, Policy::default(), once(), |_| {}, 1);
    let error = play.drive().await.unwrap_err();
    assert!(matches!(error, RunnerError::Store(_)));
    assert!(play.tale.beginning("act ").is_empty(), "{:#?}", play.tale.all());
}

#[tokio::test(start_paused = true)]
async fn a_journal_that_fails_in_the_middle_lets_no_further_action_out() {
    // The creation, the taking up and the start are written; the intended action isn't.
    let play = Play::with(2, Policy::default(), once(), |_| {}, 3);
    let error = play.drive().await.unwrap_err();
    assert!(error.to_string().contains("no space left"), "{error}");
    assert!(play.tale.beginning("act ").is_empty(), "{:#?}", play.tale.all());
}

#[tokio::test(start_paused = true)]
async fn output_goes_to_disk_whole_and_to_the_component_by_its_ends() {
    let seen = Arc::new(std::sync::Mutex::new(None));
    let run = {
        let seen = seen.clone();
        command(move |_, effects| {
            let seen = seen.clone();
            Box::pin(async move {
                *seen.lock().unwrap() = Some(effects.act(shell(&["cat"])).await.unwrap());
                Outcome::Done(String::new())
            })
        })
    };
    let chunk = |byte: u8| (Stream::Stdout, vec![byte; 20_000]);
    let play = Play::with(
        1,
        Policy::default(),
        run,
        |cluster| cluster.prints = (b'a'..=b'z').map(chunk).collect(),
        usize::MAX,
    );
    play.drive().await.unwrap();
    let files = play.outputs.disk.files.lock().unwrap();
    assert_eq!(files["10.0.0.1/Stdout"].len(), 520_000);
    assert_eq!(files["10.0.0.1/status"], b"exit status 0");
    let outcome = seen.lock().unwrap().clone().unwrap();
    assert_eq!((outcome.stdout.head.len(), outcome.stdout.tail.len()), (32 << 10, 32 << 10));
    assert_eq!((outcome.stdout.head[0], *outcome.stdout.tail.last().unwrap()), (b'a', b'z'));
    assert!(outcome.stdout.is_truncated() && outcome.stdout.total_bytes == 520_000);
    assert_eq!(outcome.stderr.total_bytes, 0);
}

#[tokio::test(start_paused = true)]
async fn a_wait_ends_when_the_node_is_healthy_and_not_before() {
    let waiting = command(|_, effects| {
        Box::pin(async move {
            match effects.wait(Condition::Healthy {}, Some(600_000)).await {
                Ok(result) => Outcome::Done(format!("{}", result.waited_ms)),
                Err(error) => Outcome::Failed { code: "wait".into(), message: error.to_string() },
            }
        })
    });
    let play = Play::new(2, Policy::default(), waiting);
    let cluster = play.cluster.clone();
    tokio::spawn(async move {
        tokio::time::sleep(Duration::from_secs(1)).await;
        cluster.down.lock().unwrap().insert(1);
        tokio::time::sleep(Duration::from_secs(60)).await;
        cluster.down.lock().unwrap().clear();
    });
    // Node 2 is held by node 1, which is out until it is healthy.
    assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
    let view = JobView::fold(play.store.records.lock().unwrap().iter()).unwrap();
    let span = |n: u32| {
        let run = &view.job.nodes()[&NodeId(n)];
        (run.started_at.unwrap(), run.confirmed_at.unwrap())
    };
    assert!(span(0).1 <= span(1).0, "one after the other: {:?} {:?}", span(0), span(1));
}

#[tokio::test(start_paused = true)]
async fn a_wait_has_its_own_limit() {
    let waiting = command(|_, effects| {
        Box::pin(async move {
            let end = effects.wait(Condition::Healthy {}, Some(30_000)).await;
            assert!(
                matches!(&end, Err(CallError::NotHealthy { limit_ms: 30_000, gate, .. }) if gate == "no-answer")
            );
            Outcome::Failed { code: "wait".into(), message: "never healthy".into() }
        })
    });
    let play = Play::new(2, Policy::default(), waiting);
    let cluster = play.cluster.clone();
    tokio::spawn(async move {
        tokio::time::sleep(Duration::from_millis(500)).await;
        cluster.mute.lock().unwrap().insert(1);
    });
    assert_eq!(play.drive().await.unwrap(), Some(End::Failed { failed: 1, left: 1 }));
}

#[tokio::test(start_paused = true)]
async fn a_fault_on_the_way_fails_the_node_with_its_cure() {
    let play = Play::new(2, Policy::default(), once());
    *play.cluster.ends.lock().unwrap() = Some(Err(fault(FaultKind::Unreachable, "refused")));
    assert_eq!(play.drive().await.unwrap(), Some(End::Failed { failed: 1, left: 1 }));
    let view = JobView::fold(play.store.records.lock().unwrap().iter()).unwrap();
    let message = "10.0.0.1: refused (look at it)".to_owned();
    let expected = Outcome::Failed { code: "act".into(), message };
    assert_eq!(view.job.nodes()[&NodeId(0)].outcome, Some(expected));
    assert!(play.tale.beginning("forget").is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_lost_action_is_told_as_lost() {
    let play = Play::new(1, Policy::default(), once());
    *play.cluster.ends.lock().unwrap() = Some(Ok(ActionEnd::Lost("its pid is gone".into())));
    assert_eq!(play.drive().await.unwrap(), Some(End::Failed { failed: 1, left: 0 }));
    assert!(play.tale.has("its pid is gone"));
}

/// A command that takes no notice of how its actions end, the second of which may be repeated.
fn heedless() -> Arc<dyn quorate_ports::CommandHost> {
    command(|_, effects| {
        Box::pin(async move {
            let _ = effects.act(shell(&["one"])).await;
            let _ = effects.act(Work { on_lost: OnLost::Again, ..shell(&["two"]) }).await;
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
async fn a_lost_action_stays_lost_whatever_another_call_does() {
    let play = Play::new(1, Policy::default(), heedless());
    // The first is lost for good; the second at its first try only.
    play.cluster.queued.lock().unwrap().extend([lost(), lost(), ran()]);
    assert_eq!(play.drive().await.unwrap(), Some(End::Failed { failed: 1, left: 0 }));
    let view = JobView::fold(play.store.records.lock().unwrap().iter()).unwrap();
    let run = &view.job.nodes()[&NodeId(0)];
    assert!(run.out && run.phase == Phase::Failed, "{run:?}");
    let message = "it isn't known how one of its actions ended; the command says: both".to_owned();
    assert_eq!(run.outcome, Some(Outcome::Failed { code: "lost".into(), message }));
    let unsettled: Vec<_> = view.lost().map(|(_, action)| action.id.seq).collect();
    assert_eq!(unsettled, [1], "the second call's first try was settled by its second");
}

#[tokio::test(start_paused = true)]
async fn a_try_that_ran_settles_the_lost_ones_of_its_call() {
    let play = Play::new(1, Policy::default(), heedless());
    play.cluster.queued.lock().unwrap().extend([ran(), lost(), lost(), ran()]);
    assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
    let view = JobView::fold(play.store.records.lock().unwrap().iter()).unwrap();
    assert_eq!((view.lost().count(), view.unfinished().count()), (0, 0));
    let acted = play.cluster.acted.lock().unwrap();
    assert!(acted.iter().all(|action| action.id.nonce == play.view.created.nonce));
    // What is asked for again is the same; another call's isn't.
    assert!(acted[1].digest == acted[3].digest && acted[0].digest != acted[1].digest);
}

#[tokio::test(start_paused = true)]
async fn a_status_that_cannot_be_written_here_holds_the_node_until_it_can() {
    let play = Play::new(1, Policy::default(), once());
    play.outputs.faults.unwritable_statuses.store(3, std::sync::atomic::Ordering::Relaxed);
    assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
    assert_eq!(play.outputs.disk.files.lock().unwrap()["10.0.0.1/status"], b"exit status 0");
    let told = play.tale.holding("\"connection\"");
    assert!(told.len() == 2 && told[0].contains("can't be written here"), "{told:?}");
    // Its files on the node are needed until then.
    assert!(play.tale.place("the status is written") < play.tale.place("forget"));
}

#[tokio::test(start_paused = true)]
async fn output_is_on_disk_before_the_end_of_its_action_is() {
    let prints = |cluster: &mut fake::Cluster| {
        cluster.prints = vec![(Stream::Stdout, b"hello\n".to_vec())];
    };
    let play = Play::with(1, Policy::default(), once(), prints, usize::MAX);
    assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
    assert!(play.tale.place("output 10.0.0.1") < play.tale.place("\"finished\""));
}

#[tokio::test(start_paused = true)]
async fn most_observers_must_answer_before_a_node_starts() {
    let play = Play::new(4, Policy::default(), once());
    play.cluster.mute.lock().unwrap().extend([2, 3, 4]);
    let back = async {
        tokio::time::sleep(Duration::from_secs(120)).await;
        assert!(play.tale.beginning("act ").is_empty());
        play.cluster.mute.lock().unwrap().clear();
    };
    let (end, ()) = tokio::join!(play.drive(), back);
    assert_eq!(end.unwrap(), Some(End::Completed));
}

#[tokio::test(start_paused = true)]
async fn the_time_limit_of_a_node_bounds_its_actions_and_ends_its_run() {
    let policy = Policy {
        timeout_ms: Some(20_000),
        max_failures: FailureBudget::Percent(100),
        ..Policy::default()
    };
    let run = command(|input, effects| {
        Box::pin(async move {
            assert_eq!(input.context.timeout_ms, Some(20_000));
            effects.act(shell(&["sleep", "forever"])).await.unwrap();
            unreachable!("the run is dropped when the node's time is over")
        })
    });
    let slow = |cluster: &mut fake::Cluster| cluster.takes = Duration::from_secs(86_400);
    let play = Play::with(1, policy, run, slow, usize::MAX);
    assert_eq!(play.drive().await.unwrap(), Some(End::Failed { failed: 1, left: 0 }));
    assert!(play.tale.beginning("acted").is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_person_can_stop_the_starting_or_leave_at_once() {
    for (stop, end) in [(Stop::Starting, Some(End::Stopped { left: 2 })), (Stop::Now, None)] {
        let slow = |cluster: &mut fake::Cluster| cluster.takes = Duration::from_secs(60);
        let play = Play::with(3, Policy::default(), once(), slow, usize::MAX);
        let sender = play.stop.clone();
        tokio::spawn(async move {
            tokio::time::sleep(Duration::from_secs(10)).await;
            sender.send_replace(stop);
        });
        assert_eq!(play.drive().await.unwrap(), end);
        let acted = play.tale.beginning("acted").len();
        assert_eq!(acted, usize::from(stop == Stop::Starting), "{stop:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn what_may_be_secret_reaches_the_node_and_no_record() {
    let command = command(|_, effects| {
        Box::pin(async move {
            let drain = WorkKind::Nodetool(vec!["drain".into()]);
            let own = vec![("A".to_owned(), "mine".to_owned())];
            let work = Work { kind: drain, env: own, ..shell(&[]) };
            match effects.act(work).await {
                Ok(outcome) => Outcome::Done(outcome.exit.to_string()),
                Err(error) => Outcome::Failed { code: "act".into(), message: error.to_string() },
            }
        })
    });
    let digests = async |password: &str, token: &str| {
        let mut play = Play::new(1, Policy::default(), command.clone());
        let password = JmxPassword::Given(Secret::new(password));
        let user = Some(JmxUser { name: "ops".into(), password });
        play.calls(NodetoolCall { user, ..NodetoolCall::default() });
        let variables = [("A", "the node's"), ("TOKEN", token)];
        let variables = variables.map(|(name, value)| (name.to_owned(), value.to_owned()));
        play.deps.variables.insert(NodeId(0), variables.to_vec());
        assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
        let records = play.tale.beginning("record ");
        assert!(!records.concat().contains("s3cret"), "{records:#?}");
        let intended: Vec<_> =
            records.iter().filter(|line| line.contains("\"intended\"")).collect();
        assert!(intended[0].contains("\"nodetool drain\""), "{intended:?}");
        let acted = play.cluster.acted.lock().unwrap().clone();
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
        assert!(action.private[0].bytes.expose().ends_with(b"\n"));
        assert!(!format!("{:?}", action.private).contains("s3cret"));
        intended[0].split("\"digest\":").nth(1).unwrap().to_owned()
    };
    // A password could be guessed from a digest that it is part of.
    assert_eq!(digests("s3cret-1", "s3cret-2").await, digests("s3cret-3", "s3cret-4").await);
}

#[tokio::test(start_paused = true)]
async fn what_runs_here_is_told_of_its_node_and_runs_no_nodetool_there() {
    let command = command(|_, effects| {
        Box::pin(async move {
            let drain = WorkKind::Nodetool(vec!["drain".into()]);
            let drained = effects.act(Work { kind: drain, ..shell(&[]) }).await.is_ok();
            let own = vec![("NODE_DC".to_owned(), "mine".to_owned())];
            let work = Work { env: own, ..shell(&["ssh", "ann@{}", "id"]) };
            match effects.act(work).await {
                Ok(_) => Outcome::Done(format!("drained: {drained}")),
                Err(error) => Outcome::Failed { code: "act".into(), message: error.to_string() },
            }
        })
    });
    for nodetool in [false, true] {
        let mut play = Play::new(2, Policy::default(), command.clone());
        play.view.created.place = Place::Here { directory: "/".into(), nodetool };
        play.calls(NodetoolCall { from_here: nodetool, ..NodetoolCall::default() });
        let variables = [("NODE_RACK".to_owned(), "somebody's".to_owned())];
        play.deps.variables.insert(NodeId(0), variables.to_vec());
        assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
        let acted = play.cluster.acted.lock().unwrap().clone();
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
    let scrub = command(|_, effects| {
        Box::pin(async move {
            effects.act(shell(&["stop"])).await.unwrap();
            effects.wait(Condition::Stopped {}, None).await.unwrap();
            effects.act(shell(&["start"])).await.unwrap();
            effects.wait(Condition::Healthy {}, None).await.unwrap();
            for word in ["disablebinary", "repair"] {
                let kind = WorkKind::Nodetool(vec![word.into()]);
                effects.act(Work { kind, ..shell(&[]) }).await.unwrap();
            }
            Outcome::Done(String::new())
        })
    });
    let second = Duration::from_secs(1);
    let boot = Some(Boot { answers: second, serves: second, up: second });
    let mut play = Play::with(5, Policy::default(), scrub, |it| it.boot = boot, usize::MAX);
    play.takes(Job::new(fake::topology(5), &[NodeId(0)].into(), Policy::default()).unwrap());
    let meanwhile = async {
        while play.tale.beginning("act ").is_empty() {
            tokio::time::sleep(second / 10).await;
        }
        play.cluster.down.lock().unwrap().insert(2);
        tokio::time::sleep(120 * second).await;
        let last = play.tale.beginning("act ").pop().unwrap();
        assert!(last.contains("disablebinary"), "only the repair is held: {last}");
        play.cluster.down.lock().unwrap().clear();
    };
    assert_eq!(tokio::join!(play.drive(), meanwhile).0, Ok(Some(End::Completed)));
}
