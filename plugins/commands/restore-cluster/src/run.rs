//! Each stage's run.
use crate::{pairing::part_of, stages::tag};
use quorate_backup_store::{Backup, BackupState, NodeFiles, Part, Store, StoreOptions};
use quorate_bootstrap::{BootstrapHost, join_order, new_cluster, prepare, restored};
use quorate_lifecycle::Release;
use quorate_membership::{machines, seeds};
use quorate_node_data::{BackupManifest, Identity};
use quorate_sdk::{
    Args, Condition, Cql, CqlLogin, CqlOptions, DEFAULT_PASSWORD, Failure, Healthy, Machines, Node,
    NodeFacts, Outcome,
};

const HEALTH_TIMEOUT_MS: u64 = 600_000;

/// Runs one host's part of a stage.
///
/// # Errors
/// The step that failed.
pub fn run<H: BootstrapHost + Cql + Machines>(
    node: &Node<H>,
    args: &Args,
) -> Result<Outcome, Failure> {
    let context = node.context();
    if context.stage == machines::CREATE {
        return machines::create(node);
    }
    let nodes = node.host().topology()?.nodes;
    let hosts = join_order(&nodes, &context.new_hosts);
    match context.stage.as_str() {
        "check" | "install" | "configure" => {
            // These steps also read flags that only `create` declares.
            new_cluster::prepare(node, &Args::new(context.arguments.clone()), &hosts)
        }
        "seeds" => seeds::update(node, args, &nodes, &seeds::Rule::Spread { per_dc: None }),
        "open" if context.left_out > 0 => Err(Failure::new(
            "refused",
            "a host was skipped, so other nodes own its tokens without its rows: start over",
        )),
        "open" => restored::open(node, args).map(|()| Outcome::done("serves clients")),
        _ => {
            let source = args.text("from-cluster")?.unwrap_or(&context.cluster);
            let store = StoreOptions::require(args)?.open(node, source);
            let backup = store.find(tag(args)?)?;
            let part = choose_part(&store, &backup, &hosts)?;
            HostRestore { node, args, store: &store, backup: &backup, part: &part }.run()
        }
    }
}

fn choose_part<H: BootstrapHost>(
    store: &Store<'_, H>,
    backup: &Backup,
    hosts: &[&NodeFacts],
) -> Result<Part, Failure> {
    if backup.state() != BackupState::Complete {
        let (tag, state) = (&backup.start.tag, backup.state().word());
        let why = format!(
            "the backup {tag} is {state}: create a cluster, and use `quorate restore --stream`"
        );
        return Err(Failure::new("refused", why));
    }
    part_of(&store.node().facts().key, hosts, &store.parts(backup)?).cloned()
}

struct HostRestore<'a, H> {
    node: &'a Node<H>,
    args: &'a Args,
    store: &'a Store<'a, H>,
    backup: &'a Backup,
    part: &'a Part,
}

impl<H: BootstrapHost + Cql> HostRestore<'_, H> {
    fn run(&self) -> Result<Outcome, Failure> {
        let (node, tag) = (self.node, &self.backup.start.tag);
        let manifest = self.store.manifest(tag, self.part)?;
        let stage = node.context().stage.as_str();
        if stage == "match" {
            return self.check(&manifest);
        }
        let own = prepare::find_installation(node, self.args)?;
        let files = NodeFiles::new(self.store, tag, self.part, own.data_directories()?);
        let tokens = &manifest.origin.identity.tokens;
        match stage {
            "download" => {
                self.backup.check_whole_node(self.part, &restored::check_stopped(node, &own)?)?;
                restored::block_start(node, &own)?;
                let mode = manifest.storage_mode.as_deref();
                let own = restored::configure(node, own, tokens, mode)?;
                restored::check_settings(node, &own, manifest.partitioner.as_deref(), mode)?;
                files.download(false)?;
                Ok(Outcome::done(format!("has the files of {}", self.part.address)))
            }
            "first" | "join" => {
                new_cluster::require_authenticator(node, self.args)?;
                restored::check_closed(&own, tokens)?;
                files.place(|| restored::check_empty(node, &own))?;
                let alone = Condition::Mode { is: "NORMAL".into() };
                let goal = if stage == "first" { alone } else { Condition::Healthy {} };
                restored::start(node, self.args, &own, &goal)?;
                Ok(Outcome::done("started, closed to clients"))
            }
            _ => {
                self.verify(tokens)?;
                files.clean_up()?;
                Ok(Outcome::done(format!("restored from {tag}, in place of {}", self.part.address)))
            }
        }
    }

    /// Makes the checks that need no installation.
    fn check(&self, manifest: &BackupManifest) -> Result<Outcome, Failure> {
        let wanted = self.args.text("cassandra-version")?.unwrap_or(&self.part.release);
        self.backup.check_whole_node(self.part, &Release::parse(wanted)?)?;
        let class = manifest.authenticator.as_deref().unwrap_or_default();
        let why = match class {
            _ if self.args.flag("no-auth")? => None,
            "PasswordAuthenticator" => None,
            // With logins switched on, the default password would give a superuser.
            "AllowAllAuthenticator" => Some("had no logins: add --no-auth".into()),
            _ => Some(format!("used {class}: add --no-auth, and set it with --config-script")),
        };
        match why {
            Some(why) => Err(Failure::new("refused", format!("the backup's cluster {why}"))),
            None => Ok(Outcome::done(format!("takes the place of {}", self.part.address))),
        }
    }

    fn verify(&self, tokens: &[String]) -> Result<(), Failure> {
        let node = self.node;
        node.wait(Healthy, Some(HEALTH_TIMEOUT_MS))?;
        if Identity::ask(node)?.tokens != tokens {
            let why = "the node has other tokens than its data: its configuration was changed";
            return Err(Failure::new("ring", why));
        }
        if node.context().target_index != 0 || self.args.flag("no-auth")? {
            return Ok(());
        }
        // A first node that holds no role of the backup creates the default one (CASSANDRA-12525).
        let login = CqlLogin { user: "cassandra".into(), password: DEFAULT_PASSWORD.into() };
        let options = CqlOptions { login: Some(login), ..CqlOptions::default() };
        match node.host().query("SELECT key FROM system.local", &options) {
            Ok(_) => node.warn("the role cassandra logs in with its default password: change it"),
            Err(error) if error.code == "cql-login" => {}
            Err(error) => node.warn(&format!("cannot try the default login: {}", error.message)),
        }
        Ok(())
    }
}
