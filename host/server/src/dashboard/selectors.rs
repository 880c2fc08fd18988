//! The values that a field suggests. `selectors.js` fetches them at its first use, so a form
//! opens at once, however large the cluster or slow its store is.
use super::{
    choices::{backup_tags, table_names},
    fields::query_string,
    page::PageContext,
};
use crate::{http::reply::Reply, problem::Problem};
use maud::{Markup, html};
use quorate_fleet::{Cluster, Refusal};
use quorate_views::{RingOverview, counted};
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{collections::BTreeMap, net::IpAddr};

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Selector {
    Nodes,
    DataCenters,
    Racks,
    Keyspaces,
    Tables,
    KeyspacesAndTables,
    Backups,
}

/// Values, each with a note by which it can also be found.
type Suggestions = Vec<(String, String)>;

/// Adds a selector to a field, which takes several values if `is_list`.
pub(super) fn with_selector(
    selector: Option<Selector>,
    cluster: &str,
    is_list: bool,
    field: Markup,
) -> Markup {
    let name = json!(selector);
    let Some(name) = name.as_str() else { return field };
    let query = query_string([("cluster", cluster), ("of", name)]);
    html! { div data-selector={ "/suggestions" (query) } data-list[is_list] { (field) } }
}

/// Lists the saved members, which every server knows, with their places if it has read the ring.
fn nodes(cluster: &Cluster, ring: Option<&RingOverview>) -> Suggestions {
    let saved = cluster.nodes.iter().map(|node| (node.address.clone(), String::new()));
    let mut notes = BTreeMap::from_iter(saved);
    if let Some(ring) = ring {
        for dc in &ring.data_centers {
            for node in &dc.nodes {
                let rack = ring.topology.node(node.id).rack.as_str();
                notes.insert(node.address.clone(), format!("{} {rack}", dc.name));
            }
        }
    }
    let mut all = Vec::from_iter(notes);
    all.sort_by_cached_key(|(address, _)| address.parse::<IpAddr>().ok());
    all
}

fn racks(ring: &RingOverview) -> Suggestions {
    let mut sizes = BTreeMap::<&str, usize>::new();
    for node in ring.data_centers.iter().flat_map(|dc| &dc.nodes) {
        *sizes.entry(ring.topology.node(node.id).rack.as_str()).or_default() += 1;
    }
    sizes.into_iter().map(|(rack, size)| (rack.to_owned(), counted(size, "node"))).collect()
}

/// Adds a selector's values to `found`. After an error, that may still hold a part of them.
async fn collect(
    context: &PageContext,
    cluster: &Cluster,
    selector: Selector,
    found: &mut Suggestions,
) -> Result<(), Problem> {
    let snapshot = context.state.live.ring(&cluster.name);
    let ring = snapshot.as_ref().map(|snapshot| &snapshot.overview).ok_or_else(|| {
        let text = "this server has not read the ring";
        Refusal::conflict("no-ring", text, "see the cluster's page")
    });
    match selector {
        Selector::Nodes if cluster.nodes.is_empty() => *found = nodes(cluster, Some(ring?)),
        Selector::Nodes => *found = nodes(cluster, ring.ok()),
        Selector::DataCenters => {
            let all = ring?.data_centers.iter();
            found.extend(all.map(|dc| (dc.name.clone(), counted(dc.nodes.len(), "node"))));
        }
        Selector::Racks => *found = racks(ring?),
        Selector::Keyspaces | Selector::KeyspacesAndTables => {
            let all = ring?.keyspaces.iter();
            found.extend(all.map(|keyspace| (keyspace.name.clone(), String::new())));
        }
        Selector::Tables => {}
        Selector::Backups => *found = backup_tags(context, cluster).await?,
    }
    if matches!(selector, Selector::Tables | Selector::KeyspacesAndTables) {
        let tables = table_names(context, cluster).await?;
        found.extend(tables.into_iter().map(|table| (table, String::new())));
    }
    Ok(())
}

/// Answers with the values of a selector, and with the reason if some are missing.
pub(super) async fn reply(context: &PageContext) -> Result<Reply, Problem> {
    let name = context.query.text("cluster");
    let cluster = { context.state.fleet().cluster_for(&context.rights, name).cloned() }?;
    let selector = serde_json::from_value(json!(context.query.text("of")));
    let selector: Selector = selector.map_err(|why| Refusal::invalid("of", why))?;
    let mut items = Vec::new();
    let problem = collect(context, &cluster, selector, &mut items).await.err();
    if matches!(selector, Selector::Keyspaces | Selector::Tables | Selector::KeyspacesAndTables) {
        items.sort_by_key(|(name, _)| name == "system" || name.starts_with("system_"));
    }
    let detail = problem.map(|problem| problem.error.text);
    Ok(Reply::json(&json!({ "items": items, "detail": detail })))
}
