//! Records survive encoding, and fold into the right job.

use quorate_fixtures::ClusterFixture;
use quorate_journal::{
    ActionClose, ActionId, Exit, FoldError, GrantRecord, JobDefinition, JobView, JournalEntry,
    LogLevel, Nonce, Notice, NoticeKind, NotifySettings, Record, StoredSpec, decode, encode,
    update_hosts,
};
use quorate_ring::{KeyspaceName, NodeId, NodeStatus};
use quorate_schedule::{
    Gate, GateFailure, HoldReason, JobEnd, JobId, NodeKey, NodePhase, Outcome, Policy, StopCause,
    Transition,
};
use quorate_spec::Spec;
use std::collections::BTreeSet;

fn created() -> JobDefinition {
    let cluster = ClusterFixture::new("dc1 r1 2").keyspace("shop", "dc1=2");
    let mut created = quorate_fixtures::created_record(cluster.topology(), Policy::default());
    for (n, host) in created.hosts.iter_mut().enumerate() {
        host.host = format!("node{}", n + 1);
    }
    created
}

fn granted() -> GrantRecord {
    GrantRecord {
        scopes: Default::default(),
        digest: "aa".into(),
        own_name: "clear-snapshots".into(),
        source: "/srv/clear.wasm".into(),
        capabilities: ["shell".to_owned()].into(),
        explicit_grants: false,
        programs: ["rm".to_owned()].into(),
        variables: ["DAYS".to_owned()].into(),
        program_arguments: ["tool".to_owned()].into(),
        signature: Some("-----BEGIN SSH SIGNATURE-----\n".into()),
        signer: None,
        installed_by: "anna@bastion".into(),
        installed_at: 7,
    }
}

fn sample_journal() -> Vec<JournalEntry> {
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
        details: None,
    };
    let finished = |node, close| Record::Finished { action: action.clone(), node, close };
    let failed = Outcome::failed("exit", "exit status 1");
    let down = Some(NodeStatus::DOWN_NORMAL);
    let elsewhere = quorate_ring::Address([10, 9, 9, 9].into());
    let steps = [
        Record::Created(Box::new(created())),
        Record::Granted(Box::new(granted())),
        Record::Step(Transition::RunnerStarted { stop_after: Some(2), same_run: false }),
        Record::Step(Transition::Started { node: a, attempt: 1, generation: Some(7) }),
        intended(a, "aa"),
        Record::Connection { node: a, text: "broke".into(), broken: true },
        Record::Progress { node: a, text: "working".into(), count: None },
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
            reason: HoldReason::NeighbourRuns { other: a, keyspace: KeyspaceName::new("shop") },
        }),
        Record::Step(Transition::Stopping { cause: StopCause::Failures { failed: 1, allowed: 0 } }),
        Record::Step(Transition::Confirmed { node: a }),
        Record::NodeLocated { node: a, address: elsewhere, host: "elsewhere".into() },
        Record::Addresses([("id-b".to_owned(), "by-id".to_owned())].into()),
        Record::Warning { text: "careful".into() },
        Record::ReceiversChanged(Box::new(NotifySettings {
            commands: vec!["mail".into()],
            ..NotifySettings::default()
        })),
        Record::Notice(Box::new(Notice {
            id: "aa1/7".into(),
            kind: NoticeKind::Failed,
            nodes: vec![a],
            text: "it failed".into(),
        })),
        Record::Delivered { notice: "aa1/7".into(), receiver: 0 },
        Record::HandedOver,
        Record::Adopted { copy_nonce: Nonce(7), former_nonce: None },
        Record::Step(Transition::Finished { end: JobEnd::Failed { failed: 1, left: 1 } }),
    ];
    (1000..).zip(steps).map(|(at, record)| JournalEntry { at, record }).collect()
}

#[test]
fn every_record_round_trips() {
    for record in sample_journal() {
        let line = encode(&record).unwrap();
        assert!(!line.contains('\n'));
        assert_eq!(decode(&line).unwrap(), record, "{line}");
    }
    assert!(decode("{\"at\":1,\"record\":{\"unheard-of\":{}}}").is_err());
}

#[test]
fn fold_yields_job_state() {
    let view = JobView::fold(&sample_journal()).unwrap();
    assert_eq!(view.grants, [granted()]);
    let (a, b) = (&view.job.nodes()[&NodeId(0)], &view.job.nodes()[&NodeId(1)]);
    assert_eq!((a.phase, a.out, a.generation), (NodePhase::Failed, false, Some(7)));
    assert_eq!(b.phase, NodePhase::Waiting);
    assert_eq!(view.job.end(), Some(&JobEnd::Failed { failed: 1, left: 1 }));
    assert_eq!(view.last_exit(NodeId(0)), Some(Exit::Signal(9)));
    assert_eq!(view.unfinished_actions().count(), 0);
    let texts: Vec<_> = view.messages.iter().map(|m| m.text.as_str()).collect();
    let found = "is now reached at elsewhere, found by its host id or given by the operator";
    assert_eq!(texts, ["broke", "odd", found, "careful"]);
    assert_eq!(view.roster.hosts[0].host, "elsewhere");
    assert_eq!(view.by_key("10.9.9.9"), Some(NodeId(0)));
    assert_eq!(view.definition.addresses["id-b"], "by-id");
    assert_eq!(view.by_key("node2"), Some(NodeId(1)));
}

#[test]
fn action_without_end_is_unfinished() {
    let entries = sample_journal();
    let view = JobView::fold(&entries[..8]).unwrap();
    let (node, action) = view.unfinished_actions().next().unwrap();
    assert_eq!((node, action.id.to_string().as_str()), (NodeId(0), "k1/10.0.0.1/main/1/1"));
}

#[test]
fn rejects_records_that_form_no_job() {
    let mut entries = sample_journal();
    assert_eq!(JobView::fold(&entries[1..]).unwrap_err(), FoldError::NotCreated);
    let again = entries[0].clone();
    entries.push(again);
    assert_eq!(JobView::fold(&entries).unwrap_err(), FoldError::CreatedTwice);
    if let Record::Created(created) = &mut entries[0].record {
        created.format = 99;
    }
    assert_eq!(JobView::fold(&entries).unwrap_err(), FoldError::Format(99));
}

#[test]
fn hosts_follow_a_later_topology() {
    let cluster = ClusterFixture::new("dc1 r1 3").keyspace("shop", "dc1=2");
    let before = cluster.topology();
    let mut now = ClusterFixture::new("dc1 r1 5").keyspace("shop", "dc1=2").topology();
    let address = |text: &str| quorate_ring::Address(text.parse().unwrap());
    for (node, moved) in now.nodes.iter_mut().zip(["10.9.0.0", "10.9.0.1", "10.9.0.2"]) {
        node.address = address(moved);
    }
    // The first node is reached by its address, the second by a name, the third through the host
    // map. One of the new nodes is in the host map.
    let mut hosts = created().hosts;
    hosts.truncate(2);
    hosts[0].host = before.nodes[0].address.to_string();
    hosts.push(quorate_journal::NodeHost { key: NodeKey("third".into()), host: "by-id".into() });
    let pair = |node: &str, host: &str| (node.to_owned(), host.to_owned());
    let addresses = [
        pair(now.nodes[2].host_id.as_ref().unwrap().as_str(), "by-id"),
        pair(&now.nodes[4].address.to_string(), "ann@new"),
    ];
    update_hosts(&mut hosts, &addresses.into(), &before, &now);
    let reached: Vec<_> = hosts.iter().map(|host| host.host.as_str()).collect();
    let fourth = now.nodes[3].address.to_string();
    assert_eq!(reached, ["10.9.0.0", "node2", "by-id", &fourth, "ann@new"]);
    assert_eq!(hosts[2].key.0, "third");
}

#[test]
fn new_node_at_reused_address_gets_distinct_key() {
    let cluster = ClusterFixture::new("dc1 r1 2").keyspace("shop", "dc1=2");
    let before = cluster.topology();
    let mut now = ClusterFixture::new("dc1 r1 3").keyspace("shop", "dc1=2").topology();
    let old = before.nodes[0].address;
    now.nodes[0].address = quorate_ring::Address([10, 9, 0, 0].into());
    now.nodes[2].address = old;
    let by_address = |node: &quorate_ring::Node| quorate_journal::NodeHost {
        key: NodeKey(node.address.to_string()),
        host: node.address.to_string(),
    };
    let mut hosts: Vec<_> = before.nodes.iter().map(by_address).collect();
    update_hosts(&mut hosts, &created().addresses, &before, &now);
    assert_eq!((hosts[0].key.0.as_str(), hosts[0].host.as_str()), (&*old.to_string(), "10.9.0.0"));
    let id = now.nodes[2].host_id.as_ref().unwrap().to_string();
    assert_eq!((&hosts[2].key.0, &hosts[2].host), (&id, &old.to_string()));
}

#[test]
fn by_key_prefers_node_key_over_host() {
    // They swapped addresses: the name of one is where the other is reached.
    let mut created = created();
    let keys: Vec<String> = created.hosts.iter().map(|host| host.key.0.clone()).collect();
    created.hosts[0].host = keys[1].clone();
    created.hosts[1].host = keys[0].clone();
    let first = JournalEntry { at: 0, record: Record::Created(Box::new(created)) };
    let view = JobView::new(&first).unwrap();
    assert_eq!(view.by_key(&keys[0]), Some(NodeId(0)));
    assert_eq!(view.by_key(&keys[1]), Some(NodeId(1)));
}

/// An intended action and its end, where it has one.
fn action_entries(
    seq: u32,
    attempt: u32,
    first_try: Option<u32>,
    close: Option<ActionClose>,
) -> Vec<JournalEntry> {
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
    let intended = Record::Intended {
        action: action.clone(),
        node,
        digest,
        summary,
        first_try,
        details: None,
    };
    let finished = close.map(|close| Record::Finished { action, node, close });
    let records = [Some(intended), finished].into_iter().flatten();
    records.map(|record| JournalEntry { at: 1, record }).collect()
}

#[test]
fn lost_and_unfinished_actions_stay_unsettled() {
    let lost = || Some(ActionClose::Lost("gone".into()));
    let exited = || Some(ActionClose::Exited(Exit::Code(0)));
    let unsettled = |actions: Vec<Vec<JournalEntry>>| {
        let first = JournalEntry { at: 0, record: Record::Created(Box::new(created())) };
        let view = JobView::fold([first].iter().chain(actions.iter().flatten())).unwrap();
        let seqs = |found: Vec<(NodeId, &quorate_journal::ActionView)>| -> Vec<u32> {
            found.iter().map(|(_, action)| action.id.seq).collect()
        };
        (seqs(view.lost_actions().collect()), seqs(view.unfinished_actions().collect()))
    };
    // Another call's end says nothing of it.
    assert_eq!(
        unsettled(vec![action_entries(1, 1, None, lost()), action_entries(2, 1, None, exited())]),
        (vec![1], vec![])
    );
    assert_eq!(
        unsettled(vec![action_entries(1, 1, None, None), action_entries(2, 1, None, exited())]),
        (vec![], vec![1])
    );
    // A later try of the same call does, if it ran to its end, and all tries before it are settled.
    let tries = |end| {
        vec![
            action_entries(1, 1, None, lost()),
            action_entries(2, 1, Some(1), lost()),
            action_entries(3, 1, Some(1), end),
        ]
    };
    assert_eq!(unsettled(tries(exited())), (vec![], vec![]));
    assert_eq!(unsettled(tries(Some(ActionClose::NotStarted("no".into())))), (vec![1, 2], vec![]));
    assert_eq!(unsettled(tries(Some(ActionClose::TimedOut(1)))), (vec![1, 2], vec![]));
    // A new attempt has sequences of its own.
    let retried = vec![action_entries(1, 1, None, lost()), action_entries(1, 2, None, exited())];
    assert_eq!(unsettled(retried), (vec![1], vec![]));
}

#[test]
fn old_job_settles_lost_action_by_identical_successor() {
    let lost =
        |seq, attempt| action_entries(seq, attempt, None, Some(ActionClose::Lost("gone".into())));
    let exited =
        |seq, attempt| action_entries(seq, attempt, None, Some(ActionClose::Exited(Exit::Code(0))));
    let other = |mut records: Vec<JournalEntry>| {
        if let Record::Intended { digest, .. } = &mut records[0].record {
            *digest = "bb".into();
        }
        records
    };
    let left = |nonce, actions: Vec<Vec<JournalEntry>>| {
        let created = JobDefinition { nonce, ..created() };
        let first = JournalEntry { at: 0, record: Record::Created(Box::new(created)) };
        let view = JobView::fold([first].iter().chain(actions.iter().flatten())).unwrap();
        view.lost_actions().map(|(_, action)| action.id.seq).collect::<Vec<_>>()
    };
    // Two tries were lost, the third ran to its end.
    assert_eq!(left(None, vec![lost(1, 1), lost(2, 1), exited(3, 1)]), [0; 0]);
    // A newer job journals which call an action retries.
    assert_eq!(left(created().nonce, vec![lost(1, 1), exited(2, 1)]), [1]);
    // Another action, one of another attempt, or one that comes after another is no try of it.
    assert_eq!(left(None, vec![lost(1, 1), other(exited(2, 1))]), [1]);
    assert_eq!(left(None, vec![lost(1, 1), exited(1, 2)]), [1]);
    assert_eq!(left(None, vec![lost(1, 1), other(exited(2, 1)), exited(3, 1)]), [1]);
    // Nor is one that repeats what ended well.
    assert_eq!(left(None, vec![exited(1, 1), lost(2, 1)]), [2]);
}

#[test]
fn reads_journal_without_nonces() {
    let text = serde_json::to_string(&created()).unwrap();
    let nonce = r#""nonce":"0123456789abcdef","#;
    assert!(text.contains(nonce), "{text}");
    let old: JobDefinition = serde_json::from_str(&text.replace(nonce, "")).unwrap();
    assert_eq!(old, JobDefinition { nonce: None, ..created() });
    for bad in ["", "0123456789abcde", "0123456789abcdefa", "+123456789abcdef", "0123456789abcdeg"]
    {
        let bad = text.replace("0123456789abcdef", bad);
        assert!(serde_json::from_str::<JobDefinition>(&bad).is_err(), "{bad}");
    }
    let action = r#"{"job":"k1","node":"n","stage":"main","attempt":1,"seq":2}"#;
    let id: ActionId = serde_json::from_str(action).unwrap();
    assert_eq!((id.nonce, serde_json::to_string(&id).unwrap().as_str()), (None, action));
}

#[test]
fn reads_definitions_of_older_and_newer_versions() {
    let now = serde_json::to_value(created()).unwrap();
    let read = |change: &dyn Fn(&mut serde_json::Value)| {
        let mut other = now.clone();
        change(&mut other);
        serde_json::from_str::<JobDefinition>(&other.to_string()).unwrap()
    };
    for (is_on, gates) in [(true, [Gate::NewProcess].into()), (false, BTreeSet::new())] {
        let old = read(&|v| v["policy"]["gates"] = serde_json::json!({ "new-process": is_on }));
        assert_eq!(old.policy.gates, gates);
    }
    // To continue a job, the whole spec must be understood. To display it, that is not needed.
    let newer = read(&|v| v["spec"] = serde_json::json!({ "format": 9, "colour": "red" }));
    assert!(matches!(newer.spec, Some(StoredSpec::Newer(_))));
    let spec = Spec::new("restart", quorate_spec::Targets::default());
    let known = read(&|v| v["spec"] = serde_json::to_value(&spec).unwrap());
    assert_eq!(known.spec, Some(StoredSpec::Known(Box::new(spec.clone()))));
}
