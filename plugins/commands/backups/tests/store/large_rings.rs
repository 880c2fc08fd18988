//! A run in a large ring reads only the records that it needs.
use crate::site::Site;
use quorate_backup_store::{Backup, FinishRecord, Part, StartRecord, StoreOptions};
use quorate_sdk::{Node, RunContext};
use serde_json::json;

/// Writes a joining node, a part that the host could not parse, and the parts 1 to 99.
const WRITE_RECORDS: &str = r#"mkdir -p store/test/backups/b; cd store/test/backups/b; {
    printf '[{"job-ms":0,"key":"j","finished-ms":0,"part":null},{"job-ms":0,"part":{}}'
    for number in $(seq 99); do
        printf ',{"job-ms":0,"key":"n","finished-ms":0,"part":{"name":"token_%s",' $number
        printf %s '"host-id":"","address":"","data-center":"","rack":",{\"job-ms\":","release":"",'
        printf '"token-count":1,"files":{"sha256":"","count":0,"bytes":0},"uploaded-bytes":0,'
        printf '"manifest-sha256":""}}'
    done
    echo ']'; } >nodes.json; : >SHA256SUMS; sha256sum <nodes.json | cut -c -64"#;

#[test]
#[ignore = "needs rclone"]
fn host_gets_only_the_parts_of_the_run() {
    let site = Site::new();
    let nodes_sha256 = site.sh(WRITE_RECORDS);
    let finish = Some(FinishRecord { nodes: 100, nodes_sha256, ..FinishRecord::new(0, &[], &[]) });
    let start = StartRecord { tag: "b".into(), members: 100, ..Default::default() };
    let mut backup = Backup { start, finish, is_damaged: false };
    let (usual, args) = site.node("job", "verify", &json!({}));
    let context = RunContext { target_index: 49, target_count: 50, ..usual.context().clone() };
    let node = Node::new(&site.machine, usual.facts().clone(), context);
    let store = StoreOptions::require(&args).unwrap().open(&node, "test");

    let (share, count) = store.share_of_parts(&backup, "assign").unwrap();
    let share: Vec<Part> = share.into_iter().map(|(_, part)| part).collect();
    assert_eq!(Vec::from_iter(share.iter().map(|it| it.name.as_str())), ["token_49", "token_99"]);
    assert_eq!((store.share_if_complete(&backup).unwrap(), count), (Some(share), 100));
    assert_eq!(store.part_named(&backup, "token_9").unwrap().unwrap().name, "token_9");
    assert_eq!(store.part_named(&backup, "token_").unwrap(), None);
    backup.start.members += 1;
    assert_eq!(store.share_if_complete(&backup).unwrap(), None);
}
