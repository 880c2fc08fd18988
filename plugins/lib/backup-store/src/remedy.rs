//! Recognises the failures of scripts that only another argument corrects.
use quorate_sdk::{Failure, Remedy};

/// Parts of the messages for a wrong, missing or needless key, and for an unknown table.
const WRONG_ARGUMENTS: [&str; 3] = [
    "the backups in this store are encrypted",
    "this store has backups that are not encrypted",
    "the backup does not contain ",
];

/// Adds the remedy to such a failure, because a script can return only a message.
pub fn with_argument_remedy(failure: Failure) -> Failure {
    match WRONG_ARGUMENTS.iter().any(|text| failure.message.contains(text)) {
        true => failure.with_remedy(Remedy::CorrectArgument),
        false => failure,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_wrong_arguments_get_the_remedy() {
        let remedy = |text: &str| with_argument_remedy(Failure::new("exit", text)).details().remedy;
        let of_keys = include_str!("crypt.sh")
            .lines()
            .filter(|line| line.contains("fail \"") && line.contains("--encrypt-key-from"));
        assert_eq!(Vec::from_iter(of_keys.map(remedy)), vec![Some(Remedy::CorrectArgument); 3]);
        assert_eq!(remedy("the backup does not contain a.b"), Some(Remedy::CorrectArgument));
        assert_eq!(remedy("connection refused"), None);
    }
}
