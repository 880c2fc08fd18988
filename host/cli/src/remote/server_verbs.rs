//! Dispatches the verbs that exist only with a server.
use super::{
    api_client::ApiClient, audit, check_in, findings, login, queue, schedule, servers, suspend,
    token,
};
pub(crate) use crate::args::ServerVerb;
use quorate_engine::EngineError;

/// Runs the verb. Returns the exit code.
pub(crate) async fn run(
    verb: ServerVerb,
    client: &ApiClient,
    parse_request: schedule::RequestParser<'_>,
) -> Result<u8, EngineError> {
    match verb {
        ServerVerb::Schedule(verb) => schedule::run(verb, client, parse_request)?,
        ServerVerb::Queue(args) => queue::run(args, client)?,
        ServerVerb::Suspend(args) => suspend::run(args, client)?,
        ServerVerb::Findings(args) => findings::run(args, client)?,
        ServerVerb::CheckIn(verb) => check_in::run(verb, client)?,
        ServerVerb::Login => login::log_in(client.url())?,
        ServerVerb::Logout { person: None } => login::log_out(client.url())?,
        ServerVerb::Logout { person: Some(person) } => login::end_logins(client, &person)?,
        ServerVerb::Token(verb) => token::run(verb, client)?,
        ServerVerb::Server(verb) => servers::run(verb, client)?,
        ServerVerb::Audit(args) => return audit::run(*args, client),
    }
    Ok(0)
}
