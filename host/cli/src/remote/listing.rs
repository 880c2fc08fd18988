//! Prints the server's JSON objects, as table cells or as JSON output.
use crate::{
    args::{FormatArg, OutputFormat},
    invoked_name::with_server_flag,
    ui::stdout_stderr::print_line,
};
use quorate_views::{Timestamp, date_time, table};
use serde_json::{Value, json};

/// Returns a string on one line, or `-` for a missing value.
pub(crate) fn cell<'a>(text: impl Into<Option<&'a String>>) -> String {
    text.into().map_or("-".into(), |text| text.replace(['\n', '\t'], " "))
}

/// Returns a timestamp to the minute, in UTC, or `-` for a missing one.
pub(crate) fn time_cell<'a>(time: impl Into<Option<&'a Timestamp>>) -> String {
    time.into().and_then(Timestamp::to_ms).map_or("-".into(), date_time)
}

/// Returns texts with commas between them; `None` if there are none.
pub(crate) fn joined<'a>(texts: impl IntoIterator<Item = &'a String>) -> Option<String> {
    let cells: Vec<String> = texts.into_iter().map(cell).collect();
    (!cells.is_empty()).then(|| cells.join(", "))
}

/// Renders a table without a final line break.
pub(crate) fn titled_table<const N: usize>(
    titles: [&str; N],
    rows: impl IntoIterator<Item = [String; N]>,
) -> String {
    let lines: Vec<_> = [titles.map(String::from)].into_iter().chain(rows).collect();
    table(&lines).trim_end().to_owned()
}

/// Prints text for people. The commands that it suggests reach the same server.
pub(crate) fn print_text(text: &str) {
    print_line(&with_server_flag(text));
}

/// Prints either the text, or the JSON object with the version of its format.
pub(crate) fn print_as(format: FormatArg, text: &str, mut object: Value) {
    match format.output {
        OutputFormat::Text => print_text(text),
        OutputFormat::Json => {
            object["format"] = json!(1);
            print_line(&object.to_string());
        }
    }
}
