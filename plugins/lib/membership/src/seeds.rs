//! Reads, edits and reloads the seed list in a node's cassandra.yaml. Nothing is restarted.
mod choice;
#[cfg(test)]
mod tests;

pub use choice::Rule;

use crate::{
    endpoint::{Endpoint, same},
    nodes::{contains, is_normal, select},
    probe, text,
};
use choice::{Seed, SeedList};
use quorate_confedit::Yaml;
use quorate_lifecycle::{Line, Paths, Release};
use quorate_sdk::{
    Args, Failure, Files, Host, Node, NodeFacts, Nodetool, OnLost, Outcome, Script, Stage,
    WriteOptions,
};

const PROVIDER: &str = "org.apache.cassandra.locator.SimpleSeedProvider";
const FIRST_WITH_RELOAD: Line = Line(4, 0);
/// The code of a failure to understand or edit a seed list.
const UNEDITABLE: &str = "seeds";

/// A seed list before and after an edit.
struct SeedEdit {
    old: Vec<String>,
    new: Vec<String>,
}

impl SeedEdit {
    fn describe(&self) -> String {
        match self.old == self.new {
            true => format!("seeds: {} (unchanged)", self.new.join(",")),
            false => format!("seeds: {} -> {}", self.old.join(","), self.new.join(",")),
        }
    }
}

/// Applies a rule to the node's list, and reloads the list if it has changed.
///
/// # Errors
/// The file has another seed provider or cannot be written, or Cassandra does not load the list.
pub fn update<H: Host + Script + Files + Nodetool>(
    node: &Node<H>,
    args: &Args,
    nodes: &[NodeFacts],
    rule: &Rule<'_>,
) -> Result<Outcome, Failure> {
    let edit = edit_file(node, args, nodes, rule, false)?;
    // An earlier attempt may have written the file and failed to reload it.
    if edit.old == edit.new && node.context().attempt == 1 {
        return Ok(Outcome::done(edit.describe()));
    }
    reload(node, &edit)
}

/// Like [`update`], but also reloads an unchanged list, which another tool may have written.
///
/// # Errors
/// Those of [`update`].
pub fn update_and_reload<H: Host + Script + Files + Nodetool>(
    node: &Node<H>,
    args: &Args,
    nodes: &[NodeFacts],
    rule: &Rule<'_>,
) -> Result<Outcome, Failure> {
    reload(node, &edit_file(node, args, nodes, rule, false)?)
}

/// Returns `true` if an earlier attempt of this stage has changed the node's list.
///
/// # Errors
/// The file cannot be read.
pub fn was_edited_earlier<H: Host + Script + Files>(
    node: &Node<H>,
    args: &Args,
) -> Result<bool, Failure> {
    let attempts = 1..node.context().attempt;
    if attempts.is_empty() {
        return Ok(false);
    }
    let (_, file) = Paths::find(node, args)?.read_yaml(node)?;
    for attempt in attempts {
        if node.host().stat(&backup_path(node, &file.path, attempt))?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Describes what [`update`] would do, and checks that the file can be written.
///
/// # Errors
/// The file has another seed provider or cannot be written.
pub fn preview<H: Host + Script + Files>(
    node: &Node<H>,
    args: &Args,
    nodes: &[NodeFacts],
    rule: &Rule<'_>,
) -> Result<Outcome, Failure> {
    Ok(Outcome::done(edit_file(node, args, nodes, rule, true)?.describe()))
}

/// Plans the stage `seeds` before nodes leave the ring. Returns `None` with `--keep-seeds`.
///
/// # Errors
/// The flag has the wrong type.
pub fn removal_stage(
    args: &Args,
    nodes: &[NodeFacts],
    leaving: &[&NodeFacts],
) -> Result<Option<Stage>, Failure> {
    let stage = Stage {
        select: select(nodes.iter().filter(|node| is_normal(node) && !contains(leaving, node))),
        if_stopped: Some(
            "The ring is unchanged. Seed lists may have changed, which is harmless; \
             `quorate seeds` gives each rack a seed again."
                .into(),
        ),
        ..Stage::at_once("seeds", "Take the node out of every seed list, without a restart")
    };
    Ok((!args.flag("keep-seeds")?).then_some(stage))
}

/// Runs a [`removal_stage`] on one node.
///
/// # Errors
/// Those of [`update`].
pub fn run_removal<H: Host + Script + Files + Nodetool>(
    node: &Node<H>,
    args: &Args,
    nodes: &[NodeFacts],
    leaving: &[&NodeFacts],
) -> Result<Outcome, Failure> {
    update(node, args, nodes, &Rule::Without(leaving)).map_err(|mut failure| {
        if failure.code == UNEDITABLE {
            failure.message += "; change the seeds yourself, and start a job with --keep-seeds";
        }
        failure
    })
}

/// Returns the donor's list for the run's node, which is about to bootstrap. The list has a live
/// member, and never the node itself: a node that is its own seed joins without any data.
///
/// # Errors
/// The donor has another seed provider, or no other node is `UN`.
pub fn for_new_node<H: Host + Script>(
    node: &Node<H>,
    donor: &Yaml,
    nodes: &[NodeFacts],
    also_without: &[&NodeFacts],
) -> Result<Vec<String>, Failure> {
    let mut list = read_list(node, donor, nodes)?;
    // A name that is unknown now could resolve to this node when Cassandra starts.
    list.seeds.retain(|seed| {
        !seed.is_unknown_name() && (seed.nodes.len() < 2 || !contains(&seed.nodes, node.facts()))
    });
    let dropped = [also_without, &[node.facts()]].concat();
    list.apply(&Rule::Without(&dropped));
    if !list.nodes().any(is_normal) {
        return Err(Failure::new("refused", "no other node is up and can be this node's seed"));
    }
    Ok(list.texts())
}

/// Reads the list, and resolves its host names on the run's node.
fn read_list<'a, H: Host + Script>(
    node: &Node<H>,
    yaml: &Yaml,
    nodes: &'a [NodeFacts],
) -> Result<SeedList<'a>, Failure> {
    let provider = yaml.scalar("seed_provider.class_name").map_err(uneditable)?;
    if provider != Some(PROVIDER) {
        return Err(uneditable(format!(
            "the seed provider is {}, but quorate can only edit the list of SimpleSeedProvider",
            provider.unwrap_or("not set")
        )));
    }
    let texts = yaml.seeds().map_err(uneditable)?;
    let endpoints: Vec<_> = texts.iter().map(|text| Endpoint::parse(text)).collect();
    let mut words = vec!["resolve"];
    words.extend(endpoints.iter().filter(|it| it.ip().is_none()).map(|it| it.host.as_str()));
    let resolved = match words.len() {
        1 => Vec::new(),
        _ => probe::local(node, "resolving the seeds' host names", &words)?,
    };
    let seed = |(text, endpoint): (&&str, &Endpoint)| {
        let pairs = resolved.iter().filter_map(|line| line.split_once(' '));
        let addresses = pairs.filter(|pair| pair.0 == endpoint.host).map(|pair| pair.1);
        let hosts: Vec<_> = addresses.chain([*text]).map(|it| Endpoint::parse(it).host).collect();
        let nodes = nodes.iter().filter(|node| hosts.contains(&node.address)).collect();
        Seed { text: (*text).into(), nodes }
    };
    Ok(SeedList::new(texts.iter().zip(&endpoints).map(seed).collect(), nodes))
}

fn uneditable(why: impl ToString) -> Failure {
    Failure::new(UNEDITABLE, why.to_string()).because("cassandra.yaml")
}

/// One job may edit the file in two stages, and no backup may overwrite another.
fn backup_path(node: &Node<impl Host>, yaml: &str, attempt: u32) -> String {
    let run = node.context();
    format!("{yaml}.quorate-{}-{}-{attempt}", run.job, run.stage)
}

fn edit_file<H: Host + Script + Files>(
    node: &Node<H>,
    args: &Args,
    nodes: &[NodeFacts],
    rule: &Rule<'_>,
    dry_run: bool,
) -> Result<SeedEdit, Failure> {
    let (text, file) = Paths::find(node, args)?.read_yaml(node)?;
    let mut yaml = Yaml::parse(&text).map_err(uneditable)?;
    let mut list = read_list(node, &yaml, nodes)?;
    let old = list.texts();
    list.apply(rule);
    for seed in list.seeds.iter().filter(|seed| seed.is_unknown_name()) {
        node.warn(&format!("the seed {} resolves to no node, and stays in the list", seed.text));
    }
    let new = list.texts();
    if new != old {
        yaml.set_seeds(&new).map_err(uneditable)?;
        let backup = (!dry_run).then(|| backup_path(node, &file.path, node.context().attempt));
        let options = WriteOptions { replaces: file.sha256, backup, dry_run, ..Default::default() };
        node.host().write_atomic(&file.path, yaml.text().as_bytes(), &options)?;
    }
    Ok(SeedEdit { old, new })
}

/// Makes Cassandra load the list. `reloadseeds` exits with 0 after a failure too, so the list that
/// it prints decides.
fn reload<H: Host + Nodetool>(node: &Node<H>, edit: &SeedEdit) -> Result<Outcome, Failure> {
    let release = Release::of(node.facts()).or_else(|_| Release::of(&node.refresh()?))?;
    if release.line() < FIRST_WITH_RELOAD {
        if edit.old != edit.new {
            node.warn(&format!(
                "Cassandra {release} cannot reload seeds: it uses the old list until its next \
                 restart, which is harmless"
            ));
        }
        return Ok(Outcome::done(edit.describe()));
    }
    let finished = node.nodetool(["reloadseeds"]).on_lost(OnLost::Again).internal().finish()?;
    let output = finished.stdout.text()?;
    let answer = output.lines().find(|line| {
        line.starts_with("Updated seed node") || line.starts_with("Seed node list does not contain")
    });
    let mut expected = edit
        .new
        .iter()
        .filter(|seed| Endpoint::parse(seed).ip().is_some() && !same(seed, &node.facts().address));
    if answer.is_some_and(|line| expected.all(|seed| line.split(' ').any(|it| same(it, seed)))) {
        return Ok(Outcome::done(edit.describe()));
    }
    let message = format!(
        "cassandra.yaml has the seeds {}, but Cassandra has not loaded them: nodetool reloadseeds: \
         {}",
        edit.new.join(","),
        text::nodetool_report(Ok(finished))?
    );
    Err(Failure::new("nodetool", message))
}
