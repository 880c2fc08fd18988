//! Jobs that start nodes at certain times only.
use crate::stage::{Lines, Stage};

const FAR: &str = "2090-01-07 22:00-06:00 Europe/Berlin";
const OPENS: &str = "the next window opens Sat 2090-01-07 22:00 CET";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_job_waits_for_its_window_also_when_it_is_continued_until_it_gets_another() {
    let stage = Stage::new(1, 3, 1).await;
    let words = ["--plain", "--impact", "none", "--command", "true", "--between", FAR];
    let mut lines = Lines::of(stage.spawn("run", &words));
    lines.until(OPENS).await;
    let (job, node) = (lines.job(), stage.sim.nodes()[2].address.to_string());
    stage.call(&["stop", &job]).await.code(0);
    lines.end().await;

    let again = stage.command(&["continue", &job, "--output", "json"]).spawn().unwrap();
    let mut lines = Lines::of(again);
    lines.until("taken-up").await;
    let said = stage.call(&["explain", &job, &node, "--output", "json"]).await.code(0);
    said.says(OPENS).says(r#""kind":"window","opens":"2090-01-07T21:00:00.000Z""#);
    let past = stage.call(&["set", &job, "--between", "2020-01-01 UTC"]).await;
    past.code(2).complains("no node would ever start");
    stage.call(&["set", &job, "--not-between", "2020-01-01..2089-12-31 UTC"]).await.code(0);
    lines.until("the next window opens Sun 2090-01-01 00:00 UTC").await;
    stage.call(&["set", &job, "--any-time"]).await.code(0);
    lines.end().await.code(0).says("set --any-time");
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_plan_says_when_the_job_could_start_and_what_never_opens_is_refused() {
    let stage = Stage::new(1, 3, 1).await;
    let words = stage.words("run", &["--command", "true", "--between", FAR]);
    let plan: Vec<&str> = ["plan"].into_iter().chain(words.iter().map(String::as_str)).collect();
    let said = stage.call(&plan).await.code(0);
    said.says("starts   Sat 2090-01-07 22:00 CET").says("no earlier job");

    let run = async |not| stage.job("run", &["--command", "true", "--not-between", not]).await;
    run("Mon-Sun UTC").await.code(2).complains("no node would ever start");
    run("Mon-Fri 08:00-18:00").await.code(2).complains("is no time zone");
    run("2020-12-24 UTC").await.code(0).complains("has no time to come");
    stage.call(&plan).await.code(0).says("the job ends about Sat 2090-01-07 22:0");
    stage.end().await;
}
