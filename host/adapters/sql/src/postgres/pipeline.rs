//! Sends several statements in one round trip, and converts their values and errors.
use crate::{
    error::{SqlError, SqlErrorKind},
    statement::{Rows, Statement, Value},
};
use bytes::BytesMut;
use std::{error::Error, future::poll_fn, task::Poll, time::Duration};
use tokio::time::timeout;
use tokio_postgres::{
    Client, Row,
    error::DbError,
    types::{FromSql, IsNull, ToSql, Type, to_sql_checked},
};

/// The time limit of a round trip. Large values add a second for each `BYTES_PER_SECOND`.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);
const BYTES_PER_SECOND: usize = 256 << 10;

/// The SQLSTATE that the schema's function `check_leader` raises.
const FENCED: &str = "QR001";

type BoxError = Box<dyn Error + Send + Sync>;

impl Value {
    fn postgres_type(&self) -> Type {
        match self {
            // The server takes the type from the statement.
            Self::Null => Type::UNKNOWN,
            Self::Integer(_) => Type::INT8,
            Self::Text(_) => Type::TEXT,
            Self::Bytes(_) => Type::BYTEA,
            Self::Integers(_) => Type::INT8_ARRAY,
            Self::Texts(_) => Type::TEXT_ARRAY,
        }
    }

    fn size(&self) -> usize {
        match self {
            Self::Null | Self::Integer(_) | Self::Integers(_) => 0,
            Self::Text(text) => text.len(),
            Self::Bytes(bytes) => bytes.len(),
            Self::Texts(texts) => texts.iter().map(String::len).sum(),
        }
    }
}

impl ToSql for Value {
    fn to_sql(&self, kind: &Type, out: &mut BytesMut) -> Result<IsNull, BoxError> {
        match self {
            Self::Null => Ok(IsNull::Yes),
            Self::Integer(number) => number.to_sql(kind, out),
            // PostgreSQL's text has no NUL. Only a name that a request looks up can contain one,
            // and it then matches nothing either way.
            Self::Text(text) if text.contains('\0') => {
                text.replace('\0', "\u{fffd}").to_sql(kind, out)
            }
            Self::Text(text) => text.to_sql(kind, out),
            Self::Bytes(bytes) => bytes.to_sql(kind, out),
            Self::Integers(numbers) => numbers.to_sql(kind, out),
            Self::Texts(texts) => texts.to_sql(kind, out),
        }
    }

    fn accepts(_: &Type) -> bool {
        true
    }

    to_sql_checked!();
}

impl FromSql<'_> for Value {
    fn from_sql(kind: &Type, raw: &[u8]) -> Result<Self, BoxError> {
        Ok(match *kind {
            Type::INT8 => Self::Integer(i64::from_sql(kind, raw)?),
            Type::INT4 => Self::Integer(i32::from_sql(kind, raw)?.into()),
            Type::BOOL => Self::Integer(bool::from_sql(kind, raw)?.into()),
            Type::TEXT => Self::Text(String::from_sql(kind, raw)?),
            Type::BYTEA => Self::Bytes(raw.into()),
            Type::VOID => Self::Null,
            _ => return Err(format!("unexpected type {kind}").into()),
        })
    }

    fn from_sql_null(_: &Type) -> Result<Self, BoxError> {
        Ok(Self::Null)
    }

    fn accepts(_: &Type) -> bool {
        true
    }
}

fn kind_of(error: &DbError) -> SqlErrorKind {
    let code = error.code().code();
    match (code, code.get(..2).unwrap_or_default()) {
        (FENCED, _) => SqlErrorKind::Fenced,
        ("23505", _) => SqlErrorKind::Duplicate,
        // A lock timeout, a primary that became a standby, a deadlock, or a full disk.
        ("55P03" | "25006", _) | (_, "40" | "53") => SqlErrorKind::Temporary,
        // The server or a pooler has ended the session.
        ("25P03", _) | (_, "08" | "57" | "58") => SqlErrorKind::Interrupted,
        _ => SqlErrorKind::Permanent,
    }
}

/// Converts an error. The server's details are left out, since they may quote a row.
pub(super) fn convert_error(database: &str, error: &tokio_postgres::Error) -> SqlError {
    let (kind, message) = match (error.as_db_error(), error.source()) {
        (Some(error), _) => (kind_of(error), error.message().to_owned()),
        (None, Some(cause)) => (SqlErrorKind::Interrupted, format!("{error}: {cause}")),
        (None, None) => (SqlErrorKind::Interrupted, error.to_string()),
    };
    SqlError { kind, database: database.into(), message }
}

async fn within<T>(
    limit: Duration,
    database: &str,
    work: impl Future<Output = Result<T, tokio_postgres::Error>>,
) -> Result<T, SqlError> {
    let result = timeout(limit, work).await.map_err(|_| SqlError {
        kind: SqlErrorKind::Interrupted,
        database: database.into(),
        message: format!("no answer within {} s", limit.as_secs()),
    })?;
    result.map_err(|error| convert_error(database, &error))
}

/// Sends all statements before it waits for an answer. Returns the rows of each.
pub(super) async fn run(
    client: &Client,
    database: &str,
    statements: &[Statement],
) -> Result<Vec<Rows>, SqlError> {
    let query = async |Statement { sql, values }: &Statement| {
        let typed = values.iter().map(|it| (it as &(dyn ToSql + Sync), it.postgres_type()));
        let rows = client.query_typed(sql, &Vec::from_iter(typed)).await?;
        let values = |row: Row| (0..row.len()).map(|index| row.try_get(index)).collect();
        rows.into_iter().map(values).collect::<Result<_, _>>().map(Rows)
    };
    let all = async {
        let mut queries = Vec::new();
        for statement in statements {
            // The first poll sends a statement. If that fails, the commit must not follow.
            let mut query = Box::pin(query(statement));
            let early = match poll_fn(|context| Poll::Ready(query.as_mut().poll(context))).await {
                Poll::Ready(result) => Some(result?),
                Poll::Pending => None,
            };
            queries.push((query, early));
        }
        let mut results = Vec::new();
        for (query, early) in queries {
            results.push(if let Some(rows) = early { rows } else { query.await? });
        }
        Ok(results)
    };
    let bytes: usize = statements.iter().flat_map(|it| &it.values).map(Value::size).sum();
    let limit = ANSWER_TIMEOUT + Duration::from_secs((bytes / BYTES_PER_SECOND) as u64);
    within(limit, database, all).await
}

pub(super) async fn run_script(client: &Client, database: &str, sql: &str) -> Result<(), SqlError> {
    within(ANSWER_TIMEOUT, database, client.batch_execute(sql)).await
}
