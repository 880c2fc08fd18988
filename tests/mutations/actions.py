"""The mistakes in the protocol of actions: what each would do on somebody's node, and where it is made."""
from mutations import Mutation

REMOTE = "host/adapters/actions/src/remote/"
ACT = "host/adapters/actions/src/delivery.rs"
EFFECTS = "host/runner/src/host_calls/action_runner.rs"

ACTIONS = [
    Mutation(
        "forget-the-settle",
        "a program that runs is told as not started where its supervisor isn't heard",
        REMOTE + "start.sh",
        "  if settle; then\n    unable=unstarted\n    fault \"$@\"\n  fi\n",
        "  unable=unstarted\n  fault \"$@\"\n",
        by="actions/lib/claim_decides_if_supervisor_output_is_lost",
    ),
    Mutation(
        "no-digest-compared",
        "a new action is told the old output of another, and never runs",
        REMOTE + "claim.sh",
        "[ ! -e \"$dir/run/$digest\" ] || return 0",
        "return 0",
        by="actions/lib/rejects_directory_of_action_with_other_digest",
    ),
    Mutation(
        "identity-without-random-bits",
        "two jobs with one id share their directories",
        REMOTE + "dir_names.rs",
        "        Some(nonce) => format!(\"{name},{nonce}\"),",
        "        Some(_) => name,",
        by="actions/lib/rejects_directory_of_action_with_other_digest",
    ),
    Mutation(
        "offset-off-by-one",
        "a byte of the output comes twice where reading is taken up again",
        REMOTE + "stream.sh",
        "skip=$(($2 - 1))",
        "skip=$(($2 - 1 - ($2 > 1)))",
        by="actions/lib/output_resumes_at_any_offset",
    ),
    Mutation(
        "claim-not-exclusive",
        "two deliveries of an action both run it",
        REMOTE + "supervise.sh",
        "said=$(mkdir \"$dir/run\" 2>&1)",
        "said=$(mkdir -p \"$dir/run\" 2>&1)",
        by="actions/lib/repeated_delivery_starts_action_once",
    ),
    Mutation(
        "tombstone-gone",
        "what was forgotten is run again by a wrapper that was stuck in an old connection",
        REMOTE + "forget.sh",
        "  [ \"$file\" = \"$dir/run\" ] || set -- \"$@\" \"$file\"",
        "  set -- \"$@\" \"$file\"",
        by="actions/lib/forgotten_action_keeps_claim_and_never_reruns",
    ),
    Mutation(
        "forget-without-a-claim",
        "what was never claimed is forgotten, and run afterwards",
        REMOTE + "forget.sh",
        "settle || [ -d \"$dir/run\" ]",
        "true",
        by="actions/lib/forgetting_unclaimed_action_blocks_late_delivery",
    ),
    Mutation(
        "over-mark-ignored",
        "a supervisor that was under way when its job was cleaned up starts the program",
        REMOTE + "supervise.sh",
        "  [ ! -e \"${dir%/*}/over\" ] || unstarted \"the job has finished\"\n",
        "",
        by="actions/lib/supervisor_checks_job_marker_after_claiming",
    ),
    Mutation(
        "sent-before-the-mark",
        "a login of which nothing is seen runs what is then told as not started",
        ACT,
        "    await_greeting(site, reached.open_shell(ChannelLifetime::Long).await?).await",
        "    let _ = site;\n"
        "    Ok(ReadyShell { shell: reached.open_shell(ChannelLifetime::Long).await?, boot: BootId::default() })",
        by="actions/lib/unverified_shell_gets_no_action",
    ),
    Mutation(
        "unsettled-is-not-started",
        "what may have been started by a delivery that broke is told as not started",
        ACT,
        "                return Ok(ActionEnd::Lost(fault.message));",
        "                return Err(fault);",
        by="actions/lib/fault_on_redelivery_is_settled_or_lost",
    ),
    Mutation(
        "output-that-cannot-be-kept-is-dropped",
        "a disk that was full for a moment costs a piece of the output",
        ACT,
        "watch\n"
        "                .on_output(stream, &bytes)\n"
        "                .map_err(|message| AttachError::Retry(output_write_fault(&message)))?;",
        "let _ = watch.on_output(stream, &bytes).map_err(|message| output_write_fault(&message));",
        by="actions/lib/output_waits_on_node_until_storable",
    ),
    Mutation(
        "noise-among-output",
        "what a login prints gets into an action's output in the place of some of it",
        "host/adapters/actions/src/output_frames.rs",
        "!is_whole || !self.buffer[length..].starts_with(&self.trailer)",
        "!is_whole || self.buffer[length] != b'\\n'",
        by="actions/lib/ignores_noise_between_frames_only",
    ),
    Mutation(
        "open-to-others",
        "a directory of the account's that everybody may write to holds what root runs",
        REMOTE + "unshared.sh",
        "        \"$place\" | \"$place\"/*) sticky= ;;\n",
        "",
        by="actions/lib/rejects_directory_writable_by_others",
    ),
    Mutation(
        "led-by-others",
        "a link that another user can lead elsewhere decides what root runs",
        REMOTE + "unshared.sh",
        "if [ \"$owner\" != 0 ] && [ \"$owner\" != \"$(id -u)\" ]; then",
        "if false; then",
        by="actions/lib/rejects_links_controlled_by_another_user",
    ),
    Mutation(
        "looked-at-once",
        "what another user made while the directory was open to him is believed",
        REMOTE + "start.sh",
        "if ! unshared \"$root/actions\" \"$key\"; then",
        "if [ -z \"$there\" ] && ! unshared \"$root/actions\" \"$key\"; then",
        by="actions/lib/rejects_directories_planted_by_another_user",
    ),
    Mutation(
        "settled-beside-the-mark",
        "an action that ran before its job was cleaned up is told as not started",
        REMOTE + "claim.sh",
        "  [ ! -e \"${dir%/*}/over\" ] || lapse\n",
        "",
        by="actions/lib/removed_job_leaves_marker_and_starts_nothing",
    ),
    Mutation(
        "finished-before-the-output",
        "a crash leaves a journal that knows the end of an action whose output was never written",
        EFFECTS,
        "let end = self\n"
        "            .await_action_end(ready.run_action(&action, &delivery), &action.id, &observer)\n"
        "            .await;",
        "let (id, close) = (action.id.clone(), ActionClose::Exited(quorate_ports::Exit::Code(0)));\n"
        "        self.log.write(vec![Record::Finished { action: id, node: self.access.node, close }]).await?;\n"
        "        let end = self.await_action_end(ready.run_action(&action, &delivery), &action.id, &observer).await;",
        by="runner/drive/output_is_stored_before_action_end",
    ),
    Mutation(
        "lost-cleared-by-another-call",
        "a node is confirmed and released while an action of it may still run",
        "host/runner/src/host_calls/state.rs",
        "self.lock().lost_calls -= 1;",
        "self.lock().lost_calls = 0;",
        by="runner/drive/lost_action_is_not_settled_by_another_call",
    ),
    Mutation(
        "only-the-newest-action-counts",
        "`continue` runs a node again of which an earlier action may still run",
        "host/core/journal/src/job_view.rs",
        "                self.unsettled.entry(*node).or_default().push(view.clone());",
        "                self.unsettled.insert(*node, vec![view.clone()]);",
        by="journal/records/lost_and_unfinished_actions_stay_unsettled",
    ),
]
