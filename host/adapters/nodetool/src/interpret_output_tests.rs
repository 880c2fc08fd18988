//! Tests that each known message gets its hint, whatever output surrounds it.
use super::*;
use crate::{JmxPassword, JmxUser, NodetoolCall};
use quorate_ports::{ClusterError, NodeHost, NodeKey};

const BANNER: &str = "Picked up JAVA_TOOL_OPTIONS: -Dfile.encoding=UTF-8\n";

fn call(line: &str) -> NodetoolCall {
    NodetoolCall {
        program: line.split(' ').map(str::to_owned).collect(),
        ..NodetoolCall::default()
    }
}

fn target() -> NodeHost {
    NodeHost { key: NodeKey("n1".into()), host: "n1".into() }
}

fn answer(code: i32, stdout: &str, stderr: &str) -> QueryOutput {
    QueryOutput { exit: Exit::Code(code), stdout: stdout.into(), stderr: stderr.into() }
}

fn parse_output(
    call: &NodetoolCall,
    command: &str,
    answer: &QueryOutput,
) -> Result<String, NodetoolError> {
    let invocation = Invocation::nodetool(call, &target(), &[command]);
    match command {
        "version" => invocation.parse_answer(answer, parse::version),
        "info" => invocation
            .parse_answer(answer, |text| parse::info(text).map(|info| info.generation.to_string())),
        _ => invocation
            .parse_answer(answer, |text| parse::status(text).map(|rows| rows.len().to_string())),
    }
}

/// Messages, each with a part of its hint.
const HINTS: [(&str, &str); 49] = [
    (
        "nodetool: Failed to connect to '127.0.0.1:7199' - SecurityException: 'Authentication failed! Credentials required'.",
        "add --jmx-username NAME",
    ),
    (
        "nodetool: Failed to connect to '127.0.0.1:7199' - FailedLoginException: 'Unable to authenticate'.",
        "add --jmx-username NAME",
    ),
    (
        "error: Access denied! Invalid access level for requested MBeanServer operation.",
        "jmxremote.access",
    ),
    (
        "nodetool: Failed to connect to '127.0.0.1:7199' - ConnectException: 'Connection refused (Connection refused)'.",
        "--jmx-port PORT",
    ),
    (
        "Exception in thread \"main\" java.lang.IllegalArgumentException: Server is not initialized yet, cannot run nodetool.",
        "still starting",
    ),
    (
        "nodetool: Failed to connect to '127.0.0.1:7199' - NotBoundException: 'jmxrmi'.",
        "still starting",
    ),
    ("error: org.apache.cassandra.db:type=StorageService", "full error"),
    (
        "nodetool: Failed to connect to '127.0.0.1:7199' - URISyntaxException: 'Malformed IPv6 address at index 7: rmi://[127.0.0.1]:7199'.",
        "--jmx-args '-Dcom.sun.jndi.rmiURLParsing=legacy'",
    ),
    (
        "error: Malformed IPv6 address at index 7: rmi://[127.0.0.1]:7199",
        "--jmx-args '-Dcom.sun.jndi.rmiURLParsing=legacy'",
    ),
    (
        "nodetool: Failed to connect to '10.0.0.1:7199' - ConnectException: 'Connection timed out (Connection timed out)'.",
        "a firewall",
    ),
    (
        "nodetool: Failed to connect to '10.0.0.1:7199' - SocketTimeoutException: 'Read timed out'.",
        "a firewall",
    ),
    (
        "nodetool: Failed to connect to '10.0.0.1:7199' - SocketException: 'Connection reset'.",
        "a firewall",
    ),
    (
        "nodetool: Failed to connect to '10.0.0.1:7199' - NoRouteToHostException: 'No route to host'.",
        "a firewall",
    ),
    (
        "nodetool: Failed to connect to '127.0.0.1:7199' - SSLHandshakeException: 'Remote host terminated the handshake'.",
        "--jmx-args --ssl",
    ),
    (
        "nodetool: Failed to connect to '127.0.0.1:7199' - SunCertPathBuilderException: 'unable to find valid certification path to requested target'.",
        "nodetool-ssl.properties",
    ),
    (
        "nodetool: Failed to connect to '127.0.0.1:7199' - ConnectIOException: 'non-JRMP server at remote endpoint'.",
        "--jmx-args --ssl",
    ),
    (
        "nodetool: Failed to connect to 'db9:7199' - UnknownHostException: 'db9: Name or service not known'.",
        "/etc/hosts",
    ),
    (
        "Unable to find java executable. Check JAVA_HOME and PATH environment variables.",
        "env JAVA_HOME=PATH",
    ),
    ("/usr/bin/nodetool: line 107: java: command not found", "env JAVA_HOME=PATH"),
    ("/usr/bin/nodetool: 107: exec: java: not found", "env JAVA_HOME=PATH"),
    ("Error: JAVA_HOME is not defined correctly.", "env JAVA_HOME=PATH"),
    (
        "Error: LinkageError occurred while loading main class org.apache.cassandra.tools.NodeTool\n\tjava.lang.UnsupportedClassVersionError: org/apache/cassandra/tools/NodeTool has been compiled by a more recent version of the Java Runtime",
        "does not support this Java",
    ),
    ("Cassandra 5.0 requires Java 11 or Java 17.", "does not support this Java"),
    (
        "Unrecognized VM option 'UseConcMarkSweepGC'\nError: Could not create the Java Virtual Machine.",
        "JAVA_TOOL_OPTIONS",
    ),
    ("Error opening zip file or JAR manifest missing : /opt/agent.jar", "JAVA_TOOL_OPTIONS"),
    (
        "OpenJDK 64-Bit Server VM warning: INFO: os::commit_memory(0x0, 1, 0) failed; error='Cannot allocate memory' (errno=12)\n#\n# There is insufficient memory for the Java Runtime Environment to continue.",
        "not enough memory",
    ),
    (
        "java.lang.OutOfMemoryError: unable to create native thread: possibly out of memory",
        "not enough memory",
    ),
    ("Exception in thread \"main\" java.lang.OutOfMemoryError: Java heap space", "MAX_HEAP_SIZE"),
    (
        "Error: Could not find or load main class org.apache.cassandra.tools.NodeTool",
        "CASSANDRA_HOME",
    ),
    (
        "Exception in thread \"main\" java.lang.NoClassDefFoundError: com/google/common/base/Function",
        "CASSANDRA_HOME",
    ),
    ("You must set the CASSANDRA_CONF and CLASSPATH vars", "CASSANDRA_CONF"),
    ("nodetool: Found unexpected parameters: [--color, status]", "--jmx-args"),
    ("nodetool must be run as root", "--sudo"),
    ("This script must be root", "sudo nodetool"),
    ("sudo: a password is required", "NOPASSWD"),
    ("sudo: a terminal is required to read the password; either use the -S option", "NOPASSWD"),
    ("sudo: no tty present and no askpass program specified", "NOPASSWD"),
    ("sudo: sorry, you must have a tty to run sudo", "Defaults:SSH_USER !requiretty"),
    ("sudo: unknown user cassandra", "a user that exists"),
    ("ann is not in the sudoers file.", "NOPASSWD"),
    (
        "Sorry, user ann is not allowed to execute '/usr/bin/nodetool status' as root on db1.",
        "NOPASSWD",
    ),
    ("the input device is not a TTY", "remove -t"),
    ("Error response from daemon: No such container: cassandra", "docker ps"),
    ("Error: No such container: cassandra", "docker ps"),
    ("Error from server (NotFound): pods \"db-0\" not found", "docker ps"),
    ("Error response from daemon: container 3f2aef9d7466 is not running", "start it"),
    (
        "permission denied while trying to connect to the Docker daemon socket at unix:///var/run/docker.sock: Get \"http://x\": dial unix /var/run/docker.sock: connect: permission denied",
        "docker group",
    ),
    (
        "Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is the docker daemon running?",
        "DOCKER_HOST",
    ),
    ("error: null", "to see the full error, run: ssh n1 'nodetool status'"),
];

#[test]
fn known_messages_get_their_hints() {
    for (message, cure) in HINTS {
        for (stderr, stdout) in [
            (format!("{message}\n"), String::new()),
            (format!("{BANNER}{message}\n-- StackTrace --\nx\n\tat y\n"), String::new()),
            (BANNER.to_owned(), format!("{message}\n")),
            (String::new(), format!("Welcome to db1\n{message}\n")),
        ] {
            for code in [1, 2, 127] {
                let error =
                    parse_output(&call("nodetool"), "status", &answer(code, &stdout, &stderr));
                let error = error.unwrap_err();
                let known = error.cause().is_some() || code == 1;
                assert!(!known || error.hint().contains(cure), "{message}: {}", error.hint());
                assert!(known || message.starts_with("error: "), "{message}: {error}");
            }
        }
    }
}

#[test]
fn password_hints_appear_only_with_a_login() {
    let user = |password| {
        let user = Some(JmxUser { name: "ops".into(), password });
        NodetoolCall { user, ..NodetoolCall::default() }
    };
    let given = user(JmxPassword::OnNode("/etc/pw".into()));
    let login = "nodetool: Failed to connect to '127.0.0.1:7199' - SecurityException: 'Authentication failed! Invalid username or password'.";
    let error = parse_output(&given, "status", &answer(1, "", login)).unwrap_err();
    assert!(error.hint().starts_with("check the JMX user ops"), "{}", error.hint());
    for message in
        ["error: /etc/pw (No such file or directory)", "error: /etc/pw (Permission denied)"]
    {
        let error = parse_output(&given, "status", &answer(2, "", message)).unwrap_err();
        assert!(error.hint().contains("inside the container"), "{}", error.hint());
        let error = parse_output(&call("nodetool"), "status", &answer(2, "", message)).unwrap_err();
        assert!(error.hint().contains("full error"), "{}", error.hint());
    }
}

#[test]
fn skips_known_banners_and_reports_other_noise() {
    let call = call("nodetool");
    for before in [
        "",
        BANNER,
        "OpenJDK 64-Bit Server VM warning: Options -Xverify:none and -noverify were deprecated\n\n",
        "SLF4J: x\nWARN  14:02:31,123 y\nsudo: unable to resolve host n1: Name or service not known\n",
    ] {
        let text = format!("{before}ReleaseVersion: 5.0.4\n");
        assert_eq!(
            parse_output(&call, "version", &answer(0, &text, "")),
            Ok("5.0.4".into()),
            "{before}"
        );
    }
    for (before, named) in [
        ("Welcome to db1!\n", "Welcome to db1!"),
        (
            "Picked up JAVA_TOOL_OPTIONS: x\n*** Authorized use only: all is logged ***\n\n",
            "*** Authorized",
        ),
        ("\u{1b}[31mID                     \u{1b}[0m: x\n", "[31mID"),
    ] {
        for (command, text) in [
            ("version", "ReleaseVersion: 5.0.4\n"),
            ("info", "ID                     : x\n"),
            ("status", "Datacenter: dc1\n"),
        ] {
            let error = parse_output(&call, command, &answer(0, &format!("{before}{text}"), ""))
                .unwrap_err();
            assert!(matches!(error, NodetoolError::Noise { .. }), "{error:?}");
            let text = error.to_string();
            let expected = format!("before the output of nodetool {command}");
            assert!(text.contains(named) && text.contains(&expected), "{text}");
            assert!(!text.contains('\u{1b}'), "{text:?}");
            let by_hand = format!("ssh n1 'nodetool {command}'");
            assert!(error.hint().contains(&by_hand), "{}", error.hint());
        }
    }
}

#[test]
fn unreadable_answer_gets_matching_hint() {
    let call = call("docker exec cassandra nodetool");
    let head = "Datacenter: dc1\n===\nStatus=Up/Down\n|/ State=Normal/Leaving/Joining/Moving\n";
    for (stdout, unread, cure) in [
        (String::new(), UnreadableKind::Empty, "hides its output"),
        (BANNER.to_owned(), UnreadableKind::Empty, "hides its output"),
        (head[..40].to_owned(), UnreadableKind::Truncated, "is truncated"),
        (head.to_owned(), UnreadableKind::Truncated, "is truncated"),
        ("<html><body>502 Bad Gateway</body></html>\n".into(), UnreadableKind::WebPage, "or proxy"),
        (
            "HTTP/1.1 407 Proxy Authentication Required\n".into(),
            UnreadableKind::WebPage,
            "or proxy",
        ),
        ("lorem ipsum\n".into(), UnreadableKind::Unrelated, "check what runs on the node"),
        (format!("{head}--  Address  Mood\n"), UnreadableKind::UnknownFormat, "nodetool version'"),
    ] {
        let error = parse_output(&call, "status", &answer(0, &stdout, "")).unwrap_err();
        match &error {
            NodetoolError::Unreadable { unread: found, .. } => {
                assert_eq!(*found, unread, "{stdout}")
            }
            other => panic!("{stdout}: {other:?}"),
        }
        let hint = error.hint();
        assert!(hint.contains(cure) && hint.contains("docker exec cassandra nodetool"), "{hint}");
        assert_eq!(hint.contains("3.0 to 5.0"), unread == UnreadableKind::UnknownFormat, "{hint}");
    }
    let bytes = QueryOutput { stdout: b"Datacenter: \xe9\n".to_vec(), ..answer(0, "", "") };
    let error = parse_output(&call, "status", &bytes).unwrap_err();
    assert!(error.to_string().contains("`Datacenter: \u{fffd}`"), "{error}");
    assert!(error.hint().contains("-Dfile.encoding=UTF-8"), "{}", error.hint());
}

#[test]
fn lost_exit_status_does_not_hide_failure() {
    let refused =
        "nodetool: Failed to connect to '127.0.0.1:7199' - ConnectException: 'Connection refused'.";
    for (stdout, stderr) in [("", refused), (refused, ""), ("lorem\n", refused)] {
        let error =
            parse_output(&call("nodetool"), "info", &answer(0, stdout, stderr)).unwrap_err();
        assert_eq!(error.cause(), Some(parse::FailureCause::ConnectionRefused), "{error}");
        assert!(error.to_string().ends_with(&format!("exit status 0: {refused}")), "{error}");
    }
    // Standard error does not explain an answer that is present but unreadable.
    let error =
        parse_output(&call("nodetool"), "version", &answer(0, "ReleaseVersion: \n", refused));
    assert!(matches!(error, Err(NodetoolError::Unreadable { .. })), "{error:?}");
}

#[test]
fn missing_program_is_named_with_hint() {
    let docker = "docker exec cassandra nodetool";
    for (line, code, stderr, text, cure) in [
        ("nodetool", 127, "", "n1: nodetool wasn't found", "--nodetool PATH"),
        ("nodetool", 127, "setsid: nodetool: nicht gefunden", "n1: nodetool wasn't found", "PATH"),
        (
            "/opt/nodetool",
            126,
            "",
            "n1: /opt/nodetool can't be executed",
            "`ssh n1 '/opt/nodetool version'`",
        ),
        (
            docker,
            127,
            "sh: 1: docker: not found",
            "docker exec cassandra nodetool: docker wasn't found",
            "--nodetool PATH",
        ),
        (
            docker,
            127,
            "OCI runtime exec failed: exec failed: unable to start container process: exec: \"nodetool\": executable file not found in $PATH: unknown",
            "docker exec cassandra nodetool: nodetool wasn't found",
            "where docker looks for it",
        ),
        (
            "sudo -u cassandra nodetool",
            1,
            "sudo: unable to resolve host n1: Name or service not known\nsudo: nodetool: command not found",
            "sudo -u cassandra nodetool: nodetool wasn't found",
            "`ssh n1 'sudo -u cassandra nodetool version'` must work",
        ),
        (
            "wrapper",
            127,
            "/usr/bin/wrapper: 3: python9: not found",
            "wrapper: python9 wasn't found",
            "must work",
        ),
    ] {
        let error = parse_output(&call(line), "status", &answer(code, "", stderr)).unwrap_err();
        assert!(error.to_string().contains(text), "{error}");
        assert!(error.hint().contains(cure), "{}", error.hint());
    }
    let error =
        parse_output(&call(docker), "status", &answer(127, "", "command terminated")).unwrap_err();
    assert!(error.to_string().ends_with("exit status 127: command terminated"), "{error}");
    let here = NodetoolCall { runs_locally: true, ..call("nodetool") };
    let error = parse_output(&here, "status", &answer(127, "", "")).unwrap_err();
    assert!(error.hint().contains("on this machine: `nodetool -h n1 version`"), "{}", error.hint());
    assert!(!error.hint().contains("ssh"), "{}", error.hint());
}

#[test]
fn transient_errors_omit_the_hint() {
    let call = call("nodetool");
    let refused =
        "nodetool: Failed to connect to '127.0.0.1:7199' - ConnectException: 'Connection refused'.";
    let error = parse_output(&call, "info", &answer(1, "", refused)).unwrap_err();
    assert_eq!(ClusterError::from(error.clone()).waiting_text(), error.to_string());
    let error = parse_output(&call, "info", &answer(1, "", "who knows")).unwrap_err();
    let expected = "n1: nodetool info ended with exit status 1: who knows (to see the full error, \
        run: ssh n1 'nodetool info')";
    assert_eq!(ClusterError::from(error.clone()).waiting_text(), expected);
}

#[test]
fn starting_node_is_reported_without_an_exception() {
    let text = "Exception in thread \"main\" java.lang.IllegalArgumentException: Server is not \
                initialized yet, cannot run nodetool.";
    let error = parse_output(&call("nodetool"), "info", &answer(1, "", text)).unwrap_err();
    assert_eq!(ClusterError::from(error).waiting_text(), "n1: Cassandra is still starting");
}

#[test]
fn shell_remark_does_not_hide_a_stopped_node() {
    let refused =
        "nodetool: Failed to connect to '127.0.0.1:7199' - ConnectException: 'Connection refused'.";
    for remark in
        ["nodetool: line 41: [: : integer expression expected", "nodetool: 12: [: Illegal number"]
    {
        let error = parse_output(
            &call("nodetool"),
            "version",
            &answer(1, "", &format!("{remark}\n{refused}\n")),
        );
        let Err(NodetoolError::Failed { cause, .. }) = error else { panic!("{error:?}") };
        assert_eq!(cause, Some(parse::FailureCause::ConnectionRefused));
    }
}

/// Cassandra 4.1.9 prints this early in a node's first start.
#[test]
fn node_without_host_id_is_starting() {
    let output = answer(0, "ID                     : null\nGossip active          : false\n", "");
    let error = ClusterError::from(parse_output(&call("nodetool"), "info", &output).unwrap_err());
    assert_eq!(error.message, "n1: Cassandra is still starting");
}
