//! Parses a command line with a server's commands, and runs its verb there.
use super::{
    api_client::ApiClient,
    clusters,
    commands::fetch_commands,
    connection_settings::Credentials,
    cql_requests, inspection, instructions, new_cluster, plugins,
    requests::{self, ClusterTarget},
    run_tasks, server_verbs, task_list, task_reading, templates,
};
use crate::{
    args::{Cli, PluginVerb, Verb},
    build_facts::bundled_manifests,
    command_catalog::{CommandCatalog, YIELDING_VERBS},
    command_line::{self, CommandCall, first_word, with_commands},
    help, hint_cluster,
    invoked_name::ProgramName,
    logging,
    node_commands::NODE_VERB,
    refusals::usage_error,
    ui::stdout_stderr::eprint_line,
    verbs::{command::ask_for_cluster_name, par},
};
use clap::CommandFactory;
use quorate_contract::{ClusterChange, Manifest};
use quorate_engine::EngineError;
use quorate_fleet::{TaskRequest, check_keeps_cluster};
use quorate_spec::CommandRoles;
use std::{ffi::OsString, ops::ControlFlow};

/// Runs a command line on a server. Returns the exit code.
pub(crate) async fn run(url: &str, words: Vec<OsString>) -> Result<u8, EngineError> {
    let (program, words) = command_line::normalize(words);
    let mut commands = commands_for(url, &words)?;
    commands.keep_named(&words);
    let matches = match command_line::parse_or_report(program, &commands, &words)? {
        ControlFlow::Continue(matches) => matches,
        ControlFlow::Break(code) => return Ok(code),
    };
    logging::init(&matches)?;
    let first = first_word(&words);
    // One's own login and logout need no other token, so a missing file must not prevent them.
    let logout = matches.subcommand().filter(|(name, _)| *name == "logout");
    let is_own_logout = logout.is_some_and(|(_, own)| own.ids().all(|id| id.as_str() != "person"));
    let is_login = (first == "login" || is_own_logout)
        && !commands.manifests.iter().any(|own| own.name == first);
    let client =
        &if is_login { ApiClient::new(url, None)? } else { ApiClient::from_environment(url)? };
    let inner = matches.subcommand().and_then(|(_, inner)| inner.subcommand_name());
    match (first, inner) {
        (par::NAME, _) | ("plan", Some(par::NAME)) => return Err(local_only(par::NAME)),
        (verb @ "jobs", Some(inner)) => return Err(local_only(&format!("{verb} {inner}"))),
        _ => {}
    }
    if let Some(call) = CommandCall::from_matches(&commands, &matches)? {
        hint_cluster::remember_request(&call.spec);
        call.note_assumed_impact();
        let mut call = call.with_report_output();
        match call.manifest.cluster_change {
            Some(ClusterChange::Create) => return new_cluster::run(client, call).await,
            Some(ClusterChange::Delete) => prepare_deletion(client, &mut call)?,
            None => {}
        }
        let (target, request) = requests::for_command(client, &call)?;
        super::consent::warn_of_outage(client, &target, &request, &call).await?;
        return match call.is_plan {
            true => inspection::plan(client, &target, &request, call.is_dry_run, &call.show),
            false => run_tasks::launch(client, &target, &request, call.reason, call.show).await,
        };
    }
    match command_line::parse_verb(&matches)? {
        Verb::Cluster(args) => clusters::cluster(client, args.verb),
        Verb::Jobs(args) => task_list::jobs(client, &args),
        Verb::Show(args) => task_reading::show(client, &args),
        Verb::Watch(args) => run_tasks::watch(client, args).await,
        Verb::Logs(args) => task_reading::logs(client, &args).await,
        Verb::Explain(args) => inspection::explain(client, &args),
        Verb::Topology(args) => inspection::topology(client, &args),
        Verb::Doctor(args) => inspection::doctor(client, &args),
        Verb::Health(args) => inspection::health(client, &args).await,
        Verb::Node(args) => inspection::node(client, &args.verb).await,
        Verb::Repairs(args) => inspection::repairs(client, args.verb),
        Verb::Cql(args) => cql_requests::cql(client, &args).await,
        Verb::Stress(args) => cql_requests::stress(client, &args).await,
        Verb::Continue(args) => run_tasks::continue_task(client, *args).await,
        Verb::Pause(args) => instructions::pause(client, &args.job),
        Verb::Resume(args) => instructions::resume(client, &args.job),
        Verb::Stop(args) => instructions::stop(client, &args.job),
        Verb::Cancel(args) => instructions::cancel(client, &args).await,
        Verb::Set(args) => instructions::set(client, &args),
        Verb::Skip(args) => instructions::skip(client, &args),
        Verb::Runbook(verb) => super::runbook::run(verb, client, &commands).await,
        Verb::Plugin(args) => match args.verb {
            PluginVerb::List { output } => plugins::list(client, output),
            PluginVerb::Why { job, output } => plugins::why(client, &job, output),
            _ => Err(local_only(&format!("plugin {}", inner.unwrap_or_default()))),
        },
        Verb::Server(verb) => {
            server_verbs::run(verb, client, &|words| parse_request(client, words)).await
        }
        Verb::CleanupJobs(_)
        | Verb::Machines(_)
        | Verb::Demo(_)
        | Verb::Serve(_)
        | Verb::Shell(_)
        | Verb::Successor(_)
        | Verb::Compile(_)
        | Verb::Completions(_)
        | Verb::Man(_) => Err(local_only(first_word(&words))),
    }
}

fn refuse_cluster_change(command: &Manifest) -> Result<(), EngineError> {
    check_keeps_cluster(command).map_err(usage_error)
}

/// Refuses a deletion that the server would refuse, and then asks for the cluster's name.
fn prepare_deletion(client: &ApiClient, call: &mut CommandCall<'_>) -> Result<(), EngineError> {
    templates::check_server(client)?;
    match requests::from_spec(&call.spec)?.0 {
        ClusterTarget::Labelled(_) => refuse_cluster_change(call.manifest),
        ClusterTarget::Named(_) if call.is_plan => Ok(()),
        ClusterTarget::Named(_) => {
            ask_for_cluster_name(&mut call.spec, &CommandRoles::of(call.manifest))
        }
    }
}

fn local_only(verb: &str) -> EngineError {
    EngineError::usage(format!("`{verb}` does not work through a server"))
        .hint("run it on the server's machine, or add --server none to run it on this one")
}

/// Returns the commands that are needed to parse a command line. Help works without the server.
fn commands_for(url: &str, words: &[OsString]) -> Result<CommandCatalog, EngineError> {
    let verb = first_word(words);
    let subject = if verb == "help" { first_word(&words[1..]) } else { verb };
    // These verbs must work without a valid token, and so without the server's commands.
    let is_login = ["login", "logout"].contains(&subject);
    if command_line::is_built_in(subject) && !YIELDING_VERBS.contains(&subject)
        || is_login && !Credentials::are_in_environment()
        || command_line::is_version_flag(verb)
        || help::is_options_request(words)
    {
        return Ok(CommandCatalog::default());
    }
    let mut ours = words.iter().take_while(|word| *word != "--");
    let is_help = ["", "help"].contains(&verb) || ours.any(|word| word == "--help" || word == "-h");
    match ApiClient::from_environment(url).and_then(|client| fetch_commands(&client)) {
        Err(_) if is_login => Ok(CommandCatalog::default()),
        Err(error) if is_help => {
            eprint_line(&format!("warning: the server's plugins are not shown: {}", error.message));
            Ok(CommandCatalog { manifests: bundled_manifests()?, unusable: Vec::new() })
        }
        fetched => fetched,
    }
}

/// Reads the command of a schedule, and uploads its files. Returns its `-c` and the request.
fn parse_request(
    client: &ApiClient,
    words: &[String],
) -> Result<(String, TaskRequest), EngineError> {
    let line = ["quorate"].into_iter().chain(words.iter().map(String::as_str));
    let (_, line) = command_line::normalize(line.map(OsString::from).collect());
    let commands = fetch_commands(client)?;
    let no_command = || {
        EngineError::usage(format!("the server has no command '{}'", first_word(&line)))
            .hint("after --, write a command with its flags, such as: repair -c prod")
    };
    if first_word(&line) != NODE_VERB {
        commands.find(first_word(&line)).ok_or_else(no_command)?;
    }
    let tree = with_commands(Cli::command(), ProgramName::Quorate, &commands);
    let matches = command_line::parse_inner(&tree, &commands, &line)?;
    let call = CommandCall::from_matches(&commands, &matches)?.ok_or_else(no_command)?;
    if call.is_plan {
        return Err(EngineError::usage("a schedule cannot have --dry-run"));
    }
    if call.reason.is_some() {
        return Err(EngineError::usage("a schedule cannot have --reason"));
    }
    refuse_cluster_change(call.manifest)?;
    let (_, request) = requests::for_command(client, &call)?;
    Ok((call.spec.cluster.map(|selection| selection.name).unwrap_or_default(), request))
}
