//! The parts that several pages share. A state always has a symbol and a word beside its colour.
use super::fields::{Fields, path};
use crate::problem::Problem;
use maud::{Markup, PreEscaped, Render, html};
use quorate_fleet::TaskError;
use quorate_views::{PhaseCounts, clock_time, date_time, duration, timestamp};
use std::collections::BTreeMap;

/// A colour with its symbol. `states.css` has a class for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Tone {
    Bad,
    Warn,
    Busy,
    Verify,
    Pause,
    Idle,
    Skip,
    Ok,
    Info,
}

impl Render for Tone {
    fn render_to(&self, buffer: &mut String) {
        buffer.push_str(match self {
            Self::Bad => "bad",
            Self::Warn => "warn",
            Self::Busy => "busy",
            Self::Verify => "verify",
            Self::Pause => "pause",
            Self::Idle => "idle",
            Self::Skip => "skip",
            Self::Ok => "ok",
            Self::Info => "info",
        });
    }
}

/// The state of a cluster, a node, a job or a schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Badge(pub(super) Tone, pub(super) &'static str);

impl Render for Badge {
    fn render(&self) -> Markup {
        html! { span.badge.(self.0) { (self.1) } }
    }
}

/// Lists each state with the number of its occurrences.
pub(super) fn legend(states: impl Iterator<Item = Badge>) -> Markup {
    let mut counts: BTreeMap<Badge, usize> = BTreeMap::new();
    states.for_each(|state| *counts.entry(state).or_default() += 1);
    html! {
        ul.legend {
            @for (Badge(tone, word), count) in counts { li.mark.(tone) { (count) " " (word) } }
        }
    }
}

/// Renders a message that was written for a terminal: text in backticks becomes code.
pub(super) fn sentence(text: &str) -> Markup {
    let is_paired = text.matches('`').count().is_multiple_of(2);
    html! {
        @if is_paired {
            @for (index, part) in text.split('`').enumerate() {
                @if index % 2 == 1 { code { (part) } } @else { (with_whole_flags(part)) }
            }
        } @else { (with_whole_flags(text)) }
    }
}

/// Renders a text so that no line ends inside a flag. A browser may break after any hyphen.
pub(super) fn with_whole_flags(text: &str) -> Markup {
    html! {
        @for (index, word) in text.split(' ').enumerate() {
            @if index > 0 { " " }
            @if word.starts_with('-') { span.word { (word) } } @else { (word) }
        }
    }
}

/// Names a button in place of each command line in `content` that does the same.
pub(super) fn with_button_names<'a>(
    actions: impl IntoIterator<Item = &'a Action<'a>>,
    content: Markup,
) -> Markup {
    const START: &str = "<code>";
    let names = Vec::from_iter(actions.into_iter().filter_map(|action| {
        let line = action.line.as_ref()?;
        Some((html! { code { (line) } }.0, html! { "the button " b { (action.label) } }.0))
    }));
    if names.is_empty() {
        return content;
    }
    let (mut text, mut rest) = (String::with_capacity(content.0.len()), content.0.as_str());
    while let Some(at) = rest.find(START) {
        let (before, code) = rest.split_at(at);
        let Some((line, name)) = names.iter().find(|(line, _)| code.starts_with(line.as_str()))
        else {
            text.extend([before, START]);
            rest = &code[START.len()..];
            continue;
        };
        match before.strip_suffix("run ") {
            Some(before) => text.extend([before, "press ", name.as_str()]),
            None => text.extend([before, name.as_str()]),
        }
        rest = &code[line.len()..];
    }
    PreEscaped(text + rest)
}

/// Adds a cluster to the command lines that [`sentence`] has rendered in `content`.
pub(super) fn with_cluster(name: &str, content: Markup) -> Markup {
    let flags = html! { " -c " (quorate_spec::shell_quote(name)) };
    PreEscaped(quorate_spec::with_cluster_flags(&content.0, ["<code>", "</code>"], &flags.0))
}

pub(super) fn notice(tone: Tone, content: impl Render) -> Markup {
    html! { .notice.(tone) { div { (content) } } }
}

pub(super) fn error_notice(TaskError { text, at, hints, .. }: &TaskError) -> Markup {
    let content = html! {
        p { b { @if !at.is_empty() { (at) ": " } (sentence(text)) } }
        @for hint in hints { p { (sentence(hint)) } }
    };
    notice(Tone::Bad, content)
}

pub(super) fn problem_notice(problem: &Problem) -> Markup {
    html! { #problem role="alert" tabindex="-1" { (error_notice(&problem.error)) } }
}

/// Renders a text with a button that copies it.
pub(super) fn copyable(id: &str, text: &str) -> Markup {
    html! {
        .copyable {
            code id=(id) { (with_whole_flags(text)) } button type="button" data-copy=(id) hidden { "Copy" }
        }
    }
}

/// Renders the place of a list that has no entries.
pub(super) fn empty(title: &str, advice: &str) -> Markup {
    html! { .empty { p { b { (title) } } p { (sentence(advice)) } } }
}

/// Renders a titled box. `aside` stands opposite the title.
pub(super) fn card(id: &str, title: &str, aside: impl Render, body: Markup) -> Markup {
    html! { section.card id=(id) { header { h2 { (title) } (aside) } (body) } }
}

/// Renders a table. An empty heading stands for a column of buttons.
pub(super) fn table(headings: &[&str], rows: Markup) -> Markup {
    let head = html! {
        @for heading in headings {
            th { @if heading.is_empty() { span.unseen { "Actions" } } (heading) }
        }
    };
    table_with_head(head, rows)
}

/// Renders a table with these cells in its first row.
pub(super) fn table_with_head(head: Markup, rows: Markup) -> Markup {
    html! { .scroll tabindex="0" { table { thead { tr { (head) } } tbody { (rows) } } } }
}

pub(super) fn time(at: u64) -> Markup {
    html! { time datetime=(timestamp(at)) { (date_time(at)) " UTC" } }
}

pub(super) fn clock(at: u64) -> Markup {
    html! { time datetime=(timestamp(at)) { (clock_time(at)) } }
}

/// Renders a time by its distance from now, in its largest unit.
pub(super) fn relative(at: u64, now: u64) -> Markup {
    let distance = match at.abs_diff(now) / 60_000 {
        0 => "<1 min".to_owned(),
        minutes @ ..120 => format!("{minutes} min"),
        minutes @ ..2_880 => format!("{} h", minutes / 60),
        minutes => format!("{} days", minutes / 1_440),
    };
    html! {
        time datetime=(timestamp(at)) {
            @if at > now { "in " (distance) } @else { (distance) " ago" }
        }
    }
}

/// Formats a duration without fractions, which would change with every rendering.
pub(super) fn whole_seconds(ms: u64) -> String {
    if ms < 10_000 { format!("{}s", ms / 1000) } else { duration(ms) }
}

pub(super) fn cluster_link(name: &str) -> Markup {
    html! { a href=(path(&["clusters", name])) { (name) } }
}

pub(super) fn job_link(id: &str) -> Markup {
    html! { a.mono href=(path(&["jobs", id])) { (id) } }
}

pub(super) fn labels(labels: &BTreeMap<String, String>) -> Markup {
    html! { @for (key, value) in labels { span.label { (key) "=" (value) } " " } }
}

/// Renders a bar whose parts have these weights. The text beside it must say the same.
pub(super) fn bar(parts: &[(Tone, usize)], total: usize) -> Markup {
    let parts = parts.iter().filter(|part| part.1 > 0).scan(0, |end, (tone, width)| {
        *end += width;
        Some((tone, *end - width, width))
    });
    html! {
        svg.bar viewBox={ "0 0 " (total.max(1)) " 1" } preserveAspectRatio="none"
            aria-hidden="true" {
            @for (tone, x, width) in parts { rect.(tone) x=(x) width=(width) height="1" {} }
        }
    }
}

/// Renders the share of a job's work that is done, in the colour of a failure if a node has failed.
pub(super) fn progress_bar(percent: u8, counts: &PhaseCounts) -> Markup {
    let tone = match percent {
        100 => Tone::Ok,
        _ if counts.failed > 0 => Tone::Bad,
        _ => Tone::Busy,
    };
    bar(&[(tone, percent.into())], 100)
}

/// A button that posts to a path.
pub(super) struct Action<'a> {
    /// A button that replaces one with the same id keeps the keyboard's focus.
    id: String,
    label: &'a str,
    target: String,
    class: &'a str,
    /// The text of a dialog that asks first.
    question: Option<String>,
    /// The command line that does the same.
    line: Option<String>,
}

impl<'a> Action<'a> {
    pub(super) fn new(id: impl Into<String>, label: &'a str, target: String) -> Self {
        Self { id: id.into(), label, target, class: "", question: None, line: None }
    }

    pub(super) fn primary(self) -> Self {
        Self { class: "primary", ..self }
    }

    pub(super) fn same_as(self, line: String) -> Self {
        Self { line: Some(line), ..self }
    }

    pub(super) fn confirmed(self, question: impl Into<String>) -> Self {
        Self { question: Some(question.into()), ..self }
    }
}

impl Render for Action<'_> {
    fn render(&self) -> Markup {
        let Self { id, label, target, class, question, .. } = self;
        let Some(question) = question else {
            return html! { button.(class) id=(id) form="act" formaction=(target) { (label) } };
        };
        let content = html! {
            @for line in question.lines() { p { (sentence(line)) } }
            .buttons {
                button type="button" popovertarget={ (id) "-dialog" } popovertargetaction="hide"
                    autofocus { "Go back" }
                button.(if class.is_empty() { "danger" } else { class }) form="act"
                    formaction=(target) { (label) }
            }
        };
        dialog(id, (label, class), content)
    }
}

/// Renders a button that opens a dialog. It needs no script.
pub(super) fn dialog(id: &str, (label, class): (&str, &str), content: Markup) -> Markup {
    html! {
        button.(class) id=(id) type="button" popovertarget={ (id) "-dialog" } { (label) "…" }
        .dialog id={ (id) "-dialog" } popover role="dialog" aria-label=(label) {
            header {
                h2 { (label) }
                button.quiet type="button" popovertarget={ (id) "-dialog" }
                    popovertargetaction="hide" aria-label="Close" { "×" }
            }
            (content)
        }
    }
}

/// A labelled input with its help.
#[derive(Default)]
pub(super) struct Input<'a> {
    pub(super) name: &'a str,
    pub(super) label: &'a str,
    /// The flag that means the same on the command line.
    pub(super) flag: &'a str,
    pub(super) help: &'a str,
    pub(super) value: &'a str,
    pub(super) placeholder: &'a str,
    pub(super) is_required: bool,
    pub(super) is_disabled: bool,
    /// The id of the form that it belongs to, if it stands outside.
    pub(super) form: Option<&'a str>,
}

impl Input<'_> {
    /// Returns an id that has no character which a selector would need to escape.
    pub(super) fn id(&self) -> String {
        format!("field-{}", self.name.replace(':', "-"))
    }

    fn help_id(&self) -> String {
        self.id() + "-help"
    }

    fn caption(&self) -> Markup {
        html! {
            label for=(self.id()) {
                (self.label) @if self.is_required { small { " required" } }
                @if !self.flag.is_empty() { " " small.flag { (self.flag) } }
            }
        }
    }

    fn field(&self, control: Markup) -> Markup {
        html! {
            .field {
                (self.caption())
                (control)
                p.help id=(self.help_id()) { (sentence(self.help)) }
            }
        }
    }

    pub(super) fn text(&self) -> Markup {
        self.field(html! {
            input id=(self.id()) name=(self.name) value=(self.value) placeholder=(self.placeholder)
                required[self.is_required] disabled[self.is_disabled] form=[self.form]
                aria-describedby=(self.help_id()) autocomplete="off" autocapitalize="off"
                spellcheck="false";
        })
    }

    pub(super) fn lines(&self) -> Markup {
        // A parser drops the first line end of a text area.
        self.field(html! {
            textarea id=(self.id()) name=(self.name) rows="2" placeholder=(self.placeholder)
                required[self.is_required] disabled[self.is_disabled]
                aria-describedby=(self.help_id()) autocapitalize="off" spellcheck="false" {
                "\n" (self.value)
            }
        })
    }

    /// Renders a list of values, each with its text.
    pub(super) fn select(&self, options: &[(&str, &str)]) -> Markup {
        self.field(html! {
            select id=(self.id()) name=(self.name) required[self.is_required]
                aria-describedby=(self.help_id()) {
                @for (value, text) in options {
                    option value=(value) selected[*value == self.value] { (text) }
                }
            }
        })
    }

    pub(super) fn checkbox(&self) -> Markup {
        html! {
            .field.check {
                input id=(self.id()) type="checkbox" name=(self.name)
                    checked[!self.value.is_empty()]
                    disabled[self.is_disabled] form=[self.form] aria-describedby=(self.help_id());
                (self.caption())
                p.help id=(self.help_id()) { (sentence(self.help)) }
            }
        }
    }
}

/// Renders links to the neighbouring pages of a list; nothing if there are none.
pub(super) fn pager(
    previous: Option<(&str, String)>,
    text: &str,
    next: Option<(&str, String)>,
) -> Markup {
    html! {
        @if previous.is_some() || next.is_some() {
            .pager {
                span.muted { (text) }
                @if let Some((label, link)) = previous {
                    a.button #previous href=(link) { (label) }
                }
                @if let Some((label, link)) = next { a.button #next href=(link) { (label) } }
            }
        }
    }
}

/// Returns the part of a list that the field `page` selects, and the links to the others.
pub(super) fn paginate<'a, T>(all: &'a [T], size: usize, query: &Fields) -> (&'a [T], Markup) {
    let last = all.len().div_ceil(size).max(1);
    let page = query.number("page").map_or(1, |page| page.clamp(1, last as u64) as usize);
    let (start, end) = ((page - 1) * size, (page * size).min(all.len()));
    let link = |label, to: usize| {
        (1..=last).contains(&to).then(|| (label, query.link_with(&[("page", &to.to_string())])))
    };
    let text = format!("{}–{end} of {}", start + 1, all.len());
    (&all[start..end], pager(link("Previous", page - 1), &text, link("Next", page + 1)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn button_stands_for_exactly_its_line() {
        let action = Action::new("go", "Go", String::new()).same_as("quorate continue k".into());
        let text = sentence("run `quorate continue k`, or `quorate continue k --force` --now");
        assert_eq!(
            with_button_names([&action], text).0,
            "press the button <b>Go</b>, or <code>quorate continue k --force</code> \
             <span class=\"word\">--now</span>"
        );
    }

    #[test]
    fn cluster_is_added_to_lines_but_not_to_text() {
        let shown = with_cluster("prod", sentence("`quorate health` <code>quorate health</code>"));
        let expected =
            "<code>quorate health -c prod</code> &lt;code&gt;quorate health&lt;/code&gt;";
        assert_eq!(shown.0, expected);
    }
}
