//! Decides the names of people, and the ends of their logins.
use crate::{
    fleet::Fleet,
    people::{Identity, People, PersonLogin, PersonRecord, parse_person},
    record::Record,
    token::Group,
};

impl PersonLogin {
    /// Returns `true` if it has rights that these groups do not give.
    pub fn is_outdated(&self, groups: &[Group]) -> bool {
        self.groups.iter().any(|group| !groups.contains(group))
    }

    /// Returns the record that ends this login.
    pub fn end(&self) -> Record {
        let (person, digest) = (self.person.clone(), Some(self.digest.clone()));
        Record::Person(PersonRecord::LoggedOut { person, digest })
    }
}

impl People {
    /// Returns the records that end every login.
    pub fn end_all_logins(&self) -> Vec<Record> {
        self.end_outdated_logins(&[])
    }

    /// Returns the records that end the logins with rights that these groups no longer give.
    pub fn end_outdated_logins(&self, groups: &[Group]) -> Vec<Record> {
        let is_outdated = |login: &&PersonLogin| login.is_outdated(groups);
        self.logins.values().filter(is_outdated).map(PersonLogin::end).collect()
    }
}

impl Fleet {
    /// Returns a person's name, with its record if it is new. A claimed name that is unverified or
    /// taken gets a number, as in `ann~1`.
    pub fn name_person(
        &self,
        identity: &Identity,
        claimed: &str,
        is_verified: bool,
    ) -> (String, Option<Record>) {
        let known = &self.people.known;
        if let Some((name, _)) = known.iter().find(|(_, other)| *other == identity) {
            return (name.clone(), None);
        }
        let (stem, mut number) = match parse_person(claimed) {
            Ok(name) if !name.contains('~') => (name, u32::from(!is_verified)),
            Ok(_) | Err(_) => (format!("person-{}", known.len() + 1), 1),
        };
        loop {
            let person = if number == 0 { stem.clone() } else { format!("{stem}~{number}") };
            let token = self.tokens.get(&person).filter(|token| token.owner.person.is_none());
            if !known.contains_key(&person) && token.is_none() {
                let identity = identity.clone();
                let record = PersonRecord::Named { person: person.clone(), identity };
                return (person, Some(Record::Person(record)));
            }
            number += 1;
        }
    }
}
