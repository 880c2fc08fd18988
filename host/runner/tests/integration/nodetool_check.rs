//! The check of a node's nodetool before a run uses it.
use crate::{
    cheap_cluster::CheapCluster,
    fake::{RunnerEnv, command, shell},
};
use quorate_contract::NODETOOL_CALL;
use quorate_ports::{ActionKind, ActionRequest, CallError, Outcome};
use quorate_schedule::{JobEnd, Policy};

#[tokio::test(start_paused = true)]
async fn wrong_nodetool_refuses_only_its_own_actions() {
    let run = command(|input, calls| {
        Box::pin(async move {
            let script = |argument: &str| ActionKind::Script {
                text: b"true".to_vec(),
                interpreter: "sh".into(),
                args: vec![argument.into()],
            };
            for (kind, uses_nodetool) in [
                (ActionKind::Nodetool(vec!["cleanup".into()]), true),
                (script(NODETOOL_CALL), true),
                (script("other"), false),
            ] {
                let end = calls.run_action(ActionRequest { kind, ..shell(&[]) }).await;
                let is_refused =
                    matches!(&end, Err(CallError::Other { code, .. }) if code == "nodetool");
                assert_eq!(is_refused, uses_nodetool && input.node.key == "10.0.0.2");
            }
            Outcome::Done(String::new())
        })
    });
    let mut env = RunnerEnv::new(3, Policy::default(), run);
    CheapCluster::install(&mut env).wrong_nodetools.lock().unwrap().insert("10.0.0.2".into());
    assert_eq!(env.drive().await, Ok(Some(JobEnd::Completed)));
}
