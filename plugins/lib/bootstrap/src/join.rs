//! The first start of a node, and the recovery from an earlier attempt of the same job.
//!
//! A record on the host, `~/.quorate-join/JOB,ADDRESS`, gets a line before each step that a retry
//! must know of. `started` is written only while the directories are empty, so it proves that their
//! content is this job's. That content is moved only with evidence that the node has not joined.
use crate::{
    config_edits::{enable_bootstrap, remove_join_properties},
    config_files::{GOSSIPING_SNITCH, RACK_FILE, snitch},
    dead_schemas,
    donor::choose_donor,
    first_start::{self, join_properties},
    installation::{
        ENV_FILE, Installation, disk_problem, edit_file, edit_yaml, in_file, old_data_problems,
        read_own, refuse_problems,
    },
    join_history::JoinHistory,
    preflight::GossipFacts,
    rack_check::{RackCheck, WRONG_RACK},
    restarts::{reset_mark, set_reset_option},
    scripts::{BootstrapHost, probe, record, storage},
    start_at_boot, token_settings,
    watch::{DEFAULT_RING_DELAY_MS, LogEvents, STREAM_FAILED, await_join},
};
use quorate_confedit::env;
use quorate_lifecycle::{Line, Release, ScriptReport, StartLimits};
use quorate_membership::{
    counters,
    dead::{check_also_dead, check_removable},
    endpoint::Endpoint,
    gossip, seeds,
};
use quorate_sdk::{
    Args, Condition, Failure, Node, NodeFacts, OnLost, Repairs, ResultNote, STAYS_OUT,
};
use quorate_service::Service;

/// The longest wait until gossip forgets a node whose join has failed.
const EVICTION_MS: u64 = 900_000;

/// The ways in which a node gets its tokens.
#[derive(Clone, Copy)]
pub enum JoinKind<'a> {
    /// A new host gets new tokens.
    Grow,
    /// A host of a new data center takes the tokens of its configuration, and serves no client.
    NewDataCenter,
    /// The first host of a cluster is its own seed, and serves clients on loopback only.
    First,
    /// A host without data takes the tokens of this dead node, which may be the run's own.
    Replace(&'a NodeFacts),
    /// A member is stopped, its data is moved aside, and it replaces itself.
    Rebuild,
}

/// The join of the run's node.
pub struct Join<'a, H> {
    node: &'a Node<H>,
    args: &'a Args,
    nodes: &'a [NodeFacts],
    kind: JoinKind<'a>,
    service: Service,
    own: Installation,
    record: ScriptReport,
    /// The node starts closed to clients.
    awaits_repair: bool,
}

impl<'a, H: BootstrapHost> Join<'a, H> {
    /// Reads what earlier attempts have done. Changes nothing.
    pub fn open(
        node: &'a Node<H>,
        args: &'a Args,
        nodes: &'a [NodeFacts],
        kind: JoinKind<'a>,
        own: Installation,
    ) -> Result<Self, Failure> {
        let record = ScriptReport(String::new());
        let mut join = Self {
            node,
            args,
            nodes,
            kind,
            service: Service::read(args)?,
            own,
            record,
            awaits_repair: false,
        };
        if node.context().attempt > 1 {
            join.append(&[])?;
        }
        Ok(join)
    }

    /// Returns the directories into which this job has moved data.
    pub fn moved_data(&self) -> String {
        Vec::from_iter(self.record.values("moved")).join(", ")
    }

    /// Finds out, after [`Self::run`], whether the node may have missed writes during the join.
    pub fn history(&self) -> Result<JoinHistory, Failure> {
        let position = self.record.last_value("empty").or(self.record.values("log").next());
        let (node, position) = (self.node, position.unwrap_or("0:0"));
        let history = JoinHistory::read(node, self.args, self.nodes, &self.own.paths, position)?;
        if matches!(history, JoinHistory::Dropped | JoinHistory::MayBeDropped) {
            // A member ignores a dropped node for two ring delays. A repair must come after that.
            node.progress("waiting until all members know the node again");
            node.sleep_ms(3 * self.ring_delay_ms()?);
        }
        Ok(history)
    }

    /// Records that the node has all writes, so that the former replicas may delete their copies.
    pub fn mark_checked(&mut self) -> Result<(), Failure> {
        self.append(&["checked yes".into()])
    }

    /// Turns the failure of a replacement into one that keeps the node out, if it may lack data.
    pub fn keep_out(&self, failure: Failure) -> Failure {
        if self.has("started") || self.has("stopped") {
            stays_out(self.node, failure)
        } else {
            failure
        }
    }

    /// Checks that a member can replace itself. The disk must hold its data twice.
    pub fn check_rebuild(&self) -> Result<(), Failure> {
        let (node, own) = (self.node, &self.own);
        self.service.check(node)?;
        enable_bootstrap(&mut own.yaml.clone(), &self.safe_seeds()?)
            .map_err(in_file(&own.paths.yaml))?;
        let report = storage(node, "checking the directories", &["inspect"], &own.directories()?)?;
        let mut locked: Vec<_> =
            report.values("closed").chain(report.values("read-only")).collect();
        let env_file = own.conf_file(ENV_FILE);
        for path in [&own.paths.yaml, &env_file] {
            if !node.host().stat(path)?.is_some_and(|file| file.replaceable) {
                locked.push(path);
            }
        }
        let mut problems = self.place_problems()?;
        let peer = choose_donor(self.nodes, node.facts())?;
        if let Some(count) = token_settings::count_in_ring(node, peer, node.facts())? {
            problems.extend(token_settings::count_problem(own, &count));
        }
        if !locked.is_empty() {
            problems.push(format!("cannot change {} (try --sudo)", locked.join(", ")));
        }
        let data = own.data_directories()?;
        match storage(node, "measuring the data", &["size"], &data)?.number("size") {
            Some(kib) => problems.extend(disk_problem(node, &data, kib * 1024)?),
            None => node.warn("cannot check the disk space: du shows no size"),
        }
        refuse_problems(&problems)
    }

    /// Brings the node into the ring from any state that this job can have left it in.
    pub fn run(&mut self) -> Result<(), Failure> {
        if self.replaced().is_some() && !self.has("joined") {
            check_also_dead(self.node, self.args, self.nodes)?;
        }
        match self.has("started") {
            true => self.recover()?,
            false => self.first_attempt()?,
        }
        let position = self.record.last_value("log").unwrap_or("0:0");
        let goal = match self.kind {
            JoinKind::First => Condition::Mode { is: "NORMAL".into() },
            _ => Condition::Healthy {},
        };
        self.node.progress("joining");
        if let Err(failure) = await_join(self.node, &self.own, position, &goal, self.nodes) {
            match failure.code.as_str() {
                // The log may rotate before the retry.
                STREAM_FAILED => self.append(&["streams failed".into()])?,
                WRONG_RACK => {
                    let (check, mode) =
                        (RackCheck::new(self.node.facts(), self.nodes), self.mode());
                    return Err(check.abort_join(
                        self.node,
                        &self.service,
                        mode.as_deref(),
                        failure,
                    ));
                }
                _ => {}
            }
            return Err(failure);
        }
        self.append(&["joined yes".into()])?;
        if self.replaced().is_some() || self.has("resets") {
            // Cassandra ignores the flags from now on, but would obey them again after a wipe.
            let job = &self.node.context().job;
            let unmark = |text: &str| {
                let text = dead_schemas::without_option(text);
                Ok(env::unmark(&env::unmark(&text, job), &reset_mark(job)))
            };
            edit_file(self.node, &self.own.conf_file(ENV_FILE), &unmark)?;
        }
        if let Some(seeds) = self.record.values("seeds").next() {
            let seeds = Vec::from_iter(seeds.split(','));
            edit_yaml(self.node, &self.own.paths.yaml, &|yaml| yaml.set_seeds(&seeds))?;
        }
        if !matches!(self.kind, JoinKind::Rebuild) {
            let others = self.nodes.iter().filter(|other| Some(*other) != self.replaced());
            let model = choose_donor(others, self.node.facts()).ok();
            start_at_boot::enable_like(self.node, &self.service, model);
        }
        Ok(())
    }

    /// Lets clients in after the repair, if [`Self::run_closed`] has kept them out.
    ///
    /// The node stays closed if a replica that is down may have newer counters. That is a partial
    /// result and no failure, so that another job can replace that replica.
    pub fn open_to_clients(&self, members: &[NodeFacts]) -> Result<(), Failure>
    where
        H: Repairs,
    {
        if !self.awaits_repair {
            return Ok(());
        }
        let (node, limits) = (self.node, StartLimits::new(self.node, &self.own.paths));
        let keyspaces = || counters::read_keyspaces(node, &self.own.paths, members);
        let Some(why) = counters::find_missing_replica(node, members, keyspaces)? else {
            return limits.open_to_clients(None);
        };
        node.note(ResultNote::partial(format!("the node accepts no clients, because {why}")));
        let opening = limits.manual_opening();
        node.note(ResultNote::next_step(format!("when its replicas are up, {opening}")));
        Ok(())
    }

    /// Like [`Self::run`], but a node that replaces itself accepts no clients until
    /// [`Self::open_to_clients`]: it keeps its counter id, and may get outdated shards. Its stage
    /// needs `without_clients` and `all_ranges`.
    pub fn run_closed(&mut self) -> Result<(), Failure> {
        self.awaits_repair = self.is_in_place();
        self.run()
    }

    fn first_attempt(&mut self) -> Result<(), Failure> {
        if self.is_in_place() {
            self.edit_own_configuration()?;
        }
        if matches!(self.kind, JoinKind::Rebuild) {
            self.check_configuration()?;
            // With the flag, a node that is started halfway through the move replaces itself.
            self.set_replace_flag()?;
            if self.own.runs_or_answers(self.node)? {
                self.service.take_down(self.node, true)?;
            }
            self.await_topology_check()?;
            self.append(&["stopped yes".into()])?;
            self.close_to_clients()?;
            self.move_data_aside()?;
        }
        self.start_empty()
    }

    fn recover(&mut self) -> Result<(), Failure> {
        let log = self.read_log()?;
        if self.own.runs_or_answers(self.node)? {
            if log.keeps_restarting() && !log.has_failed_stream() {
                // The operator has seen those restarts, so only further ones count.
                self.append(&[format!("log {}", log.position())])?;
            }
            if self.has("joined") || self.continue_running(&log)? {
                return Ok(());
            }
            if self.replaced().is_some() && !self.is_in_place() {
                // Coordinators count the pending replica as well as the dead one.
                let why = "the join must start over: stop Cassandra on this host, then retry. From \
                           that stop until gossip forgets the host, quorum writes may fail";
                return Err(Failure::new("refused", why));
            }
            self.service.halt(self.node)?;
        }
        if self.may_have_joined()? {
            self.node.info("the node may have joined already, so it is started with its data");
            if !self.has("joined") || self.is_closed() {
                self.check_configuration()?;
                self.set_replace_flag()?;
            }
            return self.start(false);
        }
        self.check_configuration()?;
        self.move_data_aside()?;
        // A new data center has no replicas yet.
        if !self.is_closed() {
            self.check_remaining_disk()?;
        }
        self.start_empty()
    }

    /// Checks the disk again, which now also holds the data of the failed join.
    fn check_remaining_disk(&self) -> Result<(), Failure> {
        let (node, peer) = (self.node, choose_donor(self.nodes, self.node.facts())?);
        // Not every command declares this flag.
        let ignored = Args::new(node.context().arguments.clone()).texts("ignore-check")?;
        // At the same address, gossip has the load of the failed join by now.
        let model = if self.is_in_place() { Some(peer) } else { self.replaced() };
        if !ignored.iter().any(|check| check == "disk")
            && let Some(load) = GossipFacts::read(node, self.nodes, peer, model)?.expected_load
            && let Some(problem) = disk_problem(node, &self.own.data_directories()?, load)?
        {
            return refuse_problems(&[format!(
                "{problem}; earlier data is in {}",
                self.moved_data()
            )]);
        }
        Ok(())
    }

    fn mode(&self) -> Option<String> {
        self.node.refresh().ok()?.live?.mode
    }

    /// Resumes the failed streams of a running Cassandra, once for each start. Returns `false` if
    /// the join has to start over.
    fn continue_running(&mut self, log: &LogEvents) -> Result<bool, Failure> {
        let node = self.node;
        let (position, mode) = (format!("log {}", log.position()), self.mode());
        // The operator may have resumed or restarted the join by hand.
        if mode.as_deref() == Some("NORMAL") {
            return self.append(&[position, "joined yes".into()]).map(|()| true);
        }
        let has_failed = log.has_failed_stream()
            || mode.as_deref() == Some("JOINING_FAILED")
            || self.record.last_value("streams") == Some("failed");
        if !has_failed
            || log.has_restarted()
            || node.wait(Condition::NoStreams {}, Some(0)).is_err()
        {
            return Ok(true);
        }
        if self.record.last_value("started") == Some("resumed") {
            return Ok(false);
        }
        self.append(&[position, "started resumed".into()])?;
        node.progress("resuming the streams");
        let resumed = node.nodetool(["bootstrap", "resume"]).internal().finish()?;
        let output = [&resumed.stdout.head[..], &resumed.stderr.head].concat();
        if resumed.succeeded() {
            node.warn("resumed the failed streams");
            Ok(true)
        } else if String::from_utf8_lossy(&output).contains("is disabled") {
            node.info("this Cassandra does not resume a join (CASSANDRA-17679)");
            Ok(false)
        } else {
            let what = format!("nodetool bootstrap resume failed ({})", resumed.describe());
            Err(self.read_log()?.failure(&what))
        }
    }

    /// Returns `false` only with evidence that the stopped node is not a member. At a new address,
    /// it also waits until the cluster accepts another join from there.
    fn may_have_joined(&self) -> Result<bool, Failure> {
        if self.has("joined") || matches!(self.kind, JoinKind::First) {
            return Ok(true);
        }
        let (node, peer) = (self.node, choose_donor(self.nodes, self.node.facts())?);
        if self.is_in_place() {
            let state = gossip::state_of(node, peer, &node.facts().address)?;
            return Ok(state.is_none_or(|state| state.status != "hibernate"));
        }
        node.progress("waiting until gossip forgets the failed join");
        let ring_delay_ms = self.ring_delay_ms()?;
        let (pause_ms, mut waited_ms) = ((ring_delay_ms / 3).max(500), 0);
        while let Some(state) = gossip::state_of(node, peer, &node.facts().address)? {
            match state.status.as_str() {
                "LEFT" | "removed" => break,
                "" | "BOOT" | "BOOT_REPLACE" if waited_ms < EVICTION_MS => node.sleep_ms(pause_ms),
                "" | "BOOT" | "BOOT_REPLACE" => {
                    let why = format!("{} still has the failed join in its gossip", peer.key);
                    return Err(Failure::new("timed-out", why));
                }
                _ => return Ok(true),
            }
            waited_ms += pause_ms;
        }
        // Nodes ignore an address for this long after they forget it, and would send it no writes.
        node.sleep_ms(2 * ring_delay_ms);
        Ok(false)
    }

    /// Makes the files of a former member fit for a bootstrap. Its seeds are restored afterwards.
    fn edit_own_configuration(&mut self) -> Result<(), Failure> {
        let (seeds, path) = (self.safe_seeds()?, self.own.paths.yaml.clone());
        let old = self.own.yaml.seeds().map_err(in_file(&path))?;
        if old != seeds {
            self.append(&[format!("seeds {}", old.join(","))])?;
        }
        edit_yaml(self.node, &path, &|yaml| enable_bootstrap(yaml, &seeds))?;
        for (_, file) in join_properties(&self.jvm_options()?, false) {
            edit_file(self.node, file, &remove_join_properties)?;
        }
        Ok(())
    }

    /// Reads the configuration again, and refuses one with which the node would not stream its
    /// data. A script or a configuration manager may have changed the files.
    fn check_configuration(&mut self) -> Result<(), Failure> {
        self.own = Installation::read(self.node, self.own.paths.clone())?;
        let mut problems = first_start::seed_problems(&self.own, &self.safe_seeds()?)?;
        problems.extend(first_start::bootstrap_problem(&self.own));
        problems.extend(self.place_problems()?);
        problems.extend(token_settings::list_problem(&self.own));
        if self.is_closed() {
            problems.extend(self.own.open_port_problem(matches!(self.kind, JoinKind::First)));
        }
        let options = self.jvm_options()?;
        let properties = join_properties(&options, self.is_closed());
        problems.extend(properties.into_iter().map(first_start::property_problem));
        refuse_problems(&problems)
    }

    /// Describes the settings that would put the node into another cluster or rack.
    fn place_problems(&self) -> Result<Vec<String>, Failure> {
        let (node, own) = (self.node, &self.own);
        let mut problems = Vec::from_iter(first_start::name_problem(own, &node.context().cluster));
        if snitch(&own.yaml) == GOSSIPING_SNITCH {
            let path = own.conf_file(RACK_FILE);
            problems.extend(first_start::rack_problems(
                &path,
                &read_own(node, &path)?,
                node.facts(),
            )?);
        }
        Ok(problems)
    }

    fn move_data_aside(&mut self) -> Result<(), Failure> {
        let places = self.own.move_data_aside(self.node)?;
        self.append(&Vec::from_iter(places.iter().map(|place| format!("moved {place}"))))
    }

    /// Has the host repeat its topology check if the last one is old, as it does before any action
    /// that is not internal. That may wait for hours, so the files are checked afterwards.
    fn await_topology_check(&self) -> Result<(), Failure> {
        self.node.script("#!/bin/sh\n", [""; 0]).on_lost(OnLost::Again).check().map(drop)
    }

    fn start_empty(&mut self) -> Result<(), Failure> {
        self.await_topology_check()?;
        self.check_configuration()?;
        let mut problems = old_data_problems(self.node, &self.own.directories()?)?;
        let if_running = "Cassandra is running, but this job has not started it";
        problems.extend(self.own.running_problem(self.node, if_running)?);
        refuse_problems(&problems)?;
        if let Some(dead) = self.replaced().filter(|_| !self.is_in_place()) {
            check_removable(self.node, self.args, dead, &Default::default())?;
        }
        self.set_replace_flag()?;
        self.start(true)
    }

    fn close_to_clients(&self) -> Result<(), Failure> {
        match self.awaits_repair {
            true => StartLimits::new(self.node, &self.own.paths).reset_to_no_clients(),
            false => Ok(()),
        }
    }

    /// Starts the service. `is_empty` says that the node has no data.
    fn start(&mut self, is_empty: bool) -> Result<(), Failure> {
        self.close_to_clients()?;
        if self.has("started") || matches!(self.kind, JoinKind::Replace(_)) && self.is_in_place() {
            // systemd shows an init script as active after its process has died, and would ignore
            // the start. Other services fail to stop what is dead, so the status means nothing.
            self.node.shell(self.service.argv("stop")).internal().finish()?;
        }
        let log = LogEvents::read(self.node, &self.own.paths, None)?;
        let mut lines =
            vec![format!("log {}", log.position()), "streams new".into(), "started yes".into()];
        lines.extend(is_empty.then(|| format!("empty {}", log.position())));
        lines.extend(matches!(self.kind, JoinKind::Grow).then(|| "checked no".into()));
        if self.would_skip_ranges() && set_reset_option(self.node, &self.own)? {
            lines.push("resets yes".into());
        }
        self.append(&lines)?;
        match self.service.bring_up(self.node) {
            Err(failure) if failure.code == "exit" => {
                Err(self.read_log()?.failure(&failure.message))
            }
            result => result,
        }
    }

    /// Returns whether a restarted Cassandra would trust its earlier streams. A node that joins
    /// without clients has no replicas of the users' keyspaces yet.
    fn would_skip_ranges(&self) -> bool {
        let mut releases = self.nodes.iter().filter_map(|node| Release::of(node).ok());
        !self.is_closed() && releases.any(|release| release.line() < Line(5, 0))
    }

    fn set_replace_flag(&self) -> Result<(), Failure> {
        let Some(old) = self.replaced() else { return Ok(()) };
        self.own.set_replace_flag(self.node, old)?;
        dead_schemas::ignore(self.node, self.args, self.nodes, &self.own)
    }

    fn replaced(&self) -> Option<&'a NodeFacts> {
        match self.kind {
            JoinKind::Grow | JoinKind::NewDataCenter | JoinKind::First => None,
            JoinKind::Replace(dead) => Some(dead),
            JoinKind::Rebuild => Some(self.node.facts()),
        }
    }

    /// Returns whether the node must start without clients.
    fn is_closed(&self) -> bool {
        matches!(self.kind, JoinKind::NewDataCenter | JoinKind::First)
    }

    fn is_in_place(&self) -> bool {
        self.replaced().is_some_and(|old| old.key == self.node.facts().key)
    }

    /// Returns the configured seeds without this node and the replaced one. Only the first node of
    /// a cluster is its own seed.
    fn safe_seeds(&self) -> Result<Vec<String>, Failure> {
        if matches!(self.kind, JoinKind::First) {
            return Ok(vec![Endpoint::parse(&self.node.facts().address).host]);
        }
        seeds::for_new_node(self.node, &self.own.yaml, self.nodes, self.replaced().as_slice())
    }

    fn jvm_options(&self) -> Result<ScriptReport, Failure> {
        probe(self.node, &["options", &self.own.paths.conf_dir, &self.node.context().job])
    }

    fn ring_delay_ms(&self) -> Result<u64, Failure> {
        Ok(self.jvm_options()?.number("ring-delay").unwrap_or(DEFAULT_RING_DELAY_MS))
    }

    fn read_log(&self) -> Result<LogEvents, Failure> {
        LogEvents::read(self.node, &self.own.paths, self.record.last_value("log"))
    }

    fn has(&self, name: &str) -> bool {
        self.record.last_value(name).is_some()
    }

    fn append(&mut self, lines: &[String]) -> Result<(), Failure> {
        self.record = record(self.node, lines)?;
        Ok(())
    }
}

/// Makes a failure keep the node out if the run is a retry, for the steps before [`Join::open`].
pub fn keep_out_on_retry(node: &Node<impl BootstrapHost>, failure: Failure) -> Failure {
    if node.context().attempt > 1 { stays_out(node, failure) } else { failure }
}

/// Makes a failure keep the node out, because it may lack data.
pub fn stays_out(node: &Node<impl BootstrapHost>, failure: Failure) -> Failure {
    let message = format!(
        "{failure}; the node may be missing data, and counts as unavailable until `quorate \
         continue {} --retry-failed` has finished",
        node.context().job
    );
    Failure { code: STAYS_OUT.into(), message, ..failure }
}
