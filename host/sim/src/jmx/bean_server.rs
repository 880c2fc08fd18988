//! Finds a node's beans, and reads their attributes and operations.
use std::collections::{BTreeSet, HashMap};

use super::call_decoder::BeanRead;
use super::java_classes::{NO_SUCH_ATTRIBUTE, NO_SUCH_BEAN, NO_SUCH_METHOD, REFLECTION};
use super::java_value::{Answer, Exception, Java};
use super::{metric_beans, object_names, storage_service, stream_manager};
use crate::nodetool::{CallContext, NodetoolFault};
use crate::sim_spec::SimRelease;

pub(super) const STORAGE: &str = "org.apache.cassandra.db:type=StorageService";
pub(super) const PROXY: &str = "org.apache.cassandra.db:type=StorageProxy";
const SNITCH: &str = "org.apache.cassandra.db:type=EndpointSnitchInfo";
const LOCATION: &str = "org.apache.cassandra.db:type=LocationInfo";
const GOSSIPER: &str = "org.apache.cassandra.net:type=Gossiper";
const DETECTOR: &str = "org.apache.cassandra.net:type=FailureDetector";
const STREAMS: &str = "org.apache.cassandra.net:type=StreamManager";
const HINTS: &str = "org.apache.cassandra.hints:type=HintsService";
const CMS: &str = "org.apache.cassandra.tcm:type=CMSOperations";
const SERVICES: [&str; 9] =
    [STORAGE, PROXY, SNITCH, LOCATION, GOSSIPER, DETECTOR, STREAMS, HINTS, CMS];

/// The part of a start after which Cassandra's beans exist.
const REGISTERED_AT: f64 = 0.6;

/// Returns the nodetool command that shows an attribute or an operation's result.
fn equivalent_command(bean: &str, member: &str) -> Option<&'static str> {
    Some(match (bean, member.trim_end_matches("WithPort")) {
        (STORAGE, "LiveNodes" | "UnreachableNodes" | "LoadMap") => "status",
        (STORAGE, "NativeTransportRunning" | "CurrentGenerationNumber") => "info",
        (PROXY, "SchemaVersions") => "describecluster",
        (STORAGE, "describeRingJMX") => "describering",
        (DETECTOR, "AllEndpointStates") => "gossipinfo",
        (STREAMS, _) => "netstats",
        (HINTS, _) => "listpendinghints",
        (CMS, _) => "cms",
        (STORAGE | SNITCH | LOCATION, _) => return None,
        _ if bean.contains("type=ThreadPools") => "tpstats",
        _ if bean.contains("type=Compaction") => "compactionstats",
        _ if bean.contains("type=Tables,") => return None,
        _ if bean.contains("keyspace=") => "tablestats",
        _ => return None,
    })
}

/// Returns the nodetool commands whose holds and refusals also apply to this read.
pub(super) fn equivalent_commands(read: &BeanRead) -> BTreeSet<&'static str> {
    let (bean, members) = match read {
        BeanRead::Attribute { bean, name } | BeanRead::Operation { bean, name, .. } => {
            (bean, std::slice::from_ref(name))
        }
        BeanRead::Attributes { bean, names } => (bean, &names[..]),
        BeanRead::Names { pattern } => return BTreeSet::from_iter(equivalent_command(pattern, "")),
    };
    // One look at the thread pools lists them and then reads each, so only the list counts.
    let commands = members.iter().filter_map(|member| equivalent_command(bean, member));
    commands.filter(|command| *command != "tpstats").collect()
}

/// The beans of one node at one moment.
pub(super) struct BeanServer<'a> {
    pub(super) call: CallContext<'a>,
    pub(super) nodes_by_address: &'a HashMap<String, usize>,
    pub(super) fault: Option<&'a NodetoolFault>,
}

impl BeanServer<'_> {
    pub(super) fn answer(&self, read: &BeanRead) -> Answer {
        match read {
            BeanRead::Attribute { bean, name } => self.attribute(bean, name),
            BeanRead::Attributes { bean, names } => {
                let mut values = Vec::new();
                for name in names {
                    match self.attribute(bean, name) {
                        Ok(value) => values.push((name.clone(), value)),
                        Err(error) if error.class.name == NO_SUCH_BEAN.name => return Err(error),
                        // Java silently omits an attribute that fails.
                        Err(_) => {}
                    }
                }
                Ok(Java::Attributes(values))
            }
            BeanRead::Names { pattern } => {
                let services = SERVICES.into_iter().filter(|bean| self.has_service(bean));
                let metrics = self.metrics(pattern).into_iter().map(|(name, _)| name);
                let names = services.map(str::to_owned).chain(metrics);
                let matching = names.filter(|name| object_names::matches(pattern, name));
                Ok(Java::Set(matching.map(Java::ObjectName).collect()))
            }
            BeanRead::Operation { bean, name, arguments } => self.invoke(bean, name, arguments),
        }
    }

    fn has_registered(&self) -> bool {
        self.call.state().start_progress(self.call.now) >= REGISTERED_AT
    }

    fn has_service(&self, bean: &str) -> bool {
        let (state, version) = (self.call.state(), self.call.version());
        self.has_registered()
            && match bean {
                STORAGE | STREAMS if version == SimRelease::V5_0_4 => state.is_initialized(version),
                LOCATION | CMS => version >= SimRelease::V6_0_ALPHA2,
                _ => SERVICES.contains(&bean),
            }
    }

    /// Returns at least the metrics that match a name or a pattern.
    fn metrics(&self, pattern: &str) -> Vec<metric_beans::Bean> {
        // A client reads each pool with a call of its own.
        if self.has_registered() && pattern.contains("type=ThreadPools") {
            return metric_beans::of_pools(&self.call);
        }
        let mut beans = metric_beans::of_jvm(&self.call);
        if self.has_registered() {
            let scope = pattern.split([':', ',']).find_map(|key| {
                key.strip_prefix("scope=")
                    .or(key.strip_prefix("table=").filter(|_| pattern.contains("type=Tables")))
            });
            let scope = scope.filter(|name| !name.contains(['*', '?']));
            beans.extend(metric_beans::of_cassandra(&self.call, scope));
        }
        beans
    }

    fn check_fault(&self, bean: &str, member: &str) -> Result<(), Exception> {
        match self.fault {
            Some(NodetoolFault::Refuses { command, stderr, .. })
                if equivalent_command(bean, member) == Some(command) =>
            {
                Err(Exception::in_bean(stderr.trim_start_matches("error: ").trim_end()))
            }
            _ => Ok(()),
        }
    }

    fn attribute(&self, bean: &str, name: &str) -> Answer {
        self.check_fault(bean, name)?;
        let missing = || Exception::new(&NO_SUCH_ATTRIBUTE, format!("No such attribute: {name}"));
        if self.has_service(bean) {
            return self.service_attribute(bean, name).ok_or_else(missing)?;
        }
        let found =
            self.metrics(bean).into_iter().find(|(own, _)| object_names::matches(bean, own));
        let found = found.filter(|_| !bean.contains(['*', '?']));
        let (_, attributes) = found.ok_or_else(|| Exception::new(&NO_SUCH_BEAN, bean))?;
        let value = attributes.into_iter().find_map(|(own, value)| (own == name).then_some(value));
        value.ok_or_else(missing)
    }

    /// Returns `None` if this release has no such attribute.
    fn service_attribute(&self, bean: &str, name: &str) -> Option<Answer> {
        let call = CallContext { with_ports: name.contains("WithPort"), ..self.call };
        if call.with_ports && call.version() < SimRelease::V4_0_17 {
            return None;
        }
        let groups = |groups: Vec<(String, Vec<&str>)>| {
            Java::Map(groups.into_iter().map(|(key, nodes)| (key, Java::texts(nodes))).collect())
        };
        let gossiped = || call.cluster.view(call.node).into_iter();
        let count = |is_up| {
            Java::Int(gossiped().filter(|seen| call.shows_up(*seen) == is_up).count() as i32)
        };
        Some(Ok(match (bean, name) {
            (STORAGE, _) => return storage_service::attribute(&call, name),
            (PROXY, "SchemaVersions" | "SchemaVersionsWithPort") => {
                if call.state().ring.decommissioned {
                    return Some(Err(Exception::in_bean("event executor terminated")));
                }
                groups(call.schema_versions())
            }
            (PROXY, "HintedHandoffEnabled") => Java::Bool(
                call.state()
                    .handoff
                    .unwrap_or_else(|| call.setting("hinted_handoff_enabled") != "false"),
            ),
            (SNITCH | LOCATION, "Datacenter") => Java::text(&call.member().dc),
            (SNITCH | LOCATION, "Rack") => Java::text(&call.member().rack),
            (SNITCH, "SnitchName") => {
                Java::text("org.apache.cassandra.locator.GossipingPropertyFileSnitch")
            }
            (GOSSIPER, "ReleaseVersionsWithPort") => groups(call.release_versions()),
            (DETECTOR, "AllEndpointStates" | "AllEndpointStatesWithPort") => {
                Java::Text(call.endpoint_states())
            }
            (DETECTOR, "SimpleStates" | "SimpleStatesWithPort") => {
                Java::text_map(gossiped().map(|seen| {
                    let state = if call.shows_up(seen) { "UP" } else { "DOWN" };
                    (format!("/{}", call.endpoint(seen.node)), state)
                }))
            }
            (DETECTOR, "UpEndpointCount") => count(true),
            (DETECTOR, "DownEndpointCount") => count(false),
            (STREAMS, "CurrentStreams") => stream_manager::current_streams(&call),
            (HINTS, "PendingHints") if call.version() >= SimRelease::V4_1_9 => self.pending_hints(),
            _ => return None,
        }))
    }

    fn pending_hints(&self) -> Java {
        let written = self.call.cluster.epoch_s * 1000;
        let entry = |(target, files): (&usize, &usize)| {
            Java::text_map([
                ("host_id", self.call.cluster.host_id(*target)),
                ("total_files", files.to_string()),
                ("oldest_timestamp", written.to_string()),
                ("newest_timestamp", written.to_string()),
            ])
        };
        Java::List(self.call.state().background.hints.iter().map(entry).collect())
    }

    fn invoke(&self, bean: &str, name: &str, arguments: &[String]) -> Answer {
        if !self.has_service(bean) {
            return Err(Exception::new(&NO_SUCH_BEAN, bean));
        }
        self.check_fault(bean, name)?;
        let call = &self.call;
        let member = |address: &str| {
            let node = self.nodes_by_address.get(address.trim_end_matches(":7000"))?;
            Some(&call.cluster.members[*node])
        };
        match (bean, name, arguments) {
            (SNITCH | LOCATION, "getDatacenter", [address]) => {
                Ok(Java::text(member(address).map_or("UNKNOWN_DC", |member| &member.dc)))
            }
            (SNITCH | LOCATION, "getRack", [address]) => {
                Ok(Java::text(member(address).map_or("UNKNOWN_RACK", |member| &member.rack)))
            }
            (STORAGE, "getKeyspaceReplicationInfo", [keyspace]) => {
                let found = call.replications().into_iter().find(|(name, _)| name == keyspace);
                let unknown = || Exception::in_bean("no such keyspace");
                found.map(|(_, replication)| Java::Text(replication)).ok_or_else(unknown)
            }
            (STORAGE, "describeRingJMX", [keyspace]) => {
                let unknown = || Exception::in_bean(&format!("No such keyspace: {keyspace}"));
                call.described_ranges(keyspace).map(Java::texts).ok_or_else(unknown)
            }
            (CMS, "describeCMS", []) => {
                Ok(Java::text_map(call.cms_facts().map(|(key, _, value)| (key, value))))
            }
            _ => Err(Exception::new(&NO_SUCH_METHOD, name).wrapped_in(&REFLECTION)),
        }
    }
}
