//! How nodes are reached that aren't reached by the addresses that gossip shows: a map of nodes to
//! hosts, from `--host-map` or an inventory.
use crate::{
    Caller, Error,
    addresses::{addresses, looked_up},
    inventory::variables::{LoginFlags, Refusal},
    inventory::{self, InventoryHost},
};
use quorate_journal::NodeHost;
use quorate_ports::{Cluster, Logins};
use quorate_ring::{Address, NodeId, NodeStatus, Topology};
use quorate_spec::{Reach, Targets};
use serde::de::{Deserialize, Deserializer, MapAccess, Visitor};
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    marker::PhantomData,
    net::IpAddr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};
use tokio::{sync::Semaphore, task::JoinSet};

/// Hosts that are asked at a time which node they are.
const PARALLEL: usize = 64;

/// Who is reached how.
#[derive(Debug)]
pub(crate) struct HostMap {
    caller: Caller,
    entries: Vec<Entry>,
    /// Entries that were a node's.
    used: Mutex<BTreeSet<usize>>,
    /// Entries that were said to have no address.
    told: Mutex<BTreeSet<usize>>,
}

/// Everything by which a node that was named may be known.
#[derive(Clone, Debug, Default)]
pub(crate) struct Known {
    texts: Vec<String>,
    addresses: Vec<IpAddr>,
}

impl Known {
    /// Which node of a cluster it is, if one.
    pub(crate) fn node(&self, topology: &Topology) -> Option<NodeId> {
        let plain = self.texts.iter().find_map(|text| plain(topology, text));
        plain.or_else(|| self.addresses.iter().find_map(|ip| topology.by_address(Address(*ip))))
    }

    /// Whether its addresses are those of several nodes: which of them ssh would reach is chance.
    pub(crate) fn is_several(&self, topology: &Topology) -> bool {
        let nodes: BTreeSet<NodeId> =
            self.addresses.iter().filter_map(|ip| topology.by_address(Address(*ip))).collect();
        nodes.len() > 1
    }

    /// Adds the addresses that names have. Where none has one, and no host id is among them, nobody
    /// knows which node is meant: gives the words for that.
    async fn look_up(
        &mut self,
        transport: &dyn Logins,
        names: &[String],
    ) -> Result<Option<String>, Error> {
        let mut missing = None;
        for name in names.iter().filter(|name| !is_host_id(name)) {
            match looked_up(transport, name).await? {
                Ok(found) => self.addresses.extend(found),
                Err(error) => {
                    missing.get_or_insert(format!("{name} has no address: {error}"));
                }
            }
        }
        let is_known = !self.addresses.is_empty() || names.iter().any(|name| is_host_id(name));
        Ok(missing.filter(|_| !is_known))
    }
}

/// The name, and the addresses that it has.
impl fmt::Display for Known {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = self.texts.first().map(String::as_str).unwrap_or_default();
        let shown: Vec<String> = self.addresses.iter().map(ToString::to_string).collect();
        match shown.is_empty() || shown.join(", ") == name {
            true => f.write_str(name),
            false => write!(f, "{name} ({})", shown.join(", ")),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Entry {
    /// What may name the node: host id, address or name; the first that does.
    nodes: Vec<String>,
    /// What ssh is given.
    host: String,
    /// Where it stands, for errors.
    place: String,
    /// Whether it must be of a node: an inventory may hold machines of all kinds.
    must: bool,
    /// Whether it says how its host is reached, so that it must not be lost.
    says: bool,
    /// Why it can't be reached as its inventory says.
    refused: Option<Refusal>,
}

impl Entry {
    /// Refuses what can't be reached as was said, where somebody wants to reach it.
    fn is_usable(&self) -> Result<(), Error> {
        match &self.refused {
            None => Ok(()),
            Some(refusal) => Err(refusal.error(&self.place)),
        }
    }

    /// The error where nobody knows which node it is of.
    fn unknown(&self, what: &str) -> Error {
        Error::not_started(format!("{}: {what}", self.place)).hint(match self.must {
            true => "NODE is a host id, an address that `nodetool status` shows, or a name of that address",
            false => "give the host ansible_host=ADDRESS, or quorate_node=ADDRESS where the node has another one, or take it out",
        })
    }
}

impl HostMap {
    /// Reads what was given.
    ///
    /// # Errors
    /// A file that can't be read, or a line in it.
    pub(crate) fn read(
        caller: &Caller,
        targets: &Targets,
        reach: &Reach,
        given: LoginFlags,
    ) -> Result<Self, Error> {
        let (used, told) = (Mutex::default(), Mutex::default());
        let mut map = Self { caller: caller.clone(), entries: Vec::new(), used, told };
        if let Some(path) = &reach.host_map {
            let text = caller.text_of("--host-map", path)?;
            map.entries.extend(entries(&text, &path.display().to_string())?);
        }
        if let Some(path) = &targets.inventory {
            let place = path.display().to_string();
            let hosts = inventory::read(caller, path, None, given)?;
            inventory::tell_overridden(caller, &hosts, &place);
            inventory::warn_of_misspellings(caller, path)?;
            map.entries.extend(hosts.into_iter().map(|host| of_inventory(host, &place)));
        }
        Ok(map)
    }

    /// What to give ssh for a node that was named to be asked, and is known like this.
    pub(crate) fn host<'a>(&'a self, name: &'a str, known: &Known) -> &'a str {
        let is = |node: &String| node.parse().is_ok_and(|ip: IpAddr| known.addresses.contains(&ip));
        let by_address = || self.entries.iter().find(|entry| entry.nodes.iter().any(is));
        self.entry(name).or_else(by_address).map_or(name, |entry| &entry.host)
    }

    /// The entry that a name is of, be it the node's or the host's.
    fn entry(&self, name: &str) -> Option<&Entry> {
        let same = |node: &String| node == name || same_address(node, name);
        let of_node = self.entries.iter().find(|entry| entry.nodes.iter().any(same));
        of_node.or_else(|| self.entries.iter().find(|entry| entry.host == name))
    }

    /// Refuses a name whose host can't be reached as its inventory says.
    pub(crate) fn usable(&self, name: &str) -> Result<(), Error> {
        self.entry(name).map_or(Ok(()), Entry::is_usable)
    }

    /// What a name that was given may mean.
    ///
    /// # Errors
    /// It has no address, nor has what a map says of it, and none of these is a host id.
    pub(crate) async fn known(&self, transport: &dyn Logins, name: &str) -> Result<Known, Error> {
        let mut known = Known { texts: vec![name.to_owned()], addresses: Vec::new() };
        match self.entry(name) {
            Some(entry) => {
                entry.is_usable()?;
                known.texts.extend(entry.nodes.iter().cloned());
                if let Some(what) = known.look_up(transport, &entry.nodes).await? {
                    return Err(entry.unknown(&what));
                }
            }
            None if is_host_id(name) => {}
            None => known.addresses = addresses(transport, name).await?,
        }
        Ok(known)
    }

    /// Sets how the nodes of a cluster are reached.
    ///
    /// # Errors
    /// Two entries that are of one node, or one host that would be two nodes; an entry that says
    /// how a host is reached, and nobody knows which node that is.
    pub(crate) async fn apply(
        &self,
        transport: &Arc<dyn Logins>,
        topology: &Topology,
        hosts: &mut [NodeHost],
    ) -> Result<(), Error> {
        let mut of_node: BTreeMap<NodeId, usize> = BTreeMap::new();
        for (place, node) in self.located(transport, topology).await?.into_iter().enumerate() {
            let Some(node) = node else { continue };
            let (entry, address) = (&self.entries[place], topology.node(node).address);
            entry.is_usable()?;
            if let Some(earlier) = of_node.insert(node, place) {
                let what = format!(
                    "{} and {} are both of node {address}",
                    self.entries[earlier].place, entry.place
                );
                return Err(Error::usage(what).hint("leave one line for each node"));
            }
            hosts[node.index()].host.clone_from(&entry.host);
            self.used().insert(place);
        }
        let mut seen: BTreeMap<&str, usize> = BTreeMap::new();
        for (place, host) in hosts.iter().enumerate() {
            if let Some(other) = seen.insert(&host.host, place) {
                let name = |place: usize| topology.nodes[place].address;
                let what = format!(
                    "{} would be two nodes, {} and {}",
                    host.host,
                    name(other),
                    name(place)
                );
                return Err(Error::usage(what)
                    .hint("a host is one node: look at --host-map or the inventory"));
            }
        }
        Ok(())
    }

    /// Whether the map says how a node is reached.
    pub(crate) fn maps(&self, node: NodeId, hosts: &[NodeHost]) -> bool {
        let host = &hosts[node.index()].host;
        self.used().iter().any(|place| self.entries[*place].host == *host)
    }

    /// What is left once every cluster was looked at.
    ///
    /// # Errors
    /// A line of `--host-map` that is of no node.
    pub(crate) fn all_used(&self) -> Result<(), Error> {
        let used = self.used();
        let unused = |(place, entry): &(usize, &Entry)| entry.must && !used.contains(place);
        let left: Vec<_> = self.entries.iter().enumerate().filter(unused).collect();
        let Some((_, first)) = left.first() else { return Ok(()) };
        let more = match left.len() {
            1 => String::new(),
            2 => ", nor is that of another line".to_owned(),
            n => format!(", nor are those of {} other lines", n - 1),
        };
        let what = format!("{}: {} isn't a node of the cluster{more}", first.place, first.nodes[0]);
        Err(Error::usage(what)
            .hint("a line is NODE HOST: NODE is a host id, an address that `nodetool status` shows, or a name of that address"))
    }

    /// What of the map a job keeps, for nodes that come later or move: by host id or address.
    pub(crate) fn remembered(&self) -> BTreeMap<String, String> {
        let key = |node: &String| match node.parse::<IpAddr>() {
            Ok(ip) => Some(ip.to_string()),
            Err(_) => is_host_id(node).then(|| node.to_ascii_lowercase()),
        };
        let entries = self.entries.iter();
        let pairs =
            entries.flat_map(|entry| entry.nodes.iter().map(move |node| (node, &entry.host)));
        pairs.filter_map(|(node, host)| Some((key(node)?, host.clone()))).collect()
    }

    /// Asks targets that aren't logged in to by the address that gossip shows which nodes they are:
    /// a command must not run on another one than was meant, because a line, a `HostName` or a
    /// name's address is wrong. Gives those that are down and couldn't be asked, as a line for a
    /// person.
    ///
    /// # Errors
    /// A host that is another node, or that doesn't tell although it is shown up.
    pub(crate) async fn verify(
        &self,
        transport: &dyn Logins,
        cluster: &Arc<dyn Cluster>,
        topology: &Topology,
        hosts: &[NodeHost],
        targets: &BTreeSet<NodeId>,
    ) -> Result<Option<String>, Error> {
        let mut elsewhere = Vec::new();
        for node in targets.iter().copied() {
            let name = transport.host_name(&hosts[node.index()].host);
            let name = name?;
            let itself = name.parse() == Ok(topology.node(node).address.0);
            if self.maps(node, hosts) || !itself {
                elsewhere.push(node);
            }
        }
        let limit = Arc::new(Semaphore::new(PARALLEL));
        let mut asked = JoinSet::new();
        for node in elsewhere {
            let target = hosts[node.index()].clone();
            let (cluster, limit) = (cluster.clone(), limit.clone());
            asked.spawn(async move {
                let _permit = limit.acquire_owned().await;
                (node, cluster.own(&target).await)
            });
        }
        let mut unasked = BTreeSet::new();
        while let Some(answer) = asked.join_next().await {
            let (node, own) = match answer {
                Ok(answer) => answer,
                Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
                Err(error) => return Err(Error::not_started(error)),
            };
            let (meant, host) = (topology.node(node), &hosts[node.index()].host);
            match (own, &meant.host_id) {
                (Ok(own), Some(id)) if own.host_id != *id => {
                    let what = format!(
                        "{host} is the node with the host id {}, not {} ({id})",
                        own.host_id, meant.address
                    );
                    return Err(Error::not_started(what)
                        .hint("look at its line in --host-map or the inventory, at HostName in the ssh_config, or at the name's address"));
                }
                (Ok(_), _) => {}
                (Err(error), _) if meant.status == NodeStatus::UP_NORMAL => {
                    return Err(Error::not_started(&error).hint(&error.hint));
                }
                (Err(_), _) => drop(unasked.insert(meant.address.to_string())),
            }
        }
        let names: Vec<String> = unasked.into_iter().collect();
        Ok((!names.is_empty()).then(|| {
            format!(
                "down, so that nobody could ask whether the map is right for: {}",
                names.join(", ")
            )
        }))
    }

    fn used(&self) -> MutexGuard<'_, BTreeSet<usize>> {
        self.used.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The node of each entry.
    async fn located(
        &self,
        transport: &Arc<dyn Logins>,
        topology: &Topology,
    ) -> Result<Vec<Option<NodeId>>, Error> {
        let mut found: Vec<Option<NodeId>> = Vec::new();
        let mut asked = JoinSet::new();
        for (place, entry) in self.entries.iter().enumerate() {
            let mut known = Known { texts: entry.nodes.clone(), addresses: Vec::new() };
            found.push(known.node(topology));
            if found[place].is_none() {
                let (transport, names) = (transport.clone(), entry.nodes.clone());
                asked.spawn(async move {
                    let missing = known.look_up(&*transport, &names).await;
                    (place, known, missing)
                });
            }
        }
        // In the order of the entries, whoever was looked up first.
        let mut missing = BTreeMap::new();
        while let Some(answer) = asked.join_next().await {
            match answer {
                Ok((place, known, lacks)) => {
                    found[place] = known.node(topology);
                    missing.insert(place, lacks);
                }
                Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
                Err(error) => return Err(Error::not_started(error)),
            }
        }
        let mut unknown = Vec::new();
        for (place, lacks) in missing {
            if let Some(what) = lacks? {
                unknown.push((place, what));
            }
        }
        self.tell_unknown(&unknown)?;
        Ok(found)
    }

    /// What can't be looked up may be a node. An entry that says nothing of how it is reached is
    /// passed over, which is said once; any other isn't.
    fn tell_unknown(&self, unknown: &[(usize, String)]) -> Result<(), Error> {
        for (place, what) in unknown {
            if self.entries[*place].says {
                return Err(self.entries[*place].unknown(what));
            }
        }
        let mut told = self.told.lock().unwrap_or_else(PoisonError::into_inner);
        let new: Vec<_> = unknown.iter().filter(|(place, _)| told.insert(*place)).collect();
        if let Some((place, what)) = new.first() {
            let more = match new.len() {
                1 => String::new(),
                2 => ", nor has another host".to_owned(),
                n => format!(", nor have {} other hosts", n - 1),
            };
            let place = &self.entries[*place].place;
            self.caller.tell(&format!("{place}: {what}{more}: taken for no node"));
        }
        Ok(())
    }
}

/// Whether a text has the form of a host id, which is no name to look up.
pub(crate) fn is_host_id(text: &str) -> bool {
    let dash = |place: usize| [8, 13, 18, 23].contains(&place);
    let fits = |(place, byte): (usize, u8)| match dash(place) {
        true => byte == b'-',
        false => byte.is_ascii_hexdigit(),
    };
    text.len() == 36 && text.bytes().enumerate().all(fits)
}

/// The node that a host id or an address is of.
pub(crate) fn plain(topology: &Topology, text: &str) -> Option<NodeId> {
    if let Ok(ip) = text.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>() {
        return topology.by_address(Address(ip));
    }
    let is = |id: &NodeId| {
        topology
            .node(*id)
            .host_id
            .as_ref()
            .is_some_and(|own| own.as_str().eq_ignore_ascii_case(text))
    };
    topology.ids().find(is)
}

fn same_address(one: &str, other: &str) -> bool {
    match (one.parse::<IpAddr>(), other.parse::<IpAddr>()) {
        (Ok(one), Ok(other)) => one == other,
        _ => false,
    }
}

/// `[USER@]HOST[:PORT]` as ssh takes it.
///
/// # Errors
/// In words: what isn't that.
pub(crate) fn destination(text: &str) -> Result<String, String> {
    let wrong = || format!("{text:?} is no host: [USER@]HOST[:PORT]");
    if text.starts_with("ssh://") {
        return Ok(text.to_owned());
    }
    let (user, place) = match text.rsplit_once('@') {
        Some((user, place)) => (format!("{user}@"), place),
        None => (String::new(), text),
    };
    let (host, port) =
        match place.strip_prefix('[').map(|rest| rest.split_once(']').ok_or_else(wrong)) {
            Some(split) => match split? {
                (host, "") => (host, None),
                (host, rest) => (host, Some(rest.strip_prefix(':').ok_or_else(wrong)?)),
            },
            // An address of IPv6 has more than one colon.
            None => match place.split_once(':') {
                Some((host, port)) if !port.contains(':') => (host, Some(port)),
                _ => (place, None),
            },
        };
    let spaced = |text: &str| text.contains(char::is_whitespace);
    if host.is_empty() || host.starts_with('-') || spaced(host) || spaced(&user) {
        return Err(wrong());
    }
    match port.map(str::parse::<u16>) {
        None => Ok(format!("{user}{host}")),
        Some(Ok(port @ 1..)) if host.contains(':') => Ok(format!("ssh://{user}[{host}]:{port}")),
        Some(Ok(port @ 1..)) => Ok(format!("ssh://{user}{host}:{port}")),
        Some(_) => Err(wrong()),
    }
}

/// The entries of a map: lines `NODE HOST`, or a JSON object.
fn entries(text: &str, file: &str) -> Result<Vec<Entry>, Error> {
    let entry = |place: String, node: &str, host: &str| match destination(host) {
        Ok(host) => {
            let nodes = vec![node.to_owned()];
            Ok(Entry { nodes, host, place, must: true, says: true, refused: None })
        }
        Err(what) => Err(Error::usage(format!("{place}: {what}"))),
    };
    let mut found = Vec::new();
    if text.trim_start().starts_with('{') {
        let Pairs::<String>(pairs) = serde_json::from_str(text)
            .map_err(|error| Error::usage(format!("--host-map {file}: {error}")))?;
        for (node, host) in &pairs {
            found.push(entry(format!("--host-map {file}: {node:?}"), node, host)?);
        }
    } else {
        for (number, line) in (1..).zip(text.lines()) {
            let place = format!("--host-map {file}:{number}");
            let words: Vec<&str> =
                line.split('#').next().unwrap_or_default().split_whitespace().collect();
            match words.as_slice() {
                [] => {}
                [node, host] => found.push(entry(place, node, host)?),
                _ => {
                    return Err(Error::usage(format!("{place}: a line is NODE HOST")).hint(
                        "NODE is a host id, an address or a name; HOST is what ssh is given",
                    ));
                }
            }
        }
    }
    match found.is_empty() {
        true => Err(Error::usage(format!("--host-map {file}: it maps no node"))),
        false => Ok(found),
    }
}

/// An object's members in order, each name once: JSON itself would let the last one win.
pub(crate) struct Pairs<T>(pub(crate) Vec<(String, T)>);

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Pairs<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Members<T>(PhantomData<T>);
        impl<'de, T: Deserialize<'de>> Visitor<'de> for Members<T> {
            type Value = Pairs<T>;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object of nodes and hosts")
            }
            fn visit_map<M: MapAccess<'de>>(self, mut map: M) -> Result<Pairs<T>, M::Error> {
                let mut pairs: Vec<(String, T)> = Vec::new();
                while let Some((node, host)) = map.next_entry::<String, T>()? {
                    if pairs.iter().any(|(earlier, _)| *earlier == node) {
                        let what = format!("{node:?} is there twice");
                        return Err(serde::de::Error::custom(what));
                    }
                    pairs.push((node, host));
                }
                Ok(Pairs(pairs))
            }
        }
        deserializer.deserialize_map(Members(PhantomData))
    }
}

/// How a host of an inventory is reached.
fn of_inventory(host: InventoryHost, file: &str) -> Entry {
    let place = format!("--inventory {file}: {}", host.name);
    let (reached, refused) = match inventory_destination(&host) {
        Ok(reached) => (reached, host.refused),
        Err(refusal) => (host.name.clone(), Some(refusal)),
    };
    let says = refused.is_some()
        || host.port.is_some()
        || [&host.node, &host.host, &host.user].into_iter().any(Option::is_some);
    let nodes = match host.node {
        Some(node) => vec![node],
        None => [Some(host.name), host.host].into_iter().flatten().collect(),
    };
    Entry { nodes, host: reached, place, must: false, says, refused }
}

/// `[USER@]HOST` of an inventory's host, with its port.
///
/// # Errors
/// What isn't that.
pub(crate) fn inventory_destination(host: &InventoryHost) -> Result<String, Refusal> {
    let user = host.user.as_ref().map(|user| format!("{user}@")).unwrap_or_default();
    let name = host.host.as_ref().unwrap_or(&host.name);
    let port = host.port.map(|port| format!(":{port}")).unwrap_or_default();
    let name =
        if name.contains(':') && host.port.is_some() { format!("[{name}]") } else { name.clone() };
    let hint = "look at ansible_host, ansible_user and ansible_port";
    destination(&format!("{user}{name}{port}")).map_err(|what| Refusal { what, hint })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::tests::nobody;

    #[test]
    fn a_host_may_have_a_user_and_a_port() {
        for (text, given) in [
            ("n1", "n1"),
            ("ann@n1", "ann@n1"),
            ("n1:2222", "ssh://n1:2222"),
            ("ann@n1:2222", "ssh://ann@n1:2222"),
            ("::1", "::1"),
            ("[::1]", "::1"),
            ("ann@[fe80::1]:22", "ssh://ann@[fe80::1]:22"),
            ("ssh://ann@n1:22", "ssh://ann@n1:22"),
        ] {
            assert_eq!(destination(text).as_deref(), Ok(given), "{text}");
        }
        for text in [
            "",
            "ann@",
            "n1:",
            "n1:0",
            "n1:x",
            "-oProxyCommand=x",
            "[::1",
            "[::1]22",
            "a b",
            "a b@n1",
        ] {
            assert!(destination(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_map_is_lines_or_an_object() {
        let pairs = |text: &str| {
            let entries = entries(text, "map").unwrap();
            entries
                .into_iter()
                .map(|e| format!("{} {} {}", e.place, e.nodes[0], e.host))
                .collect::<Vec<_>>()
        };
        let lines = pairs("# nodes\n\n10.0.0.1 n1 # the first\n 10.0.0.2\tann@n2:22\n");
        assert_eq!(
            lines,
            ["--host-map map:3 10.0.0.1 n1", "--host-map map:4 10.0.0.2 ssh://ann@n2:22"]
        );
        assert_eq!(pairs(r#" {"a": "n1"}"#), [r#"--host-map map: "a" a n1"#]);
        for (text, error) in [
            ("10.0.0.1\n", "map:1: a line is NODE HOST"),
            ("a b c\n", "map:1: a line is NODE HOST"),
            ("a b:0\n", "map:1: \"b:0\" is no host"),
            ("# none\n", "it maps no node"),
            (r#"{"a": 1}"#, "expected a string"),
            (r#"{"a": "x", "a": "y"}"#, "\"a\" is there twice"),
        ] {
            let shown = entries(text, "map").unwrap_err().to_string();
            assert!(shown.contains(error), "{text:?}: {shown}");
        }
    }

    #[test]
    fn a_seed_is_found_under_every_spelling_of_its_address() {
        let entries = entries("fe80:0::1 n1\nid-2 n2:22\n", "map").unwrap();
        let (caller, used, told) = (nobody(), Mutex::default(), Mutex::default());
        let map = HostMap { caller, entries, used, told };
        let nothing = Known::default();
        assert_eq!(map.host("fe80::1", &nothing), "n1");
        assert_eq!(map.host("id-2", &nothing), "ssh://n2:22");
        assert_eq!(map.host("n3", &nothing), "n3");
        let known = Known { addresses: vec!["fe80::1".parse().unwrap()], ..Known::default() };
        assert_eq!(map.host("by-name", &known), "n1");
        // Named as it is reached.
        assert_eq!(map.entry("n1").unwrap().nodes, ["fe80:0::1"]);
    }
}
