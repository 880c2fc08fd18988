//! The settings of self-healing: which faults a server repairs by itself, how soon, and with what.
use crate::parse_duration;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The setting with the entries `RULE=MODE`.
pub const HEAL_SETTING: &str = "heal";

/// The setting with the entries `NAME=TIME`.
pub const HEAL_WAIT_SETTING: &str = "heal-wait";

/// The setting with the entries `RULE=COMMAND`.
pub const HEAL_COMMAND_SETTING: &str = "heal-command";

const MINUTE_MS: u64 = 60_000;

/// A kind of fault that a server can find and repair.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum HealRule {
    /// Cassandra is not running on a machine that works.
    StartStopped,
    /// Cassandra is up in gossip, and its CQL port is dead.
    RestartWedged,
    /// A node's machine or its data is gone.
    ReplaceDead,
    /// A seed list does not fit the ring.
    SeedsDrift,
}

impl HealRule {
    /// All rules.
    pub const ALL: [Self; 4] =
        [Self::StartStopped, Self::RestartWedged, Self::ReplaceDead, Self::SeedsDrift];

    /// Returns the rule's name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::StartStopped => "start-stopped",
            Self::RestartWedged => "restart-wedged",
            Self::ReplaceDead => "replace-dead",
            Self::SeedsDrift => "seeds-drift",
        }
    }

    /// Returns the command that repairs the rule's fault, unless the cluster names another.
    pub fn default_command(self) -> &'static str {
        match self {
            Self::StartStopped | Self::RestartWedged => "restart",
            Self::ReplaceDead => "replace",
            Self::SeedsDrift => "seeds",
        }
    }

    fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|rule| rule.as_str() == name)
    }
}

impl fmt::Display for HealRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// The mode of a rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum HealMode {
    /// Nothing.
    Off,
    /// It reports a finding, which an operator may accept.
    Propose,
    /// It also queues the finding's command.
    Act,
}

/// A cluster's settings for self-healing. Times are milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HealSettings {
    modes: [HealMode; 4],
    waits: [u64; 4],
    /// The time without action after a server's start, and after a job's end.
    pub quiet_ms: u64,
    /// The `--timeout` of a restart.
    pub restart_timeout_ms: u64,
}

impl Default for HealSettings {
    fn default() -> Self {
        Self {
            modes: [HealMode::Off; 4],
            waits: [3, 5, 30, 10].map(|minutes| minutes * MINUTE_MS),
            quiet_ms: 10 * MINUTE_MS,
            restart_timeout_ms: 30 * MINUTE_MS,
        }
    }
}

fn rule_names() -> String {
    HealRule::ALL.map(HealRule::as_str).join(", ")
}

fn split(entry: &str) -> Option<(&str, &str)> {
    entry.split_once('=').map(|(name, value)| (name.trim(), value.trim()))
}

pub(crate) fn parse_heal_command(entry: &str) -> Result<(HealRule, &str), String> {
    let (name, command) =
        split(entry).ok_or("expected RULE=COMMAND, such as start-stopped=restart")?;
    let rule = HealRule::from_name(name)
        .ok_or_else(|| format!("expected one of {} before `=`", rule_names()))?;
    crate::check_job_id(command)
        .map_err(|_| "expected a command's name, without flags, after `=`")?;
    Ok((rule, command))
}

impl HealSettings {
    /// Returns the mode of a rule.
    pub fn mode(&self, rule: HealRule) -> HealMode {
        self.modes[rule as usize]
    }

    /// Returns `true` if the rule proposes or acts.
    pub fn is_on(&self, rule: HealRule) -> bool {
        self.mode(rule) != HealMode::Off
    }

    /// Returns the time for which a rule's fault must last before it is a finding.
    pub fn wait_ms(&self, rule: HealRule) -> u64 {
        self.waits[rule as usize]
    }

    pub(crate) fn set_mode(&mut self, entry: &str) -> Result<(), String> {
        let (name, mode) = split(entry).ok_or("expected RULE=MODE, such as start-stopped=act")?;
        let mode = match mode {
            "off" => HealMode::Off,
            "propose" => HealMode::Propose,
            "act" => HealMode::Act,
            _ => return Err("expected off, propose or act after `=`".into()),
        };
        match HealRule::from_name(name) {
            Some(rule) => self.modes[rule as usize] = mode,
            None if name == "all" => self.modes = [mode; 4],
            None => return Err(format!("expected all or one of {} before `=`", rule_names())),
        }
        Ok(())
    }

    pub(crate) fn set_wait(&mut self, entry: &str) -> Result<(), String> {
        let (name, time) = split(entry).ok_or("expected NAME=TIME, such as start-stopped=90s")?;
        // A bare number means seconds elsewhere, but here it would be read as minutes.
        if !time.ends_with(char::is_alphabetic) {
            return Err("expected a time with its unit, such as 90s or 30m".into());
        }
        let ms = parse_duration(time)?;
        match HealRule::from_name(name) {
            Some(rule) => self.waits[rule as usize] = ms,
            None if name == "quiet" => self.quiet_ms = ms,
            None if name == "restart-timeout" && ms > 0 => self.restart_timeout_ms = ms,
            None if name == "restart-timeout" => return Err("restart-timeout cannot be 0".into()),
            None => {
                let rules = rule_names();
                return Err(format!(
                    "expected quiet, restart-timeout or one of {rules} before `=`"
                ));
            }
        }
        Ok(())
    }
}
