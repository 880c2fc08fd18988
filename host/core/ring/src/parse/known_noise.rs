//! Recognizes noise before an answer: messages of a JVM, a shell, `sudo` or a container client, on
//! either stream.
//!
//! Every parser skips known noise ([`LineReader`](super::line_reader::LineReader)). Any other text
//! before an answer is found by the `unknown_prefix` module. It is reported and rejected, never
//! taken for part of the answer.

/// Prefixes of noise lines.
const PREFIXES: [&str; 32] = [
    "SLF4J: ",
    "SLF4J(",
    "log4j:WARN ",
    "ERROR: ld.so: object ",
    // sudo.
    "sudo: unable to resolve host ",
    "sudo: setrlimit(",
    // Perl's multi-line warning about a locale that isn't installed.
    "perl: warning: ",
    "\tLANGUAGE = ",
    "\tLANG = ",
    "\tLC_",
    "    are supported and installed on your system.",
    // kubectl, docker, podman.
    "Defaulted container ",
    "Defaulting container name to ",
    "Use 'kubectl describe ",
    "Unable to use a TTY - ",
    "WARNING: Error loading config file: ",
    "Emulate Docker CLI using podman",
    // A wrapper with ssh.
    "Warning: Permanently added ",
    "** WARNING: connection is not using a post-quantum",
    "** This session may be vulnerable to ",
    "** The server may need to be upgraded",
    "Pseudo-terminal will not be allocated because ",
    "stdin: is not a tty",
    "mesg: ttyname failed",
    "mesg: cannot open ",
    "tput: No value for $TERM",
    "TERM environment variable not set.",
    // cqlsh.
    "WARNING: cqlsh was built against ",
    "Warning: Using a password on the command line interface can be insecure",
    "Recommendation: use the credentials file ",
    "Warning: Timezone defined and ",
    "WARNING: console codec needs to be set",
];

/// Texts that mark a line as noise at any position.
const SUBSTRINGS: [&str; 8] = [
    // `OpenJDK 64-Bit Server VM warning: …`, `Java HotSpot(TM) 64-Bit Server VM warning: …`.
    " VM warning: ",
    // bash and sh.
    ": warning: setlocale: ",
    ": warning: shell level (",
    // logback's configuration messages; log4j 2.
    " |-INFO in ",
    " |-WARN in ",
    "WARN StatusLogger ",
    "ERROR StatusLogger ",
    // Python's, of cqlsh.
    ": DeprecationWarning: ",
];

/// What follows a JVM's `WARNING: `.
const JVM_WARNINGS: [&str; 22] = [
    "A command line option has enabled the Security Manager",
    "A Java agent has been loaded dynamically",
    "A restricted method in ",
    "A terminally deprecated method in ",
    "All illegal access operations will be denied",
    "An illegal reflective access operation has occurred",
    "Dynamic loading of agents will be disallowed",
    "If a serviceability tool is ",
    "Illegal reflective access by ",
    "Please consider reporting this to the maintainers of ",
    "Restricted methods will be blocked",
    "System::setSecurityManager ",
    "The Security Manager is deprecated",
    "Unknown module: ",
    "Use --enable-native-access=",
    "Use --illegal-access=",
    "Using incubator modules",
    "java.lang.System::",
    "module ",
    "package ",
    "sun.misc.Unsafe::",
    "sun.reflect.Reflection.getCallerClass",
];

/// Returns whether a line is known noise.
pub fn is_noise(line: &str) -> bool {
    let begins = |known: &[&str]| known.iter().any(|text| line.starts_with(text));
    begins(&PREFIXES)
        || SUBSTRINGS.iter().any(|text| line.contains(text))
        || is_picked_up(line)
        || line
            .strip_prefix("WARNING: ")
            .is_some_and(|rest| JVM_WARNINGS.iter().any(|text| rest.starts_with(text)))
        || is_jvm_log(line)
        || is_log(line)
        || is_coded(line)
}

/// `Picked up JAVA_TOOL_OPTIONS: …`, `NOTE: Picked up JDK_JAVA_OPTIONS: …`.
fn is_picked_up(line: &str) -> bool {
    let rest = line.strip_prefix("NOTE: ").unwrap_or(line).strip_prefix("Picked up ");
    let name = rest.and_then(|rest| rest.split_once(':')).map(|(name, _)| name);
    name.is_some_and(|name| name.bytes().all(|b| b.is_ascii_uppercase() || b == b'_'))
}

/// A line of a JVM's own log: `[0.012s][warning][cds] …`.
fn is_jvm_log(line: &str) -> bool {
    let mut rest = line;
    while let Some((field, after)) = rest.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        if matches!(field.trim(), "trace" | "debug" | "info" | "warning" | "error") {
            return after.starts_with('[') || after.starts_with(' ');
        }
        rest = after;
    }
    false
}

/// A line of Cassandra's log, but for errors: `WARN  14:02:31,123 …`, `INFO  [main] 2026-11-27 …`.
fn is_log(line: &str) -> bool {
    let Some((level, rest)) = line.split_once(' ') else { return false };
    let rest = rest.trim_start();
    matches!(level, "TRACE" | "DEBUG" | "INFO" | "WARN")
        && rest.starts_with(|c: char| c == '[' || c.is_ascii_digit())
}

/// A remark with a code: OpenJ9's `JVMJ9VM085W …`, Kubernetes' `W1127 14:02:31.123456 …`.
fn is_coded(line: &str) -> bool {
    let code = line.split(' ').next().unwrap_or_default();
    let digits = |text: &str| text.bytes().filter(u8::is_ascii_digit).count();
    let kubernetes = code.strip_prefix(['I', 'W']);
    code.starts_with("JVM") && code.ends_with(['I', 'W']) && digits(code) >= 3
        || kubernetes.is_some_and(|date| date.len() == 4 && digits(date) == 4)
            && line[code.len()..].trim_start().starts_with(|c: char| c.is_ascii_digit())
}

/// Maximum number of lines examined before an answer; far more than any real output has.
const MAX_NOISE_LINES: usize = 1000;

/// Skips leading noise. Returns the remaining text and the number of skipped lines, including empty
/// ones.
pub(super) fn skip_noise(text: &str, max_line_bytes: usize) -> (&str, usize) {
    let (mut rest, mut lines) = (text, 0);
    let mut found = (text, 0);
    while lines < MAX_NOISE_LINES {
        let window = &rest[..rest.floor_char_boundary(max_line_bytes)];
        let Some(end) = window.find('\n') else { return found };
        let line = window[..end].trim_end_matches('\r');
        let blank = line.trim().is_empty();
        let noise = !blank && is_noise(line);
        if !noise && !blank {
            return found;
        }
        (rest, lines) = (&rest[end + 1..], lines + 1);
        if noise || found.1 > 0 {
            found = (rest, lines);
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Real noise lines from various sources.
    const KNOWN: &str = "\
Picked up JAVA_TOOL_OPTIONS: -Dfile.encoding=UTF-8
Picked up _JAVA_OPTIONS: -Xmx512m
NOTE: Picked up JDK_JAVA_OPTIONS: -XX:+UseSerialGC
OpenJDK 64-Bit Server VM warning: Options -Xverify:none and -noverify were deprecated in JDK 13
Java HotSpot(TM) 64-Bit Server VM warning: ignoring option MaxPermSize=256m; support was removed in 8.0
WARNING: An illegal reflective access operation has occurred
WARNING: Illegal reflective access by x.Y (file:/usr/share/cassandra/lib/y.jar) to field java.io.Z.w
WARNING: Please consider reporting this to the maintainers of x.Y
WARNING: Use --illegal-access=warn to enable warnings of further illegal reflective access operations
WARNING: All illegal access operations will be denied in a future release
WARNING: A terminally deprecated method in java.lang.System has been called
WARNING: System::setSecurityManager has been called by org.apache.cassandra.tools.NodeTool
WARNING: System::setSecurityManager will be removed in a future release
WARNING: A command line option has enabled the Security Manager
WARNING: The Security Manager is deprecated and will be removed in a future release
WARNING: sun.misc.Unsafe::objectFieldOffset has been called by x.Y
WARNING: java.lang.System::load has been called by x.Y in an unnamed module
WARNING: Use --enable-native-access=ALL-UNNAMED to avoid a warning for callers in this module
WARNING: Unknown module: jdk.attach specified to --add-exports
WARNING: package sun.misc not in java.base
SLF4J: Class path contains multiple SLF4J bindings.
SLF4J(W): No SLF4J providers were found.
log4j:WARN No appenders could be found for logger (io.netty.x).
14:02:31,123 |-INFO in ch.qos.logback.classic.LoggerContext[default] - Found resource [logback-tools.xml]
14:02:31,125 |-WARN in ch.qos.logback.core.Something - deprecated
2026-11-27 14:02:31,123 main WARN StatusLogger No Log4j 2 configuration file found.
ERROR StatusLogger Log4j2 could not find a logging implementation.
WARN  14:02:31,123 Small cdc volume detected
INFO  [main] 2026-11-27 14:02:31,123 Config.java:1 - loaded
[0.012s][warning][cds] This file is not the one used while building the shared archive file
[warning][gc] -XX:+PrintGC is deprecated. Will use -Xlog:gc instead.
JVMJ9VM085W Malloc failed to allocate an event
sudo: unable to resolve host db1: Name or service not known
sudo: setrlimit(RLIMIT_CORE): Operation not permitted
bash: warning: setlocale: LC_ALL: cannot change locale (xx_YY.UTF-8)
/usr/bin/nodetool: line 3: warning: setlocale: LC_CTYPE: cannot change locale (de_DE)
perl: warning: Setting locale failed.
\tLANGUAGE = (unset),
\tLC_ALL = \"xx_YY.UTF-8\"
    are supported and installed on your system.
ERROR: ld.so: object '/none.so' from LD_PRELOAD cannot be preloaded (cannot open shared object file): ignored.
Defaulted container \"cassandra\" out of: cassandra, server-system-logger, cassandra-config (init)
Use 'kubectl describe pod/db-0 -n shop' to see all of the containers in this pod.
W1127 14:02:31.123456    1234 warnings.go:70] v1 Something is deprecated
WARNING: Error loading config file: /etc/docker/config.json: permission denied
Emulate Docker CLI using podman. Create /etc/containers/nodocker to quiet msg.
Warning: Permanently added '10.0.0.1' (ED25519) to the list of known hosts.
WARNING: cqlsh was built against 5.0.4, but this server is 4.1.  All features may not work!
/usr/bin/cqlsh.py:30: DeprecationWarning: the imp module is deprecated
";

    #[test]
    fn recognizes_known_noise() {
        for line in KNOWN.lines() {
            assert!(is_noise(line), "{line}");
        }
    }

    #[test]
    fn answers_errors_and_custom_banners_are_not_noise() {
        for line in [
            "",
            "JVMSHRC840E Failed to start up the shared cache",
            "Welcome to db1!",
            "Authorized use only.",
            "WARNING: this is the staging cluster",
            "Picked up the phone: nobody there",
            "Datacenter: dc1",
            "Datacenter: WARN  [x] 1",
            "ERROR 14:02:31,123 Something failed",
            "WARN: x",
            "[dc1] ok",
            "I am 10.0.0.1",
            "nodetool: Failed to connect to '127.0.0.1:7199' - ConnectException: 'Connection refused'.",
            "error: Access denied! Invalid access level for requested MBeanServer operation.",
            "sudo: a password is required",
            "sudo: nodetool: command not found",
            "Error response from daemon: No such container: cassandra",
            "Exception in thread \"main\" java.lang.IllegalArgumentException: x",
            "Error: Could not create the Java Virtual Machine.",
        ] {
            assert!(!is_noise(line), "{line}");
        }
    }

    #[test]
    fn counts_skipped_lines_only_with_noise() {
        let behind = |text| skip_noise(text, 1 << 20);
        assert_eq!(behind("SLF4J: x\r\n\nSLF4J: y\n\nMode: N\n"), ("Mode: N\n", 4));
        assert_eq!(behind("\n\nMode: N\n"), ("\n\nMode: N\n", 0));
        assert_eq!(behind("Mode: N\nSLF4J: x\n"), ("Mode: N\nSLF4J: x\n", 0));
        // It may have been cut.
        assert_eq!(behind("SLF4J: x\nSLF4J: y"), ("SLF4J: y", 1));
        assert_eq!(behind(""), ("", 0));
    }
}
