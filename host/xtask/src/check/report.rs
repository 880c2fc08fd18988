//! The table of results with which each run ends.
use super::{
    records::{Records, SuiteResult, SuiteState},
    suites::Suite,
    tally::Tally,
};

/// The lines that are repeated of a failed suite's output. Often only the end of a log is kept.
const EXCERPT_LINES: usize = 60;

/// Returns the ends of the failed suites' outputs, a line for each suite, and the sum. There, a
/// suite without a result on this code counts as one failure.
pub(super) fn summary(suites: &[&Suite], states: &[SuiteState], records: &Records) -> String {
    let (mut excerpts, mut sum) = (String::new(), Tally::default());
    let mut table = row(["suite", "level", "expected", "took", "on this code"]);
    let missing = Tally { passed: 0, failed: 1 };
    for (suite, state) in suites.iter().zip(states) {
        let (tally, took, verdict) = match *state {
            SuiteState::NotRun => (missing, String::new(), "not run".into()),
            SuiteState::Outdated => (missing, String::new(), "not run since a change".into()),
            SuiteState::Finished(SuiteResult { tally, seconds }) => {
                if tally.failed > 0 {
                    excerpts += &excerpt(suite, records);
                }
                (tally, format!("{seconds} s"), verdict(tally))
            }
        };
        table +=
            &row([&suite.name, &suite.level, &format!("{} s", suite.seconds), &took, &verdict]);
        sum = sum.plus(tally);
    }
    format!("{excerpts}\n{table}{} passed, {} failed\n", sum.passed, sum.failed)
}

/// Describes a suite's result, in words that no reader of the log takes for the sum.
pub(super) fn verdict(Tally { passed, failed }: Tally) -> String {
    match failed {
        0 => format!("ok ({passed})"),
        _ => format!("FAILED ({failed} of {})", passed + failed),
    }
}

fn row([name, level, expected, took, verdict]: [&str; 5]) -> String {
    format!("{name:<22}{level:<10}{expected:>9}{took:>9}  {verdict}\n")
}

/// Returns the last lines of a suite's output, without those of passed tests.
fn excerpt(suite: &Suite, records: &Records) -> String {
    let output = records.output(suite).unwrap_or_else(|error| error);
    let is_pass = |line: &str| {
        line.starts_with("ok ")
            || line.ends_with("... ok")
            || line.trim_start().starts_with("PASS [")
    };
    let lines = Vec::from_iter(output.lines().filter(|line| !is_pass(line)));
    let last = lines[lines.len().saturating_sub(EXCERPT_LINES)..].join("\n  ");
    format!(
        "\n{} failed. The end of {}:\n  {last}\n",
        suite.name,
        records.path(suite, "log").display()
    )
}
