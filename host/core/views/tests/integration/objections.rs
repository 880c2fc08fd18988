//! The texts of the checks before a stop or a start.

use quorate_schedule::{GcGrace, Objection};
use quorate_views::objection_text;

#[test]
fn unknown_downtime_names_its_limit_and_harm() {
    let limit = GcGrace { seconds: 864_000, table: Some("shop.orders".into()) };
    let text = objection_text(&Objection::DowntimeUnknown("cannot connect".into(), limit), 0);
    assert!(text.ends_with("(10 days, shop.orders), or deleted rows can come back"), "{text}");
}
