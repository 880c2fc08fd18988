//! Drafts a new node's configuration files from the donor's, and writes them.
use crate::{
    config_edits::{
        enable_bootstrap, remove_join_properties, replace_addresses, replace_word, set_addresses,
        setting,
    },
    donor::Donor,
    installation::{ENV_FILE, Installation, in_file, replacing, with_replace_flag},
    scripts::{BootstrapHost, probe_peer, storage},
};
use quorate_confedit::{Refusal, Yaml, properties};
use quorate_lifecycle::without_start_limits;
use quorate_membership::endpoint::Endpoint;
use quorate_sdk::{Failure, Node, NodeFacts, WriteOptions};

pub(crate) const RACK_FILE: &str = "cassandra-rackdc.properties";
const TOPOLOGY_FILE: &str = "cassandra-topology.properties";
pub(crate) const GOSSIPING_SNITCH: &str = "GossipingPropertyFileSnitch";

pub(crate) type YamlEdit<'a> = &'a dyn Fn(&mut Yaml) -> Result<(), Failure>;

struct DraftFile {
    name: String,
    /// `MODE USER:GROUP` of the donor's file.
    access: String,
    text: String,
}

/// The configuration that a host will have.
pub(crate) struct ConfigDraft {
    /// The new cassandra.yaml, with the donor's paths if the host has no installation yet.
    pub(crate) installation: Installation,
    files: Vec<DraftFile>,
    /// Reasons why the draft cannot be used yet, which an install may remove.
    pub(crate) address_problems: Vec<String>,
}

impl ConfigDraft {
    /// Drafts the files for the host's `own` installation, if it has one. `read` returns a file of
    /// the donor, and `edit` makes the last changes to cassandra.yaml.
    pub(crate) fn new(
        host: &NodeFacts,
        donor: &Donor,
        own: Option<&Installation>,
        seeds: &[String],
        read: &dyn Fn(&str) -> Result<String, Failure>,
        edit: YamlEdit,
    ) -> Result<Self, Failure> {
        let model = &donor.installation;
        let paths = own.unwrap_or(model).paths.clone();
        let relocate = |text: &str| match model.paths.home.as_ref().zip(paths.home.as_ref()) {
            Some((old, new)) => replace_word(text, old, new),
            None => text.to_owned(),
        };
        let source = format!("cassandra.yaml of {}", donor.facts.key);
        let mut yaml = Yaml::parse(&relocate(model.yaml.text())).map_err(in_file(&source))?;
        let [old, new] = [&donor.facts, host].map(|it| Endpoint::parse(&it.address).host);
        let addresses = set_addresses(&mut yaml, own.map(|own| &own.yaml), &old, &new)
            .map_err(in_file(&source))?;
        enable_bootstrap(&mut yaml, seeds).map_err(in_file(&source))?;
        edit(&mut yaml)?;

        let (mut files, gossips) = (Vec::new(), snitch(&yaml) == GOSSIPING_SNITCH);
        for (access, name) in donor.listing.values("file").filter_map(|it| it.rsplit_once(' ')) {
            let text = without_start_limits(&read(&model.conf_file(name))?);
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
        Ok(Self { installation: Installation { paths, yaml }, files, address_problems })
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
            "PropertyFileSnitch" if !address.contains(':') => {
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
        let data = donor.installation.data_directories()?;
        let account = probe_peer(node, &donor.facts.key, &["account", &data[0]])?;
        if let Some(owner) = account.last_value("owner") {
            storage(node, "creating the directories", &["create", owner], &own.directories()?)?;
        }
        Ok(())
    }

    /// Writes the files, and creates the directories that they name.
    pub(crate) fn write(
        &self,
        node: &Node<impl BootstrapHost>,
        donor: &Donor,
    ) -> Result<(), Failure> {
        let own = &self.installation;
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
