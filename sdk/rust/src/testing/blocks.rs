//! The building blocks of the scripted host. Each is one call.
use super::{Reply, Scripted};
use crate::{
    CassandraPaths, Failure, ServiceControl, ServiceStep, SettingValue, Settings, SettingsChange,
    SettingsSave,
};
use serde_json::json;

/// Returns the reply to `settings paths`.
pub fn cassandra_paths(paths: &CassandraPaths) -> Reply {
    Reply::Json(json!(paths))
}

/// Returns the reply to `settings read KEY KEY`.
pub fn setting_values(values: &[SettingValue]) -> Reply {
    Reply::Json(json!(values))
}

/// The calls are `service check-may-start`, `service stop`, `service stop no-drain` and
/// `service start`. They are answered like a remote command.
impl ServiceControl for Scripted {
    fn control_service(&self, step: ServiceStep) -> Result<(), Failure> {
        let call = match step {
            ServiceStep::CheckMayStart => "service check-may-start",
            ServiceStep::Stop { drain: true } => "service stop",
            ServiceStep::Stop { drain: false } => "service stop no-drain",
            ServiceStep::Start => "service start",
        };
        let finished = self.action(call)?;
        match finished.succeeded() {
            true => Ok(()),
            false => Err(Failure::new("exit", finished.describe()).because(call)),
        }
    }
}

/// The calls are `settings paths` and `settings read KEY KEY`.
impl Settings for Scripted {
    fn cassandra_paths(&self) -> Result<CassandraPaths, Failure> {
        Ok(self.document("settings paths")?)
    }

    fn read_settings(&self, keys: &[&str]) -> Result<Vec<SettingValue>, Failure> {
        Ok(self.document(&format!("settings read {}", keys.join(" ")))?)
    }
}

/// The call is `settings-change edit KEY=VALUE REMOVED_KEY`, which a script may also spell
/// `settings edit`. It is answered with a JSON boolean.
impl SettingsChange for Scripted {
    fn edit_settings(&self, edits: &[(&str, Option<&str>)]) -> Result<bool, Failure> {
        let words = edits.iter().map(|(key, value)| match value {
            Some(value) => format!(" {key}={value}"),
            None => format!(" {key}"),
        });
        let words = String::from_iter(words);
        let older = format!("settings edit{words}");
        let is_older = self.0.borrow().script.front().is_some_and(|(next, _)| *next == older);
        Ok(self.document(&if is_older { older } else { format!("settings-change edit{words}") })?)
    }
}

/// The call is `settings-save save KEY=VALUE KEY=VALUE`. It is answered with a JSON boolean.
impl SettingsSave for Scripted {
    fn save_settings(&self, settings: &[(&str, &str)]) -> Result<bool, Failure> {
        let words = settings.iter().map(|(key, value)| format!(" {key}={value}"));
        Ok(self.document(&format!("settings-save save{}", String::from_iter(words)))?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::exit;

    #[test]
    fn each_block_is_one_scripted_call() {
        let values = [SettingValue::Items(vec!["dc1".into()]), SettingValue::Withheld];
        let host = Scripted::new([
            ("settings paths", cassandra_paths(&CassandraPaths::default())),
            ("settings read a b.c", setting_values(&values)),
            ("settings edit a=1 b", Reply::Json(true.into())),
            ("settings-change edit a=2", Reply::Json(false.into())),
            ("settings-save save a=3 b=on", Reply::Json(true.into())),
            ("service start", exit(1, "no unit")),
        ]);
        assert_eq!(host.cassandra_paths(), Ok(CassandraPaths::default()));
        assert_eq!(host.read_settings(&["a", "b.c"]).unwrap(), values);
        assert_eq!(host.edit_settings(&[("a", Some("1")), ("b", None)]), Ok(true));
        assert_eq!(host.edit_settings(&[("a", Some("2"))]), Ok(false));
        assert_eq!(host.save_settings(&[("a", "3"), ("b", "on")]), Ok(true));
        assert_eq!(host.node("DN").start_cassandra().unwrap_err().code, "exit");
    }
}
