//! The records of templates, and of a cluster's life, as the parts of events.
use super::audience::Audience::{self, Audit, Log, Webhook};
use quorate_fleet::LifecycleRecord;
use serde_json::{Value, json};

/// Returns an event's name, audience, sentence and keys.
pub(super) fn parts(record: &LifecycleRecord) -> (&'static str, Audience, String, Value) {
    // An event without a cluster would reach the streams of all scopes.
    let of_template = |event, name: &str, verb: &str| {
        (event, Audit, format!("template {name} is {verb}"), json!({ "template": name }))
    };
    match record {
        LifecycleRecord::TemplateSaved(saved) => {
            of_template("template-saved", &saved.name, "saved")
        }
        LifecycleRecord::TemplateRemoved { template } => {
            of_template("template-removed", template, "removed")
        }
        LifecycleRecord::StateChanged { life, .. } => {
            let (state, task) = (life.state(), life.task());
            let text = match task {
                Some(task) => format!("task {task} is {state} the cluster"),
                None => "the cluster is ready".into(),
            };
            let keys = json!({ "state": state, "task": task, "template": life.template });
            ("cluster-state", Webhook, text, keys)
        }
        LifecycleRecord::DeletingMachines { machines, .. } => {
            let text = format!("deleting the machines {}", machines.join(", "));
            ("deleting-machines", Log, text, json!({ "machines": machines }))
        }
        LifecycleRecord::Deleted { .. } => {
            let text = "the cluster is deleted; its backups are kept".into();
            ("cluster-deleted", Webhook, text, json!({}))
        }
    }
}
