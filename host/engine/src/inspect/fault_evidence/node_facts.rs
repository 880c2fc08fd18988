//! Reads the facts of a machine that self-healing needs.
use crate::{
    installation::{Installation, NodeShell, RemoteShell, Search, script_query},
    node_condition::{Depth, Reading},
};
use quorate_ports::{LoginTransport, NodeHost, TransportErrorKind};
use quorate_schedule::{LoginResult, SeedEntry};
use std::{net::IpAddr, time::Duration};

/// Prints each name with the addresses that it has on this machine.
const RESOLVE: &str = r#"for name; do
  printf 'fact host %s%s\n' "$name" "$(getent ahosts "$name" 2>/dev/null | awk '{ printf " %s", $1 }')"
done
echo 'fact end'"#;

const TIMEOUT: Duration = Duration::from_secs(30);

/// Reads the machines of one cluster.
#[derive(Clone, Copy)]
pub(super) struct FactReader<'a> {
    pub(super) logins: &'a dyn LoginTransport,
    /// The setting `conf-dir`, or the empty text.
    pub(super) conf_dir: &'a str,
}

impl FactReader<'_> {
    pub(super) async fn machine(self, host: &NodeHost) -> LoginResult {
        let reading =
            Reading { conf_dir: self.conf_dir, depth: Depth::Resources, ..Reading::default() };
        match reading.run(&RemoteShell(self.logins, host)).await {
            Ok(condition) => LoginResult::Answered(condition.machine_facts()),
            Err(error) if error.kind == TransportErrorKind::Unreachable => {
                LoginResult::Unreachable(error.message)
            }
            Err(error) if error.kind == TransportErrorKind::HostKey => {
                LoginResult::WrongHostKey(error.message)
            }
            Err(error) => LoginResult::Failed(error.message),
        }
    }

    pub(super) async fn seeds(self, host: &NodeHost) -> Result<Vec<SeedEntry>, String> {
        read_seeds(&RemoteShell(self.logins, host), self.conf_dir).await
    }
}

/// Returns the words of each fact. Lines that the node's shell prints beside them are ignored.
fn facts(output: &str) -> Result<Vec<Vec<&str>>, String> {
    let lines = output.lines().filter_map(|line| line.strip_prefix("fact "));
    let facts: Vec<Vec<&str>> = lines.map(|line| line.split_whitespace().collect()).collect();
    match facts.last().is_some_and(|last| *last == ["end"]) {
        true => Ok(facts),
        false => Err("the script that reads the machine ended early".into()),
    }
}

/// Returns a seed without its port.
fn seed_host(seed: &str) -> String {
    let host = match (seed.strip_prefix('['), seed.split_once(':')) {
        (Some(rest), _) => rest.split(']').next().unwrap_or(rest),
        (None, Some((host, port))) if !port.contains(':') => host,
        (None, _) => seed,
    };
    host.chars().filter(char::is_ascii_graphic).take(255).collect()
}

/// Reads the seeds in a node's cassandra.yaml, and resolves their names on that node.
pub(crate) async fn read_seeds(
    shell: &impl NodeShell,
    conf_dir: &str,
) -> Result<Vec<SeedEntry>, String> {
    let yaml = Installation::read(shell, conf_dir, Search::Node)
        .await
        .map_err(|error| error.message)?
        .yaml?;
    let provider = yaml.scalar("seed_provider.class_name").ok().flatten();
    if !provider.is_some_and(|class| class.ends_with("SimpleSeedProvider")) {
        return Err("the seed provider is not SimpleSeedProvider".into());
    }
    let mut hosts = Vec::from_iter(yaml.seeds().unwrap_or_default().into_iter().map(seed_host));
    hosts.retain(|host| !host.is_empty() && !host.starts_with('-'));
    if hosts.is_empty() {
        return Err("cannot find the line `seeds`".into());
    }
    let names = hosts.iter().map(String::as_str).filter(|host| host.parse::<IpAddr>().is_err());
    let output = match &Vec::from_iter(names)[..] {
        [] => None,
        names => {
            let answer = shell.query(script_query(RESOLVE, names, TIMEOUT)).await;
            Some(
                String::from_utf8_lossy(&answer.map_err(|error| error.message)?.stdout)
                    .into_owned(),
            )
        }
    };
    let resolved = output.as_deref().map(facts).transpose()?.unwrap_or_default();
    let entry = |host: &String| {
        let own = resolved.iter().filter(|fact| fact.get(1) == Some(&host.as_str()));
        let texts = own.flatten().copied().chain([host.as_str()]);
        let parsed = texts.filter_map(|text| text.parse::<IpAddr>().ok());
        let addresses = parsed.map(|ip| ip.to_canonical().to_string()).collect();
        SeedEntry { host: host.clone(), addresses }
    };
    Ok(hosts.iter().map(entry).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::installation::tests::{LocalShell, block_on, configure};

    #[test]
    fn reads_seeds_without_ports_and_quotes() {
        let directory = tempfile::tempdir().unwrap();
        let read = |provider: &str, line: &str| {
            let yaml =
                format!("seed_provider:\n  - class_name: {provider}\n    parameters:\n{line}\r\n");
            let root = directory.path();
            let seeds = block_on(read_seeds(&LocalShell(root), &configure(root, &yaml)))?;
            Ok::<_, String>(Vec::from_iter(seeds.into_iter().flat_map(|seed| seed.addresses)))
        };
        let line =
            "#   - seeds: x\n    - seeds: \"192.0.2.1:7000, [2001:db8:0::1]:7000,::2\" # a, b";
        assert_eq!(read("SimpleSeedProvider", line).unwrap(), ["192.0.2.1", "2001:db8::1", "::2"]);
        let named = read("SimpleSeedProvider", "    - {seeds: 'localhost:7000'}").unwrap();
        assert!(named[0].parse::<IpAddr>().unwrap().is_loopback());
        assert!(read("K8SeedProvider", line).unwrap_err().contains("not SimpleSeedProvider"));
        assert!(read("SimpleSeedProvider", "").unwrap_err().contains("cannot find"));
    }
}
