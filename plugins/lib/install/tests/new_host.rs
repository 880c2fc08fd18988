//! Installs on a host without Cassandra. The tests of `upgrade` cover a change of releases.
#![cfg(target_os = "linux")]
#![allow(clippy::unwrap_used)]
use quorate_install::{InstallTarget, Installer};
use quorate_lifecycle::Release;
use quorate_node_data::testing::Machine;
use quorate_sdk::{Failure, testing::args};
use std::process::Command;

fn install_tarball(machine: &Machine, link: &str) -> Result<(), Failure> {
    let args = args([
        ("tarball-url", "file:///release.tar.gz".into()),
        ("sha256", machine.sh("sha256sum archive | cut -c 1-64").into()),
        ("link", format!("{}/{link}", machine.root).into()),
    ]);
    let (installer, release) = (Installer::read(&args)?, Release::parse("4.1.9")?);
    let (node, target) = (machine.node("install"), InstallTarget::for_new_host(&release, ""));
    installer.fetch(&node, &target)?;
    installer.install(&node, &target)
}

#[test]
fn tarball_creates_link_and_spares_directory() {
    let machine = Machine::default();
    machine.sh(r#"mkdir -p new/lib new/conf; touch new/lib/apache-cassandra-4.1.9.jar
        tar -czf archive new
        echo 'while [ $1 != -o ]; do shift; done; cp archive "$2"' >bin/curl; chmod +x bin/*"#);
    for _ in 0..2 {
        install_tarball(&machine, "c d").unwrap();
        assert_eq!(machine.sh("ls 'c d/lib'"), "apache-cassandra-4.1.9.jar");
    }
    assert!(install_tarball(&machine, "d1").unwrap_err().message.contains("isn't a symbolic link"));
}

#[test]
fn packages_need_no_earlier_release() {
    let script = concat!(include_str!("../src/strict.sh"), include_str!("../src/package.sh"));
    for (tool, package) in [("apt", "cassandra=4.1.9"), ("dnf", "cassandra-4.1.9")] {
        let machine = Machine::default();
        machine.sh(r#"mkdir -p usr/sbin var/lib/dpkg/updates; cd bin
            echo 'echo "$*" >>"$QUORATE_TEST_ROOT/calls"' | tee apt-get apt-mark >dnf
            echo 'exit 1' | tee rpm >dpkg-query; chmod +x *"#);
        for verb in ["fetch", "install"] {
            let status = Command::new("sh")
                .args(["-c", script, "sh", verb, tool])
                .envs([("VERSION", "4.1.9"), ("FROM_VERSION", "")])
                .env("QUORATE_TEST_ROOT", &machine.root)
                .env("PATH", format!("{}/bin:/usr/bin:/bin", machine.root))
                .status();
            assert!(status.unwrap().success(), "{verb} {tool}");
        }
        assert_eq!(machine.sh("awk '/ download / { print $NF }' calls"), package);
        assert_eq!(machine.sh("grep -c ' install /' calls"), "1");
    }
}
