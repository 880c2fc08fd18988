//! Checks a query string against the parameters of its route, and cuts lists into pages.
use crate::{http::reply::Reply, live::json_cache::JsonCache, problem::Problem};
use hyper::StatusCode;
use parking_lot::Mutex;
use serde::Serialize;
use serde_json::json;
use std::collections::BTreeMap;

const DEFAULT_LIMIT: u64 = 100;

/// The largest whole number that every language reads exactly from JSON.
pub(super) const MAX_INTEGER: u64 = (1 << 53) - 1;

/// The values that a parameter takes.
#[derive(Clone, Copy, Debug)]
pub(super) enum Kind {
    Text,
    /// Text, and the parameter may be repeated.
    Texts,
    Switch,
    /// A whole number between these, inclusive.
    Number(u64, u64),
    /// One of these words, and the parameter may be repeated.
    Words(&'static [&'static str]),
}

/// A parameter of a query: its name, its values and its description.
pub(super) type Parameter = (&'static str, Kind, &'static str);

pub(super) const LIMIT: Parameter =
    ("limit", Kind::Number(1, 1_000), "The size of the page; 100 by default");
pub(super) const CURSOR: Parameter = ("cursor", Kind::Text, "The `next` of the previous page");

/// A checked query.
#[derive(Clone, Debug)]
pub(super) struct Query(Vec<(&'static str, String)>);

pub(super) fn bad_query(name: &str, why: &str) -> Problem {
    let (text, hint) = (format!("query parameter {name}: {why}"), "see /api/v1/openapi.json");
    Problem::new(StatusCode::BAD_REQUEST, "invalid-query", text, hint)
}

impl Query {
    /// Returns a request that only chooses the nodes that the query names.
    pub(super) fn node_selection(&self) -> quorate_fleet::TaskRequest {
        quorate_fleet::TaskRequest {
            command: "status".into(),
            host: self.texts("host"),
            dc_filter: self.texts("dc_filter"),
            rack: self.texts("rack"),
            except: self.texts("except"),
            ..Default::default()
        }
    }

    /// Parses a query. No error quotes it, because a token may have been put there by mistake.
    pub(super) fn parse(text: &str, known: &[Parameter]) -> Result<Self, Problem> {
        let mut values: Vec<(&'static str, String)> = Vec::new();
        for (name, value) in form_urlencoded::parse(text.as_bytes()) {
            let Some((name, kind, _)) = known.iter().find(|it| it.0 == name) else {
                let names = Vec::from_iter(known.iter().map(|it| it.0)).join(", ");
                let names = if names.is_empty() { "none" } else { &names };
                return Err(bad_query("is unknown", &format!("this route takes {names}")));
            };
            let is_repeated = values.iter().any(|(earlier, _)| earlier == name);
            let why = match *kind {
                Kind::Text | Kind::Switch | Kind::Number(..) if is_repeated => "given twice".into(),
                Kind::Switch if !matches!(&*value, "true" | "false") => {
                    "expected true or false".into()
                }
                Kind::Number(min, max)
                    if !value.parse().is_ok_and(|it| (min..=max).contains(&it)) =>
                {
                    format!("expected a number from {min} to {max}")
                }
                Kind::Words(words) if !words.contains(&&*value) => {
                    format!("expected one of {}", words.join(", "))
                }
                Kind::Text | Kind::Texts | Kind::Switch | Kind::Number(..) | Kind::Words(_) => {
                    values.push((name, value.into_owned()));
                    continue;
                }
            };
            return Err(bad_query(name, &why));
        }
        Ok(Self(values))
    }

    pub(super) fn texts(&self, name: &str) -> Vec<String> {
        self.0.iter().filter(|it| it.0 == name).map(|it| it.1.clone()).collect()
    }

    pub(super) fn text(&self, name: &str) -> Option<String> {
        self.texts(name).pop()
    }

    pub(super) fn number(&self, name: &str) -> Option<u64> {
        self.text(name)?.parse().ok()
    }

    pub(super) fn switch(&self, name: &str) -> Option<bool> {
        self.text(name).map(|text| text == "true")
    }

    pub(super) fn limit(&self) -> usize {
        self.number("limit").unwrap_or(DEFAULT_LIMIT) as usize
    }

    /// Returns the cursor of a list that is ordered by a number.
    pub(super) fn numeric_cursor(&self) -> Result<Option<u64>, Problem> {
        let parsed = self.text("cursor").map(|text| text.parse()).transpose();
        parsed.map_err(|_| bad_query("cursor", "expected the `next` of the previous page"))
    }

    /// Returns one page. `items` begin after the cursor; each has the cursor that follows it.
    pub(super) fn page(&self, items: impl Iterator<Item = (String, impl Serialize)>) -> Reply {
        self.page_of_texts(items.map(|(cursor, item)| (cursor, json!(item).to_string())))
    }

    /// Writes a `rest::Page` by hand, so that cached items are not parsed again.
    pub(super) fn page_of_texts(
        &self,
        items: impl Iterator<Item = (String, impl AsRef<str>)>,
    ) -> Reply {
        let mut items: Vec<_> = items.take(self.limit() + 1).collect();
        let has_more = items.len() > self.limit();
        items.truncate(self.limit());
        let next = items.last().filter(|_| has_more).map(|(cursor, _)| cursor.clone());
        let items = Vec::from_iter(items.iter().map(|(_, text)| text.as_ref())).join(",");
        Reply::bytes(
            "application/json",
            format!("{{\"items\":[{items}],\"next\":{}}}\n", json!(next)),
        )
    }

    /// Returns one page of a list that is ordered by name.
    pub(super) fn page_by_name<'a, T: 'a, Object: Serialize>(
        &self,
        all: impl Iterator<Item = (&'a String, &'a T)>,
        to_json: impl Fn(&T) -> Object,
    ) -> Reply {
        self.page(self.after_name(all).map(|(name, item)| (name.clone(), to_json(item))))
    }

    /// Like [`Self::page_by_name`], for those of `all` that match. `to_json` must depend on its
    /// object alone, because it is called only for objects that have changed.
    pub(super) fn cached_page<T: Clone + PartialEq, Object: Serialize>(
        &self,
        (all, cache): (&BTreeMap<String, T>, &Mutex<JsonCache<T>>),
        matches: impl Fn(&T) -> bool,
        to_json: impl Fn(&T) -> Object,
    ) -> Reply {
        cache.lock().prune(all);
        let listed = self.after_name(all.iter()).filter(|(_, item)| matches(item));
        self.page_of_texts(listed.map(|(name, item)| {
            (name.clone(), cache.lock().get(name, item, || json!(to_json(item))))
        }))
    }

    pub(super) fn after_name<'a, T: 'a>(
        &self,
        all: impl Iterator<Item = (&'a String, &'a T)>,
    ) -> impl Iterator<Item = (&'a String, &'a T)> {
        let after = self.text("cursor").unwrap_or_default();
        all.filter(move |(name, _)| **name > after)
    }
}
