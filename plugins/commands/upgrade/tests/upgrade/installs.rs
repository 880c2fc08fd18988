//! Packages, with stand-ins for their tools, and tarballs.
use crate::machine::MockNode;
use serde_json::json;

/// Like the real apt, it installs without its repository only what is in its cache.
const APT: &str = r#"for last; do case $last in Dir::Cache::archives=*) cached=${last#*=} ;; esac; done
case $* in
*' download '*) [ ! -f ~/lacks-${last#*=} ] && echo ${last#*=} >c.deb ;;
*update | *--download-only*) ;;
*) [ ! -f var/lib/dpkg/updates/1 ] && [ $NEEDRESTART_SUSPEND ] || exit 100
  [ -f "$cached/${last##*/}" ] || exit 100
  usr/sbin/policy-rc.d; [ $? = 101 ] && [ ! -f fails-$VERSION ] && cp "$last" installed ;;
esac"#;
pub(crate) const DNF: &str = r#"for last; do :; done
case $* in
*' download '*) echo ${last#*-} >"$5/c.rpm" ;;
*--downloadonly* | *list) ;;
*) cp "$last" installed ;;
esac"#;

#[test]
fn apt_caches_old_package_and_starts_no_service() {
    let (machine, args) = (MockNode::on("4.0.17"), json!({"to": "4.1.9", "install": "apt"}));
    machine.program("apt-get", APT);
    machine.program("apt-mark", "echo $1 $2 >>calls");
    machine.sh("mkdir -p usr/sbin; echo own >usr/sbin/policy-rc.d; touch lacks-4.0.17");
    assert!(machine.run("fetch", &args).unwrap_err().message.contains("cassandra 4.0.17"));
    machine.program("dpkg", "rm var/lib/dpkg/updates/1");
    machine.sh("mkdir -p var/lib/dpkg/updates; touch var/lib/dpkg/updates/1");
    machine.sh("mv lacks-4.0.17 fails-4.1.9");
    machine.run("fetch", &args).unwrap();
    assert_eq!(machine.run("canary", &args).unwrap_err().code, "rolled-back");
    machine.sh("rm fails-4.1.9 calls");
    machine.run("canary", &args).unwrap();
    assert_eq!(machine.sh("cat running usr/sbin/*"), "4.1.9, own");
    assert!(machine.calls().contains("hold cassandra"));
}

#[test]
fn dnf_installs_what_it_has_fetched() {
    let (machine, args) = (MockNode::on("4.0.17"), json!({"to": "4.1.9", "install": "dnf"}));
    machine.program("dnf", DNF);
    machine.run("fetch", &args).unwrap();
    assert_eq!(machine.sh("cat installed"), "4.0.17");
    machine.run("canary", &args).unwrap();
    assert_eq!(machine.running().unwrap(), "4.1.9");
}

#[test]
fn tarball_is_verified_unpacked_and_rolled_back() {
    let machine = MockNode::on("4.0.17");
    let sha256 =
        machine.sh("mkdir -p first new/lib new/conf; mv conf installed first; ln -s first 'c d'
         ln -s 'c d/conf' 'c d/installed' .; echo 4.1.9 >new/installed
         touch new/lib/apache-cassandra-4.1.9.jar new/conf/cassandra.yaml
         tar -czf upload new; sha256sum upload | cut -c 1-64");
    let link = machine.path("c d");
    machine.program("curl", "while [ $1 != -o ]; do shift; done; echo other >\"$2\"");
    let url = json!({"to": "4.1.9", "link": link, "tarball-url": "file:///a", "sha256": sha256});
    assert!(machine.run("fetch", &url).unwrap_err().message.contains("has the checksum"));

    let upload = json!({"name": "upload", "sha256": sha256, "size": 1});
    let args = json!({"to": "4.1.9", "link": link, "tarball": upload});
    for stage in ["fetch", "fetch", "canary"] {
        machine.run(stage, &args).unwrap();
    }
    assert_eq!(machine.sh("cat running conf/cassandra.yaml"), "4.1.9, num_tokens: 16");
    let back = json!({"to": "4.0.17", "back": true, "link": link, "tarball": upload});
    machine.run("back", &back).unwrap();
    assert_eq!(machine.running().unwrap(), "4.0.17");

    let mut pinned = args.clone();
    pinned["conf-dir"] = json!(machine.path("first/conf"));
    assert!(machine.run("fetch", &pinned).unwrap_err().message.contains("installation of 4.0.17"));
    machine.sh("mv first/conf etc; ln -s ../etc first/conf; ln -s ../logs first/logs");
    machine.run("canary", &args).unwrap();
    machine.sh("[ 'c d/conf' -ef etc ]; [ 'c d/logs' -ef logs ]");
    machine.run("back", &back).unwrap();

    machine.sh("echo \"hints_directory: $HOME/c d/hints\" >conf/cassandra.yaml");
    assert!(
        machine.run("fetch", &args).unwrap_err().message.contains("is inside the installation")
    );
}
