//! Keeps each token within the rights of the people who have made it, and so could know its secret.
//!
//! A token that exceeds them is suspended, and not revoked: a mistake in the groups must be
//! curable by its correction.
use crate::{
    fleet::Fleet,
    people::{People, selects_person},
    token::{Role, Token},
};

impl Token {
    /// Returns `true` if this token may do all that the other may.
    fn covers(&self, other: &Self) -> bool {
        let has_commands = self.commands.is_empty()
            || other.role == Role::Viewer
            || !other.commands.is_empty() && other.commands.is_subset(&self.commands);
        self.is_full_admin()
            || self.role >= other.role
                && self.labels.iter().all(|(key, value)| other.labels.get(key) == Some(value))
                && has_commands
                && (self.allow_shell || !other.allow_shell)
                && (self.allow_cql || !other.allow_cql)
                && (self.allow_stress || !other.allow_stress)
    }
}

impl Fleet {
    /// Returns `true` if a person's groups are known, and none of them covers the token.
    fn outranks_groups(&self, token: &Token, person: &str) -> bool {
        self.people.memberships.get(person).is_some_and(|membership| {
            !membership.groups.iter().any(|group| token.with_rights_of(group).covers(token))
        })
    }

    /// Returns a maker of the token who now has fewer rights than it. Only people with single
    /// sign-on count. Their rights are those of their groups, and of the tokens that they were
    /// given. Such a token must fit its givers' own groups, so that two demoted people cannot
    /// vouch for each other.
    pub fn outranked_maker<'a>(&self, token: &'a Token, now: u64) -> Option<&'a String> {
        token.owner.makers.iter().find(|maker| {
            let is_given = |other: &&Token| {
                other.owner.person.as_ref() == Some(*maker)
                    && !other.owner.makers.iter().any(|giver| self.outranks_groups(other, giver))
                    && other.is_valid(now)
            };
            self.outranks_groups(token, maker)
                && !self.tokens.values().filter(is_given).any(|given| given.covers(token))
        })
    }

    /// Returns a maker of the token whose demotion would go unnoticed, because an older release
    /// has archived all their logins.
    pub fn maker_with_unknown_groups<'a>(&self, token: &'a Token) -> Option<&'a String> {
        let People { known, memberships, .. } = &self.people;
        let is_unknown =
            |maker: &str| known.contains_key(maker) && !memberships.contains_key(maker);
        token.owner.makers.iter().find(|maker| is_unknown(maker))
    }

    /// Returns `true` if a stored token has neither expired nor been suspended.
    pub fn is_usable(&self, token: &Token, now: u64) -> bool {
        token.is_valid(now) && self.outranked_maker(token, now).is_none()
    }

    /// Returns `true` if the token or the person of this name still has these rights.
    pub(crate) fn still_has_rights(&self, rights: &Token, now: u64) -> bool {
        if self.people.known.contains_key(&rights.name) {
            return !self.outranks_groups(rights, &rights.name);
        }
        let token = rights.name.rsplit('/').next().and_then(|name| self.tokens.get(name));
        token.is_some_and(|own| {
            own.to_caller().name == rights.name && self.is_usable(own, now) && own.covers(rights)
        })
    }

    /// Returns the unexpired tokens that belong to a person, or that the person has made.
    pub fn tokens_of<'a>(&'a self, name: &'a str, now: u64) -> impl Iterator<Item = &'a Token> {
        self.tokens.values().filter(move |token| {
            let mut people = token.owner.person.iter().chain(&token.owner.makers);
            token.is_valid(now) && people.any(|person| selects_person(name, person))
        })
    }
}
