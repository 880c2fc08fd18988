//! Obtains the operator's consent to what a plugin may do, from flags or a prompt.
use super::describe;
use crate::{args::ConsentArgs, ui::prompt};
use quorate_contract::Permission;
use quorate_engine::{Capability, EngineError};

/// Everything that the operator is asked to agree to.
pub(super) struct ConsentRequest<'a> {
    /// The names of requested capabilities that are not granted yet.
    pub(super) wanted: Vec<&'a str>,
    /// A description of what `shell` may do for the plugin.
    pub(super) runs: &'a str,
    /// The installation or the changes to agree to.
    pub(super) subject: ConsentSubject<'a>,
    /// The pending operation, for the question: `install NAME`.
    pub(super) question: String,
}

/// The subject of the consent, in addition to the capabilities.
pub(super) enum ConsentSubject<'a> {
    /// A new installation.
    Install,
    /// The changes of an update, one phrase each. The operator has to read them, so no flag can
    /// agree to them. An empty list needs no consent.
    Changes(&'a [String]),
}

/// The consent that the command line's flags give.
#[derive(Debug, PartialEq, Eq)]
enum FlagConsent {
    Agreed,
    /// The operator has to be asked.
    NeedsPrompt,
}

impl ConsentRequest<'_> {
    /// Prompts for consent, unless the flags already give it.
    ///
    /// # Errors
    /// The operator declines, there is no terminal, or the plugin wants more than the flags grant.
    pub(super) fn obtain(&self, args: &ConsentArgs) -> Result<(), EngineError> {
        if self.consent_from_flags(args)? == FlagConsent::Agreed {
            return Ok(());
        }
        if !prompt::is_interactive() {
            let what = "cannot ask for confirmation: no terminal";
            return Err(EngineError::not_started(what).hint(self.non_interactive_hint()));
        }
        match prompt::confirm(&self.prompt_text()) {
            true => Ok(()),
            false => Err(EngineError::not_started("cancelled: you did not confirm")),
        }
    }

    /// Returns the question. It repeats everything that the answer agrees to, because earlier
    /// output may have scrolled away.
    fn prompt_text(&self) -> String {
        let mut text = self.question.clone();
        if let ConsentSubject::Changes(changes @ [_, ..]) = self.subject {
            text = format!("{text}, although {}", changes.join(", and "));
        }
        if !self.wanted.is_empty() {
            text = format!(
                "{text}, and grant {}",
                describe::capabilities_text(&self.wanted, self.runs)
            );
        }
        format!("{text}? [y/N] ")
    }

    fn consent_from_flags(&self, args: &ConsentArgs) -> Result<FlagConsent, EngineError> {
        let mut known = Vec::from(Capability::ALL.map(Capability::name));
        known.extend(Permission::ALL.iter().map(|known| known.name()));
        let grant = args.grant.as_deref().unwrap_or_default();
        if let Some(unknown) = grant.iter().find(|grant| !known.contains(&grant.as_str())) {
            return Err(EngineError::usage(format!("--grant: unknown capability '{unknown}'"))
                .hint(format!("use one of: {}", known.join(", "))));
        }
        let is_granted = |wanted: &&&str| grant.iter().any(|grant| grant == **wanted);
        let missing: Vec<&str> =
            self.wanted.iter().filter(|wanted| !is_granted(wanted)).copied().collect();
        let has_flag = args.grant.is_some() || args.yes;
        match (&self.subject, missing.as_slice()) {
            (ConsentSubject::Changes([]), []) => Ok(FlagConsent::Agreed),
            (_, missing @ [_, ..]) if has_flag => {
                let what = format!(
                    "the plugin needs capabilities that you did not grant: {}",
                    missing.join(", ")
                );
                Err(EngineError::not_started(what).hint(self.non_interactive_hint()))
            }
            (ConsentSubject::Install, []) if has_flag => Ok(FlagConsent::Agreed),
            (ConsentSubject::Install | ConsentSubject::Changes(_), _) => {
                Ok(FlagConsent::NeedsPrompt)
            }
        }
    }

    /// Returns a hint on how to agree without a terminal.
    fn non_interactive_hint(&self) -> String {
        match (&self.subject, self.wanted.as_slice()) {
            (ConsentSubject::Changes([_, ..]), _) => {
                "run this command in a terminal, because no flag can confirm these changes; or \
                 run `quorate plugin remove NAME`, then `quorate plugin add SOURCE`"
                    .into()
            }
            (_, []) => "add --yes to confirm".into(),
            (_, wanted) => format!("to allow this, add --grant {}", wanted.join(",")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn consent_from_flags(
        wanted: &[&str],
        subject: ConsentSubject,
        grant: Option<&str>,
        yes: bool,
    ) -> Result<FlagConsent, String> {
        let grant = grant.map(|text| text.split(',').map(str::to_owned).collect());
        let args = ConsentArgs { grant, yes, signature: None };
        let consent =
            ConsentRequest { wanted: wanted.to_vec(), runs: "", subject, question: "x".into() };
        consent.consent_from_flags(&args).map_err(|error| error.to_string())
    }

    #[test]
    fn flags_grant_only_what_they_name() {
        let told = |wanted: &[&str], grant, yes| {
            consent_from_flags(wanted, ConsentSubject::Install, grant, yes)
        };
        let both = ["nodetool", "shell"];
        assert_eq!(told(&both, Some("shell,nodetool"), false), Ok(FlagConsent::Agreed));
        assert_eq!(told(&both, Some("script,shell,nodetool"), true), Ok(FlagConsent::Agreed));
        assert_eq!(told(&both, None, false), Ok(FlagConsent::NeedsPrompt));
        assert_eq!(told(&[], None, false), Ok(FlagConsent::NeedsPrompt));
        assert_eq!(told(&[], None, true), Ok(FlagConsent::Agreed));
        let why = told(&both, Some("shell"), true).unwrap_err();
        assert!(
            why.contains("did not grant: nodetool\n") && why.contains("--grant nodetool,shell"),
            "{why}"
        );
        let why = told(&both, None, true).unwrap_err();
        assert!(why.contains("did not grant: nodetool, shell\n"), "{why}");
        let why = told(&both, Some("shel"), true).unwrap_err();
        assert!(
            why.contains("'shel'") && why.contains("use one of: nodetool, shell, script"),
            "{why}"
        );
    }

    #[test]
    fn flags_cannot_agree_to_changes() {
        let changes = ["bob signed it".to_owned()];
        let changed = || ConsentSubject::Changes(&changes);
        let nothing = || ConsentSubject::Changes(&[]);
        assert_eq!(consent_from_flags(&[], nothing(), None, false), Ok(FlagConsent::Agreed));
        assert_eq!(
            consent_from_flags(&["shell"], nothing(), Some("shell"), false),
            Ok(FlagConsent::Agreed)
        );
        assert_eq!(
            consent_from_flags(&["shell"], nothing(), None, false),
            Ok(FlagConsent::NeedsPrompt)
        );
        assert!(consent_from_flags(&["shell"], nothing(), None, true).is_err());
        for (grant, yes) in [(None, false), (None, true), (Some("shell"), true)] {
            assert_eq!(
                consent_from_flags(&[], changed(), grant, yes),
                Ok(FlagConsent::NeedsPrompt)
            );
        }
        assert_eq!(
            consent_from_flags(&["shell"], changed(), Some("shell"), true),
            Ok(FlagConsent::NeedsPrompt)
        );
    }

    #[test]
    fn question_repeats_changes_and_capabilities() {
        let changes = ["bob signed it".to_owned()];
        let subject = ConsentSubject::Changes(&changes);
        let wanted = vec!["nodetool", "shell"];
        let mut consent =
            ConsentRequest { wanted, runs: "rm", subject, question: "update x".into() };
        assert_eq!(
            consent.prompt_text(),
            "update x, although bob signed it, and grant nodetool, shell (rm)? [y/N] "
        );
        (consent.runs, consent.subject) = ("any program", ConsentSubject::Install);
        assert_eq!(
            consent.prompt_text(),
            "update x, and grant nodetool, shell (any program)? [y/N] "
        );
    }
}
