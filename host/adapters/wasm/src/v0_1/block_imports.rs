//! Implements the building blocks: each call is checked against its grant,
//! and then runs a procedure whose own calls are counted and journalled like a guest's.
use super::{
    bindings::quorate::plugin::{service, settings, settings_change, settings_save, types},
    host_imports::{ImportResult, accept_or_refuse},
    procedure_pass::ProcedurePass,
    type_conversion::total_bytes,
};
use crate::{
    blocks::{BlockState, RunBlocks, setting_calls},
    guest_state::GuestState,
    own_dry_run,
};
use quorate_lifecycle::setting_edits::SettingEdit;
use quorate_ports::CallError;
use quorate_sdk::{Failure, Node, ServiceStep, SettingValue};
use serde_json::json;

impl service::Host for GuestState {
    async fn check_may_start(&mut self) -> ImportResult<()> {
        self.control_service("service.check-may-start", ServiceStep::CheckMayStart).await
    }

    async fn stop(&mut self, options: service::StopOptions) -> ImportResult<()> {
        self.control_service("service.stop", ServiceStep::Stop { drain: options.drain }).await
    }

    async fn start(&mut self) -> ImportResult<()> {
        self.control_service("service.start", ServiceStep::Start).await
    }
}

impl settings::Host for GuestState {
    async fn paths(&mut self) -> ImportResult<settings::CassandraPaths> {
        self.run_block("settings.paths", &[], |_| Ok(()), find_paths).await
    }

    async fn read(&mut self, keys: Vec<String>) -> ImportResult<Vec<settings::SettingValue>> {
        self.count_request(total_bytes(&keys))?;
        let values = self.run_block(
            "settings.read",
            &keys,
            |_| setting_calls::check_read(&keys),
            |node, state| state.read_settings(node, &keys),
        );
        Ok(values.await?.map(|values| values.into_iter().map(setting_value).collect()))
    }
}

impl settings_change::Host for GuestState {
    async fn edit(&mut self, edits: Vec<settings_change::SettingEdit>) -> ImportResult<bool> {
        let edits = Vec::from_iter(edits.into_iter().map(|edit| (edit.key, edit.value)));
        let sizes =
            edits.iter().map(|(key, value)| key.len() + value.as_ref().map_or(0, String::len));
        self.count_request(sizes.sum())?;
        self.run_block(
            "settings-change.edit",
            &Vec::from_iter(edits.iter().map(edit_text)),
            |blocks| blocks.check_edit(&edits),
            |node, state| state.edit_settings(node, &edits),
        )
        .await
    }
}

impl settings_save::Host for GuestState {
    async fn save(&mut self, settings: Vec<settings_save::RunningSetting>) -> ImportResult<bool> {
        let settings = Vec::from_iter(settings.into_iter().map(|given| (given.key, given.value)));
        self.count_request(settings.iter().map(|(key, value)| key.len() + value.len()).sum())?;
        let edits =
            Vec::from_iter(settings.iter().map(|(key, value)| (key.clone(), Some(value.clone()))));
        let texts = Vec::from_iter(edits.iter().map(edit_text));
        let no_dry_run = self.check_no_dry_run("save settings");
        let check = |blocks: &RunBlocks| no_dry_run.and_then(|()| blocks.check_save(&edits));
        self.run_block("settings-save.save", &texts, check, |node, state| {
            state.save_settings(node, &settings, node.host().is_mock_node())
        })
        .await
    }
}

/// Quotes a value that could pass for further edits.
fn edit_text((key, value): &SettingEdit) -> String {
    match value {
        None => format!("{key} (removed)"),
        Some(value) if value.contains(char::is_whitespace) => format!("{key}={value:?}"),
        Some(value) => format!("{key}={value}"),
    }
}

fn find_paths(
    node: &Node<&ProcedurePass<'_>>,
    state: &mut BlockState,
) -> Result<settings::CassandraPaths, Failure> {
    let paths = state.paths(node)?.clone();
    let directories = paths.directory_settings(node)?;
    Ok(settings::CassandraPaths {
        conf_dir: paths.conf_dir,
        yaml: paths.yaml,
        home: paths.home,
        log: paths.log,
        data: directories.sstables().ok(),
        commitlog: directories.commitlog().ok(),
        hints: directories.hints().ok(),
        saved_caches: directories.saved_caches().ok(),
    })
}

fn setting_value(value: SettingValue) -> settings::SettingValue {
    match value {
        SettingValue::Unset => settings::SettingValue::Unset,
        SettingValue::Text(text) => settings::SettingValue::Text(text),
        SettingValue::Items(items) => settings::SettingValue::Items(items),
        SettingValue::Withheld => settings::SettingValue::Withheld,
    }
}

fn guest_error(Failure { code, message, extra }: Failure) -> types::Error {
    types::Error { code, message, extra: json!(extra).to_string() }
}

impl GuestState {
    async fn control_service(&mut self, name: &'static str, step: ServiceStep) -> ImportResult<()> {
        let is_denied = self.spares_node() && step != ServiceStep::CheckMayStart;
        let check = |blocks: &RunBlocks| match is_denied {
            true => Err(own_dry_run::denial("stop or start Cassandra")),
            false => blocks.check_step(step),
        };
        let result = self
            .run_block(name, &[], check, |node, state| state.control_service(node, step))
            .await?;
        // A node that an earlier release has stopped for a dry run must be started again.
        let was_refused = result.as_ref().is_err_and(|error| error.code == "denied");
        self.is_own_dry_run &= was_refused || !matches!(step, ServiceStep::Stop { .. });
        Ok(result)
    }

    fn run_blocks(&mut self) -> &mut RunBlocks {
        self.blocks.as_mut().expect("the run of a command that imports a block has blocks")
    }

    async fn run_block<T: Send>(
        &mut self,
        name: &'static str,
        arguments: &[String],
        check: impl FnOnce(&RunBlocks) -> Result<(), CallError> + Send,
        procedure: impl Fn(&Node<&ProcedurePass<'_>>, &mut BlockState) -> Result<T, Failure> + Send,
    ) -> ImportResult<T> {
        let calls = self.begin_light_call(name)?;
        // The check also applies in a replay, whose block may go on to calls that are new.
        let checked = check(self.run_blocks());
        if checked.is_err() {
            self.begin_journalled_call(name)?;
        }
        if let Err(refused) = accept_or_refuse(&*calls, name, || checked).await {
            return Ok(Err(refused));
        }
        // The check has refused passwords, so the journal may have the arguments.
        let call = arguments.iter().fold(name.to_owned(), |call, word| call + " " + word);
        let (stop_argv, mut answers) = (self.run_blocks().state.service.stop_argv(), Vec::new());
        loop {
            let new_call = {
                let blocks = self.run_blocks();
                let (pass, mut state) =
                    (ProcedurePass::new(&call, &stop_argv, &calls, &answers), blocks.state.clone());
                let result = procedure(
                    &Node::new(&pass, blocks.facts.clone(), blocks.context.clone()),
                    &mut state,
                );
                let Some(new_call) = pass.into_new_call() else {
                    blocks.state = state;
                    return Ok(result.map_err(guest_error));
                };
                new_call
            };
            self.begin_journalled_call(name)?;
            answers.push(new_call.await);
        }
    }
}
