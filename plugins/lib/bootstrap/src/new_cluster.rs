//! The stages `check`, `install` and `configure` of `create`. There is no member to copy from, so
//! each host is its own donor.
//!
//! Every host gets the first one as its only seed, and a closed CQL port. After a reboot it can
//! therefore neither form a second ring nor accept the default password.
use crate::{
    config_edits::{quote_address, setting},
    config_files::{ConfigDraft, GOSSIPING_SNITCH},
    dc_settings::{DcSettings, warn_of_uneven_racks},
    donor::Donor,
    first_start::{self, ConfiguredAddress, short_value},
    host_lookup::{conf_dir, find_installation, not_installed},
    installation::{
        Installation, MUST_STOP, in_file, old_data_problems, read_own, refuse_problems,
    },
    new_host::PrepareStage,
    preflight::{Preflight, installed_releases, installed_releases_on},
    prepare,
    scripts::{BootstrapHost, probe},
    temporary_settings::remove_blocks,
    token_settings,
};
use quorate_confedit::{Refusal, Yaml};
use quorate_install::{InstallTarget, Installer};
use quorate_lifecycle::{Line, Paths, Release};
use quorate_membership::{endpoint::Endpoint, machines};
use quorate_sdk::{Args, Failure, Node, NodeFacts, Outcome, Select, Stage};
use quorate_service::Service;

const AUTHENTICATOR: &str = "PasswordAuthenticator";
/// Nothing is shared but a few probes of the first hosts.
const MAX_CONCURRENCY: u32 = 8;

/// Checks `--cluster-name`, and that hosts or machines are named.
pub fn check_arguments(args: &Args) -> Result<(), Failure> {
    check_name(args, "cluster-name")?;
    if !prepare::lists_hosts(args)? && !machines::are_requested(args)? {
        return Err(Failure::usage(
            "name the hosts with --new-hosts, --new-host or --new-machines",
        ));
    }
    Ok(())
}

/// Checks that the value of a flag, if it is given, is one line of text.
pub fn check_name(args: &Args, flag: &str) -> Result<(), Failure> {
    let is_bad = |it: &str| it.is_empty() || it.trim() != it || it.contains(char::is_control);
    if args.text(flag)?.is_some_and(is_bad) {
        let why = format!("--{flag} takes one line of text, without spaces at its ends");
        return Err(Failure::usage(why).for_argument(flag));
    }
    Ok(())
}

/// Checks the arguments, and plans `check`, `install` if a method is given, and `configure`.
pub fn stages(args: &Args, hosts: &Select) -> Result<Vec<Stage>, Failure> {
    let settings = DcSettings::read(args)?;
    for key in ["authenticator", "role_manager"] {
        settings.forbid(key, "create sets up password logins, or none with --no-auth")?;
    }
    match wanted_release(args)? {
        Some(release) => settings.check_keys(&release)?,
        None if Installer::read(args)?.has_method() => {
            return Err(Failure::usage("name the version to install with --cassandra-version"));
        }
        None => {}
    }
    let describe = |stage: Stage| {
        let (summary, state) = match stage.name.as_str() {
            "check" => ("Check data, clock, network and versions", "no host has changed"),
            "install" => ("Install Cassandra", "Cassandra may be installed, but was not started"),
            _ if settings.keeps_config => (
                "Keep each host's files, and set only seeds, tokens and a closed CQL port",
                "no node was started; the hosts' old files are FILE.quorate-*",
            ),
            _ => (
                "Set the name, addresses, racks, tokens and logins",
                "no node was started; the hosts' old files are FILE.quorate-*",
            ),
        };
        let (if_stopped, max_concurrency) = (Some(state.into()), Some(MAX_CONCURRENCY));
        Stage { summary: summary.into(), if_stopped, max_concurrency, ..stage }
    };
    Ok(prepare::stages(args, hosts)?.into_iter().map(describe).collect())
}

/// Runs one of the [`stages`]. `hosts` are all hosts of the cluster, in the order of their starts.
pub fn prepare(
    node: &Node<impl BootstrapHost>,
    args: &Args,
    hosts: &[&NodeFacts],
) -> Result<Outcome, Failure> {
    let first = hosts.first().ok_or_else(|| Failure::usage("the job has no hosts"))?;
    let host = StockHost { node, args, hosts, first, installer: Installer::read(args)? };
    match node.stage()? {
        PrepareStage::Check => host.check(),
        PrepareStage::Install => host.install(),
        PrepareStage::Configure => host.configure(),
    }
}

/// Fails if a script or a configuration manager has switched the logins off.
pub fn require_authenticator(node: &Node<impl BootstrapHost>, args: &Args) -> Result<(), Failure> {
    if args.flag("no-auth")? {
        return Ok(());
    }
    refuse_problems(authenticator_problem(&find_installation(node, args)?).as_slice())
}

fn authenticator_problem(own: &Installation) -> Option<String> {
    (short_value(&own.yaml, "authenticator") != Some(AUTHENTICATOR))
        .then(|| format!("{} must have authenticator: {AUTHENTICATOR}", own.paths.yaml))
}

fn wanted_release(args: &Args) -> Result<Option<Release>, Failure> {
    let release = args.text("cassandra-version")?.map(|it| Release::parse(it).and_then(supported));
    release.transpose().map_err(|failure| {
        Failure::usage(failure.message)
            .because("--cassandra-version")
            .for_argument("cassandra-version")
    })
}

fn supported(release: Release) -> Result<Release, Failure> {
    if (Line(3, 11)..=Line(5, 0)).contains(&release.line()) {
        return Ok(release);
    }
    Err(Failure::new("refused", format!("create supports Cassandra 3.11 to 5.0, not {release}")))
}

struct StockHost<'a, H> {
    node: &'a Node<H>,
    args: &'a Args,
    hosts: &'a [&'a NodeFacts],
    first: &'a NodeFacts,
    installer: Installer<'a>,
}

impl<H: BootstrapHost> StockHost<'_, H> {
    fn check(&self) -> Result<Outcome, Failure> {
        warn_of_uneven_racks(self.node, self.hosts);
        if self.installer.has_method() {
            self.find_unused()?;
            return Ok(Outcome::done("found no problem; more checks follow the install"));
        }
        self.check_installed()?;
        Ok(Outcome::done("found no problem"))
    }

    fn install(&self) -> Result<Outcome, Failure> {
        let (release, paths) = (self.release()?, self.find_unused()?);
        let installed = paths.as_ref().map(|it| installed_releases(self.node, it)).transpose()?;
        // A failed attempt may have installed only a part.
        let is_needed = self.node.context().attempt > 1 || installed != Some(vec![release.clone()]);
        if is_needed {
            let conf_dir = paths.as_ref().map(|it| &*it.conf_dir).or(self.args.text("conf-dir")?);
            let target = InstallTarget::for_new_host(&release, conf_dir.unwrap_or_default());
            self.installer.fetch(self.node, &target)?;
            self.installer.install(self.node, &target)?;
        }
        self.check_installed()?;
        Ok(Outcome::done(match is_needed {
            true => format!("installed {release}"),
            false => format!("{release} was already installed"),
        }))
    }

    fn configure(&self) -> Result<Outcome, Failure> {
        let (node, (own, draft)) = (self.node, self.draft()?);
        let mut preflight = Preflight::new(node, self.args, &own, &draft.installation)?;
        preflight.check_unused(true)?;
        self.check_draft(&draft, &mut preflight)?;
        refuse_problems(&preflight.problems)?;
        node.progress("writing the configuration");
        draft.write(node, &own)?;
        if self.installer.config_script.is_some() {
            let (release, paths) = (Release::of(&own.facts)?, draft.installation.paths);
            let target = InstallTarget::for_new_host(&release, &paths.conf_dir);
            self.installer.run_config_script(node, &target)?;
            let edited = Installation::read(node, paths)?;
            let mut preflight = Preflight::new(node, self.args, &own, &edited)?;
            preflight.check_provided(&Service::read(self.args)?)?;
            preflight.problems.extend(self.token_problem(&edited)?);
            preflight.problems.extend(edited.open_port_problem(false));
            refuse_problems(&preflight.problems)?;
            require_authenticator(node, self.args)?;
        }
        let host = node.facts();
        Ok(Outcome::done(format!("configured for {}, rack {}", host.data_center, host.rack)))
    }

    /// Finds the installation, if there is one. Fails if it runs or has data.
    fn find_unused(&self) -> Result<Option<Paths>, Failure> {
        let own = match find_installation(self.node, self.args) {
            Err(failure) if failure.code == "exit" => return Ok(None),
            found => found?,
        };
        let mut problems = old_data_problems(self.node, &own.directories()?)?;
        problems.extend(own.running_problem(self.node, MUST_STOP)?);
        refuse_problems(&problems).map(|()| Some(own.paths))
    }

    fn check_installed(&self) -> Result<(), Failure> {
        let (own, draft) = self.draft()?;
        let mut preflight = Preflight::new(self.node, self.args, &own, &draft.installation)?;
        preflight.check_unused(true)?;
        // With other directories in `--set`, a stopped node of another cluster would look unused.
        let planned = draft.installation.directories()?;
        let mut former = find_installation(self.node, self.args)?.directories()?;
        former.retain(|directory| !planned.contains(directory));
        if !former.is_empty() {
            preflight.problems.extend(old_data_problems(self.node, &former)?);
        }
        if self.first.key != own.facts.key {
            preflight.check_clock(self.first)?;
        }
        // Connections are checked both ways, so the hosts before this one are enough.
        let earlier = self.hosts.iter().copied().take_while(|it| it.key != own.facts.key);
        preflight.check_network(&draft, &Vec::from_iter(earlier))?;
        preflight.check_versions()?;
        self.check_draft(&draft, &mut preflight)?;
        if !draft.is_kept {
            preflight.check_own_snitch(&draft);
        }
        if self.installer.config_script.is_none() {
            preflight.check_provided(&Service::read(self.args)?)?;
        }
        refuse_problems(&preflight.problems)
    }

    /// Checks the settings with which the node will start.
    fn check_draft(
        &self,
        draft: &ConfigDraft,
        preflight: &mut Preflight<H>,
    ) -> Result<(), Failure> {
        let (found, planned) = (preflight.donor, &draft.installation);
        let bootstraps = !DcSettings::read(self.args)?.is_for_restore;
        if self.installer.config_script.is_none() {
            preflight.check_properties(draft, true, bootstraps)?;
            preflight.problems.extend(self.token_problem(planned)?);
        }
        if !draft.is_kept {
            return Ok(());
        }
        let address = ConfiguredAddress::of(&planned.yaml, &found.facts, &found.listing);
        preflight.check_kept(draft, &found.installation.yaml, address)?;
        let (path, problems) = (&planned.paths.yaml, &mut preflight.problems);
        match (self.args.flag("no-auth")?, authenticator_problem(planned)) {
            (false, problem) => problems.extend(problem),
            (true, None) => problems.push(format!("{path} has {AUTHENTICATOR}: drop --no-auth")),
            (true, Some(_)) => {}
        }
        if bootstraps {
            problems.extend(first_start::bootstrap_problem(planned));
            if self.first.key == found.facts.key && setting(&planned.yaml, "rpc_address").is_none()
            {
                problems.push(format!("{path} must have an rpc_address"));
            }
        }
        Ok(())
    }

    /// Returns the cluster's release: `--cassandra-version`, or else the first host's.
    fn release(&self) -> Result<Release, Failure> {
        if let Some(release) = wanted_release(self.args)? {
            return Ok(release);
        }
        let key = &self.first.key;
        let paths = Paths::find_stopped_on_peer(self.node, key, self.args.text("conf-dir")?)?;
        supported(installed_releases_on(self.node, key, &paths)?.pop().ok_or_else(|| {
            let why = format!("cannot find Cassandra's version on {key}; use --cassandra-version");
            Failure::new("not-ready", why)
        })?)
    }

    fn draft(&self) -> Result<(Donor, ConfigDraft), Failure> {
        let (node, host) = (self.node, self.node.facts());
        let installation = find_installation(node, self.args).map_err(|it| match &*it.code {
            "exit" => Failure::new("not-ready", not_installed(&it)),
            _ => it,
        })?;
        let (Installation { paths, yaml: found }, release) =
            (installation.clone(), self.release()?);
        let [address, seed] = [host, self.first].map(|it| Endpoint::parse(&it.address).host);
        let listing = probe(node, &["configuration", &paths.conf_dir, &paths.yaml])?;
        let is_foreign =
            ConfiguredAddress::of(&found, host, &listing) == ConfiguredAddress::Foreign;
        let facts = NodeFacts { version: Some(release.to_string()), ..host.clone() };
        let mut own = Donor { facts, installation, listing };
        let (settings, refused) = (DcSettings::read(self.args)?, in_file(&paths.yaml));
        if settings.keeps_config {
            let mut planned = own.installation.clone();
            remove_blocks(&mut planned.yaml).map_err(&refused)?;
            planned.yaml.set_seeds(&[seed]).map_err(&refused)?;
            settings.apply(node, self.hosts, &release, &mut planned.yaml)?;
            return ConfigDraft::kept(node, planned, &own.listing).map(|draft| (own, draft));
        }
        let has_logins = !self.args.flag("no-auth")?;
        edit_stock_yaml(&mut own.installation.yaml, &node.context().cluster, &address, has_logins)
            .map_err(&refused)?;
        let read = |path: &str| read_own(node, path);
        let edit = |yaml: &mut Yaml| {
            if !is_foreign {
                token_settings::keep_chosen(yaml, &found).map_err(&refused)?;
            }
            settings.apply(node, self.hosts, &release, yaml)
        };
        ConfigDraft::new(node, &own, None, &[seed], &read, &edit).map(|draft| (own, draft))
    }

    fn token_problem(&self, planned: &Installation) -> Result<Option<String>, Failure> {
        let directory = conf_dir(self.args)?;
        let shared =
            || token_settings::shared_problem(self.node, self.hosts, directory.as_deref(), planned);
        Ok(token_settings::list_problem(planned).or_else(shared))
    }
}

fn edit_stock_yaml(
    yaml: &mut Yaml,
    cluster: &str,
    address: &str,
    has_logins: bool,
) -> Result<(), Refusal> {
    // An image may have the addresses of the machine from which it was made.
    for key in ["listen_interface", "rpc_interface", "broadcast_address", "broadcast_rpc_address"] {
        yaml.unset(key)?;
    }
    // The host may have been a node of a deleted cluster.
    remove_blocks(yaml)?;
    yaml.set("cluster_name", &format!("'{}'", cluster.replace('\'', "''")))?;
    yaml.set("listen_address", &quote_address(address))?;
    yaml.set("rpc_address", &quote_address(address))?;
    yaml.set("endpoint_snitch", GOSSIPING_SNITCH)?;
    let classes = match has_logins {
        true => [AUTHENTICATOR, "CassandraAuthorizer"],
        false => ["AllowAllAuthenticator", "AllowAllAuthorizer"],
    };
    for (key, class) in ["authenticator", "authorizer"].into_iter().zip(classes) {
        let nested = format!("{key}.class_name");
        yaml.set(if yaml.has(&nested) { &nested } else { key }, class)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stock_yaml_keeps_its_form() {
        let stock = "authenticator:\n  class_name : AllowAllAuthenticator\n\
                     authorizer: AllowAllAuthorizer\nbroadcast_address: 192.0.2.9\n";
        let mut yaml = Yaml::parse(stock).unwrap();
        edit_stock_yaml(&mut yaml, "Bob's: #1", "2001:db8::1", true).unwrap();
        for (key, value) in [
            ("authenticator.class_name", Some(AUTHENTICATOR)),
            ("authorizer", Some("CassandraAuthorizer")),
            ("cluster_name", Some("Bob's: #1")),
            ("listen_address", Some("2001:db8::1")),
            ("broadcast_address", None),
        ] {
            assert_eq!(setting(&yaml, key), value);
        }
    }
}
