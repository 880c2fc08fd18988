//! Each mistake in a head has an error that names the line and what to write.

use quorate_contract::Impact;
use quorate_script_header::{Head, Room, TEXT_BYTES, script_of, wrap};

fn error(text: &[u8]) -> String {
    Head::parse("test", text).unwrap_err().to_string()
}

/// The error of an argument in the second line.
fn of_argument(argument: &str) -> String {
    let text = error(format!("#!/bin/sh\n# C* argument: {argument}\n").as_bytes());
    text.strip_prefix("line 2: ").unwrap().to_owned()
}

#[test]
fn a_mistake_is_told_with_its_line() {
    for (text, told) in [
        (
            "#!/bin/sh\n# C* strategi: all\n",
            "line 2: unknown key `strategi`; expected cluster-parallel,",
        ),
        ("# C* dc-parallel: yes\n", "line 1: dc-parallel must be true or false, not `yes`"),
        (
            "#\n#\n# C* strategy: All\n",
            "line 3: invalid strategy `All`: use a name such as one, topology",
        ),
        ("# C* strategy:\n", "line 1: invalid strategy ``"),
        (" \n\n", "the file is empty"),
        ("\u{feff}#!/bin/sh\n", "line 1: the file starts with a byte order mark"),
        ("#!/bin/bash\r\nid\r\n", "line 1: the file has Windows line endings"),
        ("#!/usr/bin/env -S bash -e\r\n", "line 1: the file has Windows line endings"),
        ("id\r\n", "line 1: the file has Windows line endings"),
        ("\u{7f}ELF\0\n", "the file is a binary, not a script"),
        ("tail -c 9 $0\nexit\n\0", "line 3: found a NUL byte"),
    ] {
        assert!(error(text.as_bytes()).starts_with(told), "{text:?}: {}", error(text.as_bytes()));
    }
    assert_eq!(error(b"#\n# C* strategy: \xf6ne\n"), "line 2: it isn't UTF-8");
}

#[test]
fn a_mistake_in_an_argument_is_told_with_what_it_has_to_be() {
    let of = |option: &str, name: &str, more: &str| {
        let members = r#""description": "d""#;
        of_argument(&format!(r#"{{"option": "{option}", "name": "{name}", {members}{more}}}"#))
    };
    for (told, wanted) in [
        (of_argument("--days"), "the argument is not a JSON object"),
        (of_argument("[]"), "the argument is not a JSON object"),
        (of_argument(r#"{"option": "--days","#), "the argument is incomplete: write it on one"),
        (of_argument(r#"{"option": "--days"}"#), "the argument is missing `name`"),
        (of_argument(r#"{"option": 7, "name": "A"}"#), "the argument's `option` is not a string"),
        (
            of("--a", "A", r#", "type": "int""#),
            "unknown key `type` in the argument; expected option, name,",
        ),
        (of("days", "A", ""), "the option `days` doesn't begin with --"),
        (of("--a b", "A", ""), "`--a b` is not a valid option name"),
        (of("--", "A", ""), "`--` is not a valid option name"),
        (of("--host", "A", ""), "--host is an option of every command"),
        (of("-j", "A", ""), "-j is an option of every command"),
        (of("--a", "A-B", ""), "--a: `A-B` is not a valid variable name"),
        (of("--a", "2A", ""), "--a: `2A` is not a valid variable name"),
        (of("--a", "", ""), "--a: `` is not a valid variable name"),
        (of("--a", "A", r#", "default": 3.10"#), "--a: its default is a decimal number"),
        (of("--a", "A", r#", "default": ["b"]"#), "--a: its default is not a string"),
        (of("--a", "A", r#", "default": "\u0000""#), "--a: its default contains a NUL"),
    ] {
        assert!(told.starts_with(wanted), "{told}");
    }
}

fn two(first: &str, second: &str) -> Result<Head, String> {
    let line = |more: &str| format!(r#"# C* argument: {{"description": "d", {more}}}"#);
    let text = format!("{}\n{}\n", line(first), line(second));
    Head::parse("test", text.as_bytes()).map_err(|problem| problem.to_string())
}

#[test]
fn two_arguments_may_have_one_variable_but_not_one_option() {
    let again = two(r#""option": "--a", "name": "A""#, r#""option": "--a", "name": "B""#);
    assert_eq!(again.unwrap_err(), "line 2: --a is already defined in line 1");
    let needed = r#""option": "--b", "name": "A", "required": true"#;
    let error = two(r#""option": "--a", "name": "A""#, needed).unwrap_err();
    assert_eq!(error, "line 2: A is also set by --a in line 1, so neither option can be required");
    let both = two(r#""option": "--a", "name": "A""#, r#""option": "-b", "name": "A""#).unwrap();
    assert_eq!(both.manifest.arguments[0].conflicts, ["b"]);
    assert_eq!(both.manifest.arguments[1].conflicts, ["a"]);
}

#[test]
fn a_variable_is_set_also_where_nothing_was_given() {
    let text = br#"# C* argument: {"option": "--a", "name": "A", "description": null}"#;
    let head = Head::parse("test", text).unwrap();
    assert_eq!(head.variables[0].value(|_| Ok::<_, ()>(None)), Ok(""));
}

#[test]
fn a_script_that_may_run_everywhere_at_once_takes_no_node_down() {
    let impact = |text: &str| Head::parse("test", text.as_bytes()).unwrap().manifest.impact;
    assert_eq!(impact("# C* strategy: all\n"), Impact::None);
    for other in ["id\n", "# C* strategy: one\n", "# C* strategy: topology\n"] {
        assert_eq!(impact(other), Impact::Down);
    }
}

#[test]
fn texts_for_help_are_one_line_and_end() {
    let long = format!("# C* description: a\tb {}\n", "word ".repeat(400));
    let summary = Head::parse("test", long.as_bytes()).unwrap().manifest.summary;
    assert!(summary.starts_with("a b word") && summary.ends_with("word …"), "{summary}");
    assert!(summary.len() < 1_000);
    let text = r#"# C* argument: {"option": "--a", "name": "A", "default": "7",
        "description": "5 %%\n(%(default)s)"}"#;
    let head = Head::parse("test", text.replace("\n  ", "").as_bytes()).unwrap();
    assert_eq!(head.manifest.arguments[0].help, "5 % (7)");
}

/// What stands in a component in the place of a script.
fn component() -> Vec<u8> {
    let room = Room::EMPTY;
    assert_eq!(room.script(), ("", &b""[..]));
    let component = [b"before", room.bytes(), b"after"].concat();
    assert_eq!(script_of(&component), None);
    component
}

#[test]
fn a_script_fills_the_room_of_a_component_and_nothing_else() {
    let longest = [b"#!/bin/sh\n".to_vec(), vec![b'\n'; TEXT_BYTES - 10]].concat();
    for (name, text) in [("a", &b"id \xff\n"[..]), ("clear-snapshots", b"id"), ("b", &longest)] {
        let wrapped = wrap(&component(), name, text).unwrap();
        assert_eq!(wrapped.len(), component().len());
        assert!(wrapped.starts_with(b"before") && wrapped.ends_with(b"after"));
        assert_eq!(script_of(&wrapped), Some((name, text)));
        // Nothing is left of the one before.
        let again = wrap(&wrapped, "c", b"c").unwrap();
        assert_eq!(again, wrap(&component(), "c", b"c").unwrap());
    }
}

#[test]
fn what_cant_be_wrapped_is_refused() {
    let error = |component: &[u8], name: &str, text: &[u8]| {
        wrap(component, name, text).unwrap_err().to_string()
    };
    let (one, long) = (component(), vec![b'#'; TEXT_BYTES + 1]);
    assert!(error(&one, "a", &long).starts_with("the script has 262145 bytes, but the limit is"));
    assert!(error(&one, &"a".repeat(65), b"id").starts_with("its name is longer"));
    assert!(error(&one, "a", b"# C* a: b\n").starts_with("line 1: unknown key"));
    assert!(error(b"", "a", b"id").contains("cannot find the space"));
    assert!(error(&one.repeat(2), "a", b"id").contains("cannot find the space"));
    assert!(error(&one[..100], "a", b"id").contains("is too small"));
}
