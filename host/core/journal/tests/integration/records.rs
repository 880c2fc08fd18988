//! Records keep what they hold, and add up to the job.

use quorate_fixtures::Cluster;
use quorate_journal::{
    ActionClose, ActionId, Asked, Created, Exit, FoldError, Granted, JobView, LogLevel, News,
    Nonce, Notice, Notify, Record, Stamped, decode, encode, follow,
};
use quorate_ring::{KeyspaceName, NodeId, NodeStatus};
use quorate_schedule::{
    End, Gate, GateFailure, JobId, NodeKey, Outcome, Phase, Policy, Reason, StopCause, Transition,
};
use quorate_spec::Spec;
use std::collections::BTreeSet;

fn created() -> Created {
    let cluster = Cluster::new("dc1 r1 2").keyspace("shop", "dc1=2");
    let mut created = quorate_fixtures::created(cluster.topology(), Policy::default());
    for (n, host) in created.hosts.iter_mut().enumerate() {
        host.host = format!("node{}", n + 1);
    }
    created
}

fn granted() -> Granted {
    Granted {
        digest: "aa".into(),
        own_name: "clear-snapshots".into(),
        source: "/srv/clear.wasm".into(),
        capabilities: ["shell".to_owned()].into(),
        programs: ["rm".to_owned()].into(),
        variables: ["DAYS".to_owned()].into(),
        program_arguments: ["tool".to_owned()].into(),
        signature: Some("-----BEGIN SSH SIGNATURE-----\n".into()),
        signer: None,
        by: "anna@bastion".into(),
        at: 7,
    }
}

fn story() -> Vec<Stamped> {
    let (a, b) = (NodeId(0), NodeId(1));
    let action = ActionId {
        job: JobId("k1".into()),
        node: NodeKey("10.0.0.1".into()),
        stage: "main".into(),
        attempt: 1,
        seq: 1,
        nonce: None,
    };
    let intended = |node, digest: &str| Record::Intended {
        action: action.clone(),
        node,
        digest: digest.into(),
        summary: "true".into(),
        first_try: None,
        sent: None,
    };
    let finished = |node, close| Record::Finished { action: action.clone(), node, close };
    let failed = Outcome::Failed { code: "exit".into(), message: "exit status 1".into() };
    let down = Some(NodeStatus::DOWN_NORMAL);
    let elsewhere = quorate_ring::Address([10, 9, 9, 9].into());
    let steps = [
        Record::Created(Box::new(created())),
        Record::Granted(Box::new(granted())),
        Record::Step(Transition::TakenUp { stop_after: Some(2), same_run: false }),
        Record::Step(Transition::Started { node: a, attempt: 1, generation: Some(7) }),
        intended(a, "aa"),
        Record::Connection { node: a, text: "broke".into(), broken: true },
        Record::Progress { node: a, text: "working".into(), part: None },
        Record::Log { node: Some(a), level: LogLevel::Warn, text: "odd".into() },
        Record::Observed { node: a, request: "wait".into(), answer: "ok".into() },
        finished(a, ActionClose::Exited(Exit::Signal(9))),
        Record::Step(Transition::Ended { node: a, outcome: failed }),
        Record::Step(Transition::Unconfirmed {
            node: a,
            gate: GateFailure::NotUp { observer: b, status: down },
        }),
        Record::Step(Transition::Held {
            node: b,
            reason: Reason::NeighbourRuns { other: a, keyspace: KeyspaceName::new("shop") },
        }),
        Record::Step(Transition::Stopping { cause: StopCause::Failures { failed: 1, allowed: 0 } }),
        Record::Step(Transition::Confirmed { node: a }),
        Record::Found { node: a, address: elsewhere, host: "elsewhere".into() },
        Record::Addresses([("id-b".to_owned(), "by-id".to_owned())].into()),
        Record::Warning { text: "careful".into() },
        Record::Notify(Box::new(Notify { commands: vec!["mail".into()], ..Notify::default() })),
        Record::Notice(Box::new(Notice {
            id: "aa1/7".into(),
            news: News::Failed,
            nodes: vec![a],
            text: "it failed".into(),
        })),
        Record::Told { notice: "aa1/7".into(), receiver: 0 },
        Record::HandedOver,
        Record::Adopted { mark: Nonce(7), before: None },
        Record::Step(Transition::Finished { end: End::Failed { failed: 1, left: 1 } }),
    ];
    (1000..).zip(steps).map(|(at, record)| Stamped { at, record }).collect()
}

#[test]
fn every_record_comes_back_from_its_line() {
    for record in story() {
        let line = encode(&record).unwrap();
        assert!(!line.contains('\n'));
        assert_eq!(decode(&line).unwrap(), record, "{line}");
    }
    assert!(decode("{\"at\":1,\"record\":{\"unheard-of\":{}}}").is_err());
}

#[test]
fn the_fold_tells_where_the_job_is() {
    let view = JobView::fold(&story()).unwrap();
    assert_eq!(view.granted, [granted()]);
    let (a, b) = (&view.job.nodes()[&NodeId(0)], &view.job.nodes()[&NodeId(1)]);
    assert_eq!((a.phase, a.out, a.generation), (Phase::Failed, false, Some(7)));
    assert_eq!(b.phase, Phase::Waiting);
    assert_eq!(view.job.end(), Some(&End::Failed { failed: 1, left: 1 }));
    assert_eq!(view.last_exit(NodeId(0)), Some(Exit::Signal(9)));
    assert_eq!(view.unfinished().count(), 0);
    let texts: Vec<_> = view.messages.iter().map(|m| m.text.as_str()).collect();
    let found = "is reached at elsewhere now: its host id was told there, or a person named that host for it";
    assert_eq!(texts, ["broke", "odd", found, "careful"]);
    assert_eq!(view.roster.hosts[0].host, "elsewhere");
    assert_eq!(view.by_key("10.9.9.9"), Some(NodeId(0)));
    assert_eq!(view.created.addresses["id-b"], "by-id");
    assert_eq!(view.by_key("node2"), Some(NodeId(1)));
}

#[test]
fn an_action_without_its_end_is_unfinished() {
    let story = story();
    let view = JobView::fold(&story[..8]).unwrap();
    let (node, action) = view.unfinished().next().unwrap();
    assert_eq!((node, action.id.to_string().as_str()), (NodeId(0), "k1/10.0.0.1/main/1/1"));
}

#[test]
fn records_that_make_no_job_are_refused() {
    let mut story = story();
    assert_eq!(JobView::fold(&story[1..]).unwrap_err(), FoldError::NotCreated);
    let again = story[0].clone();
    story.push(again);
    assert_eq!(JobView::fold(&story).unwrap_err(), FoldError::CreatedTwice);
    if let Record::Created(created) = &mut story[0].record {
        created.format = 99;
    }
    assert_eq!(JobView::fold(&story).unwrap_err(), FoldError::Format(99));
}

#[test]
fn a_node_is_reached_as_it_was_whatever_a_later_map_says() {
    let cluster = Cluster::new("dc1 r1 3").keyspace("shop", "dc1=2");
    let before = cluster.topology();
    let mut now = Cluster::new("dc1 r1 5").keyspace("shop", "dc1=2").topology();
    let address = |text: &str| quorate_ring::Address(text.parse().unwrap());
    for (node, moved) in now.nodes.iter_mut().zip(["10.9.0.0", "10.9.0.1", "10.9.0.2"]) {
        node.address = address(moved);
    }
    // The first by its address, the second by a name, the third by the map; of the new ones one is
    // in the map.
    let mut hosts = created().hosts;
    hosts.truncate(2);
    hosts[0].host = before.nodes[0].address.to_string();
    hosts.push(quorate_journal::NodeHost { key: NodeKey("third".into()), host: "by-id".into() });
    let pair = |node: &str, host: &str| (node.to_owned(), host.to_owned());
    let addresses = [
        pair(now.nodes[2].host_id.as_ref().unwrap().as_str(), "by-id"),
        pair(&now.nodes[4].address.to_string(), "ann@new"),
    ];
    follow(&mut hosts, &addresses.into(), &before, &now);
    let reached: Vec<_> = hosts.iter().map(|host| host.host.as_str()).collect();
    let fourth = now.nodes[3].address.to_string();
    assert_eq!(reached, ["10.9.0.0", "node2", "by-id", &fourth, "ann@new"]);
    assert_eq!(hosts[2].key.0, "third");
}

#[test]
fn a_new_node_at_the_address_of_one_that_moved_has_a_name_of_its_own() {
    let cluster = Cluster::new("dc1 r1 2").keyspace("shop", "dc1=2");
    let before = cluster.topology();
    let mut now = Cluster::new("dc1 r1 3").keyspace("shop", "dc1=2").topology();
    let old = before.nodes[0].address;
    now.nodes[0].address = quorate_ring::Address([10, 9, 0, 0].into());
    now.nodes[2].address = old;
    let by_address = |node: &quorate_ring::Node| quorate_journal::NodeHost {
        key: NodeKey(node.address.to_string()),
        host: node.address.to_string(),
    };
    let mut hosts: Vec<_> = before.nodes.iter().map(by_address).collect();
    follow(&mut hosts, &created().addresses, &before, &now);
    assert_eq!((hosts[0].key.0.as_str(), hosts[0].host.as_str()), (&*old.to_string(), "10.9.0.0"));
    let id = now.nodes[2].host_id.as_ref().unwrap().to_string();
    assert_eq!((&hosts[2].key.0, &hosts[2].host), (&id, &old.to_string()));
}

#[test]
fn what_a_node_is_called_comes_before_where_others_are_reached() {
    // They swapped addresses: the name of one is where the other is reached.
    let mut created = created();
    let keys: Vec<String> = created.hosts.iter().map(|host| host.key.0.clone()).collect();
    created.hosts[0].host = keys[1].clone();
    created.hosts[1].host = keys[0].clone();
    let first = Stamped { at: 0, record: Record::Created(Box::new(created)) };
    let view = JobView::new(&first).unwrap();
    assert_eq!(view.by_key(&keys[0]), Some(NodeId(0)));
    assert_eq!(view.by_key(&keys[1]), Some(NodeId(1)));
}

/// An intended action and its end, where it has one.
fn sent(
    seq: u32,
    attempt: u32,
    first_try: Option<u32>,
    close: Option<ActionClose>,
) -> Vec<Stamped> {
    let action = ActionId {
        job: JobId("k1".into()),
        node: NodeKey("10.0.0.1".into()),
        stage: "main".into(),
        attempt,
        seq,
        nonce: None,
    };
    let node = NodeId(0);
    let (digest, summary) = ("aa".into(), "true".into());
    let intended =
        Record::Intended { action: action.clone(), node, digest, summary, first_try, sent: None };
    let finished = close.map(|close| Record::Finished { action, node, close });
    let records = [Some(intended), finished].into_iter().flatten();
    records.map(|record| Stamped { at: 1, record }).collect()
}

#[test]
fn every_action_without_a_known_end_is_kept_in_view() {
    let lost = || Some(ActionClose::Lost("gone".into()));
    let exited = || Some(ActionClose::Exited(Exit::Code(0)));
    let unsettled = |actions: Vec<Vec<Stamped>>| {
        let first = Stamped { at: 0, record: Record::Created(Box::new(created())) };
        let view = JobView::fold([first].iter().chain(actions.iter().flatten())).unwrap();
        let seqs = |found: Vec<(NodeId, &quorate_journal::ActionView)>| -> Vec<u32> {
            found.iter().map(|(_, action)| action.id.seq).collect()
        };
        (seqs(view.lost().collect()), seqs(view.unfinished().collect()))
    };
    // Another call's end says nothing of it.
    assert_eq!(
        unsettled(vec![sent(1, 1, None, lost()), sent(2, 1, None, exited())]),
        (vec![1], vec![])
    );
    assert_eq!(
        unsettled(vec![sent(1, 1, None, None), sent(2, 1, None, exited())]),
        (vec![], vec![1])
    );
    // A later try of the same call does, if it ran to its end, and all tries before it are settled.
    let tries =
        |end| vec![sent(1, 1, None, lost()), sent(2, 1, Some(1), lost()), sent(3, 1, Some(1), end)];
    assert_eq!(unsettled(tries(exited())), (vec![], vec![]));
    assert_eq!(unsettled(tries(Some(ActionClose::NotStarted("no".into())))), (vec![1, 2], vec![]));
    assert_eq!(unsettled(tries(Some(ActionClose::TimedOut(1)))), (vec![1, 2], vec![]));
    // A new attempt has sequences of its own.
    let retried = vec![sent(1, 1, None, lost()), sent(1, 2, None, exited())];
    assert_eq!(unsettled(retried), (vec![1], vec![]));
}

#[test]
fn a_lost_action_of_an_old_job_is_settled_by_the_same_action_right_after_it() {
    let lost = |seq, attempt| sent(seq, attempt, None, Some(ActionClose::Lost("gone".into())));
    let exited = |seq, attempt| sent(seq, attempt, None, Some(ActionClose::Exited(Exit::Code(0))));
    let other = |mut records: Vec<Stamped>| {
        if let Record::Intended { digest, .. } = &mut records[0].record {
            *digest = "bb".into();
        }
        records
    };
    let left = |nonce, actions: Vec<Vec<Stamped>>| {
        let created = Created { nonce, ..created() };
        let first = Stamped { at: 0, record: Record::Created(Box::new(created)) };
        let view = JobView::fold([first].iter().chain(actions.iter().flatten())).unwrap();
        view.lost().map(|(_, action)| action.id.seq).collect::<Vec<_>>()
    };
    // Two tries were lost, the third ran to its end.
    assert_eq!(left(None, vec![lost(1, 1), lost(2, 1), exited(3, 1)]), [0; 0]);
    // A later job writes down whose try an action is.
    assert_eq!(left(created().nonce, vec![lost(1, 1), exited(2, 1)]), [1]);
    // Another action, one of another attempt, or one that comes after another is no try of it.
    assert_eq!(left(None, vec![lost(1, 1), other(exited(2, 1))]), [1]);
    assert_eq!(left(None, vec![lost(1, 1), exited(1, 2)]), [1]);
    assert_eq!(left(None, vec![lost(1, 1), other(exited(2, 1)), exited(3, 1)]), [1]);
    // Nor is one that repeats what ended well.
    assert_eq!(left(None, vec![exited(1, 1), lost(2, 1)]), [2]);
}

#[test]
fn a_journal_of_before_there_were_nonces_is_read() {
    let text = serde_json::to_string(&created()).unwrap();
    let nonce = r#""nonce":"0123456789abcdef","#;
    assert!(text.contains(nonce), "{text}");
    let old: Created = serde_json::from_str(&text.replace(nonce, "")).unwrap();
    assert_eq!(old, Created { nonce: None, ..created() });
    for bad in ["", "0123456789abcde", "0123456789abcdefa", "+123456789abcdef", "0123456789abcdeg"]
    {
        let bad = text.replace("0123456789abcdef", bad);
        assert!(serde_json::from_str::<Created>(&bad).is_err(), "{bad}");
    }
    let action = r#"{"job":"k1","node":"n","stage":"main","attempt":1,"seq":2}"#;
    let id: ActionId = serde_json::from_str(action).unwrap();
    assert_eq!((id.nonce, serde_json::to_string(&id).unwrap().as_str()), (None, action));
}

#[test]
fn journals_of_other_versions_are_read_as_far_as_they_are_known() {
    let now = serde_json::to_value(created()).unwrap();
    let read = |change: &dyn Fn(&mut serde_json::Value)| {
        let mut other = now.clone();
        change(&mut other);
        serde_json::from_value::<Created>(other).unwrap()
    };
    for (is_on, gates) in [(true, [Gate::NewProcess].into()), (false, BTreeSet::new())] {
        let old = read(&|v| v["policy"]["gates"] = serde_json::json!({ "new-process": is_on }));
        assert_eq!(old.policy.gates, gates);
    }
    // Whoever goes on with it must know everything that was asked for; whoever looks at it needn't.
    let newer = read(&|v| v["spec"] = serde_json::json!({ "format": 9, "colour": "red" }));
    assert!(matches!(newer.spec, Some(Asked::Newer(_))));
    let spec = Spec::new("restart", quorate_spec::Targets::default());
    let known = read(&|v| v["spec"] = serde_json::to_value(&spec).unwrap());
    assert_eq!(known.spec, Some(Asked::Known(Box::new(spec.clone()))));
}
