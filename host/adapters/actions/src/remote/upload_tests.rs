//! Uploading an action, under every installed shell: the loader works in any login shell, and an
//! action arrives whole or does not run.
use super::*;

#[test]
fn the_loader_is_safe_in_every_login_shell() {
    let inner = LOADER.strip_prefix("exec sh -c '").unwrap().strip_suffix('\'').unwrap();
    assert!(
        !inner.contains(['\'', '\\', '!', '\n']),
        "csh and fish treat these within single quotes"
    );
    assert!(Path::new("/bin/sh").exists());
}

#[test]
fn long_action_is_sent_after_its_script() {
    for node in nodes() {
        let text = format!("echo ${{#1}} # {}\n", "it's long ".repeat(5_000));
        let action = script(&text, "", &["x"]);
        assert!(
            bundle(&action, Duration::from_secs(1)).unwrap().bytes.len() > MAX_INLINE_BUNDLE_BYTES
        );
        let finished = node.deliver(&action, OutputOffsets::default()).finish();
        assert_eq!((finished.text(), finished.code()), ("1\n", 0), "{}", node.shell);
    }
}

#[test]
fn partial_upload_never_runs() {
    for node in nodes() {
        let mut action = sh("touch ran");
        action.stdin = vec![b'x'; 5000];
        let bundle = bundle(&action, Duration::from_secs(1)).unwrap();
        let whole = bundle.bytes.len();
        for part in [0, 1, 500, whole - 5001, whole - 1] {
            let (script, behind) =
                start(claim(&action), None, &bundle, OutputOffsets::default(), false).unwrap();
            let finished = node.run_script(script, &behind.unwrap()[..part]).finish();
            assert_eq!(
                finished.last,
                Some(Frame::IncompleteBundle),
                "{} with {part} bytes",
                node.shell
            );
            assert!(!finished.claimed);
        }
        let input = vec![b'x'; MAX_COUNTED_BUNDLE_BYTES];
        let long =
            super::bundle(&Action { stdin: input, ..action.clone() }, Duration::ZERO).unwrap();
        let (script, _) =
            start(claim(&action), None, &long, OutputOffsets::default(), false).unwrap();
        let finished = node.run_script(script, &long.bytes[..long.bytes.len() - 1]).finish();
        assert_eq!(finished.last, Some(Frame::IncompleteBundle), "{}", node.shell);
        assert_eq!(node.remaining_files(&action), Vec::<String>::new(), "{}", node.shell);
        // One that needs no input travels in the script.
        let small = super::bundle(&sh("touch ran"), Duration::from_secs(1)).unwrap();
        for bundle in [&bundle, &small] {
            let (text, _) =
                start(claim(&action), None, bundle, OutputOffsets::default(), false).unwrap();
            let all = Bytes::from([&text.library[..], &text.text].concat());
            // In what every action needs, and in the action itself.
            let kit = text.library.len();
            for part in [10, 300, kit / 2, kit - 1, kit, kit + 1, all.len() - 100, all.len() - 1] {
                let cut = Script { library: Bytes::new(), text: all.slice(..part), ..text.clone() };
                let finished = node.run_script(cut, b"").finish();
                assert!(
                    finished.out.is_empty() && finished.last.is_none(),
                    "{} with {part} bytes",
                    node.shell
                );
            }
        }
        assert!(!node.path("ran").exists());
        assert_eq!(node.deliver(&action, OutputOffsets::default()).finish().code(), 0);
        assert!(node.path("ran").exists());
    }
}

#[test]
fn script_read_in_pieces_runs_whole() {
    let real = find_program("dd").unwrap();
    for node in nodes().into_iter().filter(|node| node.shell != "busybox") {
        // Too long for a line.
        let long = "x".repeat(MAX_LINE_BYTES);
        let mut action = action(&["printf", "%s%.0s", "\u{e4}\n\n\n\u{e4}", &long]);
        let made = bundle(&action, Duration::from_secs(1)).unwrap();
        let (first, _) =
            start(claim(&action), None, &made, OutputOffsets::default(), false).unwrap();
        // What dd reads is behind the first line.
        let first =
            first.text.slice(first.text.iter().position(|byte| *byte == b'\n').unwrap() + 1..);
        let whole = first.len();
        assert!(whole < ACTION_LIBRARY.len());
        // In the middle of the first character, behind and between its ends of lines, and around
        // the end mark.
        let at = first.windows(2).position(|pair| pair == [0xc3, 0xa4]).unwrap();
        let cuts = [0, 1, at + 1, at + 2, at + 3, at + 4, whole - 20, whole - 2, whole - 1];
        for (attempt, cut) in (1..).zip(cuts) {
            // A read from a pipe gives what has come so far: as if that were as much. What every
            // action needs comes first, and is longer.
            let dd = node.home.path().join("bin/dd");
            let text = format!(
                "#!/bin/sh\ncase $* in *if=*) ;; *count=1) set -- bs={cut} count=1;; esac\n[ \"$1\" != bs=0 ] || exit 1\nexec '{}' \"$@\"\n",
                real.display()
            );
            write_program(&dd, &text);
            action.id.attempt = attempt;
            let finished = node.deliver(&action, OutputOffsets::default()).finish();
            assert_eq!(finished.code(), 0, "{} cut at {cut} of {whole}", node.shell);
            assert_eq!(finished.text(), "\u{e4}\n\n\n\u{e4}", "{} cut at {cut}", node.shell);
        }
    }
}

#[test]
fn supervisor_survives_failure_to_empty_bundle() {
    for node in nodes() {
        let action = sh("exit 3");
        let made = bundle(&action, Duration::from_secs(1)).unwrap();
        let staging = "stage() {\n";
        let text = made.text.unwrap();
        assert_eq!(text.matches(staging).count(), 1);
        // Its file can't be opened for writing once it is a directory.
        let text =
            text.replace(staging, &format!("{staging}rm -f \"$0\" && mkdir \"$0\" || return 1\n"));
        let bundle = Bundle { bytes: text.clone().into(), text: Some(text) };
        let (script, _) =
            start(claim(&action), None, &bundle, OutputOffsets::default(), false).unwrap();
        assert_eq!(node.run_script(script, b"").finish().code(), 3, "{}", node.shell);
    }
}
