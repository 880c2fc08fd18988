//! Sends the operations of `jmx-change` and the writes of `jmx-write`. Only the preparation is ever
//! repeated.
use crate::{
    reads::{
        beans::{NodeBeans, ReadFailure, ReadResult, STORAGE_SERVICE},
        json::{bean_error, to_json},
    },
    rmi::SingleCall,
    serial::Argument::{self, Double, Flag, Float, Int, Long, SetOfOne, Text},
};
use quorate_ports::{AttributeWrite, BeanError, Invoked, JmxOperation};
use serde_json::Value;
use std::sync::Arc;

const REPAIR_SERVICE: &str = "org.apache.cassandra.db:type=RepairService";

/// An operation or a write that is ready to be sent.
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

    /// Asks for the attribute's Java class first, since a setter may refuse a narrower number.
    pub(crate) async fn for_write(
        beans: Arc<NodeBeans>,
        write: &AttributeWrite,
    ) -> ReadResult<Result<Self, BeanError>> {
        let (AttributeWrite { bean, attribute, .. }, value) = (write, write.value());
        let class = beans.session.class_of(bean, attribute, beans.timeout).await?;
        let argument = match class.map_err(bean_error).and_then(|class| boxed_as(&class, &value)) {
            Ok(argument) => argument,
            Err(refusal) => return Ok(Err(refusal)),
        };
        let call = beans.session.prepare_write(bean, attribute, argument, beans.timeout).await?;
        Ok(Ok(Self { call, _beans: beans }))
    }

    pub(crate) async fn send(self) -> Invoked {
        match self.call.send().await {
            Ok(Ok(value)) => to_json(&value).map_or_else(Invoked::Failed, Invoked::Returned),
            Ok(Err(error)) => {
                // These calls handle no secrets, and nodetool prints the same message.
                let message = BeanError::Failed(error.to_string());
                let known =
                    Some(bean_error(error)).filter(|it| !matches!(it, BeanError::Failed(_)));
                Invoked::Failed(known.unwrap_or(message))
            }
            Err(error) => Invoked::Lost(error.to_string()),
        }
    }
}

fn boxed_as<'a>(class: &str, value: &'a Value) -> Result<Argument<'a>, BeanError> {
    let argument = match class {
        "java.lang.String" => value.as_str().map(Text),
        "java.lang.Boolean" => value.as_bool().map(Flag),
        "java.lang.Integer" => value.as_i64().and_then(|number| number.try_into().ok()).map(Int),
        "java.lang.Long" => value.as_i64().map(Long),
        "java.lang.Float" => {
            value.as_f64().map(|number| number as f32).filter(|short| short.is_finite()).map(Float)
        }
        "java.lang.Double" => value.as_f64().map(Double),
        _ => return Err(BeanError::Failed(format!("quorate cannot set a {class}"))),
    };
    argument.ok_or_else(|| BeanError::Failed(format!("{value} does not fit a {class}")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn value_gets_the_attributes_class_or_is_refused() {
        let kind = |class, value| boxed_as(class, &value).ok().map(|boxed| boxed.java_type());
        assert_eq!(kind("java.lang.Long", json!(1)), Some("long"));
        assert_eq!(kind("java.lang.Double", json!(1)), Some("double"));
        assert_eq!(kind("java.lang.Integer", json!(1_u64 << 31)), None);
        assert_eq!(kind("java.lang.Float", json!(1e300)), None);
        assert_eq!(kind("java.util.concurrent.TimeUnit", json!("DAYS")), None);
    }
}
