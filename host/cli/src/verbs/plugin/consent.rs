//! Whether somebody agrees to what a plugin may do.
use super::shown;
use crate::{args::ConsentArgs, prompt};
use quorate_engine::{Capability, Error};

/// What there is to agree to.
pub(super) struct Consent<'a> {
    /// Capabilities that it wants and wasn't granted, by name.
    pub(super) wanted: Vec<&'a str>,
    /// What `shell` may do for it, from [`shown::runs`].
    pub(super) runs: &'a str,
    /// What else there is.
    pub(super) beside: Beside<'a>,
    /// What is about to be done, for the question: `install NAME`.
    pub(super) question: String,
}

/// What there is to agree to beside what is granted.
pub(super) enum Beside<'a> {
    /// That it is installed.
    Installed,
    /// That it isn't as it was, in a phrase each: that is for somebody who reads it, and no flag
    /// agrees to it. Where there is none, nobody has to.
    Changed(&'a [String]),
}

/// What follows from the command line.
#[derive(Debug, PartialEq, Eq)]
enum Told {
    Agreed,
    /// Somebody has to be asked.
    Nothing,
}

impl Consent<'_> {
    /// Asks, unless the command line says it.
    ///
    /// # Errors
    /// Somebody doesn't agree, nobody can be asked, or it wants more than the command line grants.
    pub(super) fn get(&self, args: &ConsentArgs) -> Result<(), Error> {
        if self.told(args)? == Told::Agreed {
            return Ok(());
        }
        if !prompt::somebody() {
            let what = "nobody is there to be asked whether it may do that";
            return Err(Error::not_started(what).hint(self.to_type()));
        }
        match prompt::agrees(&self.asked()) {
            true => Ok(()),
            false => Err(Error::not_started("nobody agreed to it")),
        }
    }

    /// The question, with all that an answer agrees to: what is above may have scrolled away.
    fn asked(&self) -> String {
        let mut asked = self.question.clone();
        if let Beside::Changed(changes @ [_, ..]) = self.beside {
            asked = format!("{asked}, although {}", changes.join(", and "));
        }
        if !self.wanted.is_empty() {
            asked = format!("{asked}, and grant {}", shown::granting(&self.wanted, self.runs));
        }
        format!("{asked}? [y/N] ")
    }

    fn told(&self, args: &ConsentArgs) -> Result<Told, Error> {
        let known: Vec<&str> = Capability::ALL.iter().map(|known| known.name()).collect();
        let grant = args.grant.as_deref().unwrap_or_default();
        if let Some(unknown) = grant.iter().find(|grant| !known.contains(&grant.as_str())) {
            return Err(Error::usage(format!("--grant: there is no capability '{unknown}'"))
                .hint(format!("there are: {}", known.join(", "))));
        }
        let is_granted = |wanted: &&&str| grant.iter().any(|grant| grant == **wanted);
        let missing: Vec<&str> =
            self.wanted.iter().filter(|wanted| !is_granted(wanted)).copied().collect();
        let says = args.grant.is_some() || args.yes;
        match (&self.beside, missing.as_slice()) {
            (Beside::Changed([]), []) => Ok(Told::Agreed),
            (_, missing @ [_, ..]) if says => {
                let what = format!("it wants {}, which isn't granted", missing.join(", "));
                Err(Error::not_started(what).hint(self.to_type()))
            }
            (Beside::Installed, []) if says => Ok(Told::Agreed),
            (Beside::Installed | Beside::Changed(_), _) => Ok(Told::Nothing),
        }
    }

    /// How it is agreed to where nobody can be asked.
    fn to_type(&self) -> String {
        match (&self.beside, self.wanted.as_slice()) {
            (Beside::Changed([_, ..]), _) => {
                "answer at a terminal: no flag agrees to what changed; or `quorate plugin remove`, \
                 then `add`"
                    .into()
            }
            (_, []) => "type --yes".into(),
            (_, wanted) => format!("type --grant {}", wanted.join(",")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn told(
        wanted: &[&str],
        beside: Beside,
        grant: Option<&str>,
        yes: bool,
    ) -> Result<Told, String> {
        let grant = grant.map(|text| text.split(',').map(str::to_owned).collect());
        let args = ConsentArgs { grant, yes, signature: None };
        let consent = Consent { wanted: wanted.to_vec(), runs: "", beside, question: "x".into() };
        consent.told(&args).map_err(|error| error.to_string())
    }

    #[test]
    fn the_command_line_agrees_to_what_it_names_and_no_more() {
        let told = |wanted: &[&str], grant, yes| told(wanted, Beside::Installed, grant, yes);
        let both = ["nodetool", "shell"];
        assert_eq!(told(&both, Some("shell,nodetool"), false), Ok(Told::Agreed));
        assert_eq!(told(&both, Some("script,shell,nodetool"), true), Ok(Told::Agreed));
        assert_eq!(told(&both, None, false), Ok(Told::Nothing));
        assert_eq!(told(&[], None, false), Ok(Told::Nothing));
        assert_eq!(told(&[], None, true), Ok(Told::Agreed));
        let why = told(&both, Some("shell"), true).unwrap_err();
        assert!(
            why.contains("it wants nodetool,") && why.contains("--grant nodetool,shell"),
            "{why}"
        );
        let why = told(&both, None, true).unwrap_err();
        assert!(why.contains("it wants nodetool, shell, which isn't granted"), "{why}");
        let why = told(&both, Some("shel"), true).unwrap_err();
        assert!(
            why.contains("'shel'") && why.contains("there are: nodetool, shell, script"),
            "{why}"
        );
    }

    #[test]
    fn no_flag_agrees_to_what_changed() {
        let changes = ["bob signed it".to_owned()];
        let changed = || Beside::Changed(&changes);
        let nothing = || Beside::Changed(&[]);
        assert_eq!(told(&[], nothing(), None, false), Ok(Told::Agreed));
        assert_eq!(told(&["shell"], nothing(), Some("shell"), false), Ok(Told::Agreed));
        assert_eq!(told(&["shell"], nothing(), None, false), Ok(Told::Nothing));
        assert!(told(&["shell"], nothing(), None, true).is_err());
        for (grant, yes) in [(None, false), (None, true), (Some("shell"), true)] {
            assert_eq!(told(&[], changed(), grant, yes), Ok(Told::Nothing));
        }
        assert_eq!(told(&["shell"], changed(), Some("shell"), true), Ok(Told::Nothing));
    }

    #[test]
    fn the_question_repeats_what_is_agreed_to() {
        let changes = ["bob signed it".to_owned()];
        let beside = Beside::Changed(&changes);
        let wanted = vec!["nodetool", "shell"];
        let mut consent = Consent { wanted, runs: "rm", beside, question: "update x".into() };
        assert_eq!(
            consent.asked(),
            "update x, although bob signed it, and grant nodetool, shell (rm)? [y/N] "
        );
        (consent.runs, consent.beside) = ("any program", Beside::Installed);
        assert_eq!(consent.asked(), "update x, and grant nodetool, shell (any program)? [y/N] ");
    }
}
