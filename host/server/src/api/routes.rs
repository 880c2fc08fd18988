//! Every route of the server.
use super::{
    audit, blob_upload, check_ins, clusters, cql_requests, findings, inspection,
    job_details::{self, MAX_OUTPUT_BYTES},
    people, plugins,
    query::{CURSOR, Kind, LIMIT, MAX_INTEGER, Parameter},
    queues, restore_review,
    route::{
        Access::{Admin, Operator, Viewer},
        Action, Input,
        Output::{self, Accepted, Created, Json, Media, Nothing, Page, Versioned},
        Route,
    },
    runbooks, schedules,
    schemas::schema,
    servers, stored_backups, task_control, task_stream, tasks, templates, token_admin, token_work,
    waivers,
};
use quorate_engine::{CqlRequest, LogRequest, StressRequest};
use quorate_fleet::{
    ContinueOptions, FINDING_STATES, MachineReport, ScheduleSpec, TASK_STATES, TaskRequest,
    TemplateSpec,
};
use quorate_rest::{
    ArchiveHead, AuditEntry, Cluster, Commands, Coverage, Decision, Delivery, Event, Finding,
    Healing, Health, Instruction, JoinToken, Login, Machine, NewArchive, NewCluster, NewJoinToken,
    NewLogin, NewSuspension, NewTask, NewToken, Object, Outputs, Person, Queue, Report, Reset,
    Schedule, Servers, StateCheck, StoredBackups, Suspension, Task, Tasks, Template, Token,
    TokenWork,
};
use quorate_rest::{NewRunbook, Preview, Runbook, RunbookApproval, RunbookContinuation, Runbooks};
use quorate_spec::ClusterSpec;
use quorate_views::{CallReport, PluginList};

const fn route(
    method: &'static str,
    path: &'static str,
    action: Action,
    output: Output,
    summary: &'static str,
) -> Route {
    Route { method, path, summary, action, query: &[], input: Input::Nothing, output }
}

/// Describes a route below `/api/v1` that needs a token.
macro_rules! api {
    ($method:ident $path:literal, $access:expr, $handler:path, $output:expr, $summary:literal) => {{
        let action = Action::Call($access, |call| Box::pin($handler(call)));
        route(stringify!($method), concat!("/api/v1", $path), action, $output, $summary)
    }};
}

const EVENTS: Output = Media("text/event-stream");
const BYTES: Output = Media("application/octet-stream");

const ON_CLUSTER: Parameter = ("cluster", Kind::Text, "Only those of this cluster");
const AFTER: Parameter = ("after", Kind::Number(0, MAX_INTEGER), "Resume after this event id");
const FOLLOW: Parameter = ("follow", Kind::Switch, "With false, end after the past events");
const OUTPUT: Parameter = ("output", Kind::Switch, "Also send the nodes' output");
const LOG_LINES: Parameter = ("lines", Kind::Number(1, LogRequest::MAX_LINES), "As --lines");
const LOG_WARNINGS: Parameter = ("warnings", Kind::Switch, "As --warnings");
const LOG_SINCE: Parameter = ("since_seconds", Kind::Number(0, MAX_INTEGER), "As --since");
const HOST: Parameter = ("host", Kind::Texts, "As --node");
const DC: Parameter = ("dc_filter", Kind::Texts, "As --dc");
const RACK: Parameter = ("rack", Kind::Texts, "As --rack");
const EXCEPT: Parameter = ("except", Kind::Texts, "As --except");
const KEEP: Parameter = ("keep", Kind::Texts, "As --keep");
const KEYSPACE: Parameter = ("keyspace", Kind::Texts, "As --quorum-keyspace");
const RF: Parameter = ("rf", Kind::Texts, "As --rf");
const ACCEPT_OUTAGE: Parameter = ("accept_outage", Kind::Texts, "As --accept-outage");
const PLAN: &[Parameter] = &[
    ("verbose", Kind::Switch, "As -v"),
    ("checks", Kind::Switch, "As --dry-run: also run the checks that change nothing"),
];
const PIECE: &[Parameter] = &[
    ("offset", Kind::Number(0, MAX_INTEGER), "The first byte"),
    ("bytes", Kind::Number(1, MAX_OUTPUT_BYTES), "The most bytes; 1 MiB by default"),
    ("tail", Kind::Switch, "Read the end instead"),
];

#[rustfmt::skip]
pub(super) const ROUTES: &[Route] = &[
    route("GET", "/livez", Action::Live, Media("text/plain"), "Check that the process runs"),
    route("GET", "/readyz", Action::Ready, Media("text/plain"), "Check that it can begin tasks"),
    route("HEAD", "/livez", Action::Live, Media("text/plain"), "As GET, without a body"),
    route("HEAD", "/readyz", Action::Ready, Media("text/plain"), "As GET, without a body"),
    route("GET", "/api/v1/openapi.json", Action::Document, Json(schema::<Object>),
        "Get this document"),
    route("GET", "/metrics", Action::Call(Viewer, |call| Box::pin(clusters::metrics(call))),
        Media("text/plain"), "Get the Prometheus metrics"),
    api!(GET "/me", Viewer, token_admin::me, Json(schema::<Token>), "Get the caller's token"),
    api!(GET "/commands", Viewer, clusters::commands, Json(schema::<Commands>),
        "List the commands"),
    api!(GET "/plugins", Viewer, plugins::list, Json(schema::<PluginList>),
        "List the plugins that are installed on this server"),
    api!(PUT "/blobs/{digest}", Operator, blob_upload::put, Nothing, "Upload a file argument")
        .input(Input::Bytes),

    api!(GET "/templates", Viewer, templates::list, Page(schema::<Template>),
        "List the templates for new clusters")
        .query(&[LIMIT, CURSOR]),
    api!(GET "/templates/{template}", Viewer, templates::get, Versioned(schema::<Template>),
        "Get a template"),
    api!(PUT "/templates/{template}", Admin, templates::put, Versioned(schema::<Template>),
        "Save a template")
        .input(Input::Json(schema::<TemplateSpec>)),
    api!(DELETE "/templates/{template}", Admin, templates::delete, Nothing, "Remove a template"),
    api!(POST "/templates/{template}/plan", Operator, templates::plan, Json(schema::<Report>),
        "Plan a new cluster")
        .input(Input::Json(schema::<TaskRequest>))
        .query(PLAN),
    api!(POST "/templates/{template}/clusters", Operator, templates::create_cluster,
        Accepted(schema::<Tasks>), "Create a cluster, empty or from a backup")
        .input(Input::Json(schema::<NewCluster>)),

    api!(GET "/clusters", Viewer, clusters::list, Page(schema::<Cluster>), "List the clusters")
        .query(&[LIMIT, CURSOR, ("label", Kind::Texts, "Only those with this KEY=VALUE")]),
    api!(GET "/clusters/{cluster}", Viewer, clusters::get, Versioned(schema::<Cluster>),
        "Get a cluster"),
    api!(PUT "/clusters/{cluster}", Admin, clusters::put, Versioned(schema::<Cluster>),
        "Read a cluster, and save its settings")
        .input(Input::Json(schema::<ClusterSpec>))
        .query(&[
            ("check", Kind::Switch, "With false, save without connecting"),
            ("accept_new_ring", Kind::Switch, "Accept that all host ids have changed"),
        ]),
    api!(DELETE "/clusters/{cluster}", Admin, clusters::delete, Nothing, "Forget a cluster"),
    api!(GET "/clusters/{cluster}/health", Viewer, clusters::health, Json(schema::<Health>),
        "Get the nodes' states from the latest probes"),
    api!(GET "/clusters/{cluster}/coverage", Viewer, clusters::coverage, Json(schema::<Coverage>),
        "Get the last repair of each table and the last backup, without reading the cluster"),
    api!(GET "/clusters/{cluster}/backups", Viewer, stored_backups::list,
        Json(schema::<StoredBackups>), "List the backups in the cluster's saved store")
        .query(&[("refresh", Kind::Switch, "Read the store, even if there is a recent list")]),
    api!(GET "/clusters/{cluster}/topology", Viewer, inspection::topology, Json(schema::<Report>),
        "Run `quorate topology`")
        .query(&[
            HOST, KEEP, KEYSPACE, RF, ACCEPT_OUTAGE,
            ("ranges", Kind::Text, "As --ranges"),
            ("svg", Kind::Switch, "Make `text` a picture of the ring"),
        ]),
    api!(GET "/clusters/{cluster}/checkup", Viewer, inspection::checkup, Json(schema::<Report>),
        "Run `quorate health`")
        .query(&[
            HOST, DC, RACK, EXCEPT, KEEP, KEYSPACE, RF, ACCEPT_OUTAGE,
            ("quick", Kind::Switch, "As --quick"),
            ("max_latency_ms", Kind::Number(0, MAX_INTEGER), "As --max-latency"),
        ]),
    api!(GET "/clusters/{cluster}/nodes", Viewer, inspection::nodes, Json(schema::<Report>),
        "Run `quorate node show`")
        .query(&[HOST, DC, RACK, EXCEPT]),
    api!(GET "/clusters/{cluster}/nodes/{node}/log", Operator, inspection::node_log,
        Json(schema::<Report>), "Run `quorate node log`")
        .query(&[
            LOG_LINES, LOG_WARNINGS, LOG_SINCE,
            ("position", Kind::Text, "Only lines after this `position` of an earlier answer"),
        ]),
    api!(GET "/clusters/{cluster}/logs", Operator, inspection::node_logs, Json(schema::<Report>),
        "Run `quorate node log` on several nodes")
        .query(&[HOST, DC, RACK, EXCEPT, LOG_LINES, LOG_WARNINGS, LOG_SINCE]),
    api!(GET "/clusters/{cluster}/doctor", Viewer, inspection::doctor, Json(schema::<Report>),
        "Run `quorate doctor`")
        .query(&[HOST, DC, RACK, EXCEPT, KEEP, KEYSPACE, RF, ACCEPT_OUTAGE]),
    api!(GET "/clusters/{cluster}/repairs", Viewer, inspection::repairs, Json(schema::<Report>),
        "Run `quorate repairs status`")
        .query(&[
            HOST, KEEP, RF, ACCEPT_OUTAGE,
            ("keyspace_name", Kind::Texts, "Only these keyspaces"),
            ("table", Kind::Texts, "As --table"),
            ("fail_when_due", Kind::Switch, "As --fail-when-due"),
        ]),
    api!(POST "/clusters/{cluster}/plan", Operator, inspection::plan, Json(schema::<Report>),
        "Run `quorate plan`")
        .input(Input::Json(schema::<TaskRequest>))
        .query(PLAN),
    api!(POST "/clusters/{cluster}/cql", Viewer, cql_requests::cql, EVENTS,
        "Run `quorate cql`; needs allow_cql, and for a change the role operator")
        .input(Input::Json(schema::<CqlRequest>))
        .query(&[HOST, DC, RACK, EXCEPT]),
    api!(POST "/clusters/{cluster}/stress", Operator, cql_requests::stress, EVENTS,
        "Run `quorate stress`; needs allow_stress")
        .input(Input::OptionalJson(schema::<StressRequest>))
        .query(&[HOST, DC, RACK, EXCEPT]),
    api!(DELETE "/clusters/{cluster}/stress", Operator, cql_requests::stop_stress, Nothing,
        "End the cluster's stress, if one runs; needs allow_stress"),
    api!(GET "/clusters/{cluster}/queue", Viewer, queues::get, Json(schema::<Queue>),
        "List the unfinished tasks in queue order"),
    api!(PUT "/clusters/{cluster}/suspension", Operator, queues::suspend,
        Json(schema::<Suspension>),
        "Suspend a cluster")
        .input(Input::Json(schema::<NewSuspension>)),
    api!(DELETE "/clusters/{cluster}/suspension", Operator, queues::end_suspension, Nothing,
        "End a suspension"),
    api!(PUT "/clusters/{cluster}/waivers/{kind}", Admin, waivers::put, Nothing,
        "Waive the warning that the cluster has no `backup`, or no `repair`, on record")
        .input(Input::Json(schema::<quorate_rest::NewWaiver>)),
    api!(DELETE "/clusters/{cluster}/waivers/{kind}", Admin, waivers::delete, Nothing,
        "End a waiver"),

    api!(GET "/tasks", Viewer, tasks::list, Page(schema::<Task>), "List tasks, newest first")
        .query(&[
            LIMIT, CURSOR, ON_CLUSTER,
            ("state", Kind::Words(&TASK_STATES), "Only those in these states"),
            ("command", Kind::Text, "Only those of this command"),
            ("schedule", Kind::Text, "Only those of this schedule"),
            ("runbook", Kind::Text, "Only the steps of this runbook"),
            ("by", Kind::Text, "Only those of this token"),
            ("since", Kind::Text, "Only those created since this time in UTC"),
        ]),
    api!(POST "/tasks", Operator, tasks::create, Accepted(schema::<Tasks>), "Queue a command")
        .input(Input::Json(schema::<NewTask>)),
    api!(GET "/tasks/{task}", Viewer, tasks::get, Json(schema::<Task>), "Get a task"),
    api!(POST "/tasks/{task}/instructions", Operator, task_control::instruct,
        Json(schema::<Delivery>),
        "Pause, resume, stop, cancel or change a task")
        .input(Input::Json(schema::<Instruction>)),
    api!(POST "/tasks/{task}/continue", Operator, task_control::continue_task,
        Accepted(schema::<Tasks>),
        "Queue a stopped or failed task again")
        .input(Input::OptionalJson(schema::<ContinueOptions>))
        .query(&[("fail_fast", Kind::Switch, "As in a new task")]),
    api!(POST "/tasks/{task}/approve", Operator, task_control::approve, Json(schema::<Task>),
        "Approve another operator's task")
        .query(&[("revision", Kind::Number(1, MAX_INTEGER), "The one you read; 1 by default")]),
    api!(GET "/tasks/{task}/preview", Operator, tasks::preview, Json(schema::<Preview>),
        "Get the plan's warnings and the cluster's health, for a task that waits for an approval"),
    api!(POST "/tasks/{task}/front", Operator, task_control::front, Json(schema::<Task>),
        "Move a task to the front of its queue"),
    api!(DELETE "/tasks/{task}/alarm", Operator, findings::dismiss, Nothing,
        "Dismiss the alarm for a task's findings"),
    api!(GET "/tasks/{task}/events", Viewer, task_stream::events, EVENTS,
        "Follow a task, with the events of `--output json`")
        .query(&[AFTER, FOLLOW, OUTPUT, ("verbose", Kind::Number(0, 2), "The number of -v")]),
    api!(GET "/tasks/{task}/journal", Viewer, task_stream::journal, EVENTS,
        "Follow a task, with the records of its job's journal")
        .query(&[AFTER, FOLLOW, OUTPUT]),
    api!(GET "/tasks/{task}/job", Viewer, job_details::job, Json(schema::<Object>),
        "Get a task's job and its nodes"),
    api!(GET "/tasks/{task}/calls", Viewer, job_details::calls, Json(schema::<CallReport>),
        "Run `quorate plugin why`"),
    api!(GET "/tasks/{task}/explain/{node}", Viewer, job_details::explain, Json(schema::<Report>),
        "Run `quorate explain`"),
    api!(GET "/tasks/{task}/nodes", Viewer, job_details::outputs, Json(schema::<Outputs>),
        "List the sizes of the nodes' output"),
    api!(GET "/tasks/{task}/nodes/{node}/out", Viewer, job_details::standard_output, BYTES,
        "Read a node's standard output")
        .query(PIECE),
    api!(GET "/tasks/{task}/nodes/{node}/err", Viewer, job_details::standard_error, BYTES,
        "Read a node's standard error")
        .query(PIECE),

    api!(GET "/schedules", Viewer, schedules::list, Page(schema::<Schedule>), "List the schedules")
        .query(&[LIMIT, CURSOR, ON_CLUSTER]),
    api!(GET "/schedules/{schedule}", Viewer, schedules::get, Versioned(schema::<Schedule>),
        "Get a schedule"),
    api!(PUT "/schedules/{schedule}", Operator, schedules::put, Versioned(schema::<Schedule>),
        "Save a schedule")
        .input(Input::Json(schema::<ScheduleSpec>)),
    api!(DELETE "/schedules/{schedule}", Operator, schedules::delete, Nothing,
        "Remove a schedule"),
    api!(GET "/schedules/{schedule}/slots", Viewer, schedules::slots, Page(schema::<Event>),
        "List what became of a schedule's due times, newest first")
        .query(&[LIMIT, CURSOR]),
    api!(POST "/schedules/{schedule}/run", Operator, schedules::run, Accepted(schema::<Tasks>),
        "Queue a schedule's command now"),
    api!(POST "/schedules/{schedule}/consent", Operator, schedules::consent, Nothing,
        "Let a schedule by label do all its work on one cluster; name it as SCHEDULE@CLUSTER"),

    api!(GET "/runbooks", Viewer, runbooks::list, Json(schema::<Runbooks>),
        "List the unfinished runbooks, and the latest ten"),
    api!(POST "/runbooks", Operator, runbooks::create, Accepted(schema::<Runbook>),
        "Check each step of a runbook on each cluster, and queue all or none")
        .input(Input::Json(schema::<NewRunbook>)),
    api!(POST "/runbook-checks", Operator, runbooks::check_only, Nothing,
        "Check a runbook, and queue nothing")
        .input(Input::Json(schema::<NewRunbook>)),
    api!(GET "/runbooks/{runbook}", Viewer, runbooks::get, Json(schema::<Runbook>),
        "Get a runbook"),
    api!(POST "/runbooks/{runbook}/continue", Operator, runbooks::continue_runbook, Nothing,
        "Queue a runbook's stopped steps again, or skip steps and clusters")
        .input(Input::OptionalJson(schema::<RunbookContinuation>)),
    api!(POST "/runbooks/{runbook}/approve", Operator, runbooks::approve, Nothing,
        "Approve steps of another operator's runbook")
        .input(Input::Json(schema::<RunbookApproval>)),
    api!(POST "/runbooks/{runbook}/cancel", Operator, runbooks::cancel, Nothing,
        "Drop the steps of a runbook that have not begun"),

    api!(GET "/findings", Viewer, findings::list, Page(schema::<Finding>),
        "List findings, newest first")
        .query(&[
            LIMIT, CURSOR, ON_CLUSTER,
            ("state", Kind::Words(&FINDING_STATES), "Only those in these states"),
        ]),
    api!(GET "/findings/{finding}", Viewer, findings::get, Json(schema::<Finding>),
        "Get a finding"),
    api!(POST "/findings/{finding}/decision", Operator, findings::decide, Json(schema::<Finding>),
        "Accept or decline a finding")
        .input(Input::Json(schema::<Decision>)),
    api!(GET "/healing", Viewer, findings::status, Json(schema::<Healing>),
        "Get the breaker, and the rules that have failed twice"),
    api!(POST "/healing/reset", Admin, findings::reset, Nothing,
        "Reset the breaker, or the failures of a cluster's rules")
        .input(Input::OptionalJson(schema::<Reset>)),

    route("POST", "/api/v1/check-ins", Action::CheckIn, Media("text/plain"),
        "Check a machine in; the answer is known, moved, new, replacement or stranger")
        .input(Input::Json(schema::<MachineReport>)),
    api!(GET "/check-ins", Viewer, check_ins::list, Page(schema::<Machine>),
        "List the machines that have checked in")
        .query(&[LIMIT, CURSOR, ON_CLUSTER]),
    api!(DELETE "/check-ins/{machine}", Admin, check_ins::forget, Nothing,
        "Forget a machine, with its key and its host keys"),
    api!(GET "/join-tokens", Admin, check_ins::list_tokens, Page(schema::<JoinToken>),
        "List the join tokens")
        .query(&[LIMIT, CURSOR]),
    api!(POST "/join-tokens", Admin, check_ins::create_token, Created(schema::<JoinToken>),
        "Create a join token")
        .input(Input::Json(schema::<NewJoinToken>)),
    api!(DELETE "/join-tokens/{token}", Admin, check_ins::revoke_token, Nothing,
        "Revoke a join token"),

    api!(GET "/alarms", Viewer, servers::alarms, Page(schema::<quorate_rest::Alarm>),
        "List the alarms about the servers themselves, critical ones first")
        .query(&[LIMIT, CURSOR]),
    api!(GET "/review", Admin, restore_review::get, Json(schema::<quorate_rest::RestoreReview>),
        "List what an admin must check after a restore of the server"),
    api!(POST "/review/accept", Admin, restore_review::accept, Nothing,
        "End the suspension of a restored server"),
    api!(GET "/servers", Viewer, servers::list, Json(schema::<Servers>),
        "List the servers of this database, and the pools that they lead"),
    api!(PUT "/servers/{server}/drain", Admin, servers::drain, Nothing,
        "Make a server hand its pools to the standbys, and take none until its next start"),
    api!(DELETE "/servers/{server}/drain", Admin, servers::end_drain, Nothing,
        "Let a drained server lead again"),

    route("POST", "/api/v1/logins", Action::LogIn, Json(schema::<Login>),
        "Get the code of a secret, which becomes a token once a person confirms that code")
        .input(Input::Json(schema::<NewLogin>)),
    api!(DELETE "/me/login", Viewer, people::log_out, Nothing, "End the caller's login"),
    api!(GET "/people", Admin, people::list, Page(schema::<Person>),
        "List the people who have used single sign-on")
        .query(&[LIMIT, CURSOR]),
    api!(DELETE "/people/{person}/logins", Admin, people::end_logins, Nothing,
        "End all logins of a person by single sign-on; a name covers all its numbers"),

    api!(GET "/tokens", Admin, token_admin::list, Page(schema::<Token>), "List the tokens")
        .query(&[LIMIT, CURSOR]),
    api!(POST "/tokens", Admin, token_admin::create, Created(schema::<Token>), "Create a token")
        .input(Input::Json(schema::<NewToken>)),
    api!(DELETE "/tokens/{token}", Admin, token_admin::revoke, Nothing, "Revoke a token"),
    api!(POST "/tokens/{token}/revoke", Admin, token_work::revoke, Json(schema::<TokenWork>),
        "Revoke a token, and list its schedules and unfinished tasks")
        .query(&[("pause", Kind::Switch, "Also pause those schedules, and stop those tasks")]),
    api!(GET "/tokens/{token}/work", Admin, token_work::list, Json(schema::<TokenWork>),
        "List the schedules and unfinished tasks of a person or a token, even a revoked one"),
    api!(POST "/tokens/{token}/pause", Admin, token_work::pause, Json(schema::<TokenWork>),
        "Pause the schedules and stop the tasks of a person or a token, even a revoked one"),
    api!(GET "/audit", Admin, audit::list, Page(schema::<AuditEntry>),
        "Read the audit log, oldest first")
        .query(&[
            LIMIT, CURSOR, ON_CLUSTER,
            ("tail", Kind::Switch, "Begin at the last page"),
            ("newest_first", Kind::Switch, "Read backwards"),
            ("by", Kind::Text, "Only those of this token or person"),
            ("kind", Kind::Text, "Only events whose name begins with this"),
            ("text", Kind::Text, "Only those that contain this, in any case"),
            ("since", Kind::Text, "Only those since this time in UTC, or this age"),
            ("until", Kind::Text, "Only those before this time in UTC, or this age"),
        ]),
    api!(GET "/audit/archive", Admin, audit::archive_head, Json(schema::<ArchiveHead>),
        "Get the last archived entry of the audit log"),
    api!(POST "/audit/archive", Admin, audit::archive, Json(schema::<ArchiveHead>),
        "Remove the entries that you have saved from the audit log")
        .input(Input::Json(schema::<NewArchive>)),
    api!(GET "/audit/state", Admin, audit::check_state, Json(schema::<StateCheck>),
        "Compare the server's state with the audit log"),
    api!(GET "/events", Viewer, audit::events, EVENTS, "Follow the events of all clusters")
        .query(&[AFTER, FOLLOW, ON_CLUSTER]),
];
