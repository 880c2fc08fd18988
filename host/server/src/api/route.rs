//! The description of a route. The router, the checks and the OpenAPI document all read it.
use super::{call::Call, query::Parameter, schemas::SchemaOf};
use crate::{http::reply::Reply, problem::Problem};
use percent_encoding::percent_decode_str;
use quorate_fleet::{Refusal, Role, Token};
use quorate_ports::BoxFuture;

pub(super) type RouteHandler = fn(Call) -> BoxFuture<'static, Result<Reply, Problem>>;

/// The token that a route needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Access {
    Viewer,
    Operator,
    /// An admin without a scope.
    Admin,
}

impl Access {
    pub(super) fn role(self) -> Role {
        match self {
            Self::Viewer => Role::Viewer,
            Self::Operator => Role::Operator,
            Self::Admin => Role::Admin,
        }
    }

    pub(super) fn check(self, token: &Token) -> Result<(), Refusal> {
        let (name, needed) = (&token.name, self.role().as_str());
        let role = token.highest_role();
        let message = if role < self.role() {
            format!("this needs the role {needed}, but token {name} is {}", role.as_str())
        } else if self == Self::Admin && !token.is_full_admin() {
            format!("this needs an admin without a scope, but token {name} has one")
        } else {
            return Ok(());
        };
        let hint = "ask an admin for another token, or for another group in single sign-on";
        Err(Refusal::forbidden("role-needed", message, hint))
    }
}

/// What answers a route. The first three need no token.
#[derive(Clone, Copy)]
pub(super) enum Action {
    Live,
    Ready,
    Document,
    /// A machine's check-in, which has its own credentials.
    CheckIn,
    /// A login of the command line, which has no token yet.
    LogIn,
    Call(Access, RouteHandler),
}

/// The body of a request.
#[derive(Clone, Copy, Debug)]
pub(super) enum Input {
    Nothing,
    /// JSON of this schema.
    Json(SchemaOf),
    /// JSON of this schema, or an empty body, which counts as an empty object.
    OptionalJson(SchemaOf),
    Bytes,
}

/// The body of a successful answer.
#[derive(Clone, Copy, Debug)]
pub(super) enum Output {
    /// Status 204.
    Nothing,
    /// JSON of this schema.
    Json(SchemaOf),
    /// JSON of this schema, with status 202: the work is queued.
    Accepted(SchemaOf),
    /// JSON of this schema, with status 201.
    Created(SchemaOf),
    /// JSON of this schema, with an ETag. Changes need `If-Match`.
    Versioned(SchemaOf),
    /// A page of objects of this schema.
    Page(SchemaOf),
    /// Something of this media type.
    Media(&'static str),
}

pub(super) struct Route {
    pub(super) method: &'static str,
    /// A part in braces stands for a name.
    pub(super) path: &'static str,
    pub(super) summary: &'static str,
    pub(super) action: Action,
    pub(super) query: &'static [Parameter],
    pub(super) input: Input,
    pub(super) output: Output,
}

impl Route {
    pub(super) const fn query(self, query: &'static [Parameter]) -> Self {
        Self { query, ..self }
    }

    pub(super) const fn input(self, input: Input) -> Self {
        Self { input, ..self }
    }

    /// Returns the decoded names in a path; `None` if the path is not this route's.
    pub(super) fn names_in(&self, path: &str) -> Option<Vec<String>> {
        let (mut given, mut names) = (path.split('/'), Vec::new());
        for expected in self.path.split('/') {
            match given.next()? {
                part if expected.starts_with('{') && !part.is_empty() => {
                    names.push(percent_decode_str(part).decode_utf8_lossy().into_owned());
                }
                part if part == expected => {}
                _ => return None,
            }
        }
        given.next().is_none().then_some(names)
    }
}
