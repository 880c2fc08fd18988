//! The checks of a drafted configuration, whether it is the donor's or the host's own.
use crate::{
    config_files::{ConfigDraft, GOSSIPING_SNITCH, RACK_FILE, snitch},
    first_start::{self, ConfiguredAddress, short_value},
    installation::{Installation, in_file},
    preflight::Preflight,
    scripts::{BootstrapHost, probe},
    token_settings::{self, BY_FACTOR_KEY, BY_KEYSPACE_KEY},
};
use quorate_confedit::Yaml;
use quorate_sdk::{Args, Failure, NodeFacts};

/// The settings that the nodes of a cluster usually share, with their defaults.
const SHARED: [(&str, &str); 6] = [
    ("endpoint_snitch", "none"),
    ("authenticator", "AllowAllAuthenticator"),
    ("authorizer", "AllowAllAuthorizer"),
    ("storage_port", "7000"),
    ("storage_compatibility_mode", "CASSANDRA_4"),
    ("server_encryption_options.internode_encryption", "none"),
];
const DIRECTORY_KEYS: [&str; 4] = [
    "data_file_directories",
    "local_system_data_file_directory",
    "commitlog_directory",
    "hints_directory",
];
const TLS_SECTIONS: [&str; 2] = ["server_encryption_options", "client_encryption_options"];
const OWN_STORES_ADVICE: &str = "name this host's own keystore and truststore in its \
                                 cassandra.yaml, and the copy keeps them. For other values, ";
const TOKEN_KEYS: [&str; 3] = ["num_tokens", BY_FACTOR_KEY, BY_KEYSPACE_KEY];

impl<H: BootstrapHost> Preflight<'_, H> {
    /// Checks that the host's own files have its cluster, address and rack. `found` is the
    /// cassandra.yaml before the job's edits.
    pub(crate) fn check_kept(
        &mut self,
        draft: &ConfigDraft,
        found: &Yaml,
        address: ConfiguredAddress,
    ) -> Result<(), Failure> {
        let (own, host) = (self.planned, self.node.facts());
        self.problems.extend(first_start::name_problem(own, &self.node.context().cluster));
        // The next run of a configuration manager would leave a node that cannot restart.
        let [old, new] = [found, &own.yaml].map(token_settings::count);
        if old != new {
            self.problems.push(format!(
                "{} has num_tokens: {old}, not {new}: change it, or use --num-tokens {old}",
                own.paths.yaml
            ));
        }
        if address != ConfiguredAddress::Own {
            let (path, address) = (&own.paths.yaml, &host.address);
            let problem = format!("{path} must have {address} as listen or broadcast address");
            self.add_optional("config", &problem);
        }
        if snitch(&own.yaml) == GOSSIPING_SNITCH {
            let (path, text) = (own.conf_file(RACK_FILE), draft.text_of(RACK_FILE));
            self.problems.extend(first_start::rack_problems(&path, text.unwrap_or(""), host)?);
        } else {
            self.check_own_snitch(draft);
        }
        Ok(())
    }

    /// Checks a snitch that no member is known to use.
    pub(crate) fn check_own_snitch(&mut self, draft: &ConfigDraft) {
        let simple_snitch = NodeFacts {
            data_center: "datacenter1".into(),
            rack: "rack1".into(),
            ..self.node.facts().clone()
        };
        match draft.snitch_problem(self.node, &simple_snitch) {
            Some(problem) => self.problems.push(problem),
            None => self.check_own_topology_file(),
        }
    }

    /// Compares the host's own settings with the donor's. `picks_tokens` says that the file
    /// decides about the node's share of the ring.
    pub(crate) fn check_shared_settings(&mut self, picks_tokens: bool) {
        let (own, donor) = (self.planned, self.donor);
        let difference = |(key, default): (&str, &str)| {
            let [value, wanted] = [&own.yaml, &donor.installation.yaml]
                .map(|yaml| short_value(yaml, key).unwrap_or(default));
            (!value.eq_ignore_ascii_case(wanted)).then(|| {
                format!(
                    "{key} is {value} in {}, but {wanted} on {}",
                    own.paths.yaml, donor.facts.key
                )
            })
        };
        self.problems.extend(difference(("partitioner", "none")));
        let keys = SHARED.into_iter().chain(picks_tokens.then_some(("num_tokens", "1")));
        keys.filter_map(difference).for_each(|problem| self.add_optional("config", &problem));
    }

    /// Checks the JVM options in the files that the job does not rewrite. With `wants_tokens`, it
    /// also refuses to drop the tokens of such an option.
    pub(crate) fn check_properties(
        &mut self,
        draft: &ConfigDraft,
        is_closed: bool,
        wants_tokens: bool,
    ) -> Result<(), Failure> {
        let words = ["options", &self.planned.paths.conf_dir, &self.node.context().job];
        let options = probe(self.node, &words)?;
        let mut found = first_start::join_properties(&options, is_closed);
        found.retain(|(name, file)| {
            !draft.rewrites(file) || wants_tokens && *name == "initial_token"
        });
        self.problems.extend(found.into_iter().map(first_start::property_problem));
        Ok(())
    }

    /// Refuses copied files that still have values of the donor's machine.
    pub(crate) fn check_identity(&mut self, draft: &ConfigDraft) -> Result<(), Failure> {
        let places = draft.donor_values()?;
        if !places.is_empty() {
            let has_stores =
                places.iter().any(|place| TLS_SECTIONS.iter().any(|key| place.starts_with(key)));
            let stores = if has_stores { OWN_STORES_ADVICE } else { "" };
            let problem = format!(
                "the copy would keep values of the machine {} in {}: {stores}configure this host \
                 yourself and use --keep-config, or change them with --config-script",
                self.donor.facts.key,
                places.join(", ")
            );
            self.add_optional("config", &problem);
        }
        Ok(())
    }

    /// Names the settings that a copy takes from a host that was configured for this cluster. Those
    /// that a restart cannot change later are problems.
    pub(crate) fn check_overwritten(
        &mut self,
        own: &Installation,
        picks_tokens: bool,
    ) -> Result<(), Failure> {
        // Not every command declares this flag.
        let given = Args::new(self.node.context().arguments.clone()).texts("set")?;
        let (path, mut lasting, mut others) = (&own.paths.yaml, Vec::new(), Vec::new());
        let allocates = picks_tokens && token_settings::listed(&self.planned.yaml).is_empty();
        let planned = self.planned.yaml.one_line_values().map_err(in_file(path))?;
        for entry in own.yaml.one_line_values().map_err(in_file(path))? {
            let key = entry.0;
            if planned.contains(&entry) || given.iter().any(|it| it.split('=').next() == Some(key))
            {
                continue;
            }
            if DIRECTORY_KEYS.contains(&key) || allocates && TOKEN_KEYS.contains(&key) {
                lasting.push(key);
            } else if !["seed_provider", "auto_bootstrap", "start_native_transport"].contains(&key)
            {
                others.push(key);
            }
        }
        let describe = |keys: Vec<&str>| {
            let keys = keys.join(", ");
            format!("the copy replaces this host's own {keys} in {path}, unlike --keep-config")
        };
        if !lasting.is_empty() {
            self.add_optional("config", &describe(lasting));
        }
        if !others.is_empty() {
            self.node.warn(&describe(others));
        }
        Ok(())
    }
}
