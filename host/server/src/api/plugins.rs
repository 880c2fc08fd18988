//! The route that lists this server's plugins.
use super::call::Call;
use crate::{http::reply::Reply, problem::Problem};
use quorate_engine::InstalledPlugin;
use quorate_views::PluginList;

pub(super) async fn list(call: Call) -> Result<Reply, Problem> {
    let read = tokio::task::spawn_blocking(move || call.state.session.components.installed());
    let installed = read.await.map_err(|_| Problem::internal())??;
    Ok(Reply::json(&PluginList::new(installed.iter().map(InstalledPlugin::summary).collect())))
}
