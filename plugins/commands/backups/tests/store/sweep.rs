//! The stream of lists, from which a purge learns which objects are in use.
use crate::site::{DATA, Site};
use quorate_sdk::{Node, RunContext};
use serde_json::json;

const LISTS: &str = "store/test/lists/token_-5";

fn site() -> Site {
    let site = Site::new();
    site.sh(&format!(":\n{}", include_str!("many_lists.sh")));
    site
}

/// Returns the error, if there is one, and the number of objects that are left of 23.
fn sweep(site: &Site) -> (Option<String>, usize) {
    let given = json!({"action": "purge", "keep-last": 1, "bandwidth": "9M"});
    let (node, args) = site.node("job", "sweep", &given);
    let error = command_backups::run(&node, &args).err().map(|failure| failure.message);
    (error, site.sh(&format!("ls {DATA}")).lines().count())
}

#[test]
#[ignore = "needs rclone"]
fn only_some_nodes_of_a_large_ring_list_the_parts() {
    let site = site();
    site.sh("echo ': >asked' >fault");
    let (usual, args) = site.node("job", "sweep", &json!({"action": "purge", "keep-last": 1}));
    // The part's name puts it into the share 14 of 32.
    for (target_index, expected) in [(32, (false, 23)), (14, (true, 21))] {
        let context = RunContext { target_index, target_count: 3000, ..usual.context().clone() };
        let node = Node::new(&site.machine, usual.facts().clone(), context);
        command_backups::run(&node, &args).unwrap();
        let left = site.sh(&format!("ls {DATA}")).lines().count();
        assert_eq!((site.read("asked").is_some(), left), expected);
    }
}

/// A list is half written, and the next one changes after the notice, but keeps its size and time.
#[test]
#[ignore = "needs rclone"]
fn only_unfinished_lists_are_read_again() {
    let site = site();
    site.sh(&format!(
        r#": >store/test/index/c-1.started.json; : >store/test/index/c-2.started.json
        head -c 72 entry-97 >{LISTS}/c-1.txt; touch -r entry-97 entry-98
        cp -p entry-97 {LISTS}/c-2.txt
        echo 'case $* in *copy*/retired/token_-5) cp -p entry-98 {LISTS}/c-2.txt; esac' >fault"#
    ));
    assert_eq!(sweep(&site), (None, 22));
    assert_eq!(site.sh(&format!("ls {DATA} | grep -o '9[89]'")), "98");
    assert_eq!(site.sh("cat reads"), "--bwlimit 9M 20\n--bwlimit 9M 2\n--bwlimit 9M 2");
}

#[test]
#[ignore = "needs rclone"]
fn failed_or_short_read_deletes_nothing() {
    let site = site();
    for (fault, expected) in [
        (format!("cat {LISTS}/b-1.txt; exit 0"), "sizes differ"),
        (format!("cat {LISTS}/*; exit 1"), "rclone cat failed"),
    ] {
        site.sh(&format!("echo 'if [ $3 = cat ]; then {fault}; fi' >fault"));
        let (error, left) = sweep(&site);
        assert!(error.as_ref().unwrap().contains(expected) && left == 23, "{error:?} {left}");
    }
    site.sh(&format!(": >fault; truncate -s -9 {LISTS}/b-20.txt"));
    let (error, left) = sweep(&site);
    assert!(error.unwrap().contains("b-20.txt is damaged") && left == 23);
    site.sh(&format!("rm {LISTS}/b-20.txt"));
    let (error, left) = sweep(&site);
    assert!(error.unwrap().contains("b-20.txt is damaged") && left == 23);
    site.sh(&format!(": >{LISTS}/b-20.txt"));
    // One list is known to be damaged, and the other has no manifest.
    site.sh(&format!(
        ": >store/test/index/b-20.damaged.token_-5.json; truncate -s -9 {LISTS}/b-5.txt"
    ));
    assert_eq!(sweep(&site), (None, 20));
}

#[test]
#[ignore = "needs rclone"]
fn users_of_an_object_are_found_in_one_stream() {
    let site = site();
    site.sh(&format!("truncate -s -9 {LISTS}/b-1.txt; printf '%064d.%016d\\n' 10 7 >bad"));
    let (node, args) = site.node("job", "verify", &json!({}));
    let store = quorate_backup_store::StoreOptions::require(&args).unwrap().open(&node, "test");
    let call = store.step("users() { open_store; find_users bad; }\n", "users", &[]);
    let users = quorate_node_data::answer(call.env("TAG", "b-0").env("PART", "token_-5"));
    assert_eq!(users.unwrap(), "b-0\nb-10\nb-9\n");
    assert_eq!(site.sh("cat reads"), "--bwlimit off 20");
}

/// An encrypted list can be cut in this way without an error.
#[test]
#[ignore = "needs rclone"]
fn list_of_whole_blocks_must_match_its_manifest() {
    let site = site();
    // 512 lines of 128 bytes fill a block.
    site.sh(&format!(
        r"yes $(printf '%064d 0 shop/carts/nb-%029d %016d' 21 1 7) | head -n 512 >{LISTS}/b-20.txt
        cat {LISTS}/b-20.txt entry-98 | sha256sum >{LISTS}/b-20.json"
    ));
    assert_eq!(site.sh(&format!("wc -c <{LISTS}/b-20.txt")), "65536");
    let (error, left) = sweep(&site);
    assert!(error.unwrap().contains("b-20.txt is damaged") && left == 23);
    site.sh(&format!("sha256sum <{LISTS}/b-20.txt >{LISTS}/b-20.json"));
    assert_eq!(sweep(&site), (None, 21));
}
