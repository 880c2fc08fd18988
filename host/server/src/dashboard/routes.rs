//! The paths of the dashboard.
use hyper::Method;
use percent_encoding::percent_decode_str;

/// A page. Each text is a name from the path.
#[derive(Clone, Debug)]
pub(super) enum PageRoute {
    Fleet,
    Cluster(String),
    Node(String, String),
    Backups(String),
    Repairs(String),
    Jobs,
    Job(String),
    NewCluster,
    DeleteCluster(String),
    Queues,
    Runbooks,
    Runbook(String),
    Findings,
    Schedules,
    Schedule(String),
    EditSchedule(String),
    Run,
    Audit,
    Tokens,
}

/// The target of a form. A second text is the verb.
pub(super) enum ActionRoute {
    LogOut,
    ConfirmLogin,
    Job(String, String),
    Runbook(String, String),
    Cluster(String, String),
    Schedule(String, String),
    Finding(String, String),
    ResetBreaker,
    PlanCluster,
    /// The text is a template's name.
    CreateCluster(String),
    Plan,
    /// Starts a job that only reads, without a plan.
    Read,
    EndLogins(String),
    Start,
    SaveSchedule,
    CreateToken,
    RevokeToken(String),
    PauseWork(String),
}

/// A route that needs a login.
pub(super) enum UserRoute {
    Page(PageRoute),
    /// The output of a task's node, as plain text.
    Output(String),
    /// A file with this digest.
    Upload(String),
    /// The values of a selector.
    Suggestions,
    Action(ActionRoute),
    /// The form for the code of `quorate login`.
    LoginCode,
}

/// A step of single sign-on.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SignOnRoute {
    Begin,
    /// Even a browser that is logged in asks the provider, so that the terminal gets the full time.
    BeginForCommandLine,
    Callback,
}

pub(super) enum Route {
    /// A file of the page, by the version of all files and its name.
    Asset(String, String),
    LoginPage,
    LogIn,
    SignOn(SignOnRoute),
    User(UserRoute),
}

impl Route {
    /// Returns the route of a request; `None` if it is not the dashboard's.
    pub(super) fn find(method: &Method, path: &str) -> Option<Self> {
        if method == Method::HEAD {
            // A step of single sign-on would use up its code.
            return Self::find(&Method::GET, path)
                .filter(|route| !matches!(route, Self::SignOn(_)));
        }
        let parts: Vec<&str> = path.strip_prefix('/')?.split('/').collect();
        if parts.len() > 1 && parts.contains(&"") {
            return None;
        }
        let name = |part: &str| percent_decode_str(part).decode_utf8_lossy().into_owned();
        let page = |page| Self::User(UserRoute::Page(page));
        let action = |action| Self::User(UserRoute::Action(action));
        Some(match (method.as_str(), &parts[..]) {
            ("GET", ["assets", version, file]) => Self::Asset(name(version), name(file)),
            ("GET", ["login"]) => Self::LoginPage,
            ("GET", ["login", "sso"]) => Self::SignOn(SignOnRoute::Begin),
            ("GET", ["login", "cli"]) => Self::SignOn(SignOnRoute::BeginForCommandLine),
            ("GET", ["login", "callback"]) => Self::SignOn(SignOnRoute::Callback),
            ("GET", ["login", "confirm"]) => Self::User(UserRoute::LoginCode),
            ("POST", ["login", "confirm"]) => action(ActionRoute::ConfirmLogin),
            ("GET", [""]) => page(PageRoute::Fleet),
            ("GET", ["clusters", cluster]) => page(PageRoute::Cluster(name(cluster))),
            ("GET", ["clusters", cluster, "nodes", node]) => {
                page(PageRoute::Node(name(cluster), name(node)))
            }
            ("GET", ["clusters", cluster, "backups"]) => page(PageRoute::Backups(name(cluster))),
            ("GET", ["clusters", cluster, "repairs"]) => page(PageRoute::Repairs(name(cluster))),
            ("GET", ["clusters", cluster, "delete"]) => {
                page(PageRoute::DeleteCluster(name(cluster)))
            }
            ("GET", ["new-cluster"]) => page(PageRoute::NewCluster),
            ("GET", ["jobs"]) => page(PageRoute::Jobs),
            ("GET", ["jobs", task]) => page(PageRoute::Job(name(task))),
            ("GET", ["jobs", task, "output"]) => Self::User(UserRoute::Output(name(task))),
            ("GET", ["queues"]) => page(PageRoute::Queues),
            ("GET", ["runbooks"]) => page(PageRoute::Runbooks),
            ("GET", ["runbooks", id]) => page(PageRoute::Runbook(name(id))),
            ("GET", ["findings"]) => page(PageRoute::Findings),
            ("GET", ["schedules"]) => page(PageRoute::Schedules),
            ("GET", ["schedules", schedule]) => page(PageRoute::Schedule(name(schedule))),
            ("GET", ["schedules", it, "edit"]) => page(PageRoute::EditSchedule(name(it))),
            ("GET", ["suggestions"]) => Self::User(UserRoute::Suggestions),
            ("GET", ["run"]) => page(PageRoute::Run),
            ("GET", ["audit"]) => page(PageRoute::Audit),
            ("GET", ["tokens"]) => page(PageRoute::Tokens),
            ("PUT", ["uploads", digest]) => Self::User(UserRoute::Upload(name(digest))),
            ("POST", ["login"]) => Self::LogIn,
            ("POST", ["logout"]) => action(ActionRoute::LogOut),
            ("POST", ["jobs", task, verb]) => action(ActionRoute::Job(name(task), name(verb))),
            ("POST", ["runbooks", id, verb]) => action(ActionRoute::Runbook(name(id), name(verb))),
            ("POST", ["clusters", it, verb]) => action(ActionRoute::Cluster(name(it), name(verb))),
            ("POST", ["findings", "reset"]) => action(ActionRoute::ResetBreaker),
            ("POST", ["findings", it, verb]) => action(ActionRoute::Finding(name(it), name(verb))),
            ("POST", ["schedules"]) => action(ActionRoute::SaveSchedule),
            ("POST", ["schedules", it, verb]) => {
                action(ActionRoute::Schedule(name(it), name(verb)))
            }
            ("POST", ["new-cluster"]) => action(ActionRoute::PlanCluster),
            ("POST", ["templates", template]) => action(ActionRoute::CreateCluster(name(template))),
            ("POST", ["run"]) => action(ActionRoute::Plan),
            ("POST", ["run", "read"]) => action(ActionRoute::Read),
            ("POST", ["people", person, "logout"]) => action(ActionRoute::EndLogins(name(person))),
            ("POST", ["jobs"]) => action(ActionRoute::Start),
            ("POST", ["tokens"]) => action(ActionRoute::CreateToken),
            ("POST", ["tokens", token, "pause"]) => action(ActionRoute::PauseWork(name(token))),
            ("POST", ["tokens", token, "revoke"]) => action(ActionRoute::RevokeToken(name(token))),
            _ => return None,
        })
    }
}
