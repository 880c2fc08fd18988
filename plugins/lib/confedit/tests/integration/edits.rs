//! The exact text after each kind of edit, and the line of each refusal.
use quorate_confedit::{Refusal, Yaml, env, jvm, properties};

fn edit(text: &str, edit: impl Fn(&mut Yaml) -> Result<(), Refusal>) -> Result<String, Refusal> {
    let mut yaml = Yaml::parse(text)?;
    edit(&mut yaml).inspect_err(|_| assert_eq!(yaml.text(), text))?;
    Ok(yaml.text().into())
}

#[test]
fn a_key_is_set_and_nothing_else_moves() {
    for (old, key, new) in [
        ("", "a", "a: 2\n"),
        ("a: 1", "a", "a: 2"),
        ("b: 1", "a", "b: 1\na: 2\n"),
        ("a:   '2'\n", "a", "a:   '2'\n"),
        ("a: 'é # x'  # why\n", "a", "a: 2  # why\n"),
        ("a: # none\nb: 1\n", "a", "a: 2 # none\nb: 1\n"),
        ("#\ttab\n\"a\" : 1\n", "a", "#\ttab\na: 2\n"),
        ("\u{feff}a: 1\n", "a", "\u{feff}a: 2\n"),
        ("# a: 1\r\nb: 1\r\n", "a", "# a: 1\r\na: 2\r\nb: 1\r\n"),
        ("---\n b: 1\n...\n", "a", "---\n b: 1\n a: 2\n...\n"),
        ("a: [1,\n  3]\n\n# b\nb: 1\n", "a", "a: 2\n\n# b\nb: 1\n"),
        ("b: |\n  # a: 1\n  a: 1\n", "a", "b: |\n  # a: 1\n  a: 1\na: 2\n"),
        ("b: &x 1\nc: *x\nc: 1\na: 1\n", "a", "b: &x 1\nc: *x\nc: 1\na: 2\n"),
        ("a:\n    b: 1\nb: 1\n", "a.b", "a:\n    b: 2\nb: 1\n"),
        ("a:\n   c: 1\n\nd:\n   # b: 1\n", "a.b", "a:\n   c: 1\n   b: 2\n\nd:\n   # b: 1\n"),
        ("a:\n  # b: 1\n  c: 1\n", "a.b", "a:\n  # b: 1\n  b: 2\n  c: 1\n"),
        ("a:\nc: 1\n", "a.b", "a:\n  b: 2\nc: 1\n"),
        ("c: 1\n", "a.b", "c: 1\na:\n  b: 2\n"),
    ] {
        assert_eq!(edit(old, |yaml| yaml.set(key, "2")).as_deref(), Ok(new));
    }
}

#[test]
fn what_is_in_doubt_is_refused_with_its_line_and_without_its_value() {
    for (old, key, line) in [
        ("a: hunter2\nb: 1\na: 1\n", "a", 3),
        ("a:\n  b: 1\n  b: hunter2\n", "a.b", 3),
        ("c: 1\na: &x hunter2\nb: *x\n", "a", 2),
        ("b: &x 1\na: *x\n", "a", 2),
        ("c: &x {b: 1}\na:\n  <<: *x\n", "a.b", 3),
        ("c: 1\na: {b: hunter2}\n", "a.b", 2),
        ("a: {\n  b: 1, c: 1\n  }\n", "a.b", 2),
        ("c: 1\na: hunter2\n", "a.b", 2),
        ("a:\n\tb: hunter2\n", "a.b", 2),
        ("a: 1\n---\na: 1\n", "a", 2),
        ("a: 1\n# c\u{85}a: 3\n", "a", 2),
        ("a: 1\nb: hunter2: 1\n", "a", 2),
        ("a: 1\nb: {{ hunter2 }}\n", "a", 2),
    ] {
        let refusal = edit(old, |yaml| yaml.set(key, "2")).expect_err(old);
        assert_eq!(refusal.line, Some(line), "{old}");
        assert!(!refusal.to_string().contains("hunter2"));
    }
    for value in ["", "1\nb: 2", "x # y", "x: y", "&x 1", "!!str 1", "'open"] {
        assert_eq!(edit("", |yaml| yaml.set("a", value)).expect_err(value).line, None);
    }
    assert!(Yaml::parse(&format!("a:\n{}1", "- ".repeat(10_000))).is_err());
}

#[test]
fn lists_blocks_and_seeds_are_written_read_and_removed() {
    let old = "a: # disks\n    - /x\n    # - /y\nb:\n  c: 1\n";
    let new = edit(old, |yaml| yaml.set_list("a", &["/p", "/it's #1"])).unwrap();
    assert_eq!(new, old.replace("/x", "/p\n    - '/it''s #1'"));
    let yaml = Yaml::parse(&new).unwrap();
    assert_eq!(yaml.list("a"), Ok(Some(vec!["/p", "/it's #1"])));
    assert_eq!((yaml.scalar("b.c"), yaml.scalar("z")), (Ok(Some("1")), Ok(None)));
    assert!(yaml.scalar("a").is_err() && yaml.list("b").is_err());
    assert_eq!(yaml.keys(), ["a", "b"]);
    let new = edit(old, |yaml| yaml.set_block("b", "d:\n  - 1"));
    assert_eq!(new, Ok(old.replace("c: 1", "d:\n    - 1")));
    assert_eq!(edit(old, |yaml| yaml.unset("a").and(yaml.unset("b.c"))).unwrap(), "    # - /y\n");

    let old = "seed_provider:\n- class_name: X\n  parameters:\n  - seeds: \"a, b\" # two\n";
    assert_eq!(Yaml::parse(old).unwrap().seeds().unwrap(), ["a", "b"]);
    assert_eq!(edit(old, |yaml| yaml.set_seeds(&["c:7000"])), Ok(old.replace("a, b", "c:7000")));
    assert!(edit(old, |yaml| yaml.set_seeds(&[""; 0])).is_err());
}

#[test]
fn a_jvm_option_replaces_its_like() {
    for (old, option, new) in [
        ("#-Xmx4G\n-ea\n", "-Xmx8G", "#-Xmx4G\n-Xmx8G\n-ea\n"),
        ("-XX:+UseTLAB\r\n", "-XX:-UseTLAB", "-XX:-UseTLAB\r\n"),
        ("-Dab=1\n-Da=1\n", "-Da=2", "-Dab=1\n-Da=2\n"),
        ("--add-opens=a", "--add-opens=b", "--add-opens=a\n--add-opens=b\n"),
    ] {
        assert_eq!(jvm::set(old, option).unwrap(), new);
    }
    assert_eq!(jvm::unset("-Xmn1G\n-ea\n", "-Xmn").unwrap(), "-ea\n");
    for old in ["-Xmx1G\n-Xmx2G\n", "\n-Xms1G -Xmx1G\n"] {
        assert_eq!(jvm::set(old, "-Xmx8G").unwrap_err().line, Some(2));
    }
}

#[test]
fn properties_are_read_as_java_reads_them() {
    let old = "a=1,\\\n dc=no\n# c\\\n dc : x \n";
    assert_eq!(properties::get(old, "dc").unwrap().unwrap(), "x");
    assert_eq!(properties::set(old, "dc", "y"), Ok(old.replace(" dc : x ", "dc=y")));
    assert_eq!(properties::unset(old, "dc"), Ok(old.replace(" dc : x \n", "")));
    for old in ["dc=1\ndc=2", "\nd\\u0063=1", "\ndc=a\\\nb", "\na=\\"] {
        assert_eq!(properties::set(old, "dc", "y").unwrap_err().line, Some(2), "{old}");
    }
}

#[test]
fn a_job_has_one_marked_line_and_removes_only_its_own() {
    let other = env::mark("A=1\n", "j11", "-Da=1").unwrap();
    let both = env::mark(&env::mark(&other, "j1", "-Db=1").unwrap(), "j1", "-Db=2").unwrap();
    assert_eq!(both, format!("{other}JVM_OPTS=\"$JVM_OPTS -Db=2\" # quorate j1\n"));
    assert_eq!(env::unmark(&both, "j1"), other);
    assert!(env::mark("", "j", "-D$(id)").is_err() && env::mark("a \\\n", "j", "-ea").is_err());
}

#[test]
fn a_setting_that_is_written_as_one_dotted_key_is_refused() {
    let text = "a: 1\nb.c: true\n";
    assert_eq!(edit(text, |yaml| yaml.unset("b.c")).unwrap_err().line, Some(2));
    assert_eq!(edit(text, |yaml| yaml.set("b.c", "false")).unwrap_err().line, Some(2));
}

#[test]
fn new_jvm_option_keeps_the_unlock_first() {
    let (unlock, young) = ("-XX:+UnlockExperimentalVMOptions", "-XX:G1NewSizePercent=40");
    let set = jvm::set(&format!("#{young}\n{unlock}\n"), young);
    assert_eq!(set, Ok(format!("#{young}\n{unlock}\n{young}\n")));
    assert_eq!(
        jvm::set(&format!("-ea\n{young}\n"), unlock),
        Ok(format!("-ea\n{unlock}\n{young}\n"))
    );
    assert_eq!(jvm::set("# page\u{c}\n", "-ea").unwrap(), "# page\u{c}\n-ea\n");
}

#[test]
fn near_miss_options_are_reported_with_their_line() {
    for line in [
        " -Xmx1G",
        "\u{feff}-Xmx1G",
        "Xmx1G",
        "\u{2013}Xmx1G",
        "-xmx1G",
        "-dkey=hunter2",
        "-Xmx1G # heap",
        "-Xmx1G\u{a0}",
        "-Xmx1G\r",
    ] {
        let found = jvm::near_misses(&format!("-ea\n{line}\n"));
        assert_eq!(Vec::from_iter(found.iter().map(|it| it.line)), [Some(2)], "{line}");
        assert!(!found[0].why.contains("hunter2"));
    }
    assert_eq!(jvm::near_misses("\n  # -Xmx1G\n-da:a...\n--add-opens a=b \n-Da=#1\n"), []);
}

#[test]
fn near_miss_properties_are_reported_with_their_line() {
    let text = "\u{feff}dc=a\nRack=b\nprefer-local=true\n  rack : c\n#DC=d\nother=\\\nDC=e\n";
    let found = properties::near_misses(text, &["dc", "rack", "prefer_local"]);
    assert_eq!(Vec::from_iter(found.iter().filter_map(|it| it.line)), [1, 2, 3]);
    assert!(found[1].why.ends_with("did you mean rack?"));
}

#[test]
fn last_of_two_properties_counts() {
    assert_eq!(properties::get("dc=a\r#\u{c}\rdc=b\r", "dc"), Ok(Some("b".into())));
}
