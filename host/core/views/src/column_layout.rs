//! Aligns text in columns.

/// Renders rows with aligned cells. Each line ends with a newline.
pub fn table(lines: &[impl AsRef<[String]>]) -> String {
    let lines: Vec<&[String]> = lines.iter().map(AsRef::as_ref).collect();
    let width = |column: usize| lines.iter().map(|line| line[column].chars().count()).max();
    let columns = lines.first().map_or(0, |head| head.len());
    let widths: Vec<usize> = (0..columns).filter_map(width).collect();
    let line = |line: &&[String]| {
        let cells: Vec<String> =
            line.iter().zip(&widths).map(|(cell, width)| format!("{cell:<width$}")).collect();
        format!("{}\n", cells.join("  ").trim_end())
    };
    lines.iter().map(line).collect()
}
