//! The stages `check`, `install` and `configure` of `grow` and `replace`, and their arguments.
use crate::{
    config_edits::setting,
    config_files::ConfigDraft,
    donor::Donor,
    installation::{Installation, edit_yaml, in_file, refuse_problems},
    preflight::{GossipFacts, OPTIONAL_CHECKS, Preflight, installed_releases},
    scripts::{BootstrapHost, probe_peer},
};
use quorate_install::{InstallTarget, Installer};
use quorate_lifecycle::{Paths, Release};
use quorate_membership::{dead::check_removable, seeds};
use quorate_sdk::{
    Args, Argument, ArgumentKind, Failure, NODETOOL_CALL, Node, NodeFacts, Outcome, PeerFiles,
    Select, Stage, argument,
};
use quorate_service::Service;

/// Returns the arguments that name new hosts, and say how to prepare them.
pub fn arguments() -> Vec<Argument> {
    use ArgumentKind::{File, Text};
    let file = "File with a line per host: ADDRESS [dc=NAME] [rack=NAME] [ssh=DESTINATION]";
    let line = argument("new-host", Text, "One such line, instead of a file");
    let mut all = vec![
        Argument { new_hosts: true, ..argument("new-hosts", File, file) },
        Argument { new_hosts: true, repeated: true, ..line },
    ];
    all.extend(Installer::arguments().map(|it| match it.name.as_str() {
        "install-script" => Argument { help: "Script that installs $VERSION".into(), ..it },
        "fetch-script" => Argument { help: "Script that runs before the install".into(), ..it },
        _ => it,
    }));
    let ignore = "Only warn if this check fails: clock, disk, java, network or version";
    let ignore = Argument { repeated: true, ..argument("ignore-check", Text, ignore) };
    all.extend([ignore, Service::argument(), Paths::argument()]);
    all
}

/// Returns whether `--new-hosts` or `--new-host` has a line with a host.
pub fn lists_hosts(args: &Args) -> Result<bool, Failure> {
    let mut texts = args.texts("new-host")?;
    texts.extend(args.text("new-hosts")?.map(str::to_owned));
    let mut lines = texts.iter().flat_map(|text| text.lines()).map(str::trim);
    Ok(lines.any(|line| !line.is_empty() && !line.starts_with('#')))
}

/// Checks the arguments, and plans `check`, `install` if a method is given, and `configure`.
pub fn stages(args: &Args, hosts: &Select) -> Result<Vec<Stage>, Failure> {
    Service::read(args)?;
    Paths::check(args)?;
    if args.texts("ignore-check")?.iter().any(|name| !OPTIONAL_CHECKS.contains(&name.as_str())) {
        let names = OPTIONAL_CHECKS.join(", ");
        return Err(Failure::usage(format!("--ignore-check takes one of {names}")));
    }
    let installer = Installer::read(args)?;
    if installer.fetches() {
        installer.require()?;
    }
    let stage = |name, summary, if_stopped: &str| Stage {
        select: hosts.clone(),
        if_stopped: Some(if_stopped.into()),
        // Hosts share a donor, on which each of them runs nodetool.
        max_concurrency: Some(4),
        ..Stage::at_once(name, summary)
    };
    let check =
        stage("check", "Check data, clock, network, versions and disk", "nothing has changed");
    let install = stage(
        "install",
        "Install the cluster's version of Cassandra",
        "Cassandra may be installed, but was not started; the ring is unchanged",
    );
    let configure = stage(
        "configure",
        "Copy the configuration of a healthy node",
        "the ring is unchanged, but a configured host joins if its Cassandra starts; to undo, \
         restore its backups FILE.quorate-*",
    );
    Ok([check]
        .into_iter()
        .chain(installer.has_method().then_some(install))
        .chain([configure])
        .collect())
}

/// Finds the installation of a host whose Cassandra may never have run.
pub fn find_installation(
    node: &Node<impl BootstrapHost>,
    args: &Args,
) -> Result<Installation, Failure> {
    let unpacked = Installer::read(args)?.tarball_link().map(|link| format!("{link}/conf"));
    let conf_dir = args.text("conf-dir")?.or(unpacked.as_deref());
    Installation::read(node, Paths::find_stopped(node, conf_dir)?)
}

/// Runs one of the [`stages`]. `dead` is the node that the host replaces, which may be itself.
pub fn run<H: BootstrapHost + PeerFiles>(
    node: &Node<H>,
    args: &Args,
    nodes: &[NodeFacts],
    dead: Option<&NodeFacts>,
) -> Result<Outcome, Failure> {
    let (donor, installer) = (Donor::read(node, args, nodes)?, Installer::read(args)?);
    let host = NewHost { node, args, nodes, dead, donor, installer };
    match node.context().stage.as_str() {
        "check" => host.check(),
        "install" => host.install(),
        _ => host.configure(),
    }
}

struct NewHost<'a, H> {
    node: &'a Node<H>,
    args: &'a Args,
    nodes: &'a [NodeFacts],
    dead: Option<&'a NodeFacts>,
    donor: Donor,
    installer: Installer<'a>,
}

/// The state of a host, and the configuration that it will have.
struct HostSurvey {
    draft: ConfigDraft,
    /// The reason why no installation was found, if none was.
    missing: Option<Failure>,
    /// The host is the dead node's machine, and still has that node's configuration.
    keeps_files: bool,
}

impl<H: BootstrapHost + PeerFiles> NewHost<'_, H> {
    fn is_in_place(&self) -> bool {
        self.dead.is_some_and(|dead| dead.key == self.node.facts().key)
    }

    fn survey(&self) -> Result<HostSurvey, Failure> {
        let (own, missing) = match find_installation(self.node, self.args) {
            Err(failure) if failure.code == "exit" => (None, Some(failure)),
            found => (Some(found?), None),
        };
        let model = &self.donor.installation.yaml;
        let seeds = seeds::for_new_node(self.node, model, self.nodes, self.dead.as_slice())?;
        let mut draft = ConfigDraft::new(self.node, &self.donor, own.as_ref(), &seeds)?;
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
        let mut preflight = self.empty_preflight(&survey.draft.installation)?;
        preflight.check_unused(survey.missing.is_none())?;
        Ok(preflight)
    }

    fn empty_preflight<'p>(
        &'p self,
        planned: &'p Installation,
    ) -> Result<Preflight<'p, H>, Failure> {
        let (node, nodes, ignored) = (self.node, self.nodes, self.args.texts("ignore-check")?);
        Ok(Preflight { node, nodes, donor: &self.donor, planned, ignored, problems: Vec::new() })
    }

    /// Adds the checks that need the final installation.
    fn check_installed(
        &self,
        survey: &HostSurvey,
        gossip: &GossipFacts,
        preflight: &mut Preflight<H>,
    ) -> Result<(), Failure> {
        if let Some(why) = &survey.missing {
            let hint = "see --install, --install-script and --tarball";
            preflight.problems.push(format!("Cassandra is not installed, {hint} ({why})"));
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

    fn check(&self) -> Result<Outcome, Failure> {
        let survey = self.survey()?;
        let mut preflight = self.preflight(&survey)?;
        preflight.check_clock()?;
        preflight.check_network(&survey.draft)?;
        preflight.problems.extend(survey.draft.snitch_problem(self.node, &self.donor.facts));
        let gossip = GossipFacts::read(self.node, self.nodes, &self.donor.facts, self.dead)?;
        if !self.is_in_place() {
            preflight.check_gossip(&gossip);
            let alive = self.dead.and_then(|dead| {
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

    fn install(&self) -> Result<Outcome, Failure> {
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
        let gossip = GossipFacts::read(self.node, self.nodes, &self.donor.facts, self.dead)?;
        self.check_installed(&survey, &gossip, &mut preflight)?;
        refuse_problems(&preflight.problems)?;
        Ok(Outcome::done(match is_needed {
            true => format!("installed {release}"),
            false => format!("{release} was already installed"),
        }))
    }

    fn configure(&self) -> Result<Outcome, Failure> {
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
            let mut preflight = self.empty_preflight(&edited)?;
            preflight.check_provided(&Service::read(self.args)?)?;
            refuse_problems(&preflight.problems)?;
        }
        Ok(Outcome::done(summary))
    }

    /// Keeps the donor's `num_tokens`, unless the dead node has another count: its replacement
    /// would join, and then refuse every restart.
    fn choose_token_count(&self, planned: &mut Installation) -> Result<String, Failure> {
        let copied = setting(&planned.yaml, "num_tokens").unwrap_or("1").to_owned();
        let Some(id) = self.dead.and_then(|dead| dead.host_id.as_deref()) else {
            if copied == "1" && self.installer.config_script.is_none() {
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
