//! The warnings of a cluster without a backup or a repair on record, and their waivers.
use crate::dashboard::{
    fields::{path, query_string},
    page::PageContext,
    widgets::{Action, Input, Tone, dialog, notice, sentence},
};
use maud::{Markup, html};
use quorate_fleet::{Cluster, Duty};

fn target(cluster: &Cluster, verb: &str, duty: Duty) -> String {
    path(&["clusters", &cluster.name, verb]) + &query_string([("kind", duty.to_string().as_str())])
}

fn waive_dialog(cluster: &Cluster, duty: Duty) -> Markup {
    // All dialogs of a page send their fields with one form.
    let (name, help) = (&format!("reason-{duty}"), "Your colleagues will see it");
    let form = html! {
        p { (cluster.name) " will have no warning for a missing " (duty) "." }
        (Input { name, label: "Reason", help, form: Some("act"), ..Input::default() }.text())
        .buttons {
            button.primary form="act" formaction=(target(cluster, "waive", duty)) { "Waive" }
        }
    };
    dialog(&format!("waive-{duty}"), ("Waive", ""), form)
}

pub(super) fn notices(context: &PageContext, cluster: &Cluster) -> Markup {
    let is_admin = context.rights.is_full_admin();
    html! {
        @for duty in cluster.forgotten_duties() {
            (notice(Tone::Warn, html! {
                p { b { "Not covered: " } (sentence(&cluster.duty_warning(duty))) "." }
                @if is_admin { .buttons { (waive_dialog(cluster, duty)) } }
            }))
        }
        @for (duty, waiver) in &cluster.duties.waivers {
            @let (id, end) = (format!("end-waiver-{duty}"), target(cluster, "end-waiver", *duty));
            (notice(Tone::Info, html! {
                p { b { "No " (duty) " is needed, says " (waiver.by) ": " } (waiver.reason) }
                @if is_admin { .buttons { (Action::new(id, "End the waiver", end)) } }
            }))
        }
    }
}
