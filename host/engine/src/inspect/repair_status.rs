//! `repairs status`, and the histories of clusters from which it is made.
use super::{
    cluster_survey::ClusterSurvey,
    table_reader::{TableList, read_tables},
};
use crate::{EngineError, Session};
use quorate_journal::{
    JobDefinition,
    coverage::{ClusterHistory, RepairCycle, StoreListing},
};
use quorate_lifecycle::TableChoice;
use quorate_ring::{RingIdentity, Topology};
use quorate_views::{RepairStatus, duration};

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

    /// Corrects the times in a cluster's history that are ahead of the clock, and returns it.
    ///
    /// # Errors
    /// The store cannot be read or written.
    pub async fn forget_future(&self, ring: RingIdentity) -> Result<ClusterHistory, EngineError> {
        Ok(self.database.histories().forget_after(ring, self.clock.wall_now()).await?)
    }

    /// Corrects the backups in a cluster's history by the list of its store.
    ///
    /// # Errors
    /// The history cannot be read or written.
    pub async fn save_listing(
        &self,
        ring: RingIdentity,
        listing: StoreListing,
    ) -> Result<(), EngineError> {
        let edit = move |history: &mut ClusterHistory| history.apply_listing(&listing);
        self.database.histories().edit_history(ring, Box::new(edit)).await?;
        Ok(())
    }

    /// Says how long a job will take, if it repairs the whole ring and an earlier one gives a pace.
    pub(super) async fn expected_repair_time(
        &self,
        job: &JobDefinition,
    ) -> Result<Option<String>, EngineError> {
        let Some(planned) = RepairCycle::new(job) else { return Ok(None) };
        self.update_histories().await?;
        let history = self.history(job.topology.identity()).await?.unwrap_or_default();
        Ok(history.cycles.last_like(&planned).and_then(|past| {
            let (time, id) = (duration(past.duration_ms()?), &past.job);
            let flags = if past.arguments == planned.arguments { "the same" } else { "other" };
            Some(format!("expected time: about {time}, as job {id} took with {flags} flags"))
        }))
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

    /// Reads the tables of the survey's cluster at `index`, and judges those that the values of
    /// `--keyspace-name` and `--table` choose.
    /// Call [`update_histories`](Self::update_histories) first.
    ///
    /// # Errors
    /// A name does not exist, the host map cannot be applied, or the store is unusable.
    pub async fn repair_status(
        &self,
        survey: &ClusterSurvey,
        index: usize,
        keyspaces: &[String],
        names: &[String],
    ) -> Result<RepairStatus, EngineError> {
        let topology = &survey.clusters[index].discovered.topology;
        let choice =
            TableChoice::parse(keyspaces, names).map_err(|why| EngineError::usage(why.message))?;
        let tables = read_tables(&*survey.cluster, topology, &survey.hosts(topology).await?).await;
        let history = self.save_tables(topology, tables).await?;
        let mut status =
            RepairStatus::new(&history, &survey.no_repair_alarm, self.clock.wall_now());
        let mut known =
            Vec::from_iter(topology.keyspaces.iter().map(|one| one.name.as_str().to_owned()));
        known.extend(status.tables.iter().map(|row| format!("{}.{}", row.keyspace, row.table)));
        // Without CQL, the row `*` stands for every table that has no row of its own.
        let mut with_other_tables = Vec::new();
        for name in choice.names() {
            let Err(why) = TableChoice::check_exists(&name, &known) else { continue };
            let keyspace = name.split('.').next().unwrap_or_default();
            if !known.contains(&format!("{keyspace}.*")) {
                return Err(EngineError::usage(why.message));
            }
            with_other_tables.push(keyspace.to_owned());
        }
        status.tables.retain(|row| {
            choice.includes(&row.keyspace, &row.table)
                || row.table == "*" && with_other_tables.contains(&row.keyspace)
        });
        Ok(status)
    }
}
