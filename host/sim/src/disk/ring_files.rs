//! Reads and writes the files that decide a node's place in the ring.
use std::{fs, io};

use super::cassandra_yaml::YamlSettings;
use super::{NodeDisk, entries};
use crate::ring::start_config::{BootstrapState, DiskWrite, StartConfig};
use crate::sim_spec::SimRelease;

pub(super) const RACK_FILE: &str = "cassandra-rackdc.properties";

pub(super) fn jvm_options_file(version: SimRelease) -> &'static str {
    if version < SimRelease::V4_0_17 { "jvm.options" } else { "jvm-server.options" }
}

fn without_port(address: &str) -> String {
    address.trim_matches([' ', '"', '\'']).split(':').next().unwrap_or_default().to_owned()
}

fn seeds(settings: &YamlSettings) -> Vec<String> {
    let lists = settings.values("seed_provider").iter().filter_map(|it| it.strip_prefix("seeds:"));
    lists.flat_map(|list| list.split(',')).map(without_port).filter(|it| !it.is_empty()).collect()
}

impl NodeDisk {
    /// Reads the rest of the configuration, after the process has loaded its yaml and SSTables.
    pub(super) fn start_config(&self, version: SimRelease) -> io::Result<StartConfig> {
        let bootstrap = self.bootstrap_state();
        let first_boot = self.jvm_property(version, "replace_address_first_boot");
        let replaces = match first_boot {
            Some(_) if bootstrap == BootstrapState::Completed => None,
            _ => self.jvm_property(version, "replace_address").or(first_boot),
        };
        let num_tokens = self.setting("num_tokens").map_or(Some(1), |text| text.parse().ok());
        let num_tokens = num_tokens.filter(|count| (1..=1536).contains(count));
        let num_tokens = num_tokens.ok_or_else(|| io::Error::other("Invalid yaml: num_tokens"))?;
        let allocation_factor = self.setting("allocate_tokens_for_local_replication_factor");
        let (dc, rack) = self.location()?;
        let seeds = seeds(&self.process().settings);
        Ok(StartConfig {
            version,
            bootstrap,
            max_heap_bytes: self.max_heap_bytes(version),
            cluster_name: self.setting("cluster_name").unwrap_or_else(|| "Test Cluster".into()),
            listen_address: self.setting("listen_address"),
            seeds,
            num_tokens,
            initial_tokens: self.initial_tokens(num_tokens)?,
            allocation_factor: allocation_factor.and_then(|text| text.parse().ok()),
            rpc_address: self.setting("rpc_address"),
            starts_native_transport: self
                .jvm_property(version, "start_native_transport")
                .or_else(|| self.setting("start_native_transport"))
                .is_none_or(|value| value != "false"),
            requires_login: self
                .setting("authenticator")
                .is_some_and(|class| class.ends_with("PasswordAuthenticator")),
            auto_bootstrap: self.setting("auto_bootstrap").is_none_or(|value| value != "false"),
            refuses_repeated_streams: version >= SimRelease::V5_0_4
                && self.jvm_property(version, "reset_bootstrap_progress").is_none(),
            resets_bootstrap: self
                .jvm_property(version, "reset_bootstrap_progress")
                .is_some_and(|value| value.starts_with("true")),
            skips_schema_of: self
                .jvm_property(version, "skip_schema_check_for_endpoints")
                .map_or_else(Vec::new, |list| list.split(',').map(without_port).collect()),
            dc,
            rack,
            replaces: replaces.as_deref().map(without_port),
        })
    }

    fn initial_tokens(&self, num_tokens: usize) -> io::Result<Vec<i64>> {
        let Some(list) = self.setting("initial_token") else { return Ok(Vec::new()) };
        let tokens = list.split(',').map(|token| token.trim().parse().map_err(io::Error::other));
        let mut tokens = tokens.collect::<io::Result<Vec<i64>>>()?;
        if tokens.len() != num_tokens {
            return Err(io::Error::other(format!(
                "The number of initial tokens (by initial_token) specified ({}) is different from num_tokens value ({num_tokens})",
                tokens.len()
            )));
        }
        tokens.sort_unstable();
        Ok(tokens)
    }

    /// Reads the seeds that the yaml has now.
    pub(crate) fn read_seeds(&self, version: SimRelease) -> io::Result<Vec<String>> {
        Ok(seeds(&YamlSettings::read(&fs::read_to_string(self.yaml())?, version)?))
    }

    /// Returns a configuration file's lines without comments; none if the file is missing.
    fn conf_lines(&self, name: &str) -> Vec<String> {
        let text = fs::read_to_string(self.conf().join(name)).unwrap_or_default();
        text.lines().filter_map(|line| line.split('#').next()).map(str::to_owned).collect()
    }

    pub(crate) fn jvm_property(&self, version: SimRelease, name: &str) -> Option<String> {
        let files = [jvm_options_file(version), "cassandra-env.sh"];
        let text = files.map(|file| self.conf_lines(file)).concat().join(" ");
        let (_, rest) = text.rsplit_once(&format!("-Dcassandra.{name}="))?;
        rest.split([' ', '"']).next().map(str::to_owned)
    }

    /// Returns the options that the start script takes from the options file and from the plain
    /// assignments of `cassandra-env.sh`.
    pub(crate) fn jvm_options(&self, version: SimRelease) -> Vec<String> {
        let (options, script) = (jvm_options_file(version), "cassandra-env.sh");
        let options = self.conf_lines(options).into_iter().filter(|line| line.starts_with('-'));
        let added =
            self.conf_lines(script).into_iter().filter(|line| line.starts_with("JVM_OPTS="));
        let text = Vec::from_iter(options.chain(added)).join(" ");
        text.split([' ', '"']).filter(|word| word.starts_with('-')).map(str::to_owned).collect()
    }

    fn max_heap_bytes(&self, version: SimRelease) -> Option<u64> {
        let lines = self.conf_lines(jvm_options_file(version));
        let size = lines.iter().rev().find_map(|line| line.trim().strip_prefix("-Xmx"))?;
        let size = size.to_ascii_lowercase();
        [("g", 30), ("m", 20), ("k", 10), ("", 0)].into_iter().find_map(|(unit, shift)| {
            size.strip_suffix(unit)?.parse::<u64>().ok()?.checked_mul(1 << shift)
        })
    }

    fn location(&self) -> io::Result<(String, String)> {
        let snitch = self.setting("endpoint_snitch").unwrap_or_default();
        if !snitch.ends_with("GossipingPropertyFileSnitch") {
            return Ok(("datacenter1".into(), "rack1".into()));
        }
        let lines = self.conf_lines(RACK_FILE);
        let property = |name: &str| {
            let mut pairs = lines.iter().filter_map(|line| line.split_once('='));
            pairs.rfind(|(key, _)| key.trim() == name).map(|(_, value)| value.trim().to_owned())
        };
        property("dc").zip(property("rack")).ok_or_else(|| {
            let why = "DC or rack not found in snitch properties, check your configuration in";
            io::Error::other(format!("{why}: {RACK_FILE}"))
        })
    }

    /// Returns the latest state in `system.local`. An ordinary row stands for `COMPLETED`.
    fn bootstrap_state(&self) -> BootstrapState {
        let named = [BootstrapState::InProgress, BootstrapState::Decommissioned];
        let state = |row: &String| {
            named.into_iter().find(|it| it.name() == row).unwrap_or(BootstrapState::Completed)
        };
        self.rows("system", "local").iter().map(state).max().unwrap_or(BootstrapState::Needed)
    }

    pub(crate) fn apply(&self, write: &DiskWrite, host_id: &str) {
        let written = match write {
            DiskWrite::Log(level, message) => return self.append_log(level, message),
            DiskWrite::StreamedTables => self.fill_tables(host_id),
            DiskWrite::Bootstrap(state) => self
                .table("system", "local")
                .map_or(Ok(()), |local| self.flush(local, 0, &format!("{}\n", state.name()))),
        };
        if let Err(error) = written {
            self.append_log("ERROR", &format!("org.apache.cassandra.io.FSWriteError: {error}"));
        }
    }

    pub(crate) fn wipe(&self) -> io::Result<()> {
        self.data_directories().iter().flat_map(|it| entries(it)).try_for_each(fs::remove_dir_all)
    }
}
