//! Counts the tests in a suite's output.

/// The numbers of passed and failed tests.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Tally {
    pub(super) passed: u64,
    pub(super) failed: u64,
}

impl Tally {
    /// Adds up the summaries in `output`. A command without one counts as one test. At least one
    /// test has failed if the command has, if it ran no test, or if it warned of our source.
    pub(super) fn of_output(output: &str, has_succeeded: bool) -> Self {
        // A runner may quote the summaries of the runners after it in this list.
        let runners = [script_summary, nextest_summary, libtest_summary];
        let sums = runners.iter().find_map(|summary| {
            output.lines().filter_map(summary).map(Self::of_summary).reduce(Self::plus)
        });
        let has_succeeded = has_succeeded && !output.lines().any(is_lint_summary);
        let Self { passed, failed } =
            sums.unwrap_or(Self { passed: has_succeeded.into(), failed: 0 });
        Self { passed, failed: failed.max((!has_succeeded || passed == 0).into()) }
    }

    pub(super) fn plus(self, other: Self) -> Self {
        Self { passed: self.passed + other.passed, failed: self.failed + other.failed }
    }

    /// Reads counts such as `46 passed (1 slow), 2 failed, 1 timed out`.
    fn of_summary(summary: &str) -> Self {
        let words = Vec::from_iter(summary.split([' ', ',', ';']));
        let count = |label| {
            let pair = words.windows(2).find(|pair| pair[1] == label);
            pair.and_then(|pair| pair[0].parse().ok()).unwrap_or(0)
        };
        Self { passed: count("passed"), failed: count("failed") + count("timed") }
    }
}

/// Recognises the last line of our scripts, and that of `pytest --quiet`.
fn script_summary(line: &str) -> Option<&str> {
    let (number, rest) = line.split_once(' ')?;
    let is_count = rest.starts_with("passed") || rest.starts_with("failed");
    (is_count && number.parse::<u64>().is_ok()).then_some(line)
}

fn nextest_summary(line: &str) -> Option<&str> {
    line.trim_start().strip_prefix("Summary [")
}

fn libtest_summary(line: &str) -> Option<&str> {
    line.strip_prefix("test result: ")
}

/// Recognises the line with which cargo ends the warnings of a crate.
fn is_lint_summary(line: &str) -> bool {
    line.starts_with("warning: `") && line.contains(") generated ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_the_outermost_runner() {
        let libtest = "test result: ok. 46 passed; 0 failed; 1 ignored\n\
                       test result: FAILED. 9 passed; 2 failed; 0 ignored\n";
        let nextest =
            "     Summary [  1.0s] 7 tests run: 4 passed (1 slow), 2 failed, 1 timed out\n";
        for (output, passed, failed) in [
            (libtest.to_owned(), 55, 2),
            (format!("{libtest}{nextest}"), 4, 3),
            (format!("{libtest}3 passed, 0 failed\n5 passed, 1 failed\n"), 8, 1),
            ("2 failed, 6 passed in 3.10s\n".to_owned(), 6, 2),
        ] {
            assert_eq!(Tally::of_output(&output, false), Tally { passed, failed }, "{output}");
        }
    }

    #[test]
    fn passes_need_success_a_test_and_no_lint() {
        for (output, has_succeeded, passed, failed) in [
            ("warning: spurious network error", true, 1, 0),
            ("", false, 0, 1),
            ("3 passed, 0 failed", false, 3, 1),
            ("test result: ok. 0 passed; 0 failed; 9 filtered out", true, 0, 1),
            ("warning: `quorate-ring` (lib) generated 1 warning", true, 0, 1),
        ] {
            assert_eq!(
                Tally::of_output(output, has_succeeded),
                Tally { passed, failed },
                "{output}"
            );
        }
    }
}
