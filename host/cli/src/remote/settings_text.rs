//! Prints the clusters and templates of a server.
use crate::ui::stdout_stderr::print_line;
use quorate_views::table;
use serde_json::Value;

fn members(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

pub(super) fn print_table<const N: usize>(
    heading: [&str; N],
    rows: impl Iterator<Item = [String; N]>,
) {
    let rows: Vec<_> = [heading.map(str::to_owned)].into_iter().chain(rows).collect();
    print_line(table(&rows).trim_end());
}

/// Prints settings as a cluster file has them.
pub(super) fn print_settings(settings: &Value, arguments: &Value, labels: &Value) {
    let print_values =
        |values| members(values).for_each(|(key, it)| print_line(&format!("{key} = {it}")));
    print_values(settings);
    let arguments = members(arguments).map(|(name, it)| (format!("arguments.{name}"), it));
    for (name, values) in arguments.chain([("labels".into(), labels)]) {
        if members(values).next().is_some() {
            print_line(&format!("\n[{name}]"));
            print_values(values);
        }
    }
}
