//! `cassandra-env.sh`, which is a program: a job adds one marked line at its end, and removes it.
use crate::{Refusal, lines::Lines};

const START: &str = "JVM_OPTS=\"$JVM_OPTS ";

/// Adds `JVM_OPTS="$JVM_OPTS OPTIONS" # quorate JOB`, in place of the job's earlier line.
///
/// # Errors
/// The shell would expand something in the options, or the file's last line is continued.
pub fn mark(text: &str, job: &str, options: &str) -> Result<String, Refusal> {
    let is_safe = |c: char| c.is_ascii_alphanumeric() || " -_.,:=/+@%[]".contains(c);
    if !options.starts_with('-') || !options.chars().chain(job.chars()).all(is_safe) {
        return Err(Refusal::of_request(
            "JVM options must begin with - and contain no shell special characters",
        ));
    }
    Lines::checked(text)?;
    if let Some((at, last)) = text.lines().enumerate().filter(|(_, l)| !is_marked(l, job)).last()
        && last.ends_with('\\')
    {
        return Err(Refusal::at(at, "the line ends in a backslash"));
    }
    let mut lines = Lines::new(&unmark(text, job));
    lines.insert(lines.len(), format!("{START}{options}\" # quorate {job}"));
    Ok(lines.text())
}

/// Removes the job's line, where the file has one.
pub fn unmark(text: &str, job: &str) -> String {
    text.split_inclusive('\n').filter(|line| !is_marked(line, job)).collect()
}

fn is_marked(line: &str, job: &str) -> bool {
    line.starts_with(START) && line.trim_end().ends_with(&format!("\" # quorate {job}"))
}
