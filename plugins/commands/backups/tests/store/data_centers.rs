//! A store for each data center. The machine plays a node of each in turn.
use crate::{last_good::reported, released::GOLDEN, site::Site};
use quorate_backup_store::StoreOptions;
use quorate_sdk::{BackupChange, Node, NodeFacts, PlanContext, RunContext, testing::facts};
use serde_json::{Value, json};

fn ring() -> [NodeFacts; 2] {
    let (key, address, data_center) = ("n2".into(), "192.0.2.2".into(), "dc2".into());
    [NodeFacts { key, address, data_center, ..facts("UN") }, facts("UN")]
}

/// Makes `backup-JOB` of these nodes, and returns the summary of the last upload.
fn back_up(site: &Site, job: &str, given: &Value, targets: &[NodeFacts]) -> String {
    let run = |stage: &str, facts: &NodeFacts| {
        let (usual, args) = site.node(job, stage, given);
        let context = RunContext {
            target_count: targets.len() as u32,
            targets: Some(targets.iter().map(|node| node.key.clone()).collect()),
            ..usual.context().clone()
        };
        command_backup::run(&Node::new(&site.machine, facts.clone(), context), &args).unwrap()
    };
    let mut outcome = run("begin", &targets[0]);
    for node in targets {
        let info = if node.key == "n1" { r"a\nToken : 7\nToken : -5" } else { r"b\nToken : 3" };
        site.sh(&format!(r"printf 'ID : {info}\n' >info"));
        run("snapshot", node);
        outcome = run("upload", node);
    }
    format!("{outcome:?}")
}

fn state(site: &Site, given: &Value) -> &'static str {
    let (node, args) = site.node("job", "list", given);
    let store = StoreOptions::require(&args).unwrap().open(&node, "test");
    store.find("backup-0").unwrap().state_word()
}

#[test]
fn plan_refuses_a_target_without_a_store() {
    let plan = |target: &str| {
        command_backup::plan(&PlanContext {
            arguments: [("store".into(), json!("dc1=s3://a,dc3=s3://b"))].into(),
            nodes: ring().into(),
            targets: vec![target.into()],
            ..Default::default()
        })
    };
    plan("n1").unwrap();
    assert!(plan("n2").unwrap_err().message.contains("no store for the data center dc2"));
}

#[test]
#[ignore = "needs rclone"]
fn released_store_becomes_one_of_two() {
    let site = Site::new();
    site.sh(&format!("cp -R '{GOLDEN}/1d9d2f63/backup-store/.' store; mkdir new"));
    site.sh(&format!("echo '{}' >topology", json!(ring())));
    let stores = format!("dc1=file://{0}/new,dc2=file://{0}/store", site.machine.root);
    let (both, tagged) = (json!({"store": stores}), |tag| json!({"store": stores, "tag": tag}));
    site.sh(r"printf '#!/bin/sh\necho 192.0.2.1 r Up Normal 7\n' >'bin/{quorate:nodetool}'");
    site.sh("chmod +x bin/*");
    assert!(back_up(&site, "0", &both, &ring()).contains("the backup is complete"));
    site.sh("rm 'bin/{quorate:nodetool}'");
    assert_eq!(site.sh("ls new/test/data"), "token_-5");
    assert_eq!([state(&site, &both), state(&site, &json!({}))], ["complete", "partial"]);

    // The node's part of the old backup is in the store of the other data center.
    site.restore(json!({"store": stores, "tag": "backup-golden", "keyspace-name": ["shop"]}))
        .unwrap();
    assert_eq!(site.sh("find loaded -name '*-Data.db' -exec cat {} + | sort"), "one\ntwo");
    let mut removal = tagged("backup-golden");
    removal["all-rings"] = json!(true);
    site.backups("purge", removal).unwrap();
    assert_eq!(site.sh("find store -type f -path '*token_-5*'"), "");
    assert!(site.backups("verify", tagged("backup-0")).unwrap().ends_with("files of 2 nodes"));

    site.sh("touch approvals");
    let refusal = site.backups("purge", json!({"tag": "backup-0"})).unwrap_err();
    assert!(refusal.message.contains("--allow-last"), "{refusal}");

    // The other store has the ring and the placement too.
    site.sh("mv new/test/backups/backup-0/SHA256SUMS .");
    let (node, args) = site.node("job", "match", &both);
    let store = StoreOptions::require(&args).unwrap().open(&node, "test").marking_damage(false);
    assert!(store.own().unwrap().members("backup-0").is_err());
    assert_eq!(store.members("backup-0").unwrap().len(), 2);
    assert_eq!(store.tokens_of("backup-0", "192.0.2.1").unwrap(), ["7"]);
    site.sh("mv SHA256SUMS new/test/backups/backup-0");

    assert!(reported(&site, BackupChange::Damaged).is_empty());
    site.sh("rm store/test/index/backup-0.started.json");
    assert_eq!(state(&site, &both), "partial");
    for action in ["verify", "pin"] {
        let failure = site.backups(action, tagged("backup-0")).unwrap_err();
        assert!(failure.message.contains("the store of dc2 no longer has backup-0"), "{failure}");
    }
    assert_eq!(reported(&site, BackupChange::Damaged), [0].into());
    site.sh("rm -r store");
    assert!(back_up(&site, "1", &both, &ring()[1..]).contains("the backup is partial"));

    // The other store may come back, so the backup of dc1 alone does not replace the older one.
    let remaining = format!("file://{}/new", site.machine.root);
    let purge = json!({"store": remaining, "keep-last": 1, "dry-run": true});
    assert_eq!(site.backups("purge", purge).unwrap(), "would remove 0 of 2 backups");
}
