//! Reads a node's gauges with nodetool.
use crate::Nodetool;
use quorate_ports::{ClusterError, ClusterErrorKind, Gauge, NodeHost};
use quorate_ring::{
    is_release_before,
    parse::{self, StreamOperation},
};

pub(crate) async fn measure(
    nodetool: &Nodetool,
    node: &NodeHost,
    gauge: Gauge,
) -> Result<u64, ClusterError> {
    let pools = || nodetool.query(node, &["tpstats"], parse::tpstats);
    let netstats = || nodetool.query(node, &["netstats"], parse::netstats);
    Ok(match gauge {
        Gauge::Compactions => {
            nodetool.query(node, &["compactionstats"], parse::compactionstats).await?
        }
        Gauge::Streams => netstats().await?.streams.len() as u64,
        Gauge::Repairs => {
            let (pools, stats) = (pools().await?, netstats().await?);
            let streams = stats.streams.iter().filter(|it| it.operation == StreamOperation::Repair);
            pools.repairs() + streams.count() as u64
        }
        // The list comes first: a file goes from the list to the pool.
        Gauge::Hints => waiting_hints(nodetool, node).await? + pools().await?.hint_deliveries(),
        Gauge::Latency => {
            return Err(ClusterError {
                kind: ClusterErrorKind::Failed,
                message: format!("{}: latency can only be measured over CQL", node.host),
                hint: "run `quorate health --via cql` to see why CQL does not work".into(),
            });
        }
    })
}

async fn waiting_hints(nodetool: &Nodetool, node: &NodeHost) -> Result<u64, ClusterError> {
    let error = match nodetool.query(node, &["listpendinghints"], parse::listpendinghints).await {
        Ok(files) => return Ok(files),
        Err(error) => error,
    };
    let release = nodetool.query(node, &["version"], parse::version).await?;
    if is_release_before(&release, (4, 1)) { Ok(0) } else { Err(error.into()) }
}
