//! Finds the address and port to which nodetool connects on a node.
use quorate_ports::{NodeHost, Query, Transport};
use std::time::Duration;

const SCRIPT: &str = include_str!("read_target.sh");
const MAX_OUTPUT_BYTES: usize = 64 << 10;

/// Returns `None` after any failure. A real call of nodetool explains that better.
pub(crate) async fn read(
    transport: &dyn Transport,
    node: &NodeHost,
    program: &[String],
    timeout: Duration,
) -> Option<(String, u16)> {
    let (argv, private_files) = (command(program), Vec::new());
    let query = Query { argv, timeout, max_output_bytes: MAX_OUTPUT_BYTES, private_files };
    parse(&transport.query(node, query).await.ok()?.stdout)
}

fn command(program: &[String]) -> Vec<String> {
    ["sh", "-c", SCRIPT, "sh"]
        .into_iter()
        .map(String::from)
        .chain(program.iter().cloned())
        .collect()
}

fn parse(output: &[u8]) -> Option<(String, u16)> {
    let (address, port) = std::str::from_utf8(output).ok()?.trim_end().split_once(' ')?;
    Some((address.to_owned(), port.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::process::Command;

    #[test]
    fn target_comes_only_from_known_arguments_of_nodetool() {
        const CLASS: &str = "org.apache.cassandra.tools.NodeTool";
        let launcher = r#"[ "$_JAVA_LAUNCHER_DEBUG" ] && printf 'argv[1] = %s\n' $0 "$@""#;
        for (arguments, expected) in [
            (format!("java -p modules {CLASS}"), Some(("127.0.0.1", 7199))),
            (format!("java {CLASS} -p 7299"), Some(("127.0.0.1", 7299))),
            (format!("java {CLASS} -p 7199 --host db1"), Some(("db1", 7199))),
            (format!("java {CLASS} -p 7199 --host=db1"), None),
            (format!("java {CLASS} -p"), None),
            (format!("java -Dpassword=secret {CLASS} -u ops -pw secret"), None),
            (format!("java {CLASS} -p secret"), None),
            ("java Other -p 7199".to_owned(), None),
        ] {
            let argv = command(&["sh", "-c", launcher, arguments.as_str()].map(String::from));
            let output = Command::new(&argv[0]).args(&argv[1..]).output().unwrap();
            let expected = expected.map(|(address, port)| (address.to_owned(), port));
            assert_eq!(parse(&output.stdout), expected, "{arguments}");
            assert_eq!(output.stdout.is_empty(), expected.is_none(), "{arguments}");
        }
    }
}
