//! The building blocks of the real host.
use super::{
    Real,
    bindings::quorate::plugin::{service, settings, settings_change, settings_save, types::Error},
    call_error,
};
use crate::{
    CallError, CassandraPaths, Failure, ServiceControl, ServiceStep, SettingValue, Settings,
    SettingsChange, SettingsSave,
};

/// Keeps the message as it is, because it already quotes the last output.
fn failure(error: Error) -> Failure {
    let CallError { code, message, extra } = call_error(error);
    Failure { code, message, extra }
}

impl ServiceControl for Real {
    fn control_service(&self, step: ServiceStep) -> Result<(), Failure> {
        let result = match step {
            ServiceStep::CheckMayStart => service::check_may_start(),
            ServiceStep::Stop { drain } => service::stop(service::StopOptions { drain }),
            ServiceStep::Start => service::start(),
        };
        result.map_err(failure)
    }
}

impl Settings for Real {
    fn cassandra_paths(&self) -> Result<CassandraPaths, Failure> {
        let settings::CassandraPaths {
            conf_dir,
            yaml,
            home,
            log,
            data,
            commitlog,
            hints,
            saved_caches,
        } = settings::paths().map_err(failure)?;
        Ok(CassandraPaths { conf_dir, yaml, home, log, data, commitlog, hints, saved_caches })
    }

    fn read_settings(&self, keys: &[&str]) -> Result<Vec<SettingValue>, Failure> {
        let keys: Vec<String> = keys.iter().map(|&key| key.into()).collect();
        let convert = |value| match value {
            settings::SettingValue::Unset => SettingValue::Unset,
            settings::SettingValue::Text(text) => SettingValue::Text(text),
            settings::SettingValue::Items(items) => SettingValue::Items(items),
            settings::SettingValue::Withheld => SettingValue::Withheld,
        };
        Ok(settings::read(&keys).map_err(failure)?.into_iter().map(convert).collect())
    }
}

impl SettingsChange for Real {
    fn edit_settings(&self, edits: &[(&str, Option<&str>)]) -> Result<bool, Failure> {
        let edits = edits.iter().map(|&(key, value)| settings_change::SettingEdit {
            key: key.into(),
            value: value.map(Into::into),
        });
        settings_change::edit(&Vec::from_iter(edits)).map_err(failure)
    }
}

impl SettingsSave for Real {
    fn save_settings(&self, settings: &[(&str, &str)]) -> Result<bool, Failure> {
        let settings = settings.iter().map(|&(key, value)| settings_save::RunningSetting {
            key: key.into(),
            value: value.into(),
        });
        settings_save::save(&Vec::from_iter(settings)).map_err(failure)
    }
}
