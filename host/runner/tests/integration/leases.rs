//! The lease beside the loop: who has none starts nothing, who loses it ends what runs, and nobody
//! waits for it who gets it.

use crate::fake;
use crate::fake::{Play, fault, once};
use quorate_journal::{JobView, Record};
use quorate_ports::{
    BoxFuture, FaultKind, Fence, Holder, HostCalls, JobId, Lease, LeaseAnswer, Leases, NodeHost,
    Nonce, Outcome, RunInput, RunningAction, SharedPlace, Tenant, TransportError, Victim,
};
use quorate_ring::NodeId;
use quorate_runner::Leased;
use quorate_schedule::{End, Phase, Policy, Reason, StopCause, Transition};
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::time::{sleep, timeout};

/// What nodes say, by their number, to who asks for the lease.
type Says = Box<dyn Fn(u8) -> Result<LeaseAnswer, TransportError> + Send + Sync>;

struct Nodes {
    tale: Arc<fake::Tale>,
    says: Mutex<Says>,
    /// The actions that run on nodes, by their keys.
    runs: Mutex<BTreeMap<String, Result<Vec<RunningAction>, TransportError>>>,
}

impl Leases for Nodes {
    fn hold<'a>(
        &'a self,
        node: &'a NodeHost,
        _: &'a Lease,
    ) -> BoxFuture<'a, Result<LeaseAnswer, TransportError>> {
        Box::pin(async move {
            sleep(Duration::from_millis(50)).await;
            let n = node.key.0.rsplit('.').next().unwrap().parse().unwrap();
            (self.says.lock().unwrap())(n)
        })
    }

    fn release<'a>(
        &'a self,
        node: &'a NodeHost,
        _: &'a Lease,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(async move {
            self.tale.tell(format!("released {}", node.key));
            Ok(())
        })
    }

    fn holders<'a>(
        &'a self,
        _: &'a NodeHost,
        _: &'a SharedPlace,
    ) -> BoxFuture<'a, Result<Vec<Tenant>, TransportError>> {
        panic!("a job that runs asks for the lease itself")
    }

    fn running<'a>(
        &'a self,
        node: &'a NodeHost,
        _: &'a SharedPlace,
        _: &'a str,
        _: bool,
    ) -> BoxFuture<'a, Result<Vec<RunningAction>, TransportError>> {
        Box::pin(async move {
            sleep(Duration::from_millis(20)).await;
            self.tale.tell(format!("checked {}", node.key));
            self.runs.lock().unwrap().get(&node.key.0).cloned().unwrap_or(Ok(Vec::new()))
        })
    }

    fn leave<'a>(
        &'a self,
        node: &'a NodeHost,
        fence: &'a Fence,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(async move {
            self.tale.tell(format!("left {} {}", node.key, fence.node));
            Ok(())
        })
    }
}

fn anna() -> Holder {
    Holder {
        job: JobId("x7".into()),
        owner: "anna".into(),
        host: "bastion2".into(),
        command: "restart".into(),
        since: 0,
    }
}

fn mine(_: u8) -> Result<LeaseAnswer, TransportError> {
    Ok(LeaseAnswer::Mine(600_000))
}

/// A job of nodes of which every pair shares a range.
fn leased(nodes: u8, says: Says) -> (Play, Arc<Nodes>) {
    leased_with(nodes, Policy::default(), says)
}

fn leased_with(nodes: u8, policy: Policy, says: Says) -> (Play, Arc<Nodes>) {
    let mut play = Play::new(nodes, policy, once());
    let (says, runs) = (Mutex::new(says), Mutex::default());
    let leases = Arc::new(Nodes { tale: play.tale.clone(), says, runs });
    let place = SharedPlace { cluster: "c".into(), dir: None };
    let tenant = Tenant { holder: anna(), nonce: Nonce(7), run: 0, robbed: None };
    play.deps.leased = Some(Leased {
        leases: leases.clone(),
        lease: Lease { place, tenant, victims: Vec::new(), turn: 0 },
        accepts_missing: false,
    });
    (play, leases)
}

fn view(play: &Play) -> JobView {
    JobView::fold(play.store.records.lock().unwrap().iter()).unwrap()
}

#[tokio::test(start_paused = true)]
async fn whoever_gets_the_lease_does_not_wait_for_it() {
    let (with, _) = leased(3, Box::new(mine));
    let without = Play::new(3, Policy::default(), once());
    let mut ends = Vec::new();
    for play in [&with, &without] {
        assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
        let job = view(play).job;
        let of = |n: u32| job.nodes()[&NodeId(n)].clone();
        let begun = of(0).started_at.unwrap();
        ends.push((begun, of(2).confirmed_at.unwrap() - begun));
    }
    assert_eq!(ends[0].1, ends[1].1);
    for n in 1..=3 {
        assert!(with.tale.has(&format!("released 10.0.0.{n}")), "{:#?}", with.tale.all());
        assert!(with.tale.has(&format!("left 10.0.0.{n} 00000000-")), "{:#?}", with.tale.all());
    }
    let acted = with.cluster.acted.lock().unwrap();
    assert!(acted.iter().all(|action| action.fence.as_ref().unwrap().first));
    assert!(without.cluster.acted.lock().unwrap().iter().all(|action| action.fence.is_none()));
}

#[tokio::test(start_paused = true)]
async fn a_stolen_lease_ends_the_starts_and_what_runs_is_confirmed() {
    let (play, leases) = leased(3, Box::new(mine));
    let theft = async {
        while play.tale.beginning("act ").is_empty() {
            sleep(Duration::from_millis(100)).await;
        }
        *leases.says.lock().unwrap() = Box::new(|_| Ok(LeaseAnswer::Stolen(anna())));
    };
    let (end, ()) = tokio::join!(play.drive(), theft);
    assert_eq!(end.unwrap(), Some(End::Stopped { left: 2 }));
    assert_eq!(play.tale.beginning("act ").len(), 1);
    let job = view(&play).job;
    let first = &job.nodes()[&NodeId(0)];
    assert!(first.phase == Phase::Done && !first.out, "{first:?}");
    let cause = job.stopping().unwrap();
    assert_eq!(*cause, StopCause::Stolen(anna()));
    assert_eq!(cause.to_string(), "no lease: stolen by anna@bastion2 for job x7");
}

#[tokio::test(start_paused = true)]
async fn while_another_job_has_the_lease_nothing_starts_and_nobody_is_asked() {
    let (play, leases) = leased(3, Box::new(|_| Ok(LeaseAnswer::Held(anna()))));
    let waiting = async {
        sleep(Duration::from_secs(600)).await;
        assert!(play.tale.beginning("act ").is_empty());
        let asked = play.tale.beginning("query ").len();
        assert!(asked < 30, "{asked} calls of nodetool in ten minutes");
        let held = view(&play).job.nodes()[&NodeId(0)].held.clone().unwrap();
        let text = held.text(view(&play).job.topology());
        assert_eq!(text, "no lease: job x7 (restart) of anna@bastion2 has it");
        *leases.says.lock().unwrap() = Box::new(mine);
    };
    let (end, ()) = tokio::join!(play.drive(), waiting);
    assert_eq!(end.unwrap(), Some(End::Completed));
}

#[tokio::test(start_paused = true)]
async fn one_node_that_does_not_answer_costs_nothing_and_two_hold_the_job() {
    let silent = |from: u8| -> Says {
        Box::new(move |n| match n >= from {
            true => Err(fault(FaultKind::Unreachable, "no route to host")),
            false => mine(n),
        })
    };
    let (play, _) = leased(5, silent(5));
    assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
    let (mut play, leases) = leased(5, silent(4));
    let waiting = async {
        sleep(Duration::from_secs(600)).await;
        assert!(play.tale.beginning("act ").is_empty());
        let held = view(&play).job.nodes()[&NodeId(0)].held.clone().unwrap();
        let text = held.text(view(&play).job.topology());
        for part in ["3 of the 5 nodes", "4 have to", "no route to host", "--accept-missing-leases"]
        {
            assert!(text.contains(part), "{text}");
        }
        *leases.says.lock().unwrap() = silent(5);
    };
    let (end, ()) = tokio::join!(play.drive(), waiting);
    assert_eq!(end.unwrap(), Some(End::Completed));
    (play, _) = leased(5, silent(4));
    play.deps.leased.as_mut().unwrap().accepts_missing = true;
    assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
}

#[tokio::test(start_paused = true)]
async fn a_lease_that_nobody_confirms_lapses_before_another_may_have_it() {
    let (play, leases) = leased(12, Box::new(mine));
    let cut_off = async {
        while play.tale.beginning("act ").is_empty() {
            sleep(Duration::from_millis(100)).await;
        }
        // From now on no node tells whether another job has it.
        let gone = |_| Err(fault(FaultKind::Unreachable, "no route to host"));
        *leases.says.lock().unwrap() = Box::new(gone);
        // As long as the last answers are new, others start.
        sleep(Duration::from_secs(60)).await;
        let begun = play.tale.beginning("act ").len();
        sleep(Duration::from_secs(1200)).await;
        assert!(begun < 12 && play.tale.beginning("act ").len() == begun, "{begun}");
        *leases.says.lock().unwrap() = Box::new(mine);
    };
    let (end, ()) = tokio::join!(play.drive(), cut_off);
    assert_eq!(end.unwrap(), Some(End::Completed));
}

#[tokio::test(start_paused = true)]
async fn who_took_the_lease_from_another_gives_it_time_to_notice() {
    let (mut play, _) = leased(3, Box::new(mine));
    let victims = |is_gone| vec![Victim { nonce: Nonce(8), run: 0, is_gone }];
    play.deps.leased.as_mut().unwrap().lease.victims = victims(false);
    let began = |play: &Play| view(play).job.nodes()[&NodeId(0)].started_at.unwrap();
    let first = play.deps.clock.now();
    assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
    assert!(began(&play) - first >= 30_000);
    let (mut play, _) = leased(3, Box::new(mine));
    play.deps.leased.as_mut().unwrap().lease.victims = victims(true);
    let first = play.deps.clock.now();
    assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
    assert!(began(&play) - first < 5_000);
}

#[tokio::test(start_paused = true)]
async fn a_node_where_another_job_is_at_work_waits_and_runs_later() {
    let (play, _) = leased(3, Box::new(mine));
    let by = "job x7 (restart) of anna@bastion2 is at work there";
    let refused = || Err(fault(FaultKind::Fenced, by));
    *play.cluster.queued.lock().unwrap() = [refused(), refused()].into();
    assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
    // Two that were refused, and one on each node.
    assert_eq!(play.tale.beginning("act ").len(), 5);
    let records = play.store.records.lock().unwrap();
    let held = records.iter().filter_map(|stamped| match &stamped.record {
        Record::Step(Transition::Held { reason: Reason::Fenced { by, until }, .. }) => {
            Some((by.clone(), until - stamped.at))
        }
        _ => None,
    });
    assert_eq!(held.collect::<Vec<_>>(), [(by.to_owned(), 60_000), (by.to_owned(), 60_000)]);
    drop(records);
    let job = view(&play).job;
    assert!(job.nodes().values().all(|run| run.phase == Phase::Done && !run.out), "{job:?}");
}

#[tokio::test(start_paused = true)]
async fn a_node_in_the_middle_of_its_command_goes_on_once_a_stolen_lease_is_free() {
    let twice = |_: RunInput, effects: Arc<dyn HostCalls>| -> BoxFuture<'static, Outcome> {
        Box::pin(async move {
            for word in ["one", "two"] {
                effects.act(fake::shell(&[word])).await.unwrap();
            }
            Outcome::Done(String::new())
        })
    };
    let (mut play, leases) = leased(2, Box::new(mine));
    play.deps.command = fake::command(twice);
    let theft = async {
        while play.tale.beginning("act ").is_empty() {
            sleep(Duration::from_millis(10)).await;
        }
        *leases.says.lock().unwrap() = Box::new(|_| Ok(LeaseAnswer::Stolen(anna())));
        // What allowed the node's start is old by the time that the machine wakes.
        play.clock.sleep(Duration::from_secs(3600));
        sleep(Duration::from_secs(30)).await;
        *leases.says.lock().unwrap() = Box::new(|_| Ok(LeaseAnswer::Held(anna())));
        sleep(Duration::from_secs(600)).await;
        assert_eq!(play.tale.beginning("act ").len(), 1);
        *leases.says.lock().unwrap() = Box::new(mine);
    };
    let a_day = Duration::from_secs(86_400);
    let (end, ()) = tokio::join!(timeout(a_day, play.drive()), theft);
    assert_eq!(end.unwrap().unwrap(), Some(End::Stopped { left: 1 }));
    assert_eq!(play.tale.beginning("act ").len(), 2);
}

/// Has an action of the job with this nonce run on 10.0.0.3.
fn occupy(leases: &Nodes, nonce: u64) {
    let tenant = Tenant { holder: anna(), nonce: Nonce(nonce), run: 0, robbed: None };
    let action = RunningAction { tenant, pid: 4711 };
    leases.runs.lock().unwrap().insert("10.0.0.3".into(), Ok(vec![action]));
}

#[tokio::test(start_paused = true)]
async fn action_of_another_job_holds_starts_until_it_ends() {
    let (play, leases) = leased(3, Box::new(mine));
    occupy(&leases, 8);
    let meanwhile = async {
        sleep(Duration::from_secs(900)).await;
        assert!(
            play.tale.has("job x7 (restart) of anna@bastion2 still runs an action on 10.0.0.3")
        );
        // Silence does not show that it has ended.
        let silent = Err(fault(FaultKind::Unreachable, "no route to host"));
        leases.runs.lock().unwrap().insert("10.0.0.3".into(), silent);
        sleep(Duration::from_secs(60)).await;
        assert!(play.tale.beginning("act ").is_empty());
        leases.runs.lock().unwrap().clear();
        sleep(Duration::from_secs(6)).await;
        assert_eq!(play.tale.beginning("act ").len(), 1);
    };
    assert_eq!(tokio::join!(play.drive(), meanwhile).0, Ok(Some(End::Completed)));
    assert_eq!(play.tale.beginning("checked 10.0.0.1").len(), 1);
}

#[tokio::test(start_paused = true)]
async fn own_fence_and_silent_node_hold_no_start() {
    let (play, leases) = leased(3, Box::new(mine));
    occupy(&leases, 7);
    let silent = Err(fault(FaultKind::Unreachable, "no route to host"));
    leases.runs.lock().unwrap().insert("10.0.0.2".into(), silent);
    assert_eq!(play.drive().await, Ok(Some(End::Completed)));
    assert!(play.tale.has("cannot check 1 node for actions of other jobs"));
    assert_eq!(play.tale.beginning("checked ").len(), 3);
}

/// The clock shows 00:16:40 at first. The first window is long enough for one node.
#[tokio::test(start_paused = true)]
async fn job_holds_no_lease_while_its_window_is_closed() {
    let mut policy = Policy { node_done_pause_ms: 60_000, ..Policy::default() };
    policy.windows.between =
        ["00:00-00:17 UTC", "00:30-01:00 UTC"].map(|w| w.parse().unwrap()).into();
    let (play, leases) = leased_with(3, policy, Box::new(mine));
    let acted = || play.tale.beginning("act ").len();
    let meanwhile = async {
        sleep(Duration::from_secs(30)).await;
        assert_eq!((acted(), play.tale.beginning("released ").len()), (1, 3));
        let tale = play.tale.clone();
        *leases.says.lock().unwrap() = Box::new(move |n| {
            tale.tell("asked while idle".into());
            mine(n)
        });
        sleep(Duration::from_secs(760)).await;
        assert!(!play.tale.has("asked while idle"));
        // Another job has the lease when the window opens, and leaves an action behind.
        *leases.says.lock().unwrap() = Box::new(|_| Ok(LeaseAnswer::Held(anna())));
        sleep(Duration::from_secs(300)).await;
        assert!(play.tale.has("no-lease"), "{:#?}", play.tale.all());
        occupy(&leases, 8);
        *leases.says.lock().unwrap() = Box::new(mine);
        sleep(Duration::from_secs(60)).await;
        assert_eq!(acted(), 1);
        leases.runs.lock().unwrap().clear();
    };
    assert_eq!(tokio::join!(play.drive(), meanwhile).0, Ok(Some(End::Completed)));
}
