//! Checks a host, installs Cassandra, and gives it the configuration of a donor.
use crate::{
    config_edits::setting,
    config_files::{ConfigDraft, YamlEdit},
    donor::{Donor, read_text},
    installation::{Installation, edit_yaml, in_file, refuse_problems},
    preflight::{GossipFacts, Preflight, installed_releases},
    prepare::{find_installation, not_installed},
    restored,
    scripts::{BootstrapHost, probe_peer},
};
use quorate_install::{InstallTarget, Installer};
use quorate_lifecycle::Release;
use quorate_membership::{dead::check_removable, nodes, seeds, start_block};
use quorate_sdk::{Args, Failure, NODETOOL_CALL, Node, NodeFacts, Outcome, PeerFiles};
use quorate_service::Service;

pub(crate) struct NewHost<'a, H> {
    node: &'a Node<H>,
    args: &'a Args,
    nodes: &'a [NodeFacts],
    dead: Option<&'a NodeFacts>,
    donor: Donor,
    installer: Installer<'a>,
    /// The settings of a new data center, if the host belongs to one.
    pub(crate) dc_edit: Option<YamlEdit<'a>>,
}

/// The state of a host, and the configuration that it will have.
struct HostSurvey {
    draft: ConfigDraft,
    /// The reason why no installation was found, if none was.
    missing: Option<Failure>,
    /// The host is the dead node's machine, and still has that node's configuration.
    keeps_files: bool,
}

impl<'a, H: BootstrapHost + PeerFiles> NewHost<'a, H> {
    pub(crate) fn new(
        node: &'a Node<H>,
        args: &'a Args,
        nodes: &'a [NodeFacts],
        dead: Option<&'a NodeFacts>,
        donor: Donor,
    ) -> Result<Self, Failure> {
        let installer = Installer::read(args)?;
        Ok(Self { node, args, nodes, dead, donor, installer, dc_edit: None })
    }

    pub(crate) fn run_stage(&self) -> Result<Outcome, Failure> {
        match self.node.context().stage.as_str() {
            "check" => self.check(self.dead),
            "install" => self.install(),
            _ => self.configure(),
        }
    }

    fn is_in_place(&self) -> bool {
        self.dead.is_some_and(|dead| dead.key == self.node.facts().key)
    }

    fn read_gossip(&self) -> Result<GossipFacts, Failure> {
        let donor = &self.donor.facts;
        if self.dc_edit.is_none() {
            return GossipFacts::read(self.node, self.nodes, donor, self.dead);
        }
        // The new data center shares as much data as the donor's, but no node holds a row twice.
        let size = |of: &NodeFacts| {
            self.nodes.iter().filter(|it| it.data_center == of.data_center).count() as u64
        };
        let (old, new) = (size(donor), size(self.node.facts()));
        let mut gossip = GossipFacts::read(self.node, self.nodes, donor, Some(donor))?;
        gossip.expected_load = gossip.expected_load.map(|load| load * old / new.max(old.min(3)));
        Ok(gossip)
    }

    fn survey(&self) -> Result<HostSurvey, Failure> {
        let (own, missing) = match find_installation(self.node, self.args) {
            Err(failure) if failure.code == "exit" => (None, Some(failure)),
            found => (Some(found?), None),
        };
        let model = &self.donor.installation.yaml;
        let seeds = seeds::for_new_node(self.node, model, self.nodes, self.dead.as_slice())?;
        let read = |path: &str| read_text(self.node, &self.donor.facts, path);
        let edit = self.dc_edit.unwrap_or(&|_| Ok(()));
        let mut draft =
            ConfigDraft::new(self.node.facts(), &self.donor, own.as_ref(), &seeds, &read, edit)?;
        // A cluster may have the stock name, but no member has the stock address.
        let kept = own.filter(|own| {
            self.is_in_place()
                && setting(&own.yaml, "cluster_name") == setting(model, "cluster_name")
                && setting(&own.yaml, "listen_address") != Some("localhost")
        });
        let keeps_files = kept.is_some();
        if let Some(own) = kept {
            draft.installation = own;
            draft.address_problems.clear();
        }
        Ok(HostSurvey { draft, missing, keeps_files })
    }

    /// Starts a preflight with the checks that precede every change of the host.
    fn preflight<'p>(&'p self, survey: &'p HostSurvey) -> Result<Preflight<'p, H>, Failure> {
        let mut preflight =
            Preflight::new(self.node, self.args, &self.donor, &survey.draft.installation)?;
        preflight.has_own_options = survey.keeps_files;
        preflight.check_unused(survey.missing.is_none())?;
        Ok(preflight)
    }

    /// Adds the checks that need the final installation.
    fn check_installed(
        &self,
        survey: &HostSurvey,
        gossip: &GossipFacts,
        preflight: &mut Preflight<H>,
    ) -> Result<(), Failure> {
        if let Some(why) = &survey.missing {
            preflight.problems.push(not_installed(why));
            return Ok(());
        }
        preflight.problems.extend_from_slice(&survey.draft.address_problems);
        preflight.check_versions()?;
        preflight.check_disk(gossip)?;
        if self.installer.config_script.is_none() {
            preflight.check_provided(&Service::read(self.args)?)?;
        }
        Ok(())
    }

    /// Checks the host, and that the node `stopped` cannot come back.
    pub(crate) fn check(&self, stopped: Option<&NodeFacts>) -> Result<Outcome, Failure> {
        let survey = self.survey()?;
        let mut preflight = self.preflight(&survey)?;
        preflight.check_clock(&self.donor.facts)?;
        preflight.check_network(&survey.draft, &nodes::observers(self.nodes, self.node.facts()))?;
        preflight.problems.extend(survey.draft.snitch_problem(self.node, &self.donor.facts));
        let gossip = self.read_gossip()?;
        if !self.is_in_place() {
            preflight.check_gossip(&gossip);
            let alive = stopped.and_then(|dead| {
                check_removable(self.node, self.args, dead, &Default::default()).err()
            });
            preflight.problems.extend(alive.map(|failure| failure.message));
        }
        if !self.installer.has_method() {
            self.check_installed(&survey, &gossip, &mut preflight)?;
        }
        refuse_problems(&preflight.problems)?;
        Ok(Outcome::done("found no problem"))
    }

    pub(crate) fn install(&self) -> Result<Outcome, Failure> {
        let (release, mut survey) = (Release::of(&self.donor.facts)?, self.survey()?);
        let paths = survey.missing.is_none().then_some(&survey.draft.installation.paths);
        let installed = paths.map(|paths| installed_releases(self.node, paths)).transpose()?;
        // A failed attempt may have installed only a part.
        let is_needed = self.node.context().attempt > 1 || installed != Some(vec![release.clone()]);
        if is_needed {
            refuse_problems(&self.preflight(&survey)?.problems)?;
            let conf_dir = paths.map(|it| it.conf_dir.as_str()).or(self.args.text("conf-dir")?);
            let target = InstallTarget::for_new_host(&release, conf_dir.unwrap_or_default());
            self.installer.fetch(self.node, &target)?;
            self.installer.install(self.node, &target)?;
            survey = self.survey()?;
        }
        let mut preflight = self.preflight(&survey)?;
        let gossip = self.read_gossip()?;
        self.check_installed(&survey, &gossip, &mut preflight)?;
        refuse_problems(&preflight.problems)?;
        Ok(Outcome::done(match is_needed {
            true => format!("installed {release}"),
            false => format!("{release} was already installed"),
        }))
    }

    pub(crate) fn configure(&self) -> Result<Outcome, Failure> {
        let mut survey = self.survey()?;
        survey.missing.take().map_or(Ok(()), Err)?;
        refuse_problems(&self.preflight(&survey)?.problems)?;
        refuse_problems(&survey.draft.address_problems)?;
        let tokens = self.choose_token_count(&mut survey.draft.installation)?;
        // The join may have to wait, and a reboot meanwhile must not add a node to the ring.
        let replaced = self.dead.filter(|_| !self.is_in_place());
        if let Some(dead) = replaced {
            survey.draft.add_replace_flag(&self.node.context().job, dead)?;
        }
        let summary = if survey.keeps_files {
            survey.draft.create_directories(self.node, &self.donor)?;
            edit_yaml(self.node, &survey.draft.installation.paths.yaml, &|yaml| {
                // An abandoned job may have blocked the node. It has no old data now.
                yaml.unset(start_block::KEY)?;
                yaml.unset(restored::BLOCK_KEY)?;
                yaml.set("num_tokens", &tokens)
            })?;
            "kept the node's own configuration".into()
        } else {
            self.node.progress("writing the configuration");
            survey.draft.write(self.node, &self.donor)?;
            format!(
                "copied the configuration of {}, with num_tokens {tokens}",
                self.donor.facts.key
            )
        };
        if self.installer.config_script.is_some() {
            let (release, paths) =
                (Release::of(&self.donor.facts)?, survey.draft.installation.paths);
            let target = InstallTarget::for_new_host(&release, &paths.conf_dir);
            self.installer.run_config_script(self.node, &target)?;
            let edited = Installation::read(self.node, paths)?;
            // The script may have brought its own cassandra-env.sh.
            replaced.map_or(Ok(()), |dead| edited.set_replace_flag(self.node, dead))?;
            let mut preflight = Preflight::new(self.node, self.args, &self.donor, &edited)?;
            preflight.has_own_options = true;
            preflight.check_provided(&Service::read(self.args)?)?;
            preflight.problems.extend(self.dc_edit.and_then(|_| edited.open_port_problem(false)));
            refuse_problems(&preflight.problems)?;
        }
        Ok(Outcome::done(summary))
    }

    /// Keeps the donor's `num_tokens`, unless the dead node has another count: its replacement
    /// would join, and then refuse every restart.
    fn choose_token_count(&self, planned: &mut Installation) -> Result<String, Failure> {
        let copied = setting(&planned.yaml, "num_tokens").unwrap_or("1").to_owned();
        let Some(id) = self.dead.and_then(|dead| dead.host_id.as_deref()) else {
            if copied == "1" && self.dc_edit.is_none() && self.installer.config_script.is_none() {
                self.node
                    .warn("Cassandra picks this node's only token; --config-script can set one");
            }
            return Ok(copied);
        };
        let report = probe_peer(self.node, &self.donor.facts.key, &["tokens", id, NODETOOL_CALL])?;
        let unlisted =
            || Failure::new("nodetool", format!("nodetool status shows no tokens of {id}"));
        let count = report.number("count").ok_or_else(unlisted)?.to_string();
        planned.yaml.set("num_tokens", &count).map_err(in_file(&planned.paths.yaml))?;
        Ok(count)
    }
}
