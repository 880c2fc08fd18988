//! Windows go by the wall clock, which shows 00:16:40 UTC when a play begins.

use crate::fake::{Play, once};
use quorate_schedule::{End, Impact, Policy};
use std::{sync::atomic::Ordering, time::Duration};
use tokio::time::sleep;

const MINUTE: Duration = Duration::from_secs(60);

fn play(window: &str, impact: Impact) -> Play {
    let mut policy = Policy { impact, ..Policy::default() };
    policy.windows.between.push(window.parse().unwrap());
    Play::new(3, policy, once())
}

fn acted(play: &Play) -> usize {
    play.tale.beginning("act ").len()
}

fn set_ahead(play: &Play, by: Duration) {
    play.clock.ahead.store(by.as_millis() as u64, Ordering::Relaxed);
}

#[tokio::test(start_paused = true)]
async fn a_window_that_was_slept_through_is_missed_and_a_clock_that_is_set_is_noticed() {
    let play = play("02:00-03:00 UTC", Impact::Down);
    let meanwhile = async {
        sleep(MINUTE).await;
        play.clock.sleep(180 * MINUTE);
        sleep(MINUTE).await;
        assert_eq!(acted(&play), 0);
        set_ahead(&play, 23 * 60 * MINUTE);
        sleep(MINUTE).await;
        assert_eq!(acted(&play), 3);
    };
    assert_eq!(tokio::join!(play.drive(), meanwhile).0, Ok(Some(End::Completed)));
}

#[tokio::test(start_paused = true)]
async fn a_start_whose_window_closes_before_anything_is_sent_is_put_back() {
    for impact in [Impact::None, Impact::Down] {
        for record in ["\"started\"", "\"intended\""] {
            let play = play("00:00-01:00 UTC", impact);
            *play.store.faults.busy.lock().unwrap() = Some(record);
            let meanwhile = async {
                sleep(Duration::from_secs(2)).await;
                set_ahead(&play, 60 * MINUTE);
                *play.store.faults.busy.lock().unwrap() = None;
                sleep(MINUTE).await;
                assert_eq!(acted(&play), 0, "{impact:?}, {record}");
                set_ahead(&play, Duration::ZERO);
            };
            assert_eq!(tokio::join!(play.drive(), meanwhile).0, Ok(Some(End::Completed)));
            assert!(play.tale.place(record) < play.tale.place("\"put-back\""));
            assert_eq!(acted(&play), 3);
        }
    }
}
