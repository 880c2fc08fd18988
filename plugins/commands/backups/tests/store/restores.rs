//! The restores that only a store allows: by streaming, and of all files of a node.
use crate::site::Site;
use quorate_backup_store::{NodeFiles, NodeSource, StoreOptions};
use serde_json::json;
use std::cell::Cell;

/// Gives the node system tables, an `sstableloader`, and the answers of nodetool for a stream.
pub(crate) fn site_with_backup() -> Site {
    let site = Site::new();
    site.sh(r#"for table in system/local-0a system/peers_v2-0b system/paxos-0c system_auth/roles-0d; do
            mkdir -p d1/$table; echo $table >d1/$table/nb-1-big-Data.db; echo toc >d1/$table/nb-1-big-TOC.txt
        done
        printf 'Keyspace : shop\n\t\tTable: carts\nKeyspace : system_auth\n\t\tTable: roles\n' >tables
        echo 'cd "$HOME"; case $1 in ring) printf "192.0.2.1 r Up Normal ? %s\n" 7 -5 ;; tablestats) cat tables ;; status) ;; *) cat "$9"/*Data.db >>jmx; cat answer ;; esac' >'bin/{quorate:nodetool}'
        echo 'cd "$HOME"; cat "$6"/*Data.db >>streamed; cat answer' >bin/sstableloader
        sed -i '1i#!/bin/sh' bin/*; chmod +x bin/*; echo null >answer"#);
    site.backup("1", json!({})).unwrap();
    site
}

#[test]
#[ignore = "needs rclone"]
fn stream_needs_tables_and_a_good_answer() {
    let site = site_with_backup();
    let stream = |roles| site.restore(json!({"tag": "backup-1", "stream": true, "roles": roles}));
    site.sh("sed -i s/carts/other/ tables");
    assert!(stream(false).unwrap_err().message.contains("create these tables first: shop.carts"));
    site.sh("sed -i s/other/carts/ tables; echo 'Skipping file nb-1-big-Data.db' >answer");
    assert!(stream(false).unwrap_err().message.contains("cannot stream shop/carts"));
    site.sh("echo null >answer; rm streamed");
    stream(false).unwrap();
    assert_eq!(site.sh("cat streamed; ls -A d1"), "one\ntwo\nshop\nsystem\nsystem_auth");

    site.sh("echo 'authenticator: PasswordAuthenticator' >>cassandra.yaml; : >answer");
    assert!(stream(true).unwrap_err().message.contains("cannot stream shop/carts"));
    site.sh("echo null >answer; rm jmx");
    stream(true).unwrap();
    assert_eq!(site.sh("cat jmx"), "one\ntwo\nsystem_auth/roles-0d");
}

#[test]
#[ignore = "needs rclone"]
fn stream_checks_indexes_and_columns_before_the_load() {
    let (site, schema) = (site_with_backup(), "d1/shop/carts-01/schema.cql");
    site.sh(&format!(
        "echo 'CREATE TABLE shop.carts (id int PRIMARY KEY, v int);' >{schema}
         echo \"CREATE CUSTOM INDEX i ON shop.carts (v) USING 'sai';\" >>{schema}"
    ));
    site.backup("2", json!({})).unwrap();
    let stream = || site.restore(json!({"tag": "backup-2", "stream": true, "loader": "jmx"}));
    assert!(stream().unwrap_err().message.contains(r#"`DROP INDEX "shop"."i";`"#));
    site.sh("test ! -e jmx; echo 'stream_entire_sstables: false' >>cassandra.yaml");
    stream().unwrap();
    site.sh(&format!("sed -i 's/v int/v text/' {schema}"));
    assert!(stream().unwrap_err().message.contains("the column v is text, but int"));
}

#[test]
#[ignore = "needs rclone"]
fn old_replaced_and_new_nodes_all_name_stream() {
    let site = site_with_backup();
    for change in ["printf 1 >start", "sed -i 's/: a/: b/' info", "sed -i s/-5/-6/ info"] {
        site.sh(change);
        let message = site.restored_rows("backup-1").unwrap_err().message;
        let command = "`quorate restore --stream --tag backup-1 --table shop`";
        assert!(message.contains(command) && !message.contains("--other"), "{message}");
    }
}

#[test]
#[ignore = "needs rclone"]
fn stream_and_import_refuse_unreadable_sstables() {
    let site = Site::new();
    site.sh("mkdir -p d1/system/local-0a; echo 'storage_compatibility_mode: NONE' >>cassandra.yaml
        touch d1/system/local-0a/nb-1-big-Data.db d1/shop/carts-01/oa-3-big-Data.db");
    site.sh("echo 'partitioner: org.apache.cassandra.dht.RandomPartitioner' >>cassandra.yaml");
    site.backup("1", json!({})).unwrap();
    let failure = site.restore(json!({"tag": "backup-1", "stream": true})).unwrap_err();
    assert!(failure.message.contains("uses the mode in its cassandra.yaml"), "{failure}");
    site.sh("sed -i s/Random/Murmur3/ cassandra.yaml");
    assert!(site.restored_rows("backup-1").unwrap_err().message.contains("RandomPartitioner"));
    let failure = site.restore(json!({"tag": "backup-1", "stream": true})).unwrap_err();
    assert!(failure.message.starts_with("the backup has RandomPartitioner"), "{failure}");
}

#[test]
#[ignore = "needs rclone"]
fn new_node_gets_all_but_the_identity_once() {
    let site = site_with_backup();
    let (node, args) = site.node("job", "download", &json!({}));
    let store = StoreOptions::require(&args).unwrap().open(&node, "test");
    let backup = store.find("backup-1").unwrap();
    let source = NodeSource::read(&store, &backup, store.parts(&backup).unwrap().remove(0));
    site.sh("rm -r d1 d2/*; mkdir -p d1/system/paxos-0c d1/shop d2/shop");
    for (volume, name) in [("d1/system/paxos-0c", "a"), ("d1/shop", "b"), ("d2/shop", "c")] {
        site.machine.move_to_other_disk(volume, name);
    }
    let directories = ["d1", "d 2"].map(|name| format!("{}/{name}", site.machine.root));
    let files = NodeFiles::new(&node, directories.into());
    assert!(files.place(|_| Ok(())).unwrap_err().message.starts_with("the download is gone"));
    files.download(&store, &source.unwrap(), false).unwrap();
    site.sh("rm -r store");
    let clears = Cell::new(0);
    let clear = |_: &NodeSource| {
        clears.set(clears.get() + 1);
        Ok(())
    };
    site.sh("mv disk unmounted");
    assert!(files.place(clear).unwrap_err().message.contains("mount its disk again"));
    site.sh("mv unmounted disk");
    files.place(clear).unwrap();
    assert_eq!(site.sh("cat disk/a/*.db; find d1 d2/ -type l | wc -l"), "system/paxos-0c\n3");
    let content =
        "find -L d1 d2 -name '.quorate-*' -prune -o -name '*Data.db' -exec cat {} + | sort";
    assert_eq!(site.sh(content), "idx\none\nsystem/paxos-0c\nsystem_auth/roles-0d\ntwo");
    // Cassandra appends to a TOC, so equal ones must be separate files.
    assert_eq!(site.sh("find -L d1 d2 -type f -links +1"), "");
    // A retry must not bring back what the running node has compacted away.
    site.sh("rm d1/system/paxos-0c/*");
    files.place(clear).unwrap();
    assert_eq!((clears.get(), site.sh("ls d1/system/paxos-0c")), (1, String::new()));
    files.clean_up().unwrap();
    assert_eq!(site.sh("find -L d1 d2 -name '.quorate-*'"), "");
}
