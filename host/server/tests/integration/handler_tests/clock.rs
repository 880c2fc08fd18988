//! A server whose machine has a wrong clock.
use super::{
    client::{Client, command, wait_for, yearly},
    test_clock::TestClock,
    test_server::TestServer,
};

#[test]
fn start_before_the_clock_is_set_changes_nothing() {
    let (mut server, clock) = (TestServer::start(), TestClock::current());
    let admin = server.admin();
    admin.send("PUT schedules/yearly", &yearly("idle", command("status"))).expect(201);
    let before = admin.get("schedules/yearly");
    server.stop();
    clock.set_days_ahead(-20_000);
    let admin = server.restart();
    wait_for("the alarm", || admin.has_alarm("clock"));
    assert_eq!(admin.get("schedules/yearly")["next_run"], before["next_run"]);
    clock.set_days_ahead(0);
    wait_for("the alarm's end", || !admin.has_alarm("clock"));
    assert!(admin.audited("clock-jumped").is_empty());
}

#[test]
fn schedule_survives_a_clock_that_was_ahead() {
    let (mut server, clock) = (TestServer::start(), TestClock::current());
    let admin = server.admin();
    let next_run = |admin: &Client| admin.get("schedules/yearly")["next_run"].clone();
    let mut schedule = yearly("idle", command("status"));
    schedule["cron"] = "0 3 29 2 *".into();
    admin.send("PUT schedules/yearly", &schedule).expect(201);
    let right = next_run(&admin);
    clock.set_days_ahead(3_000);
    wait_for("the alarm", || admin.has_alarm("clock"));
    if server.uses_postgres() {
        // The server keeps the database's time.
        assert_eq!(next_run(&admin), right);
        clock.set_days_ahead(0);
        return wait_for("the alarm's end", || !admin.has_alarm("clock"));
    }
    wait_for("the missed slots", || next_run(&admin) != right);
    server.stop();
    clock.set_days_ahead(0);
    let admin = server.restart();
    assert_eq!(next_run(&admin), right);
    assert_eq!(admin.audited("clock-jumped").len(), 2);
    wait_for("the alarm", || admin.has_alarm("clock"));
}
