//! The simulated nodetool: the same words, columns, exit statuses and errors as the real one of the
//! spec's version (held against outputs of real nodes by the tests of this crate).
mod cms;
mod command_options;
mod describecluster_gossip;
mod info_netstats;
mod jmx_auth;
mod nodetool_faults;
#[cfg(test)]
mod real_output_tests;
mod repair;
#[cfg(test)]
mod ring_change_samples;
mod ring_changes;
mod ring_describering;
pub(crate) mod sstable_commands;
mod status_output;
mod tpstats_hints;

use std::time::Duration;

use crate::clients;
use crate::cluster_state::{ClusterState, NodeState, ProcessPhase};
use crate::cql::settings_table::add_renamed;
use crate::node_properties::SimMember;
use crate::oracle_placement::fraction;
use crate::shared_state::World;
use crate::sim_spec::SimRelease;
use crate::tool_reply::ToolReply;
pub(crate) use describecluster_gossip::wait_for_schema_answers;
pub(crate) use jmx_auth::login_refusal;
pub use nodetool_faults::NodetoolFault;
pub(crate) use sstable_commands::scrub;

const MEANINGLESS: &str = "Non-system keyspaces don't have the same replication settings, effective ownership information is meaningless";
const MEANINGLESS_LOCAL: &str = "Ownership values for keyspaces with LocalStrategy are meaningless";

/// One call that has got through to a node, from nodetool or from another JMX client.
pub(crate) struct CallContext<'a> {
    pub(crate) world: &'a World,
    pub(crate) cluster: &'a ClusterState,
    /// The node that is asked.
    pub(crate) node: usize,
    pub(crate) now: Duration,
    pub(crate) with_ports: bool,
    pub(crate) tokens: bool,
    pub(crate) keyspace: Option<&'a str>,
}

impl<'a> CallContext<'a> {
    /// Creates a call without options.
    pub(crate) fn new(
        world: &'a World,
        cluster: &'a ClusterState,
        node: usize,
        now: Duration,
    ) -> Self {
        Self { world, cluster, node, now, with_ports: false, tokens: false, keyspace: None }
    }

    pub(crate) fn state(&self) -> &NodeState {
        self.cluster.node(self.node)
    }

    /// The release of the node that is asked.
    pub(crate) fn version(&self) -> SimRelease {
        self.world.version_of(self.node)
    }

    pub(crate) fn member(&self) -> &SimMember {
        &self.cluster.members[self.node]
    }

    fn has_vnodes(&self) -> bool {
        let listed = self.cluster.listed(self.node);
        listed.iter().any(|seen| self.cluster.members[seen.node].tokens.len() > 1)
    }

    /// A node's address as this call prints it; the port is that of the storage protocol.
    pub(crate) fn endpoint(&self, node: usize) -> &'a str {
        &self.world.endpoints[node][usize::from(self.with_ports)]
    }

    pub(crate) fn address(&self, node: usize) -> String {
        self.endpoint(node).to_owned()
    }

    /// How much of the data of the asked keyspace each node owns; an error where that has no
    /// meaning.
    fn ownership(&self) -> Result<Vec<f64>, &'static str> {
        let world = self.world;
        let all = world.keyspaces();
        let keyspaces = || all.iter().map(|placed| (&placed.0, &placed.1));
        let (keyspace, ranges) = match self.keyspace {
            Some(name) => keyspaces().find(|(keyspace, _)| keyspace.name == name),
            None => {
                let mut own = keyspaces().filter(|(keyspace, _)| !keyspace.is_system());
                let first = own.next();
                if own.any(|(other, _)| {
                    first.is_some_and(|(first, _)| first.replication != other.replication)
                }) {
                    return Err(MEANINGLESS);
                }
                first.or_else(|| keyspaces().find(|(keyspace, _)| keyspace.name == "system_traces"))
            }
        }
        .ok_or(MEANINGLESS)?;
        if keyspace.replication == crate::sim_spec::SimReplication::Local {
            return Err(MEANINGLESS_LOCAL);
        }
        let mut owned = vec![0.0; world.machines.len()];
        for range in ranges {
            for node in &range.replicas {
                owned[*node] += fraction(range);
            }
        }
        Ok(owned)
    }

    /// The nodes' rows in an order that means nothing, as with real nodes, but is always the same.
    fn shuffled<T>(&self, mut rows: Vec<T>) -> Vec<T> {
        crate::seeded_rng::SeededRng::new(self.world.spec.seed).shuffle(&mut rows);
        rows
    }
}

/// The arguments of a call, taken apart.
#[derive(Default)]
struct NodetoolArgs<'a> {
    host: Option<&'a str>,
    port: Option<&'a str>,
    user: Option<&'a str>,
    password: Option<&'a str>,
    password_file: Option<&'a str>,
    with_ports: bool,
    tokens: bool,
    words: Vec<&'a str>,
}

fn arguments(argv: &[String]) -> NodetoolArgs<'_> {
    let mut parsed = NodetoolArgs::default();
    let mut rest = argv.iter().map(String::as_str);
    while let Some(word) = rest.next() {
        match word {
            "-h" | "--host" => parsed.host = rest.next(),
            "-p" | "--port" => parsed.port = rest.next(),
            "-u" | "--username" => parsed.user = rest.next(),
            "-pw" | "--password" => parsed.password = rest.next(),
            "-pwf" | "--password-file" => parsed.password_file = rest.next(),
            // The program's own script takes these for the JVM.
            "--ssl" => {}
            word if word.starts_with("-D") => {}
            "-pp" | "--print-port" => parsed.with_ports = true,
            "-T" | "--tokens" => parsed.tokens = true,
            "-r" | "--resolve-ip" | "-H" | "--human-readable" | "--" => {}
            word => parsed.words.push(word),
        }
    }
    parsed
}

pub(crate) fn is_call_of(argv: &[String], command: &str) -> bool {
    arguments(argv).words.first() == Some(&command)
}

const COMMANDS: [&str; 57] = [
    "assassinate",
    "bootstrap",
    "cleanup",
    "clearsnapshot",
    "clientstats",
    "cms",
    "compact",
    "compactionstats",
    "decommission",
    "describecluster",
    "describering",
    "disablebinary",
    "disablehandoff",
    "drain",
    "enablebinary",
    "enablehandoff",
    "failuredetector",
    "flush",
    "getcompactionthroughput",
    "getendpoints",
    "getmaxhintwindow",
    "getseeds",
    "gossipinfo",
    "import",
    "info",
    "invalidatecountercache",
    "invalidatekeycache",
    "invalidaterowcache",
    "join",
    "listpendinghints",
    "listsnapshots",
    "netstats",
    "proxyhistograms",
    "rebuild",
    "refresh",
    "refreshsizeestimates",
    "reloadlocalschema",
    "reloadseeds",
    "reloadssl",
    "reloadtriggers",
    "removenode",
    "repair",
    "ring",
    "scrub",
    "setcompactionthroughput",
    "snapshot",
    "status",
    "statusbackup",
    "statusbinary",
    "statusgossip",
    "statushandoff",
    "stop",
    "tablestats",
    "tpstats",
    "upgradesstables",
    "version",
    "help",
];

/// Runs `nodetool ARGV` on `node`. Takes as long as the command takes there; forever where that is
/// the fault.
pub(crate) async fn run(world: &World, node: usize, argv: &[String]) -> ToolReply {
    let fault = world.with_access(node, |desk| {
        desk.record_nodetool_call(argv);
        desk.fault.clone()
    });
    if let Some(fault) = fault
        && let Some(reply) = fault_reply(fault, argv).await
    {
        return reply;
    }
    if !world.spec.timings.nodetool.is_zero() {
        tokio::time::sleep(world.spec.timings.nodetool).await;
    }
    let parsed = arguments(argv);
    let Some((command, rest)) = parsed.words.split_first() else {
        return ToolReply::out(usage());
    };
    match *command {
        "repair" => {}
        "drain" => world.reach_order(node, command).await,
        _ => world.reach_step(node, command).await,
    }
    if *command == "help" {
        return ToolReply::out(usage());
    }
    let version = world.version_of(node);
    let too_new = (*command == "listpendinghints" && version < SimRelease::V4_1_9)
        || (*command == "cms" && version < SimRelease::V6_0_ALPHA2)
        || (matches!(
            *command,
            "clientstats" | "import" | "getseeds" | "reloadseeds" | "reloadssl"
        ) && version < SimRelease::V4_0_17);
    if too_new || !COMMANDS.contains(command) {
        return unexpected(&parsed.words);
    }
    // It has come with 5.0.
    let forced = rest.iter().any(|word| matches!(*word, "-f" | "--force"));
    if *command == "disablebinary" && forced && version < SimRelease::V5_0_4 {
        return unexpected(rest);
    }
    let password = match jmx_auth::password(&parsed) {
        Ok(password) => password,
        Err(failed) => return failed,
    };
    let node = match connect(world, node, &parsed, password.as_deref()) {
        Ok(reached) => reached,
        Err(refused) => return refused,
    };
    if *command == "repair" {
        return repair::run(world, node, rest).await.unwrap_or_else(|failed| failed);
    }
    if let Some(reply) = ring_changes::run(world, node, command, rest).await {
        return reply;
    }
    let disk = world.disks.get(node);
    if let Some(reply) = disk.and_then(|disk| sstable_commands::run(disk, version, command, rest)) {
        return reply;
    }
    if *command == "describecluster" {
        wait_for_schema_answers(world).await;
    }
    if *command == "drain" {
        return drain(world, node).await;
    }
    world.with_cluster(|cluster, now| {
        if let Some(reply) = apply_change(cluster, node, command, rest) {
            if *command == "enablebinary" {
                cluster.judge_served_rows(now, node);
            }
            return reply;
        }
        let keyspace = rest.first().copied();
        let call = CallContext {
            world,
            cluster,
            node,
            now,
            with_ports: parsed.with_ports,
            tokens: parsed.tokens,
            keyspace,
        };
        call.render(command)
    })
}

impl CallContext<'_> {
    /// Returns a setting of the running process; empty if it has none.
    pub(crate) fn setting(&self, key: &str) -> String {
        let disk = self.world.disks.get(self.node);
        let mut settings = disk.map(|disk| disk.loaded_settings()).unwrap_or_default();
        add_renamed(&mut settings, self.version());
        settings.remove(key).unwrap_or_default()
    }

    /// Returns the limit of compactions in MiB/s; 0 means none.
    pub(crate) fn compaction_throughput(&self) -> u64 {
        let in_yaml = || self.setting("compaction_throughput_mb_per_sec").parse().ok();
        self.state().compaction_throughput.or_else(in_yaml).unwrap_or_default()
    }

    fn render(&self, command: &str) -> ToolReply {
        match command {
            "status" => self.status(),
            "ring" => self.ring(),
            "describecluster" if self.cluster.node(self.node).ring.decommissioned => {
                ToolReply::exception("event executor terminated")
            }
            "describecluster" => ToolReply::out(self.describecluster()),
            "cms" if self.keyspace == Some("describe") => ToolReply::out(self.cms_describe()),
            "cms" => usage_error("the simulator has only `cms describe`"),
            "clientstats" => match self.keyspace {
                None | Some("--all") => {
                    let all = clients::list(self.world, self.cluster, self.now, self.node);
                    ToolReply::out(clients::clientstats(&all, self.keyspace.is_some()))
                }
                Some(other) => unexpected(&[other]),
            },
            "describering" => self.describering(),
            "gossipinfo" => ToolReply::out(self.endpoint_states() + "\n"),
            "failuredetector" => ToolReply::out(self.failuredetector()),
            "info" => ToolReply::out(self.info()),
            "proxyhistograms" => ToolReply::out(proxyhistograms()),
            "tpstats" => ToolReply::out(self.tpstats()),
            "listpendinghints" => ToolReply::out(self.listpendinghints()),
            "netstats" => ToolReply::out(self.netstats()),
            "compactionstats" => ToolReply::out(self.compactionstats()),
            "statusbinary" => {
                ToolReply::out(running(self.cluster.node(self.node).serves_clients()))
            }
            "statusgossip" => ToolReply::out(running(self.cluster.gossips(self.node))),
            "statusbackup" => ToolReply::out(running(false)),
            "statushandoff" => {
                let in_yaml = self.setting("hinted_handoff_enabled") != "false";
                let state = running(self.state().handoff.unwrap_or(in_yaml));
                ToolReply::out(format!("Hinted handoff is {state}"))
            }
            "getmaxhintwindow" => {
                let ms = self.setting("max_hint_window_in_ms");
                ToolReply::out(format!("Current max hint window: {ms} ms\n"))
            }
            "getcompactionthroughput" => {
                let mb = self.compaction_throughput();
                ToolReply::out(format!("Current compaction throughput: {mb} MB/s\n"))
            }
            "listsnapshots" => ToolReply::out("Snapshot Details: \nThere are no snapshots\n"),
            "tablestats" => self.tablestats(),
            "version" => ToolReply::out(format!("ReleaseVersion: {}\n", self.version())),
            // The others print nothing. Caches and certificates are not simulated, and without an
            // installation there are no files to work on.
            _ => ToolReply::out(""),
        }
    }
}

fn unexpected(words: &[&str]) -> ToolReply {
    usage_error(&format!("Found unexpected parameters: [{}]", words.join(", ")))
}

fn usage_error(why: &str) -> ToolReply {
    let text = format!("nodetool: {why}\nSee 'nodetool help' or 'nodetool help <command>'.\n");
    ToolReply::new(1, text, "")
}

fn running(yes: bool) -> &'static str {
    if yes { "running\n" } else { "not running\n" }
}

/// Returns the latencies of a node that has coordinated no request lately.
fn proxyhistograms() -> String {
    let row = |label: &str, cells: [&str; 6]| {
        format!("{label:<10}{}\n", cells.map(|cell| format!("{cell:>19}")).concat())
    };
    let kinds = ["Read", "Write", "Range", "CAS Read", "CAS Write", "View Write"];
    let titles = kinds.map(|kind| format!("{kind} Latency"));
    let head = row("Percentile", titles.each_ref().map(String::as_str)) + &row("", ["(micros)"; 6]);
    let rows =
        ["50%", "75%", "95%", "98%", "99%", "Min", "Max"].map(|label| row(label, ["0.00"; 6]));
    format!("proxy histograms\n{head}{}\n", rows.concat())
}

fn usage() -> String {
    format!(
        "usage: nodetool [(-h <host> | --host <host>)] [(-p <port> | --port <port>)] [(-pp | --print-port)] <command> [<args>]\n\nThe commands are:\n    {}\n",
        COMMANDS.join("\n    ")
    )
}

/// Commands that change something at once; `None` for those that only show.
fn apply_change(
    cluster: &mut ClusterState,
    node: usize,
    command: &str,
    rest: &[&str],
) -> Option<ToolReply> {
    let state = cluster.node_mut(node);
    match command {
        "disablebinary" => state.binary_disabled = true,
        "disablehandoff" | "enablehandoff" => state.handoff = Some(command == "enablehandoff"),
        "enablebinary" => match state.phase {
            ProcessPhase::Draining => return Some(not_started("the node is draining")),
            ProcessPhase::Drained => return Some(not_started("the node was drained")),
            _ => (state.native_off, state.binary_disabled, state.rpc_ready) = (false, false, true),
        },
        // Also with `join_ring=false`: nodetool asks only whether the node has tokens.
        "join" => return Some(usage_error("This node has already joined the ring.")),
        "setcompactionthroughput" => match rest.first().and_then(|value| value.parse().ok()) {
            Some(value) => state.compaction_throughput = Some(value),
            None => {
                return Some(usage_error("Required parameters are missing: compaction_throughput"));
            }
        },
        _ => return None,
    }
    Some(ToolReply::out(""))
}

fn not_started(why: &str) -> ToolReply {
    ToolReply::new(
        2,
        "",
        format!(
            "error: Unable to start native transport because {why}.\n-- StackTrace --\njava.lang.IllegalStateException: Unable to start native transport because {why}.\n\n"
        ),
    )
}

/// Returns the port that nodetool uses without `-p`, and the node that it belongs to.
fn configured_port(world: &World, node: usize) -> (u16, usize) {
    world.with_access(node, |access| match access.fault {
        Some(NodetoolFault::Reaches(other)) => (7399, other),
        _ => (access.jmx.own_port(), node),
    })
}

/// Prints the arguments that nodetool's script gives to Java. This is not recorded as a call.
pub(crate) fn launcher_arguments(world: &World, node: usize, argv: &[String]) -> ToolReply {
    let port = configured_port(world, node).0.to_string();
    let fixed = ["java", "org.apache.cassandra.tools.NodeTool", "-p", port.as_str()];
    let given = argv.iter().map(String::as_str);
    let given = given.filter(|word| *word != "--ssl" && !word.starts_with("-D"));
    let words = fixed.into_iter().chain(given).enumerate();
    let lines = Vec::from_iter(words.map(|(index, word)| format!("argv[{index}] = {word}\n")));
    ToolReply::out(lines.concat())
}

/// Connects to a JMX port of the node's own machine, and returns the node that answers there.
fn connect(
    world: &World,
    node: usize,
    arguments: &NodetoolArgs<'_>,
    password: Option<&str>,
) -> Result<usize, ToolReply> {
    let own = world.machines[node].address.to_string();
    let host = arguments.host.unwrap_or(&own);
    let (configured, owner) = configured_port(world, node);
    let port = arguments.port.map_or_else(|| configured.to_string(), str::to_owned);
    let mut registries = world.with_access(node, |access| access.jmx.registries(node));
    registries.push((configured, owner));
    let reached = registries.into_iter().find(|(open, _)| port.parse::<u16>() == Ok(*open));
    let refused = || {
        ToolReply::new(
            1,
            "",
            format!(
                "nodetool: Failed to connect to '{host}:{port}' - ConnectException: 'Connection refused'.\n"
            ),
        )
    };
    let is_local = [own.as_str(), "localhost", "127.0.0.1"].contains(&host);
    let (_, node) = reached.filter(|_| is_local).ok_or_else(refused)?;
    world.with_cluster(|cluster, now| {
        let state = cluster.node(node);
        if !state.management_port_open(now) {
            return Err(refused());
        }
        if let Some(why) = login_refusal(world.spec.jmx_login.as_ref(), arguments.user, password) {
            let failure = format!("'{host}:{port}' - SecurityException: '{why}'");
            return Err(ToolReply::new(1, "", format!("nodetool: Failed to connect to {failure}.\n")));
        }
        if !state.is_initialized(world.version_of(node)) {
            let text = "Exception in thread \"main\" java.lang.IllegalArgumentException: Server is not initialized yet, cannot run nodetool.\n\tat org.apache.cassandra.tools.NodeTool.err(NodeTool.java:319)\n\tat org.apache.cassandra.tools.NodeTool.execute(NodeTool.java:282)\n\tat org.apache.cassandra.tools.NodeTool.main(NodeTool.java:85)\n";
            return Err(ToolReply::new(1, "", text));
        }
        Ok(node)
    })
}

/// The order is the node's own: it goes on when the caller is gone.
async fn drain(world: &World, node: usize) -> ToolReply {
    if !world.with_cluster(|cluster, now| cluster.drain(now, node)) {
        return lost_connection();
    }
    match world.phase_after(node, ProcessPhase::Draining).await {
        ProcessPhase::Drained => ToolReply::out(""),
        _ => lost_connection(),
    }
}

fn lost_connection() -> ToolReply {
    ToolReply::new(
        2,
        "",
        "error: Connection reset\n-- StackTrace --\njava.net.SocketException: Connection reset\n\tat java.base/java.lang.Thread.run(Thread.java:840)\n\n",
    )
}

/// Returns `None` if a call with these arguments goes on despite the fault.
async fn fault_reply(fault: NodetoolFault, argv: &[String]) -> Option<ToolReply> {
    Some(match fault {
        NodetoolFault::Reaches(_) => return None,
        NodetoolFault::Refuses { command, .. } if !is_call_of(argv, &command) => return None,
        NodetoolFault::Fails { code, stderr } | NodetoolFault::Refuses { code, stderr, .. } => {
            ToolReply::new(code, "", stderr)
        }
        NodetoolFault::Garbage => {
            let mut out = b"#\xff\xfe\x00 ~~~ UN or DN, who knows\n\tTokenRange(start_token:, end_token:???\n".to_vec();
            out.extend((0..=255).rev());
            ToolReply { code: 0, out, err: Vec::new() }
        }
        NodetoolFault::Silent => ToolReply::out(""),
        NodetoolFault::Hangs => std::future::pending().await,
        // The program is gone before anybody can call it; this answers one that was just being
        // called.
        NodetoolFault::MissingFromPath => ToolReply::new(127, "", "sh: nodetool: not found\n"),
        NodetoolFault::Huge { bytes } => {
            let line =
                b"UN  127.0.0.1  104.19 KiB  16  ?  00000000-0000-4000-8000-000000000000  rack1\n";
            let mut out = line.repeat(bytes.div_ceil(line.len()));
            out.truncate(bytes);
            ToolReply { code: 0, out, err: Vec::new() }
        }
    })
}

#[cfg(test)]
mod tests {
    use crate::{Sim, SimSpec};

    #[tokio::test]
    async fn handoff_can_be_switched_and_has_a_window() {
        let sim = Sim::start(SimSpec::uniform(1, 1, 1)).await.unwrap();
        for (command, expected) in [
            ("disablehandoff", ""),
            ("statushandoff", "Hinted handoff is not running\n"),
            ("enablehandoff", ""),
            ("statushandoff", "Hinted handoff is running\n"),
            ("getmaxhintwindow", "Current max hint window: 10800000 ms\n"),
        ] {
            let reply = super::run(&sim.world, 0, &[command.into()]).await;
            assert_eq!(String::from_utf8_lossy(&reply.out), expected);
        }
    }
}
