//! Tests with messages placed as in real output: after banners, before stack traces, on either
//! stream.
use super::*;
use alloc::{format, string::ToString};

const BANNERS: &str = "\
Picked up JAVA_TOOL_OPTIONS: -Dx='Connection refused'
OpenJDK 64-Bit Server VM warning: Sharing is only supported for boot loader classes
WARNING: System::setSecurityManager will be removed in a future release
SLF4J: No SLF4J providers were found.
sudo: unable to resolve host db1: Name or service not known
bash: warning: setlocale: LC_ALL: cannot change locale (xx_YY.UTF-8)
";
const REFUSED: &str = "nodetool: Failed to connect to '127.0.0.1:7199' - ConnectException: 'Connection refused (Connection refused)'.";
const TRACE: &str = "-- StackTrace --\njavax.security.auth.login.FailedLoginException: x\n\tat java.lang.SecurityException.x(X.java:1)\n";

#[test]
fn finds_message_between_banner_and_stack_trace() {
    let login = "nodetool: Failed to connect to '127.0.0.1:7199' - SecurityException: 'Authentication failed! Credentials required'.";
    let rights = "error: Access denied! Invalid access level for requested MBeanServer operation.";
    for (message, cause) in [
        (REFUSED, FailureCause::ConnectionRefused),
        (login, FailureCause::Login),
        (rights, FailureCause::AccessDenied),
    ] {
        for (stderr, stdout) in [
            (format!("{message}\n"), String::new()),
            (format!("{BANNERS}{message}\n"), String::new()),
            (format!("{BANNERS}{message}\n{TRACE}"), String::new()),
            (BANNERS.into(), format!("{message}\n")),
            (String::new(), format!("{BANNERS}Welcome to db1\n{message}\n")),
            ("Welcome to db1\n".into(), format!("{message}\n{TRACE}")),
        ] {
            let found = classify_failure("status", &stderr, &stdout);
            assert_eq!((found.message.as_str(), found.cause), (message, Some(cause)), "{stderr}");
        }
    }
}

#[test]
fn reports_message_without_known_cause() {
    let null = "error: null";
    let found = classify_failure("status", &format!("{BANNERS}who knows\n{null}\n{TRACE}"), "");
    // The trace's own exception isn't hidden behind `null`.
    assert_eq!(found.cause, Some(FailureCause::Login));
    let found =
        classify_failure("status", &format!("{BANNERS}who knows\n{null}\n-- StackTrace --\n"), "");
    assert_eq!((found.message.as_str(), found.cause, found.is_message), (null, None, true));
    let found = classify_failure("status", &format!("{BANNERS}who knows\n"), "x\nmore\n");
    assert_eq!((found.message.as_str(), found.is_message), ("who knows", false));
    let found = classify_failure("status", BANNERS, "x\nmore\n\n");
    assert_eq!(found.message, "more");
    // Nothing but a banner: that is what came.
    let found = classify_failure("status", "Picked up JAVA_TOOL_OPTIONS: x\n", "");
    assert_eq!(found.message, "Picked up JAVA_TOOL_OPTIONS: x");
    assert_eq!(classify_failure("status", "\n", " \n").message, "it printed nothing");
}

#[test]
fn unrelated_refusal_does_not_mean_stopped() {
    for text in [
        "ssh: connect to host db1 port 22: Connection refused",
        "Cannot connect to the Docker daemon at tcp://10.0.0.1:2375. Is the docker daemon running?",
        "The connection to the server 10.0.0.1:6443 was refused - did you specify the right host or port?",
        "error: dial tcp 10.0.0.1:10250: connect: Connection refused",
        "nodetool: Failed to connect to '127.0.0.1:7199' - ConnectException: 'Connection timed out'.",
    ] {
        let cause = classify_failure("info", text, "").cause;
        assert!(!cause.is_some_and(FailureCause::is_stopped), "{text}: {cause:?}");
    }
    for text in [
        REFUSED,
        "Error response from daemon: container 3f2aef9d7466 is not running",
        "Error response from daemon: Container 3f2aef9d7466 is not running",
        "Error: can only create exec sessions on running containers: container state improper",
        "error: unable to upgrade connection: container not found (\"cassandra\")",
    ] {
        assert!(
            classify_failure("info", text, "").cause.is_some_and(FailureCause::is_stopped),
            "{text}"
        );
    }
}

#[test]
fn stopped_only_if_no_line_contradicts() {
    let starting = "nodetool: Failed to connect to '127.0.0.1:7299' - NotBoundException: 'jmxrmi'.";
    let login = "nodetool: Failed to connect to '127.0.0.1:7299' - SecurityException: 'Authentication failed! Credentials required'.";
    let stopped = "Error response from daemon: Container 3f2aef9d7466 is not running";
    let rights = "error: Access denied! Invalid access level for requested MBeanServer operation.";
    let unknown = "nodetool: Failed to connect to '127.0.0.1:7299' - Oddity: 'x'.";
    for (first, second, message, cause) in [
        (REFUSED, login, login, Some(FailureCause::Login)),
        (login, REFUSED, login, Some(FailureCause::Login)),
        (stopped, "java: command not found", "java: command not found", Some(FailureCause::NoJava)),
        (starting, rights, rights, Some(FailureCause::AccessDenied)),
        (login, rights, rights, Some(FailureCause::AccessDenied)),
        (rights, login, login, Some(FailureCause::Login)),
        (REFUSED, starting, starting, Some(FailureCause::Starting)),
        (starting, stopped, starting, Some(FailureCause::Starting)),
        (REFUSED, stopped, stopped, Some(FailureCause::ContainerStopped)),
        (REFUSED, unknown, unknown, None),
        (unknown, stopped, unknown, None),
        (unknown, login, login, Some(FailureCause::Login)),
        ("who knows", REFUSED, REFUSED, Some(FailureCause::ConnectionRefused)),
        (REFUSED, "trying again", REFUSED, Some(FailureCause::ConnectionRefused)),
    ] {
        for (stderr, stdout) in [
            (format!("{first}\n{second}\n"), String::new()),
            (format!("{BANNERS}{first}\n-- StackTrace --\nx\n\tat y\n{second}\n"), String::new()),
            (String::new(), format!("{first}\n{second}\n")),
            (format!("{second}\n"), format!("{first}\n")),
        ] {
            let found = classify_failure("info", &stderr, &stdout);
            assert_eq!((found.message.as_str(), found.cause), (message, cause), "{stderr}{stdout}");
            assert!(found.is_message);
        }
    }
    // What comes behind the last line that is looked at is unknown.
    let many = format!("{REFUSED}\n{}{login}\n", "x\n".repeat(2000));
    let found = classify_failure("info", &many, "");
    assert_eq!((found.message.as_str(), found.cause), (REFUSED, None));
}

#[test]
fn stack_trace_belongs_to_preceding_message() {
    let trace = "-- StackTrace --\njava.io.IOException: x\n\tat y.Z(Z.java:1)\nCaused by: javax.security.auth.login.LoginException: no\n\t... 12 more\n";
    let alone = format!("{REFUSED}\n{trace}");
    assert_eq!(classify_failure("info", &alone, "").cause, Some(FailureCause::ConnectionRefused));
    for text in [
        format!("{REFUSED}\nerror: null\n{trace}"),
        format!("error: null\n{trace}{REFUSED}\n"),
        format!("{REFUSED}\n{trace}error: null\n{trace}"),
    ] {
        let found = classify_failure("info", &text, "");
        assert_eq!(found.cause, Some(FailureCause::Login), "{text}");
        assert!(found.message.starts_with("Caused by: javax"), "{text}: {found:?}");
    }
    let starting = "error: org.apache.cassandra.db:type=StorageService\n-- StackTrace --\njavax.management.InstanceNotFoundException: org.apache.cassandra.db:type=StorageService\n\tat y\n";
    assert_eq!(classify_failure("info", starting, "").cause, Some(FailureCause::Starting));
    let thread = "Exception in thread \"main\" java.lang.Error: x\n\tat y\nCaused by: java.lang.OutOfMemoryError: Java heap space\n";
    assert_eq!(classify_failure("info", thread, "").cause, Some(FailureCause::SmallHeap));
}

#[test]
fn nodetool_patterns_do_not_apply_to_cqlsh() {
    let text = "Connection error: ('Unable to connect to any servers', {'10.0.0.1': Authentication failed})";
    assert_eq!(classify_failure("status", text, "").cause, Some(FailureCause::Login));
    let found = classify_failure("cqlsh", &format!("Traceback\n  File \"x\"\n{text}\n"), "");
    assert_eq!((found.message.as_str(), found.cause), (text, None));
    assert_eq!(
        classify_failure("cqlsh", "sudo: a password is required", "").cause,
        Some(FailureCause::Sudo(SudoDenial::PasswordRequired))
    );
}

#[test]
fn names_missing_program() {
    for (text, word) in [
        ("sh: 1: docker: not found", "docker"),
        ("bash: line 1: docker: command not found", "docker"),
        ("-bash: nodetool: command not found", "nodetool"),
        ("sudo: nodetool: command not found", "nodetool"),
        ("env: ‘nodetool’: No such file or directory", "nodetool"),
        ("env: can't execute 'nodetool': No such file or directory", "nodetool"),
        ("setsid: failed to execute /opt/nodetool: No such file or directory", "/opt/nodetool"),
        ("sh: 1: /opt/nodetool: Permission denied", "/opt/nodetool"),
        (
            "OCI runtime exec failed: exec failed: unable to start container process: exec: \"nodetool\": executable file not found in $PATH: unknown",
            "nodetool",
        ),
        (
            "OCI runtime exec failed: exec failed: unable to start container process: exec: \"/opt/nodetool\": stat /opt/nodetool: no such file or directory: unknown",
            "/opt/nodetool",
        ),
        ("/usr/bin/nodetool: line 12: exec: java: not found", "java"),
    ] {
        assert_eq!(
            missing_program(&format!("{BANNERS}{text}\n"), "").as_deref(),
            Some(word),
            "{text}"
        );
        assert_eq!(missing_program("", &format!("{text}\r\n")).as_deref(), Some(word), "{text}");
    }
    for text in
        ["", "command terminated with exit code 127", "setsid: nodetool: Datei nicht gefunden"]
    {
        assert_eq!(missing_program(text, ""), None, "{text}");
    }
}

#[test]
fn message_is_short_and_printable() {
    let text = format!("nodetool: \u{1b}[2J\u{202e}{}\n", "x".repeat(1 << 20));
    let found = classify_failure("status", &text, "");
    assert_eq!(found.message.chars().count(), 300);
    assert!(!found.message.contains(is_unprintable), "{found:?}");
    let many = "x\n".repeat(2000) + "nodetool: far below\n";
    assert_eq!(classify_failure("status", &many, "").message.to_string(), "x");
}
