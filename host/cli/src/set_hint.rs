//! Says what to type instead of a flag that `set` does not have.
use crate::args::{ContinueArgs, LimitArgs, NodetoolArgs, OrderArgs, SshArgs};
use clap::{Args, Command};

fn has_flag<T: Args>(name: &str) -> bool {
    let flags = T::augment_args(Command::new("flags"));
    flags.get_arguments().any(|arg| arg.get_long() == Some(name) && !arg.is_hide_set())
}

/// Returns the hint for this flag. Only a command's own arguments can be set as `NAME=VALUE`.
pub(crate) fn for_unknown_flag(flag: &str) -> String {
    let name = flag.trim_start_matches('-');
    let is_fixed = has_flag::<LimitArgs>(name)
        || has_flag::<OrderArgs>(name)
        || has_flag::<SshArgs>(name)
        || has_flag::<NodetoolArgs>(name);
    let advice = if has_flag::<ContinueArgs>(name) {
        format!("run `quorate stop JOB`, then add {flag} to `quorate continue JOB`")
    } else if is_fixed {
        format!(
            "a job keeps its {flag}: run `quorate cancel JOB`, then start a new job with that \
             flag\n       to stop waiting for one node: quorate skip JOB NODE"
        )
    } else {
        format!("if the job's command lets you change it: quorate set JOB {name}=VALUE")
    };
    format!("{advice}\n       `quorate set --help` lists the flags")
}

#[cfg(test)]
mod tests {
    use super::for_unknown_flag;

    #[test]
    fn only_a_commands_argument_is_offered_as_a_pair() {
        assert!(for_unknown_flag("--intensity").contains("intensity=VALUE"));
        assert!(for_unknown_flag("--stop-after").contains("`quorate continue JOB`"));
        let hint = for_unknown_flag("--timeout");
        assert!(hint.contains("start a new job") && !hint.contains("=VALUE"), "{hint}");
    }
}
