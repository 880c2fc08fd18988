//! Drafts a new node's configuration files from the donor's or from its own, and writes them.
use crate::{
    config_edits::{
        NEUTRAL, enable_bootstrap, remove_join_properties, replace_addresses, replace_word,
        set_addresses, setting,
    },
    directories,
    donor::Donor,
    host_addresses::{HostAddresses, MULTI_REGION_SNITCH},
    identity::{JvmIdentity, donor_words, has_host_options, mentions, without_comment},
    installation::{
        ENV_FILE, Installation, edit_file, edit_yaml, in_file, read_own, replacing,
        with_replace_flag,
    },
    scripts::{BootstrapHost, probe_peer, storage},
};
use quorate_confedit::{Refusal, Yaml, properties};
use quorate_lifecycle::{ScriptReport, without_start_limits};
use quorate_membership::{endpoint::Endpoint, nodes::is_member};
use quorate_sdk::{Failure, Node, NodeFacts, WriteOptions};

pub(crate) const RACK_FILE: &str = "cassandra-rackdc.properties";
pub(crate) const TOPOLOGY_FILE: &str = "cassandra-topology.properties";
pub(crate) const PROPERTY_FILE_SNITCH: &str = "PropertyFileSnitch";
pub(crate) const GOSSIPING_SNITCH: &str = "GossipingPropertyFileSnitch";

pub(crate) type YamlEdit<'a> = &'a dyn Fn(&mut Yaml) -> Result<(), Failure>;

struct DraftFile {
    name: String,
    /// `MODE USER:GROUP` of the donor's file.
    access: String,
    text: String,
}

impl DraftFile {
    fn has_jvm_options(&self) -> bool {
        ![RACK_FILE, TOPOLOGY_FILE].contains(&self.name.as_str())
    }
}

/// The configuration that a host will have.
pub(crate) struct ConfigDraft {
    /// The new cassandra.yaml, with the donor's paths if the host has no installation yet.
    pub(crate) installation: Installation,
    files: Vec<DraftFile>,
    /// Reasons why the draft cannot be used yet, which an install may remove.
    pub(crate) address_problems: Vec<String>,
    /// The files are the host's own, and are edited instead of replaced.
    pub(crate) is_kept: bool,
    traces: DonorTraces,
}

/// The means to find values of the donor's machine in a copy.
#[derive(Default)]
struct DonorTraces {
    /// Each address or name in the donor's cassandra.yaml, with the host's.
    addresses: Vec<(String, String)>,
    /// The names and addresses that only the donor has.
    words: Vec<String>,
    /// The JVM options that could not get the host's value.
    options: Vec<String>,
}

impl ConfigDraft {
    /// Drafts the files for the host's `own` installation, if it has one. `read` returns a file of
    /// the donor, and `edit` makes the last changes to cassandra.yaml.
    pub(crate) fn new(
        node: &Node<impl BootstrapHost>,
        donor: &Donor,
        own: Option<&Installation>,
        seeds: &[String],
        read: &dyn Fn(&str) -> Result<String, Failure>,
        edit: YamlEdit,
    ) -> Result<Self, Failure> {
        let (host, model) = (node.facts(), &donor.installation);
        let paths = own.unwrap_or(model).paths.clone();
        let relocate = |text: &str| match model.paths.home.as_ref().zip(paths.home.as_ref()) {
            Some((old, new)) => replace_word(text, old, new),
            None => text.to_owned(),
        };
        let source = format!("cassandra.yaml of {}", donor.facts.key);
        let mut yaml = Yaml::parse(&relocate(model.yaml.text())).map_err(in_file(&source))?;
        let [old, new] = [&donor.facts, host].map(|it| Endpoint::parse(&it.address).host);
        let mut addresses = set_addresses(&mut yaml, own.map(|own| &own.yaml), &old, &new)
            .map_err(in_file(&source))?;
        let interfaces = HostAddresses::read(node)?;
        interfaces.fit(&mut yaml, &mut addresses).map_err(in_file(&source))?;
        enable_bootstrap(&mut yaml, seeds).map_err(in_file(&source))?;
        edit(&mut yaml)?;
        interfaces.check_snitch(snitch(&yaml))?;

        let (mut files, gossips) = (Vec::new(), snitch(&yaml) == GOSSIPING_SNITCH);
        for (access, name) in donor.listing.values("file").filter_map(|it| it.rsplit_once(' ')) {
            let text = interfaces.allow_ipv6(without_start_limits(&read(&model.conf_file(name))?));
            let text = match name {
                TOPOLOGY_FILE if gossips => continue,
                RACK_FILE if gossips => with_location(&text, host),
                TOPOLOGY_FILE | RACK_FILE => Ok(text),
                _ => remove_join_properties(&replace_addresses(&relocate(&text), &addresses.pairs)),
            };
            let text = text.map_err(in_file(&format!("{name} of {}", donor.facts.key)))?;
            files.push(DraftFile { name: name.into(), access: access.into(), text });
        }
        // A host that is its own donor may have had a snitch without this file.
        if gossips && donor.facts.key == host.key && !files.iter().any(|it| it.name == RACK_FILE) {
            let text = with_location("", host).map_err(in_file(RACK_FILE))?;
            let access = donor.listing.last_value("yaml").unwrap_or_default().into();
            files.push(DraftFile { name: RACK_FILE.into(), access, text });
        }
        let describe = |key| {
            format!("{key} in {source} is a second address (set this host's in {})", paths.yaml)
        };
        let address_problems = addresses.unknown.into_iter().map(describe).collect();
        let installation = Installation { paths, yaml };
        let traces = DonorTraces { addresses: addresses.pairs, ..DonorTraces::default() };
        Ok(Self { installation, files, address_problems, is_kept: false, traces })
    }

    /// Drafts the host's own files, which are in `listing`, with an edited cassandra.yaml.
    pub(crate) fn kept(
        node: &Node<impl BootstrapHost>,
        installation: Installation,
        listing: &ScriptReport,
    ) -> Result<Self, Failure> {
        if snitch(&installation.yaml) == MULTI_REGION_SNITCH {
            HostAddresses::read(node)?.check_snitch(MULTI_REGION_SNITCH)?;
        }
        let files = read_files(node, &installation, listing, |name| !name.ends_with(".options"))?;
        let traces = DonorTraces::default();
        Ok(Self { installation, files, address_problems: Vec::new(), is_kept: true, traces })
    }

    /// Gives the copied JVM files the host's JMX name and TLS stores. The host's files, which are
    /// in `listing`, do not count if they are `of_other_machine`.
    pub(crate) fn keep_identity(
        &mut self,
        node: &Node<impl BootstrapHost>,
        donor: &Donor,
        listing: &ScriptReport,
        of_other_machine: bool,
    ) -> Result<(), Failure> {
        let mut own = String::new();
        if !of_other_machine && self.files.iter().any(|file| has_host_options(&file.text)) {
            let is_server_file =
                |name: &str| !name.contains("clients") && !name.ends_with(".properties");
            // cassandra-env.sh is listed first, and its options count last.
            for file in read_files(node, &self.installation, listing, is_server_file)?.iter().rev()
            {
                own.extend([file.text.as_str(), "\n"]);
            }
        }
        let (mut donor_names, mut own_names): (Vec<_>, Vec<_>) =
            self.traces.addresses.iter().cloned().unzip();
        for file in self.files.iter_mut().filter(|file| file.has_jvm_options()) {
            let mut identity =
                JvmIdentity { own: &own, addresses: &own_names, donor_names: &mut donor_names };
            let failed = identity.apply(&mut file.text).into_iter();
            self.traces.options.extend(failed.map(|option| format!("{option} of {}", file.name)));
        }
        donor_names.extend(donor.listing.values("name").map(str::to_owned));
        donor_names.retain(|name| !NEUTRAL.contains(&name.as_str()));
        own_names.extend(listing.values("name").map(str::to_owned));
        self.traces.words = donor_words(&donor_names, &own_names);
        Ok(())
    }

    /// Returns the places, but not the values, that still belong to the donor's machine.
    pub(crate) fn donor_values(&self) -> Result<Vec<String>, Failure> {
        let (Installation { paths, yaml }, words) = (&self.installation, &self.traces.words);
        let mut places = self.traces.options.clone();
        for (key, value) in yaml.one_line_values().map_err(in_file(&paths.yaml))? {
            let is_checked_elsewhere =
                key.ends_with("_address") || ["cluster_name", "seed_provider"].contains(&key);
            if !is_checked_elsewhere && mentions(&value, words) {
                places.push(format!("{key} of cassandra.yaml"));
            }
        }
        for file in self.files.iter().filter(|file| file.has_jvm_options()) {
            let lines = file.text.lines().map(without_comment).zip(1..);
            let found = lines.filter(|(line, _)| mentions(line, words));
            places.extend(found.map(|(_, number)| format!("line {number} of {}", file.name)));
        }
        Ok(places)
    }

    /// Reads what `--config-script` has made of the written files, as far as the checks need it.
    pub(crate) fn read_again(&mut self, node: &Node<impl BootstrapHost>) -> Result<(), Failure> {
        self.installation = Installation::read(node, self.installation.paths.clone())?;
        for file in &mut self.files {
            let suffix = format!(" of {}", file.name);
            let has_option = self.traces.options.iter().any(|place| place.ends_with(&suffix));
            if has_option || file.has_jvm_options() && mentions(&file.text, &self.traces.words) {
                let text = read_own(node, &self.installation.conf_file(&file.name))?;
                self.traces.options.retain(|place| text == file.text || !place.ends_with(&suffix));
                file.text = text;
            }
        }
        Ok(())
    }

    /// Returns whether the file at this path is replaced.
    pub(crate) fn rewrites(&self, path: &str) -> bool {
        !self.is_kept
            && self.files.iter().any(|file| self.installation.conf_file(&file.name) == path)
    }

    pub(crate) fn text_of(&self, name: &str) -> Option<&str> {
        self.files.iter().find(|file| file.name == name).map(|file| file.text.as_str())
    }

    /// Says why the snitch would not put the host into its data center and rack.
    pub(crate) fn snitch_problem(
        &self,
        node: &Node<impl BootstrapHost>,
        donor: &NodeFacts,
    ) -> Option<String> {
        let (host, snitch) = (node.facts(), snitch(&self.installation.yaml));
        let address = Endpoint::parse(&host.address).host;
        let wanted = format!("{}:{}", host.data_center, host.rack);
        let actual = match snitch {
            GOSSIPING_SNITCH if self.text_of(RACK_FILE).is_some() => return None,
            GOSSIPING_SNITCH => return Some(format!("{} has no {RACK_FILE} to copy", donor.key)),
            "SimpleSnitch" => format!("{}:{}", donor.data_center, donor.rack),
            "RackInferringSnitch" => Vec::from_iter(address.split('.').skip(1).take(2)).join(":"),
            PROPERTY_FILE_SNITCH if !address.contains(':') => {
                let get = |key| properties::get(self.text_of(TOPOLOGY_FILE)?, key).ok().flatten();
                let is_listed = get(&address).or_else(|| get("default")).as_ref() == Some(&wanted);
                return (!is_listed).then(|| {
                    format!("{snitch} needs {address}={wanted} in {TOPOLOGY_FILE} on every node")
                });
            }
            _ => {
                node.warn(&format!("cannot check that {snitch} puts this host into {wanted}"));
                return None;
            }
        };
        (actual != wanted).then(|| format!("{snitch} puts this host into {actual}, not {wanted}"))
    }

    /// Makes the configuration that of a replacement of `old`.
    pub(crate) fn add_replace_flag(&mut self, job: &str, old: &NodeFacts) -> Result<(), Failure> {
        for file in self.files.iter_mut().filter(|file| file.name == ENV_FILE) {
            file.text = with_replace_flag(&file.text, job, old).map_err(in_file(ENV_FILE))?;
        }
        Ok(())
    }

    /// Creates the directories for the account that owns the donor's. A new disk belongs to root.
    pub(crate) fn create_directories(
        &self,
        node: &Node<impl BootstrapHost>,
        donor: &Donor,
    ) -> Result<(), Failure> {
        let own = &self.installation;
        // The hosts of a new cluster are their own donors.
        if donor.facts.key == node.facts().key {
            return directories::create(node, own, None);
        }
        let data = donor.installation.data_directories()?;
        let account = probe_peer(node, &donor.facts.key, &["account", &data[0]])?;
        directories::create(node, own, account.last_value("owner"))
    }

    /// Writes the files, and creates the directories that they name.
    pub(crate) fn write(
        &self,
        node: &Node<impl BootstrapHost>,
        donor: &Donor,
    ) -> Result<(), Failure> {
        let own = &self.installation;
        if self.is_kept {
            // A member that replaces itself keeps its limits, and gets its flag from the join.
            if let Some(text) = self.text_of(ENV_FILE).filter(|_| !is_member(node.facts())) {
                edit_file(node, &own.conf_file(ENV_FILE), &|_| Ok(without_start_limits(text)))?;
            }
            self.create_directories(node, donor)?;
            return edit_yaml(node, &own.paths.yaml, &|yaml| {
                yaml.clone_from(&own.yaml);
                Ok(())
            });
        }
        for file in &self.files {
            write_file(node, &own.conf_file(&file.name), &file.text, &file.access)?;
        }
        if snitch(&own.yaml) == GOSSIPING_SNITCH {
            // This snitch falls back on the file, and the stock one has made-up racks.
            let path = own.conf_file(TOPOLOGY_FILE);
            let backup = format!("{path}.quorate-{}", node.context().job);
            storage(node, "renaming the topology file", &["rename", &path, &backup], &[])?;
        }
        self.create_directories(node, donor)?;
        // Last, because the cluster's name in this file marks a host as configured.
        let access = donor.listing.last_value("yaml").unwrap_or_default();
        write_file(node, &own.paths.yaml, own.yaml.text(), access)
    }
}

/// Reads some of the host's own files.
fn read_files(
    node: &Node<impl BootstrapHost>,
    own: &Installation,
    listing: &ScriptReport,
    is_wanted: fn(&str) -> bool,
) -> Result<Vec<DraftFile>, Failure> {
    let read = |(access, name): (&str, &str)| {
        let text = read_own(node, &own.conf_file(name))?;
        Ok(DraftFile { name: name.into(), access: access.into(), text })
    };
    let listed = listing.values("file").filter_map(|line| line.rsplit_once(' '));
    listed.filter(|(_, name)| is_wanted(name)).map(read).collect()
}

/// Sets the host's data center and rack in the text of a rack file.
fn with_location(text: &str, host: &NodeFacts) -> Result<String, Refusal> {
    properties::set(&properties::set(text, "dc", &host.data_center)?, "rack", &host.rack)
}

pub(crate) fn snitch(yaml: &Yaml) -> &str {
    let name = setting(yaml, "endpoint_snitch").unwrap_or("the snitch");
    name.trim_start_matches("org.apache.cassandra.locator.")
}

/// Writes a file with the donor's mode, but never writable by all. If not all may read it, the
/// file also gets the donor's owner, so that Cassandra can.
fn write_file(
    node: &Node<impl BootstrapHost>,
    path: &str,
    text: &str,
    access: &str,
) -> Result<(), Failure> {
    let (mode, owner) = access
        .split_once(' ')
        .and_then(|(mode, owner)| Some((u32::from_str_radix(mode, 8).ok()? & 0o775, owner)))
        .ok_or_else(|| Failure::new("file", format!("cannot read the donor's mode for {path}")))?;
    let old = node.host().stat(path)?.and_then(|facts| facts.sha256);
    let options = WriteOptions {
        mode: Some(format!("{mode:03o}")),
        ..replacing(&node.context().job, path, old)
    };
    let written = node.host().write_atomic(path, text.as_bytes(), &options)?;
    if mode & 0o004 == 0 {
        storage(node, "setting the owner", &["own", owner, &written.path], &[])?;
    }
    Ok(())
}
