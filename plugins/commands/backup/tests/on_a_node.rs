//! `backup` with its scripts, on a node in a temporary directory.
#![allow(clippy::unwrap_used)]
use command_backup::{plan, run};
use quorate_node_data::{BackupManifest, answer, step, testing::Machine};
use quorate_sdk::{
    BackupReport, Failure, Node, NodeFacts, Outcome, PlanContext, ResultNote, RunContext,
    testing::{Reply, Scripted, args, exit, facts, ok, printed},
};
use serde_json::json;

const UPLOAD: &str = r#"mkdir -p "store/$REMOTE_DIR"; cp -R "$LOCAL_DIR/." "store/$REMOTE_DIR"
    test ! -f outage"#;
const PLACE: &str = "store/backup-job/test/token_-5";

fn stage(machine: &Machine, name: &str) -> Result<Outcome, Failure> {
    run(&machine.node(name), &args([("upload", json!(UPLOAD))]))
}

#[test]
fn manifest_is_uploaded_last_and_lists_every_file() {
    let machine = Machine::default();
    machine.sh("mkdir -p d1/shop/carts-01/snapshots/other; : >outage");
    stage(&machine, "snapshot").unwrap();
    stage(&machine, "snapshot").unwrap();
    assert!(stage(&machine, "upload").unwrap_err().message.contains("is incomplete"));
    assert_eq!(machine.sh(&format!("ls {PLACE}; find d?/.quorate-* -name '*.db'")), "data");

    machine.sh("rm outage");
    stage(&machine, "upload").unwrap();
    let text = machine.sh(&format!("cat {PLACE}/manifest/manifest.json"));
    let manifest = BackupManifest::parse(&text).unwrap();
    assert_eq!(manifest.origin.schema_versions, ["d8210030-20a4-3f05-b2ef-ea154a6d8ef6"]);
    assert_eq!(manifest.files.map(|files| (files.count, files.bytes)), Some((4, 16)));
    machine.sh(&format!("cd {PLACE}/data; sed 's/ 4 /  /' ../manifest/files.txt | sha256sum -c"));
    assert_eq!(machine.sh("ls -A d1; ls -A d2/; ls d1/*/*/snapshots"), "shop\nshop\nother");
}

#[test]
fn missing_storage_mode_is_none_on_cassandra_6() {
    let machine = Machine::default();
    machine.sh("echo 6.0.0 >release");
    stage(&machine, "snapshot").unwrap();
    stage(&machine, "upload").unwrap();
    let text = machine.sh(&format!("cat {PLACE}/manifest/manifest.json"));
    assert_eq!(BackupManifest::parse(&text).unwrap().storage_mode.unwrap(), "NONE");
}

#[test]
fn unreadable_schema_version_gives_a_warning() {
    let machine = Machine::default();
    machine.sh("echo exit 0 >before-describecluster");
    stage(&machine, "snapshot").unwrap();
    machine.sh("grep 'no schema version' warnings");
}

#[test]
fn clusters_with_equal_host_ids_have_separate_lists() {
    const ID: &str = "6d194555-f6eb-41d0-c000-000000000001";
    let machine = Machine::default();
    for token in ["-5", "-6"] {
        machine.sh(&format!("printf 'ID : {ID}\\nToken : {token}\\n' >info"));
        for name in ["snapshot", "upload", "list"] {
            let usual = machine.node(name);
            let facts = NodeFacts { host_id: Some(ID.into()), ..usual.facts().clone() };
            let node = Node::new(&machine, facts, usual.context().clone());
            run(&node, &args([("upload", json!(UPLOAD))])).unwrap();
        }
    }
    assert_eq!(machine.sh("ls .quorate-backups"), format!("{ID}_-5\n{ID}_-6"));
}

#[test]
fn foreign_snapshot_is_not_cleared() {
    let machine = Machine::default();
    machine.sh("cd d2/shop/carts-01; mkdir -p snapshots/backup-job; : >snapshots/backup-job/a");
    for _attempt in 0..2 {
        assert!(stage(&machine, "snapshot").unwrap_err().message.contains("already exists"));
    }
    assert!(!machine.sh("cat calls").contains("clearsnapshot"));
}

#[test]
fn unrestorable_snapshot_is_not_uploaded() {
    for (before, between, why) in [
        (":", "rm -r d2/shop/carts-01/snapshots", "cleared or changed"),
        ("echo x >d2/shop/carts-01/nb-1-big-Data.db", ":", "twice"),
        (": >'d2/shop/carts-01/a b'", ":", "not a valid table file"),
    ] {
        let machine = Machine::default();
        machine.sh(before);
        stage(&machine, "snapshot").unwrap();
        machine.sh(between);
        let failure = stage(&machine, "upload").unwrap_err();
        assert!(failure.message.contains(why), "{failure}");
        machine.sh("test ! -e store");
    }
}

#[test]
fn medusa_uploads_the_common_snapshot_if_it_can() {
    let help = |text| ("shell medusa backup --help", printed(text));
    let report = || ("backups report", Reply::Json(json!(null)));
    let no_paths = || ("script [] paths", exit(1, "no cassandra.yaml"));
    let new = vec![
        report(),
        help("  --use-existing-snapshot"),
        ("script [] {quorate:nodetool}", printed("backup-cancelled\nby-hand\n")),
        ("backups job-state cancelled", Reply::Json(json!("closed"))),
        ("nodetool clearsnapshot -t medusa-backup-cancelled", ok()),
        ("backups job-state hand", Reply::Json(json!("unknown"))),
        ("nodetool snapshot -t medusa-backup-job", ok()),
        no_paths(),
        help("  --use-existing-snapshot"),
        ("shell medusa backup --backup-name backup-job --use-existing-snapshot", ok()),
    ];
    let old = vec![
        report(),
        help(""),
        help(""),
        no_paths(),
        ("shell medusa backup --backup-name backup-job", ok()),
    ];
    for calls in [new, old] {
        let (host, given) = (Scripted::new(calls), [("tool".into(), json!("medusa"))]);
        let context = PlanContext { arguments: given.into(), ..Default::default() };
        for stage in plan(&context).unwrap().stages.iter().filter(|stage| !stage.once) {
            run(&host.node_in(&stage.name, "UN"), &args([("tool", json!("medusa"))])).unwrap();
        }
        assert_eq!(host.backup_reports(), [BackupReport::Made { complete: true }]);
        host.assert_finished();
    }
}

#[test]
fn plan_rejects_bad_arguments() {
    let planned = |given| {
        plan(&PlanContext {
            arguments: serde_json::from_value(given).unwrap(),
            ..Default::default()
        })
    };
    for wrong in [
        json!({"upload": " "}),
        json!({"upload": "rsync -a / store:/"}),
        json!({"tool": "tar"}),
        json!({"upload": "x", "label": "../a"}),
        json!({"upload": "x", "table": ["shop."]}),
        json!({"upload": "x", "transfers": 0}),
    ] {
        assert_eq!(planned(wrong).unwrap_err().code, "usage");
    }
}

#[test]
fn upload_fails_if_any_pipeline_part_fails() {
    let machine = Machine::default();
    stage(&machine, "snapshot").unwrap();
    let end = run(&machine.node("upload"), &args([("upload", json!("false | cat"))]));
    assert!(end.unwrap_err().message.contains("is incomplete"));
}

#[test]
fn snapshot_outside_the_named_directories_is_refused_and_cleared() {
    // Line 2 of the yaml names the directory with the manifest, line 3 the one without.
    for (line, missing) in [(3, "-big-Data.db is missing"), (2, "manifest.json is missing")] {
        let machine = Machine::default();
        machine.sh(&format!("sed -i {line}d cassandra.yaml"));
        let failure = stage(&machine, "snapshot").unwrap_err();
        assert!(failure.message.contains(missing), "{failure}");
        assert_eq!(machine.sh("find d1 d2/ -name '*backup-job'"), "");
    }
}

#[test]
fn manifests_of_both_json_libraries_are_compared() {
    let one_line = r#"{"files":["nb-1-big-Data.db",".by_user\/nb-8-big-Data.db"]}"#;
    let pretty = "{\n  \"files\" : [ \".by_user/nb-8-big-Data.db\" ],\n  \"expires_at\" : null\n}";
    for manifest in [one_line, pretty] {
        let machine = Machine::default();
        std::fs::write(format!("{}/manifest", machine.root), manifest).unwrap();
        machine.sh(r#"echo 'mkdir -p d2/shop/carts-01/snapshots/$3
                cp manifest d2/shop/carts-01/snapshots/$3/manifest.json' >before-snapshot"#);
        let failure = stage(&machine, "snapshot").unwrap_err();
        assert!(failure.message.contains("carts-01/.by_user/nb-8-big-Data.db is"), "{failure}");
    }
}

#[test]
fn named_table_must_be_in_the_snapshot() {
    let machine = Machine::default();
    let snapshot = |tables| {
        let names =
            [("keyspace-name", json!(["shop"])), ("upload", json!(UPLOAD)), ("table", tables)];
        run(&machine.node("snapshot"), &args(names))
    };
    let failure = snapshot(json!(["carts", "items"])).unwrap_err();
    assert!(failure.message.contains("shop/items is missing"), "{failure}");
    snapshot(json!(["carts"])).unwrap();
}

#[test]
fn other_cassandra_blocks_only_a_node_that_runs() {
    let machine = Machine::default();
    stage(&machine, "snapshot").unwrap();
    machine.sh(r"mkdir 7 conf
        printf 'java\0-cp\0%s/conf\0org.apache.cassandra.service.CassandraDaemon' $PWD >7/cmdline");
    let failure = stage(&machine, "upload").unwrap_err();
    assert!(failure.message.contains("(from CASSANDRA_CONF)"), "{failure}");
    machine.sh("rm up");
    stage(&machine, "upload").unwrap();
}

#[test]
fn retry_after_failed_clear_uploads_nothing() {
    let machine = Machine::default();
    stage(&machine, "snapshot").unwrap();
    machine.sh("echo 'rm -r d1/*/*/snapshots; exit 1' >before-clearsnapshot");
    assert!(stage(&machine, "upload").unwrap_err().message.contains("was uploaded, but"));
    machine.sh("rm before-clearsnapshot; : >outage");
    let first = machine.node("upload");
    let context = RunContext { attempt: 2, ..first.context().clone() };
    let retry = Node::new(&machine, first.facts().clone(), context);
    run(&retry, &args([("upload", json!(UPLOAD))])).unwrap();
    assert_eq!(machine.sh("find d1 d2/ -name '*backup-job'"), "");
}

#[test]
fn work_directory_belongs_to_cassandra_not_to_root() {
    let machine = Machine::default();
    // Plays root on a node whose tables belong to 999, so that any account can run this test.
    machine.sh(r#"mkdir -p d1/system/local-02 d1/lost+found/a-b; echo 'echo 0' >bin/id
        echo 'case $3 in *local-02 | *carts-01) echo 999:998 ;; *) echo 0:998 ;; esac' >bin/stat
        echo 'echo "$2" >>owners' >bin/chown; chmod +x bin/*"#);
    stage(&machine, "snapshot").unwrap();
    assert_eq!(machine.sh("cat owners"), "999:998\n999:998");
}

#[test]
fn next_backup_clears_only_snapshots_of_closed_jobs() {
    let machine = Machine::default();
    for job in ["old", "not-old", "foreign"] {
        let usual = machine.node("snapshot");
        let context = RunContext { job: job.into(), ..usual.context().clone() };
        let node = Node::new(&machine, usual.facts().clone(), context);
        run(&node, &args([("upload", json!(UPLOAD))])).unwrap();
    }
    machine.sh(r#"echo '"closed"' >job-old; echo '"open"' >job-not-old"#);
    stage(&machine, "snapshot").unwrap();
    assert_eq!(machine.sh("ls d1/*/*/snapshots"), "backup-foreign\nbackup-job\nbackup-not-old");
    assert_eq!(machine.sh("find d1 d2/ -name '*backup-old'"), "");
}

#[test]
fn plan_names_the_snapshot_the_ring_and_missing_nodes() {
    let stages = |targets: &[&str]| {
        let nodes = [("a", "UN"), ("b", "DN"), ("c", "UJ")];
        let context = PlanContext {
            arguments: [("upload".into(), json!("x"))].into(),
            nodes: nodes.map(|(key, state)| NodeFacts { key: key.into(), ..facts(state) }).into(),
            targets: targets.iter().map(|key| key.to_string()).collect(),
            ..Default::default()
        };
        plan(&context).unwrap().stages
    };
    // A backup of some nodes can replace an older one too.
    assert_eq!(stages(&["a", "c"])[1].name, "ring-2");
    let upload = |targets: &[&str]| stages(targets).pop().unwrap();
    assert_eq!(upload(&["a", "b"]).notes, []);
    assert_eq!(
        upload(&["a", "c"]).notes,
        [ResultNote::partial("the backup covers only 1 of 2 nodes")]
    );
    assert!(upload(&["a"]).if_stopped.unwrap().contains("the snapshot backup-JOB"));
}

/// CASSANDRA-10968: the manifest lists only the index's SSTable, without its directory.
#[test]
fn table_with_an_index_is_backed_up_before_3_11_7() {
    let machine = Machine::default();
    machine.sh(r#"echo '{"files":["me-7-big-Data.db"]}' >d2/shop/carts-01/manifest.json
        echo index >d2/shop/carts-01/.by_user/me-7-big-Data.db; echo 3.11.7 >release"#);
    assert!(stage(&machine, "snapshot").unwrap_err().message.contains("me-7-big-Data.db is"));
    machine.sh("echo 3.11.6 >release");
    stage(&machine, "snapshot").unwrap();
    stage(&machine, "upload").unwrap();
    let files = format!("cd {PLACE}/data/shop/carts; cat *.db .by_user/me-*");
    assert_eq!(machine.sh(&files), "one\ntwo\nindex");
}

#[test]
fn linked_sstable_component_is_not_left_out_silently() {
    let machine = Machine::default();
    machine.sh("ln -s $PWD/info d1/shop/carts-01/nb-1-big-Index.db");
    let failure = stage(&machine, "snapshot").unwrap_err();
    assert!(failure.message.contains("carts-01/nb-1-big-Index.db is a link"), "{failure}");
}

#[test]
fn default_limit_follows_the_ring_and_the_bandwidth() {
    for (given, nodes, limit, rate) in [
        (json!({"store": "s3://b", "bandwidth": "50M"}), 100, None, Some(50 << 20)),
        (json!({"store": "s3://b", "bandwidth": "1K", "transfers": 7}), 100, Some(7), Some(1024)),
        (json!({"store": "s3://b", "bandwidth": "off"}), 100, Some(25), None),
        (json!({"tool": "medusa", "bandwidth": "50M"}), 6, Some(2), None),
        (json!({"upload": "x", "bandwidth": "50M"}), 3, Some(1), None),
    ] {
        let (arguments, nodes) = (serde_json::from_value(given).unwrap(), vec![facts("UN"); nodes]);
        let context = PlanContext { arguments, nodes, ..Default::default() };
        let upload = plan(&context).unwrap().stages.pop().unwrap();
        assert_eq!(upload.max_concurrency, limit);
        assert_eq!(upload.transfer.unwrap().bytes_per_second, rate);
    }
}

#[test]
fn corrupt_sstable_fails_the_run_after_the_upload() {
    for setup in [":", "echo 'exit 127' >bin/python3; chmod +x bin/python3"] {
        let machine = Machine::default();
        machine.sh(setup);
        machine.sh(": >d2/shop/carts-01/.by_user/nb-1-big-Digest.crc32");
        machine.sh("printf 4162300063 >d1/shop/carts-01/nb-1-big-Digest.crc32
            cd d2/shop/carts-01; printf 2518091892 >nb-2-big-Digest.crc32; echo twp >nb-2-big-Data.db");
        stage(&machine, "snapshot").unwrap();
        let failure = stage(&machine, "upload").unwrap_err();
        assert!(failure.message.contains("carts/nb-2-big-Data.db does not match"), "{failure}");
        let check = "awk '{ print $1, $3 }' ../manifest/files.txt | sha256sum -c --quiet || :";
        let bad = machine.sh(&format!("cd {PLACE}/data; {check}"));
        assert_eq!(bad, "shop/carts/nb-2-big-Data.db: FAILED");
        assert_eq!(machine.sh("find . -name '.quorate-backup*'"), "");
    }
}

/// A scrub can leave such a digest.
#[test]
fn stale_digest_passes_only_with_good_chunks() {
    for (format, zeros, row, code) in
        [("nb", 23, "one", None), ("me", 19, "one", None), ("nb", 23, "onf", Some("corrupt"))]
    {
        let machine = Machine::default();
        machine.sh(&format!(
            r"to=d1/shop/carts-01/{format}-5-big; printf 1 >$to-Digest.crc32
            printf '%s\n\370\027\250\237' one {row} >$to-Data.db
            (printf '\0\3LZ4'; head -c {zeros} /dev/zero; printf '\2'; head -c 15 /dev/zero
                printf '\10') >$to-CompressionInfo.db"
        ));
        stage(&machine, "snapshot").unwrap();
        assert_eq!(stage(&machine, "upload").err().map(|failure| failure.code).as_deref(), code);
    }
}

/// A chunk has four bytes. The scrub wrote `one`, `two` and `two`, and went back to after `tw`.
#[test]
fn stale_digest_of_uncompressed_table_needs_good_chunks() {
    let (machine, one, two) = (Machine::default(), r"\370\027\250\237", r"\226\027\010\164");
    let cases = [
        (r"one\ntwone\none\n", "ok"),
        (r"one\none\none\n", "ok"),
        (r"onf\ntwone\none\n", "corrupt"),
        (r"one\ntwonf\none\n", "corrupt"),
        (r"one\ntwone\nonf\n", "corrupt"),
        (r"one\ntwone\n", "corrupt"),
        (r"one\ntw", "corrupt"),
    ];
    for (at, (data, _)) in cases.iter().enumerate() {
        machine.sh(&format!(
            r"printf '{data}' >{at}-Data.db; printf 1 >{at}-Digest.crc32; echo {at}-Data.db >>names
            printf '\0\0\0\4{one}{two}{two}{one}{one}\0\0\0\0' >{at}-CRC.db"
        ));
    }
    let script = quorate_node_data::CHECK_SSTABLES_SCRIPT;
    let output = machine.sh(&format!("work=.\n{script}check_sstables names | cut -c 66-"));
    assert_eq!(Vec::from_iter(output.lines()), cases.map(|(_, verdict)| verdict));
}

#[test]
fn table_is_saved_with_its_views() {
    for tables in [json!(["shop.carts"]), json!(["shop.carts", "shop.of_carts"])] {
        let machine = Machine::default();
        machine.sh(r#"for base in carts carts2; do mkdir d1/shop/of_$base-02
            echo "CREATE MATERIALIZED VIEW shop.of_$base AS SELECT *
                FROM shop.\"$base\" WHERE v IS NOT NULL" >d1/shop/of_$base-02/schema.cql; done"#);
        let given = args([("upload", json!(UPLOAD)), ("table", tables)]);
        run(&machine.node("snapshot"), &given).unwrap();
        assert_eq!(machine.sh("sed -n 's/.* -kt //p' calls"), "shop.carts,shop.of_carts");
    }
}

#[test]
fn snapshot_is_deleted_only_if_it_fills_the_disk() {
    for (size_and_free, code) in
        [("1000 0 50", Some("disk")), ("400 0 50", None), ("9000 0 200", None)]
    {
        let machine = Machine::default();
        // The guard looks once more after the test has answered its first pause.
        machine.sh(&format!(
            r#"truncate -s 100K d1/shop/carts-01/nb-1-big-Data.db; mkfifo pause
            echo 'echo; echo disk {size_and_free} 0% /data' >bin/df
            echo "read line <$PWD/pause && rm $PWD/pause" >bin/sleep; chmod +x bin/*"#
        ));
        stage(&machine, "snapshot").unwrap();
        machine.sh("{ rm d1/shop/carts-01/nb-1-big-Data.db; echo; } >pause
            flock d1/.quorate-backup-job/backups true");
        assert_eq!(machine.sh("find d1 d2/ -name backup-job").is_empty(), code.is_some());
        assert_eq!(stage(&machine, "upload").err().map(|failure| failure.code).as_deref(), code);
    }
}

/// The stand-in for `timeout` ends the reporter's first pause at once.
#[test]
fn progress_line_has_the_bytes_and_the_time_left() {
    let machine = Machine::default();
    machine.sh("echo 'mkdir ticked 2>/dev/null && exit 124; cat' >bin/timeout
        echo '[ -d ticked ] && echo 20 || echo 10' >bin/date; chmod +x bin/*");
    let script = "meter() { [ -d ticked ] && echo 300 || echo 100; }
        main() { with_progress sent 900 meter false 2>&1 || echo failed; }\n";
    let output = answer(step(&machine.node("upload"), script, "main", &[])).unwrap();
    assert_eq!(output, "quorate-progress: 300 900 31 sent\nfailed\n");
}
