//! `repairs status`, and the histories of clusters from which it is made.
use super::{
    cluster_survey::ClusterSurvey,
    table_reader::{TableList, read_tables},
};
use crate::{EngineError, Session};
use quorate_journal::coverage::ClusterHistory;
use quorate_ring::{RingIdentity, Topology};
use quorate_views::RepairStatus;

impl Session {
    /// Adds the journals' new repairs and backups to the clusters' histories. Returns a message for
    /// each journal that cannot be read.
    ///
    /// # Errors
    /// The store cannot be read or written.
    pub async fn update_histories(&self) -> Result<Vec<String>, EngineError> {
        Ok(self.database.histories().update_histories().await?)
    }

    /// Returns the history of the cluster with this ring, as of the last update.
    ///
    /// # Errors
    /// The store cannot be read.
    pub async fn history(&self, ring: RingIdentity) -> Result<Option<ClusterHistory>, EngineError> {
        Ok(self.database.histories().history(ring).await?)
    }

    /// Stores the keyspaces and tables that were just read in their cluster's history, and returns
    /// it. Call [`update_histories`](Self::update_histories) first: if a job has replaced all
    /// nodes, only that links this ring to the history.
    ///
    /// # Errors
    /// The store cannot be read or written.
    pub async fn save_tables(
        &self,
        topology: &Topology,
        tables: TableList,
    ) -> Result<ClusterHistory, EngineError> {
        let (ring, topology, now) = (topology.identity(), topology.clone(), self.clock.wall_now());
        let edit = move |history: &mut ClusterHistory| {
            history.set_schema(&topology, tables.as_deref().map_err(String::as_str), now);
        };
        Ok(self.database.histories().edit_history(ring, Box::new(edit)).await?)
    }

    /// Reads the tables of the survey's cluster at `index`, and judges those of `keyspaces`, or all
    /// if it is empty. Call [`update_histories`](Self::update_histories) first.
    ///
    /// # Errors
    /// A keyspace does not exist, the host map cannot be applied, or the store is unusable.
    pub async fn repair_status(
        &self,
        survey: &ClusterSurvey,
        index: usize,
        keyspaces: &[String],
    ) -> Result<RepairStatus, EngineError> {
        let topology = &survey.clusters[index].discovered.topology;
        let names = Vec::from_iter(topology.keyspaces.iter().map(|it| it.name.as_str()));
        if let Some(name) = keyspaces.iter().find(|name| !names.contains(&name.as_str())) {
            let what = format!("--keyspace-name: there is no keyspace '{}'", name.escape_debug());
            return Err(EngineError::usage(what).hint(format!("keyspaces: {}", names.join(", "))));
        }
        let tables = read_tables(&*survey.cluster, topology, &survey.hosts(topology).await?).await;
        let history = self.save_tables(topology, tables).await?;
        let mut status =
            RepairStatus::new(&history, &survey.no_repair_alarm, self.clock.wall_now());
        status.tables.retain(|table| keyspaces.is_empty() || keyspaces.contains(&table.keyspace));
        Ok(status)
    }
}
