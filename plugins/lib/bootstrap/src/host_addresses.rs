//! Fits a new node's addresses to its interfaces. Behind NAT, Cassandra cannot listen on the
//! address that gossip shows, so it listens on a private address and broadcasts the other.
use crate::config_edits::{AddressChanges, quote_address, setting};
use quorate_confedit::{Refusal, Yaml};
use quorate_lifecycle::ScriptReport;
use quorate_membership::endpoint::{Endpoint, same};
use quorate_sdk::{Failure, Host, Node, PeerScript};
use std::net::IpAddr;

const SCRIPT: &str = include_str!("host_addresses.sh");
/// This snitch ignores `broadcast_address`, and broadcasts the instance's public address.
pub(crate) const MULTI_REGION_SNITCH: &str = "Ec2MultiRegionSnitch";

/// The addresses of a new host. The default stands for a host whose interfaces are unknown.
#[derive(Default)]
pub(crate) struct HostAddresses {
    gossip: String,
    /// The address of each interface, with the length of its network's prefix.
    interfaces: Vec<(IpAddr, u32)>,
    /// The address behind the gossip address; `None` if an interface has the gossip address.
    private: Option<IpAddr>,
}

impl HostAddresses {
    /// Reads the addresses of the run's node.
    pub(crate) fn read(node: &Node<impl Host + PeerScript>) -> Result<Self, Failure> {
        let (key, gossip) = (&node.facts().key, Endpoint::parse(&node.facts().address));
        // A program can listen on any loopback address, although no interface lists them all.
        if gossip.ip().is_none_or(|ip| ip.is_loopback()) {
            return Ok(Self::default());
        }
        let call = node.peer_script(key, SCRIPT, [gossip.host.as_str()]);
        let text =
            call.titled(format!("checking the addresses of {key}")).check()?.stdout.text()?;
        let (own, gossip) = (Self::parse(&gossip.host, &ScriptReport(text)), &gossip.host);
        if node.context().stage == "check" {
            if let Some(private) = own.private {
                node.warn(&format!("no interface has {gossip}: NAT must forward it to {private}"));
            } else if !own.has_gossip_interface() {
                node.warn(&format!("`ip address` is missing, or does not show {gossip}"));
            }
        }
        Ok(own)
    }

    fn parse(gossip: &str, report: &ScriptReport) -> Self {
        let interface = |text: &str| {
            let (address, prefix) = text.split_once('/').unwrap_or((text, "128"));
            Some((address.parse().ok()?, prefix.parse().ok()?))
        };
        let interfaces = report.values("interface").filter_map(interface).collect();
        let own = Self { gossip: gossip.into(), interfaces, private: None };
        let source = report.last_value("source");
        let source = source.filter(|text| !own.has_gossip_interface() && !same(text, gossip));
        Self { private: source.and_then(|text| text.parse().ok()), ..own }
    }

    fn has_gossip_interface(&self) -> bool {
        self.interfaces.iter().any(|(own, _)| self.gossip.parse() == Ok(*own))
    }

    /// Returns the host's only address in the network of `other`, unless gossip uses it.
    fn second_address_near(&self, other: &str) -> Option<IpAddr> {
        let other: IpAddr = other.parse().ok()?;
        let mut near = self.interfaces.iter().filter(|(own, prefix)| match (*own, other) {
            (IpAddr::V4(own), IpAddr::V4(other)) => {
                (own.to_bits() ^ other.to_bits()).leading_zeros() >= *prefix
            }
            (IpAddr::V6(own), IpAddr::V6(other)) => {
                (own.to_bits() ^ other.to_bits()).leading_zeros() >= *prefix
            }
            _ => false,
        });
        let (own, _) = near.next()?;
        (near.next().is_none() && self.gossip.parse() != Ok(*own)).then_some(*own)
    }

    /// Replaces the donor's addresses that `changes` lists as unknown, as far as the interfaces
    /// allow, and makes a node behind NAT listen on its private address.
    pub(crate) fn fit(&self, yaml: &mut Yaml, changes: &mut AddressChanges) -> Result<(), Refusal> {
        let listens_on = setting(yaml, "listen_address").or(setting(yaml, "rpc_address"));
        let listens_on = listens_on.unwrap_or_default().to_owned();
        for key in std::mem::take(&mut changes.unknown) {
            let old = setting(yaml, key).unwrap_or_default().to_owned();
            let private = self.private.filter(|_| old == listens_on);
            match self.second_address_near(&old).or(private).map(|new| new.to_string()) {
                Some(new) => {
                    yaml.set(key, &quote_address(&new))?;
                    changes.pairs.push((old, new));
                }
                None => changes.unknown.push(key),
            }
        }
        let Some(private) = self.private.map(|ip| ip.to_string()) else { return Ok(()) };
        let is_gossip = |text: &str| same(text, &self.gossip);
        if setting(yaml, "listen_address").is_some_and(is_gossip) {
            yaml.set("listen_address", &quote_address(&private))?;
            // An agent in the donor's JVM options may listen on the same address.
            let pairs = changes.pairs.iter_mut();
            for (_, new) in pairs.filter(|(old, new)| is_gossip(new) && !is_gossip(old)) {
                new.clone_from(&private);
            }
        }
        if setting(yaml, "rpc_address").is_some_and(is_gossip) {
            yaml.set("rpc_address", &quote_address(&private))?;
            if setting(yaml, "broadcast_rpc_address").is_none() {
                yaml.set("broadcast_rpc_address", &quote_address(&self.gossip))?;
            }
        }
        yaml.unset("listen_on_broadcast_address")?;
        yaml.set("broadcast_address", &quote_address(&self.gossip))
    }

    /// Refuses a snitch with which the node would join at another address than the planned one.
    pub(crate) fn check_snitch(&self, snitch: &str) -> Result<(), Failure> {
        if snitch != MULTI_REGION_SNITCH || !self.has_gossip_interface() {
            return Ok(());
        }
        let why = format!(
            "{snitch} uses the public address, but {} is the private one: start a job with the \
             host's public address, or with --provider-setting gossip-address=public",
            self.gossip
        );
        Err(Failure::new("not-ready", why))
    }

    /// Allows IPv6 in a file of JVM options if gossip uses it. The stock file forbids it.
    pub(crate) fn allow_ipv6(&self, text: String) -> String {
        match self.gossip.contains(':') {
            true => text.replace("preferIPv4Stack=true", "preferIPv4Stack=false"),
            false => text,
        }
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;
    use crate::config_edits::set_addresses;
    use std::process::Command;

    const KEYS: [&str; 4] =
        ["listen_address", "broadcast_address", "rpc_address", "broadcast_rpc_address"];
    const IP: &str = r#"ip() {
        [ "$1" != route ] || { echo "$3 via 10.0.1.1 dev eth0 src 10.0.1.4 uid 0"; return; }
        echo '2: eth0    inet 10.0.1.4/24 brd 10.0.1.255 scope global eth0'
        echo '2: eth0    inet6 2001:db8::4/64 scope global'
        echo '3: eth1    inet 10.9.0.4/16 scope global eth1'
    }
    "#;

    fn host(gossip: &str) -> HostAddresses {
        let output = Command::new("sh").args(["-c", &[IP, SCRIPT].concat(), "sh", gossip]).output();
        let report = ScriptReport(String::from_utf8(output.unwrap().stdout).unwrap());
        HostAddresses::parse(gossip, &report)
    }

    /// Turns the donor's values of [`KEYS`] into the host's. `-` is unset, and `?` is unknown.
    fn fitted(donor: &str, values: &str, gossip: &str) -> String {
        let mut yaml = Yaml::parse("listen_on_broadcast_address: true\n").unwrap();
        for (key, value) in KEYS.iter().zip(values.split(' ')).filter(|(_, value)| *value != "-") {
            yaml.set(key, &quote_address(value)).unwrap();
        }
        let mut changes = set_addresses(&mut yaml, None, donor, gossip).unwrap();
        host(gossip).fit(&mut yaml, &mut changes).unwrap();
        assert_eq!(yaml.has("listen_on_broadcast_address"), gossip != "192.0.2.4");
        let value = |key| match changes.unknown.contains(&key) {
            true => "?",
            false => setting(&yaml, key).unwrap_or("-"),
        };
        KEYS.map(value).join(" ")
    }

    #[test]
    fn host_behind_nat_listens_on_its_private_address() {
        for (donor, expected) in [
            ("10.0.0.1 192.0.2.1 0.0.0.0 192.0.2.1", "10.0.1.4 192.0.2.4 0.0.0.0 192.0.2.4"),
            ("10.0.0.1 - 10.0.0.1 -", "10.0.1.4 192.0.2.4 10.0.1.4 -"),
            ("db1 - db1 -", "10.0.1.4 192.0.2.4 10.0.1.4 192.0.2.4"),
            ("192.0.2.1 - 192.0.2.1 -", "10.0.1.4 192.0.2.4 10.0.1.4 192.0.2.4"),
            ("10.0.0.1 192.0.2.1 172.16.0.1 -", "10.0.1.4 192.0.2.4 ? -"),
        ] {
            assert_eq!(fitted("192.0.2.1", donor, "192.0.2.4"), expected);
        }
    }

    #[test]
    fn second_address_comes_from_the_same_network() {
        let second = fitted("10.0.1.1", "10.0.1.1 - 10.9.7.1 -", "10.0.1.4");
        assert_eq!(second, "10.0.1.4 - 10.9.0.4 -");
        let dual_stack = fitted("2001:db8::1", "2001:db8::1 - 10.0.1.1 -", "2001:db8::4");
        assert_eq!(dual_stack, "2001:db8::4 - 10.0.1.4 -");
    }

    #[test]
    fn private_address_does_not_fit_a_public_ring() {
        assert_eq!(fitted("192.0.2.1", "10.0.1.1 192.0.2.1 - -", "10.0.1.4"), "? 10.0.1.4 - -");
        assert!(host("10.0.1.4").check_snitch(MULTI_REGION_SNITCH).is_err());
        assert!(host("10.0.1.4").check_snitch("Ec2Snitch").is_ok());
        assert!(host("192.0.2.4").check_snitch(MULTI_REGION_SNITCH).is_ok());
    }

    #[test]
    fn ipv6_is_allowed_only_if_gossip_uses_it() {
        let stock = "-Djava.net.preferIPv4Stack=true";
        assert_eq!(host("10.0.1.4").allow_ipv6(stock.into()), stock);
        assert!(host("2001:db8::4").allow_ipv6(stock.into()).ends_with("=false"));
    }
}
