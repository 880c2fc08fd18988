//! Secret arguments, from an action's request to its program and back.
use super::{env_in, journal};
use crate::fake::{RunnerEnv, command, shell};
use quorate_journal::{JournalEntry, Record};
use quorate_ports::{ActionKind, ActionRequest, ActionSecrets, OnLost, Outcome, Secret};
use quorate_runner::RetryOptions;
use std::path::Path;

const HANDLE: &str = "{quorate:secret:key}";

/// A job whose script prints its secret variable and its input.
fn printing_job(root: &Path, value: Option<&str>) -> RunnerEnv {
    let command = command(|_, calls| {
        Box::pin(async move {
            let text =
                r#"echo "$KEY" >&2; printf '%s,' "${#KEY}" "$KEY" $(cat); printf hun"#.into();
            let env = [("KEY".into(), HANDLE.into())].into();
            let work = ActionRequest {
                kind: ActionKind::Script { text, interpreter: String::new(), args: Vec::new() },
                stdin: b"rest".into(),
                secrets: ActionSecrets { env, stdin: Some(HANDLE.into()) },
                on_lost: OnLost::Again,
                ..shell(&[])
            };
            Outcome::Done(calls.run_action(work).await.is_ok().to_string())
        })
    });
    let mut env = env_in(root, command);
    env.deps.secrets.0.extend(value.map(|value| (HANDLE.into(), Secret::new(value))));
    env
}

fn action_digest(entry: &JournalEntry) -> Option<String> {
    let Record::Intended { digest, .. } = &entry.record else { return None };
    Some(digest.clone())
}

#[tokio::test(start_paused = true)]
async fn secret_is_in_no_record_digest_or_output() {
    let (root, mut digests) = (tempfile::tempdir().unwrap(), Vec::new());
    for value in ["hunter2", "hunter3"] {
        let [first, mut resumed] = [(); 2].map(|()| printing_job(root.path(), Some(value)));
        first.drive().await.unwrap();
        let mut records = first.store.records.lock().unwrap().clone();
        digests.extend(records.iter().filter_map(action_digest));
        let sent = records.iter().position(|entry| action_digest(entry).is_some()).unwrap();
        records.truncate(sent + 1);
        resumed.recover_from(records, RetryOptions::default());
        resumed.drive().await.unwrap();
        for text in [journal(&first), journal(&resumed)] {
            assert!(text.contains("7,***,***,rest,hun") && !text.contains("hunter"), "{text}");
        }
    }
    assert_eq!(digests[0], digests[1]);
}

#[tokio::test(start_paused = true)]
async fn handle_without_value_starts_nothing() {
    let root = tempfile::tempdir().unwrap();
    let env = printing_job(root.path(), None);
    env.drive().await.unwrap();
    assert!(journal(&env).contains("was not given") && !root.path().join("job").exists());
}
