//! One module for each page, and for the larger parts of pages.
mod audit;
mod backups;
mod calendar;
mod cluster;
mod cluster_coverage;
mod cluster_nodes;
mod cluster_parts;
mod command_list;
mod findings;
mod fleet;
mod job;
mod job_actions;
mod job_nodes;
mod job_timeline;
mod jobs;
pub(super) mod lifecycle;
mod node;
mod node_table;
mod people;
pub(super) mod plan;
mod plan_checks;
mod queues;
mod repair_pace;
mod repairs;
mod reports;
pub(super) mod run;
mod runbooks;
pub(super) mod schedule_edit;
mod schedules;
mod task_table;
mod token_ring;
mod token_work;
pub(super) mod tokens;
mod waivers;

use super::{
    page::{Page, PageContext},
    routes::PageRoute,
};
use crate::problem::Problem;

pub(super) async fn render(route: &PageRoute, context: &PageContext) -> Result<Page, Problem> {
    if let PageRoute::Cluster(name)
    | PageRoute::Node(name, _)
    | PageRoute::Backups(name)
    | PageRoute::Repairs(name) = route
    {
        let pool = context.state.fleet().cluster_for(&context.rights, name)?.pool();
        // Only the leader has read the ring.
        context.state.prefer_leader(&pool)?;
    }
    match route {
        PageRoute::Fleet => fleet::render(context).await,
        PageRoute::Cluster(name) => cluster::render(context, name).await,
        PageRoute::Node(name, address) => node::render(context, name, address).await,
        PageRoute::Backups(name) => backups::render(context, name).await,
        PageRoute::Repairs(name) => repairs::render(context, name).await,
        PageRoute::NewCluster => lifecycle::render_creation(context).await,
        PageRoute::DeleteCluster(name) => lifecycle::render_deletion(context, name).await,
        PageRoute::Jobs => jobs::render(context).await,
        PageRoute::Job(id) => job::render(context, id).await,
        PageRoute::Queues => queues::render(context).await,
        PageRoute::Runbooks => runbooks::render_list(context).await,
        PageRoute::Runbook(id) => runbooks::render_one(context, id).await,
        PageRoute::Findings => Ok(findings::render(context)),
        PageRoute::Schedules => Ok(schedules::render_list(context)),
        PageRoute::Schedule(name) => schedules::render_one(context, name).await,
        PageRoute::EditSchedule(name) => schedule_edit::render(context, name).await,
        PageRoute::Run => run::render(context).await,
        PageRoute::Audit => audit::render(context).await,
        PageRoute::Tokens => tokens::render(context),
    }
}
