//! The lease task: a job without the lease starts nothing, a job that loses it finishes what runs,
//! and a free lease causes no delay.

use crate::fake;
use crate::fake::{RunnerEnv, fault, run_true_once};
use crate::fake_leases::{FakeLeases, LeaseAnswerFn, anna, leased_job, leased_job_with, mine};
use quorate_journal::{JobView, Record};
use quorate_ports::{
    BoxFuture, HostCalls, LeaseIdentity, LeaseResponse, Nonce, Outcome, PreemptedHolder, RunInput,
    RunningAction, TransportErrorKind,
};
use quorate_ring::NodeId;
use quorate_schedule::{HoldReason, Instruction, JobEnd, NodePhase, Policy, StopCause, Transition};
use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering},
};
use std::time::Duration;
use tokio::time::{sleep, timeout};

fn view(env: &RunnerEnv) -> JobView {
    JobView::fold(env.store.records.lock().unwrap().iter()).unwrap()
}

#[tokio::test(start_paused = true)]
async fn free_lease_adds_no_delay() {
    let (with, _) = leased_job(3, Box::new(mine));
    let without = RunnerEnv::new(3, Policy::default(), run_true_once());
    let mut ends = Vec::new();
    for env in [&with, &without] {
        assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
        let job = view(env).job;
        let of = |n: u32| job.nodes()[&NodeId(n)].clone();
        let begun = of(0).started_at.unwrap();
        ends.push((begun, of(2).confirmed_at.unwrap() - begun));
    }
    assert_eq!(ends[0].1, ends[1].1);
    for n in 1..=3 {
        assert!(with.trace.has(&format!("released 10.0.0.{n}")), "{:#?}", with.trace.all());
        assert!(with.trace.has(&format!("left 10.0.0.{n} 00000000-")), "{:#?}", with.trace.all());
    }
    let acted = with.cluster.received_actions.lock().unwrap();
    assert!(acted.iter().all(|action| action.fence.as_ref().unwrap().is_first_action));
    assert!(
        without
            .cluster
            .received_actions
            .lock()
            .unwrap()
            .iter()
            .all(|action| action.fence.is_none())
    );
}

/// A request that a node ran after the release would lock the cluster again.
#[tokio::test(start_paused = true)]
async fn release_waits_for_a_renewal_under_way() {
    let (env, leases) = leased_job(3, Box::new(|_| Ok(LeaseResponse::Held(anna()))));
    *leases.delay.lock().unwrap() = Duration::from_secs(2);
    let stop = async {
        env.trace.wait_for("requested ").await;
        env.operator.instruct(Instruction::Stop);
    };
    assert_eq!(tokio::join!(env.drive(), stop).0, Ok(Some(JobEnd::Stopped { left: 3 })));
    let mut steps = env.trace.all();
    steps.retain(|step| step.contains("answered 10.0.0.1") || step.contains("released 10.0.0.1"));
    assert!(steps.len() == 2 && steps[1].contains("released"), "{steps:?}");
}

#[tokio::test(start_paused = true)]
async fn stolen_lease_stops_starts_and_confirms_running_node() {
    let (env, leases) = leased_job(3, Box::new(mine));
    let theft = async {
        while env.trace.starting_with("act ").is_empty() {
            sleep(Duration::from_millis(100)).await;
        }
        *leases.answer.lock().unwrap() = Box::new(|_| Ok(LeaseResponse::Stolen(anna())));
    };
    let (end, ()) = tokio::join!(env.drive(), theft);
    assert_eq!(end.unwrap(), Some(JobEnd::Stopped { left: 2 }));
    assert_eq!(env.trace.starting_with("act ").len(), 1);
    let job = view(&env).job;
    let first = &job.nodes()[&NodeId(0)];
    assert!(first.phase == NodePhase::Done && !first.out, "{first:?}");
    let cause = job.stopping().unwrap();
    assert_eq!(*cause, StopCause::LeaseStolen(anna()));
    assert_eq!(cause.to_string(), "anna@bastion2 took the cluster lock for job x7");
}

/// The first answers of that renewal still confirm the lease. The nodes report the theft only once,
/// because the job then asks as another run.
#[tokio::test(start_paused = true)]
async fn lease_stolen_during_a_renewal_stops_the_job() {
    for grants in 0..=3 {
        let (env, leases) = leased_job(5, Box::new(mine));
        let theft = async {
            while env.trace.starting_with("act ").is_empty() {
                sleep(Duration::from_millis(100)).await;
            }
            let requests = AtomicUsize::new(0);
            *leases.answer.lock().unwrap() =
                Box::new(move |node| match requests.fetch_add(1, Ordering::Relaxed) {
                    request if request < grants => mine(node),
                    ..5 => Ok(LeaseResponse::Stolen(anna())),
                    _ => Ok(LeaseResponse::Held(anna())),
                });
        };
        let (end, ()) = tokio::join!(timeout(Duration::from_secs(600), env.drive()), theft);
        assert!(matches!(end, Ok(Ok(Some(JobEnd::Stopped { .. })))), "{grants} grants: {end:?}");
        assert_eq!(view(&env).job.stopping(), Some(&StopCause::LeaseStolen(anna())));
    }
}

#[tokio::test(start_paused = true)]
async fn foreign_lease_blocks_starts_and_rounds() {
    let (env, leases) = leased_job(3, Box::new(|_| Ok(LeaseResponse::Held(anna()))));
    let waiting = async {
        sleep(Duration::from_secs(600)).await;
        assert!(env.trace.starting_with("act ").is_empty());
        let asked = env.trace.starting_with("query ").len();
        assert!(asked < 30, "{asked} calls of nodetool in ten minutes");
        let held = view(&env).job.nodes()[&NodeId(0)].held.clone().unwrap();
        let text = held.text(view(&env).job.topology());
        assert_eq!(text, "no cluster lock: job x7 (restart) of anna@bastion2 has it");
        *leases.answer.lock().unwrap() = Box::new(mine);
    };
    let (end, ()) = tokio::join!(env.drive(), waiting);
    assert_eq!(end.unwrap(), Some(JobEnd::Completed));
}

#[tokio::test(start_paused = true)]
async fn lease_tolerates_one_silent_node_not_two() {
    let silent = |from: u8| -> LeaseAnswerFn {
        Box::new(move |n| match n >= from {
            true => Err(fault(TransportErrorKind::Unreachable, "no route to host")),
            false => mine(n),
        })
    };
    let (env, _) = leased_job(5, silent(5));
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
    let (mut env, leases) = leased_job(5, silent(4));
    let waiting = async {
        sleep(Duration::from_secs(600)).await;
        assert!(env.trace.starting_with("act ").is_empty());
        let held = view(&env).job.nodes()[&NodeId(0)].held.clone().unwrap();
        let text = held.text(view(&env).job.topology());
        for part in ["3 of 5 lock nodes", "needs 4", "no route to host", "--accept-missing-leases"]
        {
            assert!(text.contains(part), "{text}");
        }
        *leases.answer.lock().unwrap() = silent(5);
    };
    let (end, ()) = tokio::join!(env.drive(), waiting);
    assert_eq!(end.unwrap(), Some(JobEnd::Completed));
    (env, _) = leased_job(5, silent(4));
    env.deps.lease_config.as_mut().unwrap().accepts_missing = true;
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
}

#[tokio::test(start_paused = true)]
async fn unconfirmed_lease_lapses_before_others_can_take_it() {
    let (env, leases) = leased_job(12, Box::new(mine));
    let cut_off = async {
        while env.trace.starting_with("act ").is_empty() {
            sleep(Duration::from_millis(100)).await;
        }
        // From now on no node tells whether another job has it.
        let gone = |_| Err(fault(TransportErrorKind::Unreachable, "no route to host"));
        *leases.answer.lock().unwrap() = Box::new(gone);
        // As long as the last answers are new, others start.
        sleep(Duration::from_secs(60)).await;
        let begun = env.trace.starting_with("act ").len();
        sleep(Duration::from_secs(1200)).await;
        assert!(begun < 12 && env.trace.starting_with("act ").len() == begun, "{begun}");
        *leases.answer.lock().unwrap() = Box::new(mine);
    };
    let (end, ()) = tokio::join!(env.drive(), cut_off);
    assert_eq!(end.unwrap(), Some(JobEnd::Completed));
}

#[tokio::test(start_paused = true)]
async fn preemptor_gives_previous_holder_time_to_notice() {
    let (mut env, _) = leased_job(3, Box::new(mine));
    let victims = |is_gone| vec![PreemptedHolder { nonce: Nonce(8), run: 0, is_gone, lent: None }];
    env.deps.lease_config.as_mut().unwrap().lease.preempted = victims(false);
    let began = |env: &RunnerEnv| view(env).job.nodes()[&NodeId(0)].started_at.unwrap();
    let first = env.deps.clock.now();
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
    assert!(began(&env) - first >= 30_000);
    let (mut env, _) = leased_job(3, Box::new(mine));
    env.deps.lease_config.as_mut().unwrap().lease.preempted = victims(true);
    let first = env.deps.clock.now();
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
    assert!(began(&env) - first < 5_000);
}

#[tokio::test(start_paused = true)]
async fn fenced_node_waits_and_runs_later() {
    let (env, _) = leased_job(3, Box::new(mine));
    let by = "job x7 (restart) of anna@bastion2 has locked the node";
    let refused = || Err(fault(TransportErrorKind::Fenced, by));
    *env.cluster.queued.lock().unwrap() = [refused(), refused()].into();
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
    // Two that were refused, and one on each node.
    assert_eq!(env.trace.starting_with("act ").len(), 5);
    let records = env.store.records.lock().unwrap();
    let held = records.iter().filter_map(|stamped| match &stamped.record {
        Record::Step(Transition::Held { reason: HoldReason::Fenced { by, until }, .. }) => {
            Some((by.clone(), until - stamped.at))
        }
        _ => None,
    });
    assert_eq!(held.collect::<Vec<_>>(), [(by.to_owned(), 60_000), (by.to_owned(), 60_000)]);
    drop(records);
    let job = view(&env).job;
    assert!(job.nodes().values().all(|run| run.phase == NodePhase::Done && !run.out), "{job:?}");
}

#[tokio::test(start_paused = true)]
async fn running_node_continues_once_stolen_lease_is_free() {
    let twice = |_: RunInput, calls: Arc<dyn HostCalls>| -> BoxFuture<'static, Outcome> {
        Box::pin(async move {
            for word in ["one", "two"] {
                calls.run_action(fake::shell(&[word])).await.unwrap();
            }
            Outcome::Done(String::new())
        })
    };
    let (mut env, leases) = leased_job(2, Box::new(mine));
    env.deps.command = fake::command(twice);
    let theft = async {
        while env.trace.starting_with("act ").is_empty() {
            sleep(Duration::from_millis(10)).await;
        }
        *leases.answer.lock().unwrap() = Box::new(|_| Ok(LeaseResponse::Stolen(anna())));
        // The start's admission is stale when the machine resumes.
        env.clock.suspend(Duration::from_secs(3600));
        sleep(Duration::from_secs(30)).await;
        *leases.answer.lock().unwrap() = Box::new(|_| Ok(LeaseResponse::Held(anna())));
        sleep(Duration::from_secs(600)).await;
        assert_eq!(env.trace.starting_with("act ").len(), 1);
        *leases.answer.lock().unwrap() = Box::new(mine);
    };
    let a_day = Duration::from_secs(86_400);
    let (end, ()) = tokio::join!(timeout(a_day, env.drive()), theft);
    assert_eq!(end.unwrap().unwrap(), Some(JobEnd::Stopped { left: 1 }));
    assert_eq!(env.trace.starting_with("act ").len(), 2);
}

/// Has an action of the job with this nonce run on 10.0.0.3.
fn occupy(leases: &FakeLeases, nonce: u64) {
    let identity = LeaseIdentity {
        holder: anna(),
        nonce: Nonce(nonce),
        run: 0,
        preempted: None,
        reservation: None,
    };
    let action = RunningAction { identity, pid: 4711 };
    leases.runs.lock().unwrap().insert("10.0.0.3".into(), Ok(vec![action]));
}

#[tokio::test(start_paused = true)]
async fn action_of_another_job_holds_starts_until_it_ends() {
    let (env, leases) = leased_job(3, Box::new(mine));
    occupy(&leases, 8);
    let meanwhile = async {
        sleep(Duration::from_secs(900)).await;
        assert!(
            env.trace.has("job x7 (restart) of anna@bastion2 still runs a command on 10.0.0.3")
        );
        // Silence does not show that it has ended.
        let silent = Err(fault(TransportErrorKind::Unreachable, "no route to host"));
        leases.runs.lock().unwrap().insert("10.0.0.3".into(), silent);
        sleep(Duration::from_secs(60)).await;
        assert!(env.trace.starting_with("act ").is_empty());
        leases.runs.lock().unwrap().clear();
        sleep(Duration::from_secs(6)).await;
        assert_eq!(env.trace.starting_with("act ").len(), 1);
    };
    assert_eq!(tokio::join!(env.drive(), meanwhile).0, Ok(Some(JobEnd::Completed)));
    assert_eq!(env.trace.starting_with("checked 10.0.0.1").len(), 1);
}

#[tokio::test(start_paused = true)]
async fn own_fence_and_silent_node_hold_no_start() {
    let (env, leases) = leased_job(3, Box::new(mine));
    occupy(&leases, 7);
    let silent = Err(fault(TransportErrorKind::Unreachable, "no route to host"));
    leases.runs.lock().unwrap().insert("10.0.0.2".into(), silent);
    assert_eq!(env.drive().await, Ok(Some(JobEnd::Completed)));
    assert!(env.trace.has("cannot check 1 node for commands of other jobs"));
    assert_eq!(env.trace.starting_with("checked ").len(), 3);
}

/// The clock shows 00:16:40 at first. The first window is long enough for one node.
#[tokio::test(start_paused = true)]
async fn job_holds_no_lease_while_its_window_is_closed() {
    let mut policy = Policy { node_done_pause_ms: 60_000, ..Policy::default() };
    policy.windows.between =
        ["00:00-00:17 UTC", "00:30-01:00 UTC"].map(|w| w.parse().unwrap()).into();
    let (env, leases) = leased_job_with(3, policy, Box::new(mine));
    let acted = || env.trace.starting_with("act ").len();
    let meanwhile = async {
        sleep(Duration::from_secs(30)).await;
        assert_eq!((acted(), env.trace.starting_with("released ").len()), (1, 3));
        let trace = env.trace.clone();
        *leases.answer.lock().unwrap() = Box::new(move |n| {
            trace.push("asked while idle".into());
            mine(n)
        });
        sleep(Duration::from_secs(760)).await;
        assert!(!env.trace.has("asked while idle"));
        // Another job has the lease when the window opens, and leaves an action behind.
        *leases.answer.lock().unwrap() = Box::new(|_| Ok(LeaseResponse::Held(anna())));
        sleep(Duration::from_secs(300)).await;
        assert!(env.trace.has("no-lease"), "{:#?}", env.trace.all());
        occupy(&leases, 8);
        *leases.answer.lock().unwrap() = Box::new(mine);
        sleep(Duration::from_secs(60)).await;
        assert_eq!(acted(), 1);
        leases.runs.lock().unwrap().clear();
    };
    assert_eq!(tokio::join!(env.drive(), meanwhile).0, Ok(Some(JobEnd::Completed)));
}

/// A crash may fall between a node's confirmation and the removal of its fence.
#[tokio::test(start_paused = true)]
async fn crash_leaves_no_fence_on_a_confirmed_node() {
    let (first, _) = leased_job(3, Box::new(mine));
    first.drive().await.unwrap();
    let trace = first.trace.all();
    let last_removal = trace.iter().rposition(|line| line.starts_with("left ")).unwrap();
    let end = trace.iter().rposition(|line| line.contains("completed")).unwrap();
    assert!(last_removal < end, "{trace:#?}");

    let mut records = first.store.records.lock().unwrap().clone();
    let is_confirmed =
        |record: &Record| matches!(record, Record::Step(Transition::Confirmed { .. }));
    records.truncate(records.iter().position(|entry| is_confirmed(&entry.record)).unwrap() + 1);
    let (mut second, _) = leased_job(3, Box::new(mine));
    second.recover_from(records, Default::default());
    assert_eq!(second.drive().await, Ok(Some(JobEnd::Completed)));
    assert_eq!(second.trace.starting_with("left ").len(), 3);
}

#[tokio::test(start_paused = true)]
async fn paused_job_frees_lease_after_its_current_node() {
    let (env, leases) = leased_job(3, Box::new(mine));
    let meanwhile = async {
        env.trace.wait_for("act ").await;
        env.operator.instruct(Instruction::Pause);
        sleep(Duration::from_secs(60)).await;
        assert!(env.trace.position("\"confirmed\"") < env.trace.position("released "));
        *leases.answer.lock().unwrap() = Box::new(|_| Ok(LeaseResponse::Held(anna())));
        env.operator.instruct(Instruction::Resume);
        sleep(Duration::from_secs(300)).await;
        assert_eq!(env.trace.starting_with("act ").len(), 1);
        *leases.answer.lock().unwrap() = Box::new(mine);
    };
    assert_eq!(tokio::join!(env.drive(), meanwhile).0, Ok(Some(JobEnd::Completed)));
}

/// The second node that goes down is another job's, which ends just as the lease is requested.
#[tokio::test(start_paused = true)]
async fn blocked_job_frees_lease_and_polls_after_regaining_it() {
    let (mut env, leases) = leased_job(3, Box::new(mine));
    let job = quorate_schedule::Job::new(fake::topology(3), &[NodeId(0)].into(), Policy::default());
    env.set_job(job.unwrap());
    env.cluster.down.lock().unwrap().insert(3);
    let meanwhile = async {
        sleep(Duration::from_secs(300)).await;
        assert_eq!(env.trace.starting_with("released ").len(), 3);
        let cluster = env.cluster.clone();
        *leases.answer.lock().unwrap() = Box::new(move |n| {
            cluster.down.lock().unwrap().insert(2);
            mine(n)
        });
        env.cluster.down.lock().unwrap().clear();
        sleep(Duration::from_secs(300)).await;
        assert!(env.trace.starting_with("act ").is_empty());
        *leases.answer.lock().unwrap() = Box::new(mine);
        env.cluster.down.lock().unwrap().clear();
    };
    assert_eq!(tokio::join!(env.drive(), meanwhile).0, Ok(Some(JobEnd::Completed)));
}

/// Of three nodes, the job has one and another dies, so no round has a majority.
#[tokio::test(start_paused = true)]
async fn command_that_waited_without_lease_needs_it_again() {
    let (mut env, leases) = leased_job(3, Box::new(mine));
    env.deps.command = fake::command(|_, calls| {
        Box::pin(async move {
            calls.run_action(fake::shell(&["one"])).await.unwrap();
            calls.wait(quorate_contract::Condition::Healthy {}, None).await.unwrap();
            calls.run_action(fake::shell(&["two"])).await.unwrap();
            Outcome::Done(String::new())
        })
    });
    let meanwhile = async {
        env.trace.wait_for("act ").await;
        env.cluster.mute.lock().unwrap().insert(3);
        sleep(Duration::from_secs(60)).await;
        assert_eq!(env.trace.starting_with("released ").len(), 3);
        // Gossip shows the silent node as up, so it is not called down.
        assert!(env.trace.has("1 of 2 polled nodes did not answer"));
        *leases.answer.lock().unwrap() = Box::new(|_| Ok(LeaseResponse::Held(anna())));
        env.cluster.mute.lock().unwrap().clear();
        sleep(Duration::from_secs(300)).await;
        assert_eq!(env.trace.starting_with("act ").len(), 1);
        *leases.answer.lock().unwrap() = Box::new(mine);
    };
    assert_eq!(tokio::join!(env.drive(), meanwhile).0, Ok(Some(JobEnd::Completed)));
}

/// Of three nodes, the job has one and another dies. The third shows it as down.
#[tokio::test(start_paused = true)]
async fn down_observer_is_named_and_seldom_polled() {
    let (env, _leases) = leased_job(3, Box::new(mine));
    let meanwhile = async {
        env.trace.wait_for("act ").await;
        env.cluster.mute.lock().unwrap().insert(3);
        env.cluster.down.lock().unwrap().insert(3);
        sleep(Duration::from_secs(5)).await;
        assert_eq!(env.trace.starting_with("released ").len(), 3);
        sleep(Duration::from_secs(600)).await;
        let job = view(&env).job;
        let text = "cannot poll the cluster: 10.0.0.3 is down, so too few nodes answer; run \
                    `quorate node start 10.0.0.3`";
        assert_eq!(job.nodes()[&NodeId(0)].gate.as_ref().unwrap().text(job.topology()), text);
        assert_eq!(env.trace.starting_with("act ").len(), 1);
        let polls = env.trace.starting_with("query 3 status").len();
        assert!(polls < 25, "{polls}");
        env.cluster.mute.lock().unwrap().clear();
        env.cluster.down.lock().unwrap().clear();
    };
    assert_eq!(tokio::join!(env.drive(), meanwhile).0, Ok(Some(JobEnd::Completed)));
}

/// Two of three nodes die before the job's first round.
#[tokio::test(start_paused = true)]
async fn waiting_node_names_each_down_observer() {
    let (env, _leases) = leased_job(3, Box::new(mine));
    env.cluster.mute.lock().unwrap().extend([2, 3]);
    env.cluster.down.lock().unwrap().extend([2, 3]);
    let meanwhile = async {
        sleep(Duration::from_secs(5)).await;
        assert_eq!(env.trace.starting_with("released ").len(), 3);
        let job = view(&env).job;
        let text = job.nodes()[&NodeId(0)].held.as_ref().unwrap().text(job.topology());
        let starts = "run `quorate node start 10.0.0.2`, `quorate node start 10.0.0.3`";
        assert!(text.contains("10.0.0.2, 10.0.0.3 are down") && text.ends_with(starts), "{text}");
        assert!(env.trace.starting_with("act ").is_empty());
        env.cluster.mute.lock().unwrap().clear();
        env.cluster.down.lock().unwrap().clear();
    };
    assert_eq!(tokio::join!(env.drive(), meanwhile).0, Ok(Some(JobEnd::Completed)));
}

#[tokio::test(start_paused = true)]
async fn paused_job_reserves_lease_while_node_lacks_data() {
    let max_failures = quorate_schedule::FailureBudget::Nodes(1);
    let policy = Policy { max_failures, ..Policy::default() };
    let (mut env, leases) = leased_job_with(3, policy, Box::new(mine));
    env.deps.command = fake::command(|_, calls| {
        Box::pin(async move {
            calls.run_action(fake::shell(&["delete"])).await.unwrap();
            Outcome::failed(quorate_contract::STAYS_OUT, "")
        })
    });
    let meanwhile = async {
        env.trace.wait_for("act ").await;
        env.operator.instruct(Instruction::Pause);
        sleep(Duration::from_secs(300)).await;
        assert!(env.trace.starting_with("released ").is_empty());
        assert!(env.trace.has("reserved {10.0.0.1}"));
        *leases.answer.lock().unwrap() = Box::new(|_| Ok(LeaseResponse::Stolen(anna())));
    };
    let end = tokio::join!(env.drive(), meanwhile).0;
    assert_eq!(end, Ok(Some(JobEnd::Failed { failed: 1, left: 2 })));
}

/// The job's first node fails and serves no clients. A borrower has the lease at the resume.
#[tokio::test(start_paused = true)]
async fn reservation_lasts_until_lease_is_regained() {
    let max_failures = quorate_schedule::FailureBudget::Nodes(3);
    let policy = Policy { max_failures, ..Policy::default() };
    let (mut env, leases) = leased_job_with(3, policy, Box::new(mine));
    env.deps.command = fake::command(|_, calls| {
        Box::pin(async move {
            calls.run_action(fake::shell(&["one"])).await.unwrap();
            Outcome::failed("exit", "")
        })
    });
    let count = |prefix| env.trace.starting_with(prefix).len();
    let meanwhile = async {
        env.trace.wait_for("act ").await;
        env.cluster.starting.lock().unwrap().insert(1);
        env.operator.instruct(Instruction::Pause);
        sleep(Duration::from_secs(60)).await;
        *leases.answer.lock().unwrap() = Box::new(|_| Ok(LeaseResponse::Held(anna())));
        env.operator.instruct(Instruction::Resume);
        sleep(Duration::from_secs(60)).await;
        let renewals = count("reserved {}");
        sleep(Duration::from_secs(60)).await;
        assert!(count("reserved {}") > renewals && count("released ") == 0);
        *leases.answer.lock().unwrap() = Box::new(mine);
        sleep(Duration::from_secs(60)).await;
        assert_eq!(count("released "), 3);
        env.operator.instruct(Instruction::Stop);
    };
    let end = tokio::join!(env.drive(), meanwhile).0;
    assert_eq!(end, Ok(Some(JobEnd::Failed { failed: 1, left: 2 })));
}

/// The targets have come back since the preflight.
#[tokio::test(start_paused = true)]
async fn borrowed_lease_admits_no_live_node() {
    let (mut env, leases) = leased_job(3, Box::new(|_| Ok(LeaseResponse::Held(anna()))));
    let lender = PreemptedHolder { nonce: Nonce(8), run: 0, is_gone: false, lent: Some(0) };
    env.deps.lease_config.as_mut().unwrap().lease.preempted = vec![lender];
    let meanwhile = async {
        sleep(Duration::from_secs(300)).await;
        assert!(env.trace.starting_with("act ").is_empty());
        assert_eq!(env.trace.starting_with("released ").len(), 3);
        *leases.answer.lock().unwrap() = Box::new(mine);
    };
    assert_eq!(tokio::join!(env.drive(), meanwhile).0, Ok(Some(JobEnd::Completed)));
}

#[tokio::test(start_paused = true)]
async fn soaking_job_frees_lease() {
    let stages = serde_json::json!([{"name": "first"}, {"name": "second", "soak-ms": 600_000}]);
    let policy = quorate_fixtures::with_stages(Policy::default(), stages);
    let (env, _) = leased_job_with(3, policy, Box::new(mine));
    let count = |prefix| env.trace.starting_with(prefix).len();
    let meanwhile = async {
        sleep(Duration::from_secs(300)).await;
        assert_eq!((count("act "), count("released "), count("reserved ")), (3, 3, 0));
        env.operator.instruct(Instruction::Stop);
    };
    assert_eq!(tokio::join!(env.drive(), meanwhile).0, Ok(Some(JobEnd::Stopped { left: 3 })));
}
