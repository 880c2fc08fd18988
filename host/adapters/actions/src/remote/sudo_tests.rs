//! The scripts as another user. A fake `sudo` gives its command a separate home and nothing else of
//! the login's.
use super::{queries::run_query, *};
use crate::sudo::SudoOptions;

const LOGINS: [&str; 8] = ["sh", "dash", "bash", "csh", "tcsh", "fish", "zsh", "ksh"];

/// Returns nodes with the fake `sudo`, which records its arguments.
fn nodes_with_sudo() -> Vec<TestNode> {
    let mut nodes = nodes();
    for node in &mut nodes {
        let become_it =
            SudoOptions { user: Some("cassandra".into()), args: vec!["-g".into(), "#7".into()] };
        node.loader = become_it.loader().unwrap();
        let (home, path) = (node.path("theirs"), node.path("bin/sudo"));
        fs::create_dir(&home).unwrap();
        let text = format!(
            "#!{}\nprintf '[%s]' \"$@\" >'{}'\nwhile [ \"$1\" != -- ]; do shift; done\nshift\n\
             unset SECRET\nHOME='{}'\nexport HOME\nexec \"$@\"\n",
            node.path("bin/sh").display(),
            node.path("sudo-was-given").display(),
            home.display()
        );
        write_program(&path, &text);
    }
    nodes
}

#[test]
fn query_runs_in_target_users_home() {
    for node in nodes_with_sudo() {
        for login in LOGINS {
            let Some(login) = find_program(login) else { continue };
            let argv = ["sh", "-c", "printf '%s ' \"$HOME\" \"$PWD\" \"$1\"; exit 3", "sh", "a'b"];
            let (out, err, code) = run_query(&node, login.to_str().unwrap(), &argv);
            let home = node.path("theirs").display().to_string();
            let seen = (String::from_utf8_lossy(&out).into_owned(), err, code);
            let expected = (format!("{home} {home} a'b "), Vec::new(), Some(3));
            assert_eq!(seen, expected, "{} under {login:?}", node.shell);
        }
        let given = fs::read_to_string(node.path("sudo-was-given")).unwrap();
        let script = format!("cd 2>/dev/null || cd /; {POSIX_LOADER}");
        assert_eq!(given, format!("[-n][-H][-u][cassandra][-g][#7][--][sh][-c][{script}]"));
    }
}

#[test]
fn action_state_lives_in_target_users_home() {
    for node in nodes_with_sudo() {
        let action = sh("echo ran >>\"$HOME/count\"; pwd; exit 4");
        let home = node.path("theirs");
        for _ in 0..2 {
            let finished = node.deliver(&action, OutputOffsets::default()).finish();
            assert_eq!(finished.code(), 4, "{}: {finished:?}", node.shell);
            assert_eq!(finished.text(), format!("{}\n", home.display()), "{}", node.shell);
        }
        assert_eq!(node.attach(&action, OutputOffsets::default()).finish().code(), 4);
        assert_eq!(fs::read_to_string(home.join("count")).unwrap(), "ran\n");
        let directory = home.join(".quorate/actions").join(action_dir_name(&action.id));
        assert!(directory.join("status").exists());
        assert!(!node.path(".quorate").exists(), "{}: state in the login's home", node.shell);
        let forgotten = node.run_script(forget(&action.id, None).unwrap(), b"").finish();
        assert_eq!(forgotten.last, Some(Frame::Done), "{}", node.shell);
        wait_for("an empty directory", || {
            fs::read_dir(&directory).unwrap().flatten().all(|entry| entry.file_name() == "run")
        });
    }
}

#[test]
fn attach_as_other_user_never_restarts_action() {
    for mut node in nodes_with_sudo() {
        let becomes = std::mem::replace(&mut node.loader, LOADER.to_owned());
        let action = sh(&format!("echo ran >>'{}'", node.path("count").display()));
        assert_eq!(
            node.deliver(&action, OutputOffsets::default()).finish().code(),
            0,
            "{}",
            node.shell
        );
        node.loader = becomes;
        let there = node.attach(&action, OutputOffsets::default()).finish().last;
        assert!(
            matches!(&there, Some(Frame::Lost(why)) if why.contains("has disappeared")),
            "{}: {there:?}",
            node.shell
        );
        // What is asked for under that login has nothing of it.
        let mut other = sh("pwd");
        other.id.seq = 2;
        let finished = node.deliver(&other, OutputOffsets::default()).finish();
        assert_eq!(finished.text(), format!("{}\n", node.path("theirs").display()));
        assert_eq!(fs::read_to_string(node.path("count")).unwrap(), "ran\n", "{}", node.shell);
    }
}

#[test]
fn missing_sudo_is_recognised_in_every_login_shell() {
    for mut node in nodes() {
        // Nothing but the shell: this machine may have a sudo.
        node.path = node.path("bin").display().to_string();
        node.loader = SudoOptions::default().loader().unwrap();
        for login in LOGINS {
            let Some(login) = find_program(login) else { continue };
            let output = node.spawn(login.to_str().unwrap()).wait_with_output().unwrap();
            let printed = String::from_utf8_lossy(&output.stderr);
            let exit = output.status.code().map(Exit::Code);
            let fault = SudoOptions::default()
                .denial_fault("ann", &printed, exit)
                .unwrap_or_else(|| panic!("{} under {login:?}: {exit:?} {printed}", node.shell));
            assert!(fault.message.contains("no sudo in the PATH of ann"), "{fault:?}");
        }
    }
}
