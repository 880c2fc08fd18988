//! Labels, the purge after a backup, `latest` and the sizes of tables.
use crate::{released::GOLDEN, site::Site};
use quorate_backup_store::{StoreOptions, chosen_tag};
use serde_json::{Value, json};

/// Returns a store whose index repeats the golden backup under these names.
fn site(names: &str) -> Site {
    let site = Site::new();
    site.sh(&format!(
        r#"cp -R '{GOLDEN}/1d9d2f63/backup-store/.' store; cd store/test
        for name in {names}; do
            cp -R backups/backup-golden backups/$name
            for end in started.json finished.json; do
                sed "s/backup-golden/${{name%@*}}/" index/backup-golden.$end >index/$name.$end
            done
        done"#
    ));
    site
}

fn run(site: &Site, stage: &str, given: &Value) -> Result<(), String> {
    let (node, args) = site.node("job", stage, given);
    command_backups::run(&node, &args).map(drop).map_err(|failure| failure.message)
}

#[test]
#[ignore = "needs rclone"]
fn rules_apply_to_each_label_and_spare_pins() {
    let site = site("a-1 a-1@0 a-2 a-3 a-b-1 a-b-2");
    let purge =
        |label| run(&site, "expire", &json!({"action": "purge", "keep-last": 1, "label": label}));
    assert!(purge("typo").unwrap_err().ends_with("the store has a, a-b, backup"));
    purge("a").unwrap();
    assert_eq!(site.complete_tags(), ["a-1", "a-3", "a-b-1", "a-b-2", "backup-golden"]);
    run(&site, "expire", &json!({"action": "purge", "keep-daily": 1})).unwrap();
    assert_eq!(site.complete_tags(), ["a-1", "a-3", "a-b-2", "backup-golden"]);
    // Alone, the released rule still ignores labels.
    run(&site, "expire", &json!({"action": "purge", "keep-last": 2})).unwrap();
    assert_eq!(site.complete_tags(), ["a-1", "a-b-2", "backup-golden"]);
}

#[test]
#[ignore = "needs rclone"]
fn backup_purges_only_its_label_and_tables() {
    let site = site("a-1 a-2 b-1 b-2 b-3");
    site.sh(r#"sed -i 's/"keyspaces":\[/&"shop"/' store/test/index/b-3.started.json"#);
    site.backup("4", json!({"label": "b", "keyspace-name": ["shop"], "keep-last": 1})).unwrap();
    assert_eq!(site.complete_tags(), ["a-1", "a-2", "b-1", "b-2", "b-4", "backup-golden"]);
}

#[test]
#[ignore = "needs rclone"]
fn latest_is_complete_and_stays_the_same() {
    let site = site("n-1 n-2 n-3 n-4 n-5");
    site.sh(r#"cd store/test/index; echo '{"spread":true}' >n-3.damaged.token_all.json
        rm n-4.finished.json; sed -i 's/"finished-ms":/&9/' n-5.finished.json"#);
    let given = json!({"action": "pin", "tag": "latest"});
    run(&site, "latest", &given).unwrap();
    assert_eq!(chosen_tag(&site.node("job", "pin", &given).0, "latest").unwrap(), "n-2");
    site.sh("rm store/test/index/n-2.*");
    assert!(run(&site, "pin", &given).unwrap_err().contains("has no backup n-2"));
    let (node, args) = site.node("job", "latest", &given);
    let store = quorate_backup_store::StoreOptions::require(&args).unwrap().open(&node, "test");
    let mut inventory = store.inventory().unwrap();
    let found = store.newest_complete(&mut inventory, "", &|it, _| it.start.tag == "n-3");
    assert!(found.is_err_and(|failure| failure.message.contains("(n-3 is damaged)")));
    site.sh("printf copy >ring");
    assert!(run(&site, "latest", &given).unwrap_err().contains("this ring has no complete"));
}

#[test]
#[ignore = "needs rclone"]
fn table_sizes_come_from_the_records_or_the_lists() {
    let site = site("");
    let (node, args) = site.node("job", "show", &json!({}));
    let store = StoreOptions::require(&args).unwrap().open(&node, "test");
    let inventory = store.inventory().unwrap();
    let backup = &inventory.backups[0];
    let parts = store.parts(backup).unwrap();
    let sizes = || json!(store.table_sizes(&inventory, backup, &[&parts[0]]).unwrap());
    assert_eq!(sizes(), json!({"shop.carts": 16}));
    site.sh("echo shop.carts 17 >store/test/backups/backup-golden/nodes/n1.tables");
    assert_eq!(sizes(), json!({"shop.carts": 17}));
}
