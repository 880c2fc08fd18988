//! Runs the stages of `restore-node`.
use crate::stages::tag;
use quorate_backup_store::{NodeFiles, NodeSource, Store, StoreOptions};
use quorate_bootstrap::{BootstrapHost, Installation, keep_out_on_retry, restored, stays_out};
use quorate_lifecycle::Paths;
use quorate_membership::{repair, text::utc};
use quorate_node_data::predecessors;
use quorate_sdk::{Args, Condition, Failure, Node, Outcome, STAYS_OUT};
use quorate_service::Service;

/// Runs one stage.
///
/// # Errors
/// The step that failed. No stage before `install` changes the node's data.
pub fn run<H: BootstrapHost>(node: &Node<H>, args: &Args) -> Result<Outcome, Failure> {
    let result = run_stage(node, args);
    match node.context().stage.as_str() {
        "install" => result.map_err(|failure| match failure.code.as_str() {
            STAYS_OUT => failure,
            _ => keep_out_on_retry(node, failure),
        }),
        _ => result,
    }
}

fn run_stage<H: BootstrapHost>(node: &Node<H>, args: &Args) -> Result<Outcome, Failure> {
    let own = Installation::read(node, Paths::find_stopped(node, args.text("conf-dir")?)?)?;
    let files = NodeFiles::new(node, own.data_directories()?);
    let restore = NodeRestore { node, args, own, files };
    let store = StoreOptions::require(args)?.open(node, &node.context().cluster);
    match node.context().stage.as_str() {
        "check" => {
            restore.check(&own_source(&store, args)?)?;
            Service::read(args)?.check(node)?;
            Ok(Outcome::done("the backup has this node's host id and tokens"))
        }
        "download" => {
            restored::create_directories(node, &restore.own)?;
            restore.files.download(&store, &own_source(&store, args)?, true)?;
            Ok(Outcome::done("all checksums match"))
        }
        "install" => restore.install(),
        _ => {
            restore.files.clean_up()?;
            if args.flag("no-repair")? {
                node.warn("the node lacks newer writes: run `quorate repair` on all nodes");
            }
            Ok(Outcome::done(format!("restored from {}", tag(args)?)))
        }
    }
}

/// The part has the node's `system.local`, so it must have the node's host id.
fn own_source<H: BootstrapHost>(store: &Store<'_, H>, args: &Args) -> Result<NodeSource, Failure> {
    let tag = tag(args)?;
    let backup = store.find(tag)?;
    let host_id = store.node().facts().host_id.as_deref().unwrap_or_default();
    let Some(part) = store.parts(&backup)?.into_iter().find(|part| part.host_id == host_id) else {
        let why = format!(
            "the backup {tag} has no node with the host id {host_id}: choose another backup, or \
             use `quorate replace`"
        );
        return Err(Failure::new("refused", why));
    };
    NodeSource::read(store, &backup, part)
}

struct NodeRestore<'a, H> {
    node: &'a Node<H>,
    args: &'a Args,
    own: Installation,
    files: NodeFiles<'a, H>,
}

impl<H: BootstrapHost> NodeRestore<'_, H> {
    fn check(&self, source: &NodeSource) -> Result<(), Failure> {
        source.check_release(&restored::check_stopped(self.node, &self.own)?)?;
        let manifest = &source.manifest;
        let (partitioner, mode) =
            (manifest.partitioner.as_deref(), manifest.storage_mode.as_deref());
        restored::check_settings(self.node, &self.own, partitioner, mode)?;
        self.check_ring(source)?;
        self.check_age(source)
    }

    fn check_ring(&self, source: &NodeSource) -> Result<(), Failure> {
        let recorded = &source.manifest.origin;
        let now = predecessors(self.node.host(), &recorded.identity).map_err(|failure| {
            failure.because("cannot compare the backup's tokens with the ring")
        })?;
        let place = (&self.node.facts().data_center, &self.node.facts().rack);
        if now.len() != recorded.identity.tokens.len()
            || place != (&recorded.data_center, &recorded.rack)
        {
            let why = "the node has other tokens, or another rack, than in the backup";
            return Err(Failure::new("ring", why));
        }
        let count = self.node.host().topology()?.nodes.len();
        let is_same = now == recorded.predecessors && count == source.members as usize;
        if !is_same && !self.args.flag("other-ring")? {
            let why = "nodes have joined or left since the backup, so it may lack rows that the \
                       node owns now: use `quorate replace`, or add --other-ring";
            return Err(Failure::new("ring", why));
        }
        Ok(())
    }

    /// The other replicas have forgotten deletes that are older than `gc_grace_seconds`.
    fn check_age(&self, source: &NodeSource) -> Result<(), Failure> {
        let NodeSource { manifest, shortest_grace: (seconds, table), .. } = source;
        let age_ms = self.node.host().now_ms().saturating_sub(manifest.origin.time_ms);
        if age_ms / 1000 < *seconds || self.args.flag("allow-old-backup")? {
            return Ok(());
        }
        let why = format!(
            "the backup is from {}, which is longer ago than gc_grace_seconds ({seconds} in \
             {table}), so deleted rows could come back: use `quorate replace`, or add \
             --allow-old-backup",
            utc(manifest.origin.time_ms)
        );
        Err(Failure::new("refused", why))
    }

    fn install(&self) -> Result<Outcome, Failure> {
        let (node, own) = (self.node, &self.own);
        self.files.place(|source| {
            // The job may have stood before this stage for days.
            self.check(source)?;
            restored::block_start(node, own)?;
            let places = own.move_data_aside(node)?;
            if !places.is_empty() {
                node.warn(&format!("the old data is in {}; remove it later", places.join(", ")));
            }
            Ok(())
        })?;
        let repaired =
            restored::start(node, self.args, own, &Condition::Healthy {}).and_then(|()| match self
                .args
                .flag("no-repair")?
            {
                true => Ok("not repaired".into()),
                false => repair::all_keyspaces(node),
            });
        let repaired = repaired.map_err(|failure| stays_out(node, failure))?;
        Ok(Outcome::done(format!("started from the backup; {repaired}")))
    }
}
