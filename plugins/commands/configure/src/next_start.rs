//! Judges all files of a serving node as they will be after the change, so that a fault in an
//! earlier edit stops the job before any node does.
use crate::{
    diff::file_name,
    drafts::FileDraft,
    jvm_files::is_jvm_file,
    reading::MAX_TEXT_BYTES,
    request::{ALLOW_UNKNOWN, ConfigureRequest, SKIP_JVM_CHECK},
};
use quorate_lifecycle::{
    Paths,
    start_obstacles::{NodeIdentity, ObstacleKind, SCRIPT, StartFacts, StartObstacle},
};
use quorate_sdk::{Failure, Files, Host, Node, OnLost, Script};

/// Refuses the node if it certainly would not start with the drafts. Each file keeps its present
/// age: the drafts have judged the job's own edits, and a running build may have keys of its own.
pub(crate) fn check<H: Host + Files + Script>(
    node: &Node<H>,
    request: &ConfigureRequest,
    paths: &Paths,
    drafts: &[FileDraft],
) -> Result<(), Failure> {
    let mut facts = match read(node, paths) {
        Ok(facts) => facts,
        Err(failure) => {
            node.warn(&format!("cannot check that Cassandra starts again: {failure}"));
            return Ok(());
        }
    };
    for draft in drafts.iter().filter(|draft| draft.differs()) {
        let name = file_name(&draft.path);
        let options = facts.main_options.iter_mut().chain(&mut facts.java_options);
        let mut files = options.chain(&mut facts.yaml).chain(&mut facts.rackdc);
        let is_yaml = draft.path == paths.yaml;
        let file = files.find(|file| file.name == if is_yaml { "cassandra.yaml" } else { name });
        match (file, draft.text()) {
            (Some(file), Some(text)) => file.text = text,
            (None, None) if !is_jvm_file(name) => {}
            // A sent file can be read only on the node, and a link hides a file's role.
            _ => facts.has_unseen_input = true,
        }
    }
    let reason = |obstacle: StartObstacle| {
        let (flag, is_given) = match obstacle.kind {
            _ if !obstacle.is_certain => return None,
            ObstacleKind::UnknownKey(_) => (ALLOW_UNKNOWN, request.allow_unknown),
            ObstacleKind::JvmOptions => (SKIP_JVM_CHECK, request.skip_jvm_check),
            _ => return Some(obstacle.to_string()),
        };
        (!is_given).then(|| format!("{obstacle} (or start a new job with --{flag})"))
    };
    match Vec::from_iter(facts.obstacles().into_iter().filter_map(reason)).join("; ") {
        why if why.is_empty() => Ok(()),
        why => Err(Failure::new("refused", why).because("Cassandra would not start again")),
    }
}

fn read<H: Host + Files + Script>(node: &Node<H>, paths: &Paths) -> Result<StartFacts, Failure> {
    let text = format!("# C* impact: none\n{SCRIPT}start_facts \"$2\" \"$3\"\n");
    let call = node.script(text, ["facts", &paths.conf_dir, &paths.yaml]);
    let call = call.titled("checking the next start").on_lost(OnLost::Again).internal();
    let output = call.check()?.stdout.text()?;
    let yaml = node.host().read(&paths.yaml, MAX_TEXT_BYTES)?.bytes;
    let cluster_name = Some(node.host().topology()?.cluster);
    let identity = NodeIdentity { cluster_name, ..NodeIdentity::from_facts(node.facts()) };
    Ok(StartFacts::from_report(&output, Some(&String::from_utf8_lossy(&yaml)), identity))
}
