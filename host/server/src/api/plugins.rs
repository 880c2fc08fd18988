//! The route that lists this server's plugins.
use super::call::Call;
use crate::{http::reply::Reply, problem::Problem};
use quorate_engine::InstalledPlugin;
use quorate_fleet::Role;
use quorate_views::{PluginList, PluginSummary};

pub(super) async fn list(call: Call) -> Result<Reply, Problem> {
    let role = call.token.role;
    let read = tokio::task::spawn_blocking(move || call.state.session.components.installed());
    let installed = read.await.map_err(|_| Problem::internal())??;
    let plugins = installed.iter().map(InstalledPlugin::summary);
    Ok(Reply::json(&PluginList::new(plugins.map(|plugin| visible_to(role, plugin)).collect())))
}

/// Only an admin sees the texts that may name the server's paths and registries.
fn visible_to(role: Role, mut plugin: PluginSummary) -> PluginSummary {
    if role != Role::Admin {
        plugin.source.clear();
        plugin.unusable = plugin.unusable.map(|_| "an admin can see the reason".into());
    }
    plugin
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_admins_see_paths() {
        for (role, paths) in [(Role::Viewer, 0), (Role::Operator, 0), (Role::Admin, 2)] {
            let (source, unusable) = ("/srv/a.wasm".into(), Some("cannot read /srv/b".into()));
            let shown = visible_to(role, PluginSummary { source, unusable, ..Default::default() });
            assert_eq!(format!("{shown:?}").matches("/srv").count(), paths);
            assert!(shown.unusable.is_some());
        }
    }
}
