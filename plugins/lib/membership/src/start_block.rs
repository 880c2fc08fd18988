//! Keeps Cassandra from starting, whichever service or operator tries it: Cassandra exits on a key
//! in cassandra.yaml that it does not know, and names that key in its log.
use crate::{MembershipHost, dead, nodes};
use quorate_confedit::Yaml;
use quorate_lifecycle::Paths;
use quorate_sdk::{
    Args, Failure, Files, Host, Node, NodeFacts, Outcome, Shell, Stage, WriteOptions,
};
use quorate_service::Service;

/// The unknown key. Its value is the job's id.
pub const KEY: &str = "deleted_by_quorate_job";

/// The name of the stage that blocks a dead node.
pub const STAGE: &str = "block-old";

/// Checks that this login can add the key.
pub fn check<H: Host + Files>(node: &Node<H>, paths: &Paths) -> Result<(), Failure> {
    match node.host().stat(&paths.yaml)?.is_some_and(|file| file.replaceable) {
        true => Ok(()),
        false => Err(Failure::new("refused", format!("cannot change {} (try --sudo)", paths.yaml))),
    }
}

/// Adds the key on a stopped node, and disables its service if that is possible.
///
/// # Errors
/// The file cannot be read, edited or written.
pub fn apply<H: Host + Files + Shell>(
    node: &Node<H>,
    paths: &Paths,
    service: &Service,
) -> Result<Outcome, Failure> {
    write(node, paths)?;
    if let Err(failure) = service.disable(node) {
        node.warn(&format!("cannot disable the service: {failure}"));
        return Ok(Outcome::done("stopped; the service is enabled, but Cassandra cannot start"));
    }
    Ok(Outcome::done("stopped and disabled"))
}

/// Plans the stage on a dead node, which is `None` in the argument check. It must precede the
/// change of the ring: no stage runs on a node that has left.
pub fn stage(dead: Option<&NodeFacts>) -> Stage {
    Stage {
        select: nodes::select(dead),
        if_stopped: Some(format!(
            "This job has not changed the ring. To keep the dead node, cancel the job, and remove \
             {KEY} from that node's cassandra.yaml."
        )),
        ..Stage::at_once(STAGE, "Keep the dead node from starting, if its machine answers")
    }
}

/// Adds the key on the run's dead node, for a command that does not know its service.
///
/// # Errors
/// Cassandra runs there.
pub fn block_dead(node: &Node<impl MembershipHost>, args: &Args) -> Result<Outcome, Failure> {
    block_dead_with(node, args, |paths| {
        write(node, paths).map(|()| Outcome::done("Cassandra cannot start there any more"))
    })
}

/// Calls `block` if the run's dead node is reachable, stopped and of this cluster. A broken machine
/// must not hold up its own removal, so other obstacles are warnings.
///
/// # Errors
/// Cassandra runs there.
pub fn block_dead_with(
    node: &Node<impl MembershipHost>,
    args: &Args,
    block: impl FnOnce(&Paths) -> Result<Outcome, Failure>,
) -> Result<Outcome, Failure> {
    let unblocked = |failure: Failure| {
        node.warn(&format!(
            "cannot block the start of {}, so make sure that it never starts with its old data: \
             {failure}",
            node.facts().address
        ));
        Ok(Outcome::skipped("the start is not blocked"))
    };
    // A query fails at once, whereas an action would wait for the machine.
    let paths = match Paths::find_stopped_on_peer(node, &node.facts().key, args.text("conf-dir")?) {
        Ok(paths) => paths,
        Err(failure) => return unblocked(failure),
    };
    match dead::check_stopped(node, node.facts()) {
        Err(failure) if failure.code == "refused" => Err(failure),
        // On a machine with several nodes, the search finds the files of one that runs.
        _ if paths.has_process(node) == Ok(Some(true)) => {
            let why = format!("a running Cassandra uses {} (check --conf-dir)", paths.yaml);
            unblocked(Failure::new("refused", why))
        }
        _ => check_cluster_name(node, &paths).and_then(|()| block(&paths)).or_else(unblocked),
    }
}

/// A stopped node shows no host id, and its address may be another machine's by now.
fn check_cluster_name<H: Host + Files>(node: &Node<H>, paths: &Paths) -> Result<(), Failure> {
    let yaml = Yaml::parse(&paths.read_yaml(node)?.0)
        .map_err(|refusal| Failure::new("yaml", format!("{}: {refusal}", paths.yaml)))?;
    let name = yaml.scalar("cluster_name").ok().map(|name| name.unwrap_or("Test Cluster"));
    if name == Some(&node.context().cluster) {
        return Ok(());
    }
    Err(Failure::new("refused", format!("cluster_name in {} is not this cluster's", paths.yaml)))
}

/// Needs no backup: removing the line restores the file.
fn write<H: Host + Files>(node: &Node<H>, paths: &Paths) -> Result<(), Failure> {
    let (text, file) = paths.read_yaml(node)?;
    let invalid = |refusal| Failure::new("yaml", format!("{}: {refusal}", paths.yaml));
    let mut yaml = Yaml::parse(&text).map_err(invalid)?;
    if !yaml.has(KEY) {
        yaml.set(KEY, &format!("'{}'", node.context().job)).map_err(invalid)?;
        let options = WriteOptions { replaces: file.sha256, ..WriteOptions::default() };
        node.host().write_atomic(&paths.yaml, yaml.text().as_bytes(), &options)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::testing::{Scripted, args, printed};

    #[test]
    fn live_node_on_the_same_machine_is_not_blocked() {
        let host = Scripted::new([
            ("peer-script n1 [] paths  stopped", printed("conf /c\nyaml /c/y\n")),
            ("script [] mode {quorate:nodetool}", printed("= stopped")),
            ("peer-script n1 [] running /c", printed("yes\n")),
        ]);
        assert!(matches!(block_dead(&host.node("DN"), &args([])), Ok(Outcome::Skipped(_))));
        host.assert_finished();
    }
}
