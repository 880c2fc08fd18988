//! The options and the output of host calls.
use quorate_journal::{CapturedOutput, CqlCall};

#[test]
fn bad_options_are_refused_without_their_password() {
    for (options, why) in [
        (r#"{"login": {"user": "a", "password": "hunter2"}}"#, "must be the handle"),
        (r#"{"login": "a:hunter2"}"#, "user and password"),
        (r#"{"login": {"user": "", "password": "{quorate:secret:a}"}}"#, "must be a name"),
        (r#"{"timeout-ms": 0}"#, "between 1 and"),
        (r#"{"keyspace": "a"}"#, "keyspace"),
    ] {
        let error = CqlCall::new("LIST ROLES".into(), options, false).unwrap_err();
        assert!(error.contains(why) && !error.contains("hunter2"), "{error}");
    }
}

#[test]
fn bytes_round_trip_with_bounded_overhead() {
    let all: Vec<u8> = (0..=255).collect();
    for bytes in [b"plain\n".to_vec(), all, vec![0x1b; 9_000], "é".into(), Vec::new()] {
        let stream = CapturedOutput { total_bytes: 1, head: bytes.clone(), tail: Vec::new() };
        let text = serde_json::to_string(&stream).unwrap();
        assert_eq!(serde_json::from_str::<CapturedOutput>(&text).unwrap(), stream);
        assert!(text.len() <= 2 * bytes.len() + 60, "{} of {}", text.len(), bytes.len());
    }
    let old = r#"{"head": "a\u0000\u00ff", "total-bytes": 3}"#;
    assert_eq!(serde_json::from_str::<CapturedOutput>(old).unwrap().head, b"a\0\xff");
}
