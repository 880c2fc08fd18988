//! Logins to the dashboard.
use crate::fixtures::*;
use quorate_fleet::{Fleet, Login, Record, Role, Token};

fn log_in(fleet: &mut Fleet, token: &Token, digest: &str) {
    if !fleet.tokens.contains_key(&token.name) {
        fleet.apply(&Record::TokenCreated(Box::new(token.clone())), START);
    }
    fleet.apply(&Record::LoggedIn(Login::new(token, digest.into(), "::1".into(), START)), START);
}

#[test]
fn login_ends_with_its_lifetime_or_its_token() {
    let short = Token { expires_at: Some(START + HOUR), ..token("short", Role::Viewer) };
    for (token, lifetime) in
        [(admin(), 12 * HOUR), (token("wall", Role::Viewer), 30 * DAY), (short, HOUR)]
    {
        let mut fleet = Fleet::default();
        log_in(&mut fleet, &token, "a");
        assert_eq!(fleet.token_of_login("a", START + lifetime - 1), Some(&token));
        assert_eq!(fleet.token_of_login("a", START + lifetime), None);
    }
}

#[test]
fn login_does_not_pass_to_a_new_token_of_the_same_name() {
    let mut fleet = Fleet::default();
    log_in(&mut fleet, &token("admin", Role::Viewer), "a");
    fleet.apply(&Record::TokenCreated(Box::new(admin())), START);
    assert_eq!(fleet.token_of_login("a", START), None);
}

#[test]
fn too_many_logins_end_only_that_tokens_oldest() {
    let mut fleet = Fleet::default();
    log_in(&mut fleet, &admin(), "other");
    (0..=50).for_each(|it| log_in(&mut fleet, &token("wall", Role::Viewer), &it.to_string()));
    let valid = ["other", "0", "1", "50"].map(|it| fleet.token_of_login(it, START).is_some());
    assert_eq!(valid, [true, false, true, true]);
}
