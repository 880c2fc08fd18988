//! The paths of the dashboard.
use hyper::Method;
use percent_encoding::percent_decode_str;

/// A page. Each text is a name from the path.
#[derive(Clone, Debug)]
pub(super) enum PageRoute {
    Fleet,
    Cluster(String),
    Jobs,
    Job(String),
    Queues,
    Findings,
    Schedules,
    Schedule(String),
    Run,
    Audit,
    Tokens,
}

/// The target of a form. A second text is the verb.
pub(super) enum ActionRoute {
    LogOut,
    Job(String, String),
    Cluster(String, String),
    Schedule(String, String),
    Finding(String, String),
    ResetBreaker,
    Plan,
    Start,
    SaveSchedule,
    CreateToken,
    RevokeToken(String),
}

/// A route that needs a login.
pub(super) enum UserRoute {
    Page(PageRoute),
    /// The output of a task's node, as plain text.
    Output(String),
    /// A file with this digest.
    Upload(String),
    Action(ActionRoute),
}

pub(super) enum Route {
    /// A file of the page, by the version of all files and its name.
    Asset(String, String),
    LoginPage,
    LogIn,
    User(UserRoute),
}

impl Route {
    /// Returns the route of a request; `None` if it is not the dashboard's.
    pub(super) fn find(method: &Method, path: &str) -> Option<Self> {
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
            ("GET", [""]) => page(PageRoute::Fleet),
            ("GET", ["clusters", cluster]) => page(PageRoute::Cluster(name(cluster))),
            ("GET", ["jobs"]) => page(PageRoute::Jobs),
            ("GET", ["jobs", task]) => page(PageRoute::Job(name(task))),
            ("GET", ["jobs", task, "output"]) => Self::User(UserRoute::Output(name(task))),
            ("GET", ["queues"]) => page(PageRoute::Queues),
            ("GET", ["findings"]) => page(PageRoute::Findings),
            ("GET", ["schedules"]) => page(PageRoute::Schedules),
            ("GET", ["schedules", schedule]) => page(PageRoute::Schedule(name(schedule))),
            ("GET", ["run"]) => page(PageRoute::Run),
            ("GET", ["audit"]) => page(PageRoute::Audit),
            ("GET", ["tokens"]) => page(PageRoute::Tokens),
            ("PUT", ["uploads", digest]) => Self::User(UserRoute::Upload(name(digest))),
            ("POST", ["login"]) => Self::LogIn,
            ("POST", ["logout"]) => action(ActionRoute::LogOut),
            ("POST", ["jobs", task, verb]) => action(ActionRoute::Job(name(task), name(verb))),
            ("POST", ["clusters", it, verb]) => action(ActionRoute::Cluster(name(it), name(verb))),
            ("POST", ["findings", "reset"]) => action(ActionRoute::ResetBreaker),
            ("POST", ["findings", it, verb]) => action(ActionRoute::Finding(name(it), name(verb))),
            ("POST", ["schedules"]) => action(ActionRoute::SaveSchedule),
            ("POST", ["schedules", it, verb]) => {
                action(ActionRoute::Schedule(name(it), name(verb)))
            }
            ("POST", ["run"]) => action(ActionRoute::Plan),
            ("POST", ["jobs"]) => action(ActionRoute::Start),
            ("POST", ["tokens"]) => action(ActionRoute::CreateToken),
            ("POST", ["tokens", token, "revoke"]) => action(ActionRoute::RevokeToken(name(token))),
            _ => return None,
        })
    }
}
