use crate::{request::Request, run};
use quorate_sdk::{
    Args, CallError, Remedy,
    testing::{Reply, Scripted, args, attribute_change, bean_names, ok},
};
use serde_json::json;

const NAMES: &str = "jmx names org.apache.cassandra.db:type=Tables,*";
const ORDERS: &str = "org.apache.cassandra.db:type=Tables,keyspace=shop,table=orders";
const OPTIONS: &str = r#"{"class": "Leveled", "fanout_size": "8"}"#;

fn request(table: &str, options: &str) -> Args {
    args([("table", json!([table])), ("compaction-parameters-json", json!(options))])
}

fn host_with(answer: Reply) -> Scripted {
    Scripted::new([
        (NAMES, bean_names(&[ORDERS])),
        ("nodetool stop COMPACTION", ok()),
        (format!("jmx set {ORDERS} CompactionParametersJson {OPTIONS}").leak(), answer),
        ("script [] {quorate:nodetool}", ok()),
    ])
}

#[test]
fn compacts_only_after_all_options_were_read_back() {
    for (after, is_applied) in [
        (r#"{"class":"a.Leveled","fanout_size":"8","min_threshold":"4"}"#, true),
        (r#"{"class":"a.Leveled"}"#, false),
        (r#"{"class":"a.NotLeveled","fanout_size":"8"}"#, false),
    ] {
        let host = host_with(attribute_change("{}", after));
        let end = run(&host.node("UN"), &request("shop.orders", OPTIONS));
        assert_eq!(
            end.err().map(|failure| failure.code),
            (!is_applied).then(|| "not-applied".into())
        );
        assert_eq!(host.requests().len(), usize::from(is_applied), "the scripts that ran");
    }
}

#[test]
fn lost_write_is_repeated() {
    let set = &*format!("jmx set {ORDERS} CompactionParametersJson {OPTIONS}").leak();
    let host = Scripted::new([
        (NAMES, bean_names(&[ORDERS])),
        ("nodetool stop COMPACTION", ok()),
        (set, Reply::Error(CallError::new("lost", "quorate was interrupted"))),
        (set, attribute_change("{}", OPTIONS)),
        ("script [] {quorate:nodetool}", ok()),
    ]);
    run(&host.node("UN"), &request("shop.orders", OPTIONS)).unwrap();
    host.assert_finished();
}

#[test]
fn each_table_gets_its_alter_statement() {
    for (count, fits_in_note) in [(2, true), (20, false)] {
        let tables = Vec::from_iter((0..count).map(|number| format!("shop.t{number}")));
        let arguments = args([
            ("table", json!(tables)),
            ("compaction-parameters-json", json!(r#"{"class": "A"}"#)),
            ("jmxterm-jar-location", json!("/j.jar")),
        ]);
        let host = Scripted::new([("script [] {quorate:nodetool}", ok())]);
        let node = host.node("UN");
        run(&node, &arguments).unwrap();
        let (hint, printed) = (node.notes()[0].text().replace('\\', ""), host.lines().concat());
        for number in 0..count {
            let statement =
                format!(r#"ALTER TABLE "shop"."t{number}" WITH compaction = {{'class': 'A'}}"#);
            let found = (hint.contains(&statement), printed.contains(&statement));
            assert_eq!(found, (fits_in_note, !fits_in_note), "{hint}");
        }
    }
}

#[test]
fn refused_options_need_a_new_job() {
    let why = "a.B: Could not set new local compaction strategy: no such class";
    let host = host_with(Reply::Error(CallError::new("jmx", why)));
    let failure = run(&host.node("UN"), &request("shop.orders", OPTIONS)).unwrap_err();
    assert_eq!(failure.message, "shop.orders does not take the options: no such class");
    assert_eq!(failure.details().remedy, Some(Remedy::CorrectArgument));
}

#[test]
fn unknown_table_stops_no_compaction() {
    let host = Scripted::new([(NAMES, bean_names(&[ORDERS]))]);
    let failure = run(&host.node("UN"), &request("shop.order", OPTIONS)).unwrap_err();
    assert!(failure.message.ends_with("did you mean shop.orders?"), "{failure}");
}

#[test]
fn options_are_read_as_editors_save_them() {
    let read =
        |table, options| Request::read(&request(table, options)).map(|request| request.options);
    let saved = "\u{feff}{\r\n\t\"class\": \"Leveled\",\r\n\t\"fanout_size\": \"8\"\r\n}\r\n";
    assert_eq!(read("shop.orders", saved).unwrap(), read("shop.orders", OPTIONS).unwrap());
    for options in ["", "{}", "{'class': 'A'}", r#"{"class": "A", "b": 1}"#, r#"{"class": "A'"}"#] {
        assert_eq!(read("shop.orders", options).unwrap_err().code, "usage", "{options}");
    }
    assert!(read("shop", OPTIONS).unwrap_err().message.contains("a whole keyspace"));
}
