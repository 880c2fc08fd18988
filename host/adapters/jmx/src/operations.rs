//! Invokes the operations of `jmx-change`. Only the preparation is ever repeated.
use crate::{
    reads::{
        beans::{NodeBeans, ReadFailure, ReadResult, STORAGE_SERVICE},
        json::{bean_error, to_json},
    },
    rmi::SingleCall,
    serial::Argument::{Flag, SetOfOne, Text},
};
use quorate_ports::{BeanError, Invoked, JmxOperation};
use std::sync::Arc;

const REPAIR_SERVICE: &str = "org.apache.cassandra.db:type=RepairService";

/// An operation that is ready to be sent.
pub(crate) struct PreparedOperation {
    call: SingleCall,
    /// Keeps the login after the pool has dropped it.
    _beans: Arc<NodeBeans>,
}

impl PreparedOperation {
    pub(crate) async fn new(beans: Arc<NodeBeans>, operation: &JmxOperation) -> ReadResult<Self> {
        let table_bean;
        let (bean, name, arguments) = match operation {
            JmxOperation::TerminateRepairs => {
                (STORAGE_SERVICE, "forceTerminateAllRepairSessions", vec![])
            }
            JmxOperation::CountRepairs => (REPAIR_SERVICE, "parentRepairSessionsCount", vec![]),
            JmxOperation::LoadNewSstables { keyspace, table } => {
                (STORAGE_SERVICE, "loadNewSSTables", vec![Text(keyspace), Text(table)])
            }
            JmxOperation::BulkLoad { directory } => {
                (STORAGE_SERVICE, "bulkLoad", vec![Text(directory)])
            }
            JmxOperation::ImportSstables { keyspace, table, directory, verify_tokens } => {
                table_bean = format!(
                    "org.apache.cassandra.db:type=Tables,keyspace={keyspace},table={table}"
                );
                // This is the signature that 4.0 to 5.0 share, with nodetool's defaults:
                // resetLevel, clearRepaired, verifySSTables, verifyTokens, invalidateCaches and
                // extendedVerify.
                let flags = [true, true, true, *verify_tokens, true, false].map(Flag);
                let arguments = [SetOfOne(directory)].into_iter().chain(flags).collect();
                (table_bean.as_str(), "importNewSSTables", arguments)
            }
            unknown => return Err(ReadFailure::Unexpected(unknown.name())),
        };
        // A read finds out whether the session has expired, and can then move to a new one.
        beans.mode().await?;
        let call = beans.session.prepare(bean, name, &arguments, beans.timeout).await?;
        Ok(Self { call, _beans: beans })
    }

    pub(crate) async fn send(self) -> Invoked {
        match self.call.send().await {
            Ok(Ok(value)) => to_json(&value).map_or_else(Invoked::Failed, Invoked::Returned),
            Ok(Err(error)) => {
                // These operations handle no secrets, and nodetool prints the same message.
                let message = BeanError::Failed(error.to_string());
                let known =
                    Some(bean_error(error)).filter(|it| !matches!(it, BeanError::Failed(_)));
                Invoked::Failed(known.unwrap_or(message))
            }
            Err(error) => Invoked::Lost(error.to_string()),
        }
    }
}
