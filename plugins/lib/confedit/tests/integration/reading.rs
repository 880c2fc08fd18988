//! Files that Cassandra starts with although they are odd. The expected values are SnakeYAML's.
use quorate_confedit::Yaml;

/// Each is odd in a setting other than `wanted`.
const ODDITIES: [&str; 12] = [
    "a: 1\na: 2\n",
    "a:\n    b: [x,\n    y]\n",
    "a:\n  b: [x, # why\ny, 'it''s [',\n]\n",
    "a: {x: 1,\ny: \"\\\"]\"}\n",
    "a: \"two\nlines\"\n",
    "a:\n  - b: 'two\n  lines'\n",
    "a: \"tab\n\tinside\"\n",
    "a: |\n  it's [text\n  \twith a tab\nb: [x,\ny]\n",
    "a: plain\n  'continued\nb: [x,\ny]\n",
    "a: \"x\"#comment\nb: [x]#comment\n",
    "a: &defaults {b: 1}\n<<: *defaults\n",
    "&name a: &loop {<<: *loop}\n",
];

#[test]
fn odd_setting_does_not_block_reading_or_editing_another() {
    for odd in ODDITIES {
        for text in [format!("{odd}wanted: 1\n"), format!("\u{feff}wanted: 1\n{odd}")] {
            for text in [text.replace('\n', "\r\n"), text] {
                let mut yaml = Yaml::parse(&text).unwrap_or_else(|why| panic!("{text}: {why}"));
                assert_eq!(yaml.scalar("wanted"), Ok(Some("1")), "{text}");
                assert_eq!(yaml.set("wanted", "2"), Ok(()), "{text}");
                assert_eq!(yaml.text(), text.replace("wanted: 1", "wanted: 2"));
                assert_eq!(yaml.set("new", "3"), Ok(()), "{text}");
            }
        }
    }
}

#[test]
fn values_are_those_that_cassandra_gets() {
    for (text, key, value) in [
        ("a: 1\na: 2\n", "a", Some("2")),
        ("a: {p: 1}\na: {q: 2}\n", "a.p", None),
        ("b: &x /data\na: *x\n", "a", Some("/data")),
        ("b: &x {p: 1}\na: *x\n", "a.p", Some("1")),
        ("b: &x {p: 1}\na:\n  p: 2\n  <<: *x\n", "a.p", Some("2")),
        ("b: &x {p: 1}\nc: &y {p: 2}\na:\n  <<: [*x, *y]\n", "a.p", Some("1")),
        ("a: {p: 1}\na.p: 2\n", "a.p", Some("2")),
        ("a: \"x\ny\"\n", "a", Some("x y")),
        ("b: 1\ra: 2\r", "a", Some("2")),
        ("a: 1\n# c\u{85}a: 3\n", "a", Some("3")),
    ] {
        assert_eq!(Yaml::parse(text).unwrap().scalar(key), Ok(value), "{text}");
    }
}

#[test]
fn wrapped_list_is_read_and_replaced() {
    let mut yaml = Yaml::parse("b: &x /b\na: [/a,\n*x]\nc: [1,\n2]\n").unwrap();
    assert_eq!(yaml.list("a"), Ok(Some(vec!["/a", "/b"])));
    yaml.set("c", "[3]").unwrap();
    assert_eq!(yaml.text(), "b: &x /b\na: [/a,\n*x]\nc: [3]\n");
}

#[test]
fn keys_include_merged_ones_once() {
    let yaml = Yaml::parse("a: 1\n<<: {b: 1}\na: 2\n").unwrap();
    assert_eq!((yaml.keys(), yaml.line("a")), (vec!["a", "b"], Some(3)));
}

#[test]
fn error_behind_a_wrapped_list_names_its_line() {
    assert_eq!(Yaml::parse("a: [x,\ny]\nb: c: d\n").err().unwrap().line, Some(3));
}

#[test]
fn one_line_expands_aliases_but_no_cycle() {
    let yaml = Yaml::parse("a: &a {y: 1, x: 2}\nb: {<<: *a, y: ['\\ #']}\nc: &c [*c]\n").unwrap();
    assert_eq!(yaml.one_line("b").unwrap().unwrap(), r#"{"x": "2", "y": ["\\ #"]}"#);
    assert!(yaml.one_line("c").is_err());
}
