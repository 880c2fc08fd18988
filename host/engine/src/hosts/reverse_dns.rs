//! Reverse DNS: replaces the addresses of nodes by their host names.
use quorate_journal::NodeHost;
use quorate_ports::NodeKey;
use std::{
    collections::BTreeMap,
    net::{IpAddr, ToSocketAddrs},
    sync::Arc,
    time::Duration,
};
use tokio::{sync::Semaphore, task::JoinSet, time::timeout};

/// The maximum number of concurrent lookups.
const MAX_CONCURRENT_LOOKUPS: usize = 64;
/// An address whose lookup takes longer counts as having no name.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(10);

/// Replaces the key and the host of each node by its DNS name. Returns warnings about the nodes
/// that keep their addresses.
pub(crate) async fn use_dns_names(hosts: &mut [NodeHost]) -> Vec<String> {
    let addresses = hosts.iter().filter_map(|host| host.host.parse().ok()).collect();
    let names = unique_names(addresses, confirmed_name).await;
    let mut notes = Vec::new();
    let mut nameless = Vec::new();
    for host in hosts {
        match host.host.parse().ok().and_then(|ip: IpAddr| names.get(&ip)) {
            Some(name) => {
                *host = NodeHost { key: NodeKey(name.clone()), host: name.clone() };
            }
            None => nameless.push(host.host.clone()),
        }
    }
    if !nameless.is_empty() {
        let listed = nameless.iter().take(5).cloned().collect::<Vec<_>>().join(", ");
        let more = if nameless.len() > 5 { ", …" } else { "" };
        notes.push(match nameless.len() {
            1 => format!("1 node has no unique DNS name, so its address is used: {listed}"),
            n => format!(
                "{n} nodes have no unique DNS name, so their addresses are used: {listed}{more}"
            ),
        });
    }
    notes
}

/// Returns the name of each address that has one, except names that several addresses share.
async fn unique_names(
    addresses: Vec<IpAddr>,
    look_up: impl Fn(IpAddr) -> Option<String> + Copy + Send + 'static,
) -> BTreeMap<IpAddr, String> {
    let limit = Arc::new(Semaphore::new(MAX_CONCURRENT_LOOKUPS));
    let mut lookups = JoinSet::new();
    for ip in addresses {
        let limit = limit.clone();
        lookups.spawn(async move {
            let _permit = limit.acquire_owned().await;
            let answer = tokio::task::spawn_blocking(move || look_up(ip));
            // A lookup that times out or panics yields no name.
            (ip, timeout(LOOKUP_TIMEOUT, answer).await.ok().and_then(Result::ok).flatten())
        });
    }
    let mut names: BTreeMap<IpAddr, String> = BTreeMap::new();
    while let Some(answer) = lookups.join_next().await {
        if let Ok((ip, Some(name))) = answer
            && is_host_name(&name)
        {
            names.insert(ip, name);
        }
    }
    let mut times: BTreeMap<String, usize> = BTreeMap::new();
    names.values().for_each(|name| *times.entry(name.clone()).or_default() += 1);
    names.retain(|_, name| times[name] == 1);
    names
}

/// Returns `true` if `name` is safe as a directory name and as an argument of SSH.
fn is_host_name(name: &str) -> bool {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    (1..=253).contains(&name.len())
        && name.bytes().all(plain)
        && name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name.parse::<IpAddr>().is_err()
}

/// Returns the name of an address if it resolves back to that address. The owner of an address can
/// publish any name for it.
fn confirmed_name(ip: IpAddr) -> Option<String> {
    let name = dns_lookup::lookup_addr(&ip).ok()?;
    let name = name.strip_suffix('.').unwrap_or(&name);
    let back: Vec<_> = (name, 0).to_socket_addrs().ok()?.collect();
    // SSH may choose any of the name's addresses.
    (!back.is_empty() && back.iter().all(|address| address.ip() == ip)).then(|| name.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_unique_valid_names_are_used() {
        fn look_up(ip: IpAddr) -> Option<String> {
            Some(
                match ip.to_string().as_str() {
                    "10.0.0.1" => "n1.example.com",
                    "10.0.0.2" | "10.0.0.3" => "shared.example.com",
                    "10.0.0.4" => return None,
                    "10.0.0.5" => "10.0.0.5",
                    "10.0.0.6" => "../../etc",
                    "10.0.0.7" => "-oProxyCommand=x",
                    "10.0.0.8" => panic!("a look-up that fails badly"),
                    _ => "n9",
                }
                .to_owned(),
            )
        }
        let addresses = (1..=9).map(|n| IpAddr::from([10, 0, 0, n])).collect();
        let names: Vec<_> = unique_names(addresses, look_up).await.into_iter().collect();
        let pair = |n, name: &str| (IpAddr::from([10, 0, 0, n]), name.to_owned());
        assert_eq!(names, [pair(1, "n1.example.com"), pair(9, "n9")]);
    }

    #[test]
    fn loopback_name_is_valid() {
        if let Some(name) = confirmed_name(IpAddr::from([127, 0, 0, 1])) {
            assert!(is_host_name(&name), "{name}");
        }
    }
}
