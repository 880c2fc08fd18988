//! The rows of a CQL statement as a table, laid out as cqlsh does.
use quorate_ring::parse::is_unprintable;

/// The widest that a column is padded to. A longer value is shown whole, and shifts only its row.
const MAX_PADDED_WIDTH: usize = 100;

/// Renders a header and rows of the same length. Each line ends with a newline.
pub fn cql_table(header: &[String], rows: &[Vec<String>]) -> String {
    let lines = [header].into_iter().chain(rows.iter().map(Vec::as_slice));
    let lines: Vec<Vec<String>> =
        lines.map(|line| line.iter().map(|cell| escape(cell)).collect()).collect();
    let width = |column: usize| {
        let widths = lines.iter().map(|line| line[column].chars().count());
        widths.filter(|width| *width <= MAX_PADDED_WIDTH).max().unwrap_or(0)
    };
    let widths: Vec<usize> = (0..header.len()).map(width).collect();
    let mut table = String::new();
    for (index, line) in lines.iter().enumerate() {
        let cells = line.iter().zip(&widths).map(|(cell, &width)| match index {
            0 => format!(" {cell:<width$} "),
            _ => format!(" {cell:>width$} "),
        });
        table += Vec::from_iter(cells).join("|").trim_end();
        table.push('\n');
        if index == 0 {
            table += &Vec::from_iter(widths.iter().map(|width| "-".repeat(width + 2))).join("+");
            table.push('\n');
        }
    }
    table
}

/// Keeps a value on its line, and keeps it from controlling the terminal.
fn escape(cell: &str) -> String {
    let mut escaped = String::with_capacity(cell.len());
    for c in cell.chars() {
        match c == '\\' || is_unprintable(c) {
            true => escaped.extend(c.escape_default()),
            false => escaped.push(c),
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn aligns_and_escapes_values() {
        let line = |cells: [&str; 2]| cells.map(String::from).to_vec();
        let long = "x".repeat(70_000);
        let rows = [line(["1", "é\n\u{1b}[2J"]), line(["100", &long])];
        let expected =
            format!(" id  | name\n-----+--------------\n   1 | é\\n\\u{{1b}}[2J\n 100 | {long}\n");
        assert_eq!(cql_table(&line(["id", "name"]), &rows), expected);
    }
}
