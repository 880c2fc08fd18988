//! Lets a replacement start beside the nodes of `--also-dead`.
//!
//! A bootstrap fetches the schema version of every member except the replaced one. If the schema
//! has changed since another node died, nobody can send that node's version, and the start fails.
use crate::{
    installation::{ENV_FILE, Installation, edit_file},
    scripts::BootstrapHost,
};
use quorate_confedit::{Refusal, env};
use quorate_membership::nodes;
use quorate_sdk::{Args, Failure, Node, NodeFacts};

/// Names the nodes of `--also-dead` in cassandra-env.sh, if there are any.
pub(crate) fn ignore(
    node: &Node<impl BootstrapHost>,
    args: &Args,
    all: &[NodeFacts],
    own: &Installation,
) -> Result<(), Failure> {
    let dead = nodes::resolve_all(all, "also-dead", &args.texts("also-dead")?)?;
    if dead.is_empty() {
        return Ok(());
    }
    edit_file(node, &own.conf_file(ENV_FILE), &|text| with_option(text, &dead))
}

/// Marks the line. It is not the job's id, so that a job also removes an abandoned one's line.
const MARK: &str = "also-dead";

fn with_option(text: &str, dead: &[&NodeFacts]) -> Result<String, Refusal> {
    let addresses = Vec::from_iter(dead.iter().map(|node| node.address.as_str())).join(",");
    env::mark(text, MARK, &format!("-Dcassandra.skip_schema_check_for_endpoints={addresses}"))
}

/// Removes the line of [`ignore`] from the text of cassandra-env.sh.
pub(crate) fn without_option(text: &str) -> String {
    env::unmark(text, MARK)
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_membership::testing::ring;

    #[test]
    fn option_names_all_dead_nodes_until_removed() {
        let text = with_option("A=1\n", &Vec::from_iter(&ring(&["DN", "DN"]))).unwrap();
        assert!(text.contains("_for_endpoints=192.0.2.1,192.0.2.2\""), "{text}");
        assert_eq!(without_option(&text), "A=1\n");
    }
}
