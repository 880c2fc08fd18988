//! Components that were written when version 0.1 of the contract was frozen go on loading and
//! running, whatever is added to it. A test that fails here says that somebody's plugin would
//! break: the host is what has to change, never `tests/frozen-plugins`.

use crate::support::{FakeCalls, engine, exited, frozen, input, run};
use quorate_contract::{
    NodeState,
    latest::{StrategyNode, StrategyView},
};
use quorate_ports::{CommandHost, Outcome, StrategyHost};
use quorate_wasm::GuestLimits;
use serde_json::json;
use std::{fs, path::Path};
use wasmtime::{
    Store,
    component::{Component, Linker, ResourceTable},
};
use wasmtime_wasi::{WasiCtx, WasiCtxView, WasiView};

#[tokio::test]
async fn frozen_command_still_runs() {
    let engine = engine(GuestLimits::default());
    let command = engine.load("file.wasm", frozen("command_0_1")).await.unwrap();
    assert_eq!(command.manifest().name, "frozen");
    let calls =
        FakeCalls::answering([exited(0, "", ""), exited(0, "a b\n", ""), exited(0, "x\n", "")]);
    let end = run(&command, input("UN", json!({"text": "go"})), &calls).await;
    let told = r#""UN" 0 "a b\n" 4 denied 61500"#;
    assert_eq!(end, Outcome::Done(told.into()), "{:?}", calls.lines());
    assert_eq!(
        calls.lines(),
        [
            "log Info it begins",
            "> working",
            "sleep 5",
            "log Debug true false",
            "topology",
            "refresh n1",
            r#"nodetool ["cleanup"] timeout=60000 lost=Again"#,
            r#"shell ["echo", "a b"] stdin="in" env=[("LANG", "C")] timeout=1000 lost=Fail"#,
            r##"script "#!/bin/sh\necho $1" "bash" ["x"] lost=Fail"##,
            "wait Healthy Some(60000)",
        ]
    );
    let end = run(&command, input("UN", json!({"text": "skip"})), &FakeCalls::new()).await;
    assert!(matches!(end, Outcome::Skipped(_)), "{end:?}");
    let context = |text: &str| quorate_contract::PlanContext {
        cluster: "test".into(),
        arguments: [("text".to_owned(), json!(text))].into(),
        ..Default::default()
    };
    assert_eq!(command.plan(context("go")).await.unwrap().stages.len(), 1);
    let refused = command.plan(context("refuse")).await.unwrap_err();
    assert_eq!(refused.message, "not on \"test\"");
}

#[tokio::test]
async fn frozen_strategy_still_proposes() {
    let engine = engine(GuestLimits::default());
    let strategy = engine.load_strategy("file.wasm", frozen("strategy_0_1")).await.unwrap();
    let node = |id: u32, phase: &str| StrategyNode {
        id,
        key: format!("n{id}"),
        data_center: "dc1".into(),
        rack: "r1".into(),
        state: NodeState("UN".into()),
        phase: phase.into(),
        past_duration_ms: None,
        slack: None,
        version: None,
        seed: None,
        load_bytes: None,
    };
    let view = StrategyView {
        cluster: "test".into(),
        arguments: [("most".to_owned(), json!(2))].into(),
        nodes: vec![node(1, "waiting"), node(2, "done"), node(3, "waiting"), node(4, "waiting")],
    };
    let answer = strategy.propose(view).await;
    let groups = answer.proposal.unwrap().groups;
    assert_eq!((groups[0].nodes.as_slice(), groups[0].pause_after), ([4].as_slice(), true));
    assert_eq!((groups[1].nodes.as_slice(), groups[1].max_out), ([3, 1].as_slice(), Some(2)));
    assert_eq!(answer.lines[0].1, "3 wait on \"test\"");
}

#[tokio::test]
async fn later_command_runs_unless_it_imports_new_interfaces() {
    let engine = engine(GuestLimits::default());
    let command = engine.load("file.wasm", frozen("command_0_1_later")).await.unwrap();
    let end = run(&command, input("UN", json!({})), &FakeCalls::new()).await;
    assert_eq!(end, Outcome::Done("of a later day".into()));
    let refused = engine.load("file.wasm", frozen("command_0_1_newer")).await.err().unwrap();
    let message = refused.message;
    assert!(message.contains("quorate:plugin/moon@0.1.9"), "{message}");
    assert!(message.contains("try a newer quorate"), "{message}");
}

#[test]
fn frozen_contract_is_unchanged() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
    for entry in fs::read_dir(root.join("tests/frozen-plugins/0.1")).unwrap() {
        let then = entry.unwrap().path();
        let name = then.file_name().unwrap().to_str().unwrap();
        let now = fs::read_to_string(root.join("wit/0.1").join(name)).unwrap_or_default();
        assert_eq!(
            without_comments(&now),
            without_comments(&fs::read_to_string(&then).unwrap()),
            "wit/0.1/{name} has changed, which breaks every component that uses it: a new ability \
             is an interface in a file of its own, or a member of a document (docs/contract.md)"
        );
    }
}

/// Returns the lines of a WIT file that must not change. Comments and the package's version may.
fn without_comments(text: &str) -> Vec<&str> {
    let lines = text.lines().map(str::trim);
    lines.filter(|line| !line.starts_with("//") && !line.starts_with("package ")).collect()
}

/// A host to which somebody has added an interface, and with that the version 0.1.9.
struct NewerHost(WasiCtx, ResourceTable);

impl WasiView for NewerHost {
    fn ctx(&mut self) -> WasiCtxView<'_> {
        WasiCtxView { ctx: &mut self.0, table: &mut self.1 }
    }
}

#[tokio::test]
async fn newer_host_runs_frozen_components() {
    let engine = wasmtime::Engine::default();
    let component = Component::from_binary(&engine, &frozen("strategy_0_1")).unwrap();
    let mut linker = Linker::<NewerHost>::new(&engine);
    wasmtime_wasi::p2::add_to_linker_async(&mut linker).unwrap();
    linker
        .instance("quorate:plugin/moon@0.1.9")
        .unwrap()
        .func_wrap("phase", |_, (): ()| Ok(("full".to_owned(),)))
        .unwrap();
    #[derive(Clone, Copy, wasmtime::component::ComponentType, wasmtime::component::Lift)]
    #[component(enum)]
    #[expect(dead_code, reason = "only the guest makes one")]
    #[repr(u8)]
    enum Level {
        #[component(name = "debug")]
        Debug,
        #[component(name = "info")]
        Info,
        #[component(name = "warn")]
        Warn,
        #[component(name = "error")]
        Error,
    }
    let mut log = linker.instance("quorate:plugin/log@0.1.9").unwrap();
    log.func_wrap("line", |_, (_, _): (Level, String)| Ok(())).unwrap();
    log.func_wrap("progress", |_, (_, _, _): (String, u64, u64)| Ok(())).unwrap();
    let mut store = Store::new(&engine, NewerHost(WasiCtx::default(), ResourceTable::new()));
    let instance = linker.instantiate_async(&mut store, &component).await.unwrap();
    let exported = "quorate:plugin/strategy-plugin@0.1.9";
    let exported = instance.get_export_index(&mut store, None, exported).unwrap();
    let describe = instance.get_export_index(&mut store, Some(&exported), "describe").unwrap();
    let describe = instance.get_typed_func::<(), (String,)>(&mut store, describe).unwrap();
    let (text,) = describe.call_async(&mut store, ()).await.unwrap();
    assert!(text.contains("frozen-order"), "{text}");
}
