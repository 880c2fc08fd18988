//! Reads the file of `serve --webhooks`.
use crate::{files::directories::file_error, options::WebhookFiles};
use quorate_engine::EngineError;
use quorate_fleet::check_labels;
use serde::Deserialize;
use std::{
    fs,
    path::{Path, absolute},
};

/// The kinds of events that webhooks get.
const EVENT_KINDS: &str = "alarm approval-expired approval-needed audit-archived backup-alarm \
    backup-unscheduled blind breaker check-alarm check-in cluster-deleted cluster-state \
    drill-alarm finding finding-ended finding-failed finding-queued leader-elected leader-ended \
    overdue repair-alarm restore-reviewed rolled-back rule-demoted schedule-alarm server-alarm \
    server-restored server-started slot suspended suspension-ended task-ended task-held \
    task-not-recovered";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct WebhookList {
    webhook: Vec<WebhookFiles>,
}

fn is_event_kind(name: &str) -> bool {
    EVENT_KINDS.split(' ').any(|kind| kind == name)
}

fn check_filter(files: &WebhookFiles) -> Result<(), String> {
    let WebhookFiles { url, secret, labels, events } = files;
    if [url, secret].iter().any(|path| path.as_os_str().is_empty()) {
        return Err("url-file or secret-file is empty; give the name of a file".into());
    }
    check_labels(labels).map_err(|refusal| refusal.to_string())?;
    let Some(events) = events else { return Ok(()) };
    match events.iter().find(|name| !is_event_kind(name)) {
        Some(name) => Err(format!("events: {name:?} is unknown; the kinds are {EVENT_KINDS}")),
        None if events.is_empty() => Err("events is empty; leave it out to get all kinds".into()),
        None => Ok(()),
    }
}

/// Adds the webhooks of a list to `all`. Relative paths start at `directory`.
fn add_listed(all: &mut Vec<WebhookFiles>, text: &str, directory: &Path) -> Result<(), String> {
    let text = text.trim_start_matches('\u{feff}');
    // Later errors quote values, and a URL may be a secret.
    let has_url = |line: &str| line.split('#').next().is_some_and(|code| code.contains("://"));
    if let Some(index) = text.lines().position(has_url) {
        let advice = "write it into a file of its own, and name that in url-file";
        return Err(format!("line {} has a URL; {advice}", index + 1));
    }
    let list: WebhookList = toml::from_str(text).map_err(|error| {
        let before = text.bytes().take(error.span().map_or(0, |span| span.start));
        format!("line {}: {}", before.filter(|byte| *byte == b'\n').count() + 1, error.message())
    })?;
    for (number, listed) in (1..).zip(list.webhook) {
        check_filter(&listed).map_err(|why| format!("webhook {number}: {why}"))?;
        let (url, secret) = (directory.join(&listed.url), directory.join(&listed.secret));
        // That path identifies the webhook's position in the journal.
        if all.iter().any(|other| absolute(&other.url).ok() == absolute(&url).ok()) {
            let why = "another webhook has the same url-file; give each its own";
            return Err(format!("webhook {number}: {why}"));
        }
        all.push(WebhookFiles { url, secret, ..listed });
    }
    Ok(())
}

/// Adds the webhooks of the file of `serve --webhooks` to `all`.
///
/// # Errors
/// The file is unreadable or invalid. The error quotes no URL.
pub fn add_webhooks_from_file(all: &mut Vec<WebhookFiles>, path: &Path) -> Result<(), EngineError> {
    let text = fs::read_to_string(path).map_err(|error| file_error(path, error))?;
    add_listed(all, &text, path.parent().unwrap_or(path)).map_err(|why| {
        EngineError::usage(format!("cannot use {}: {why}", path.display()))
            .hint("each [[webhook]] has url-file and secret-file, and may have labels and events")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const ENTRY: &str = "[[webhook]]\nurl-file = 'a.url'\nsecret-file = '/keys/a'\n";

    fn parse(text: &str) -> Result<Vec<WebhookFiles>, String> {
        let mut all = Vec::new();
        add_listed(&mut all, text, Path::new("/etc")).map(|()| all)
    }

    #[test]
    fn list_may_have_a_bom_crlf_and_trailing_blanks() {
        let filter = "labels = { team = 'a' }\nevents = ['alarm'] # https://wiki.invalid\n";
        let text = format!("\u{feff}{ENTRY}{filter}").replace('\n', " \t\r\n");
        let WebhookFiles { url, secret, labels, events } = parse(&text).unwrap().remove(0);
        assert_eq!((url.to_str(), secret.to_str()), (Some("/etc/a.url"), Some("/keys/a")));
        assert_eq!(labels["team"], "a");
        assert_eq!(Vec::from_iter(events.unwrap()), ["alarm"]);
    }

    #[test]
    fn mistakes_are_refused_with_their_cause() {
        for (more, expected) in [
            (
                "events = ['alarms']",
                "webhook 1: events: \"alarms\" is unknown; the kinds are alarm ",
            ),
            ("events = []", "events is empty"),
            ("[[webhook]]\nurl-file = ''\nsecret-file = 'a'", "webhook 2: url-file or secret"),
            ("labels = { team = 'a b' }", "webhook 1: labels: expected 1 to 64 letters"),
            ("labels = 'team=a'", "line 4: invalid type"),
            ("label = { team = 'a' }", "unknown field `label`"),
            ("events = 'https://hooks.invalid/s3cret'", "line 4 has a URL"),
            (ENTRY, "webhook 2: another webhook has the same url-file"),
        ] {
            let why = parse(&format!("{ENTRY}{more}")).unwrap_err();
            assert!(why.contains(expected) && !why.contains("s3cret"), "{why}");
        }
    }

    /// A new event for webhooks fails here, if its name and its audience share a line.
    #[test]
    fn kinds_agree_with_the_sources_of_events() {
        let sources = concat!(
            include_str!("../json/events.rs"),
            include_str!("../json/healing_events.rs"),
            include_str!("../json/lifecycle_events.rs"),
            include_str!("../json/member_events.rs"),
            include_str!("alarm_posts.rs"),
        );
        for kind in EVENT_KINDS.split(' ') {
            assert!(sources.contains(&format!("\"{kind}\"")), "no event is named {kind}");
        }
        let lines = sources.lines().filter(|line| line.contains("Webhook,"));
        let names = lines.filter_map(|line| line.split('"').nth(1));
        for name in names.filter(|name| !name.contains(' ')) {
            assert!(is_event_kind(name), "add {name} to EVENT_KINDS");
        }
    }
}
