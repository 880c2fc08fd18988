//! Reads `tests/suites.toml`, whose head describes the keys.
use std::collections::BTreeMap;
use toml::{Table, Value};

/// The levels that a suite can have.
pub(super) const LEVELS: [&str; 8] =
    ["test", "ci", "release-a", "release-b", "release-c", "publish", "bench", SOAK];

/// The level whose suites go on with new seeds once they have passed.
pub(super) const SOAK: &str = "soak";

/// The contents of the file.
pub(super) struct SuiteList {
    pub(super) needs: BTreeMap<String, Need>,
    suites: Vec<Suite>,
}

/// A tool or a build that suites require.
pub(super) struct Need {
    /// A command that succeeds if `run` is unnecessary.
    pub(super) check: Option<String>,
    pub(super) run: String,
    /// It builds the product, and so is no tool.
    pub(super) is_build: bool,
}

/// A command that tests something.
pub(super) struct Suite {
    pub(super) name: String,
    pub(super) level: String,
    pub(super) run: String,
    pub(super) needs: Vec<String>,
    /// The files and folders that the result depends on, including the product's source.
    pub(super) inputs: Vec<String>,
    /// The cores that it keeps busy. With `None`, it runs alone, except beside earlier suites
    /// of its level that have 0.
    pub(super) cores: Option<f64>,
    /// The expected time.
    pub(super) seconds: f64,
}

impl SuiteList {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let mut file = Fields(text.parse().map_err(|error| format!("{error}"))?);
        let common = file.texts("inputs")?;
        let mut list = Self { needs: BTreeMap::new(), suites: Vec::new() };
        for (name, need) in
            file.take("need", |value| value.as_table().cloned())?.unwrap_or_default()
        {
            let need = parse_need(need).map_err(|error| format!("need {name}: {error}"))?;
            list.needs.insert(name, need);
        }
        for suite in file.require("suite", |value| value.as_array().cloned())? {
            let mut fields = Fields::of(suite)?;
            let name = fields.require("name", text_of)?;
            list.add(&name, fields, &common).map_err(|error| format!("suite {name}: {error}"))?;
        }
        file.finish()?;
        Ok(list)
    }

    fn add(&mut self, name: &str, mut fields: Fields, common: &[String]) -> Result<(), String> {
        let suite = Suite {
            name: name.to_owned(),
            level: fields.require("level", text_of)?,
            run: fields.require("run", text_of)?,
            needs: fields.texts("needs")?,
            inputs: [common, &fields.texts("inputs")?].concat(),
            cores: fields.take("cores", number_of)?,
            seconds: fields.require("seconds", number_of)?,
        };
        fields.finish()?;
        if !LEVELS.contains(&suite.level.as_str()) {
            return Err(format!("there is no level `{}`", suite.level));
        }
        if let Some(need) = suite.needs.iter().find(|need| !self.needs.contains_key(*need)) {
            return Err(format!("there is no need `{need}`"));
        }
        if LEVELS.contains(&name) || self.suites.iter().any(|other| other.name == name) {
            return Err("a level or another suite has this name".into());
        }
        self.suites.push(suite);
        Ok(())
    }

    /// Returns the suites with these names or levels, in the order of the file.
    pub(super) fn choose(&self, names: &[&str]) -> Result<Vec<&Suite>, String> {
        let is_named = |suite: &Suite, name: &str| suite.name == name || suite.level == name;
        for name in names {
            if !self.suites.iter().any(|suite| is_named(suite, name)) {
                return Err(format!(
                    "there is no suite or level `{name}`; `cargo xtask check --status` lists them"
                ));
            }
        }
        let is_chosen = |suite: &&Suite| names.iter().any(|name| is_named(suite, name));
        Ok(self.suites.iter().filter(is_chosen).collect())
    }
}

fn parse_need(value: Value) -> Result<Need, String> {
    let mut fields = Fields::of(value)?;
    let need = Need {
        check: fields.take("check", text_of)?,
        run: fields.require("run", text_of)?,
        is_build: fields.take("build", Value::as_bool)?.unwrap_or(false),
    };
    fields.finish()?;
    Ok(need)
}

/// The keys of a table that have not been read yet. Serde's macros would do this, but every first
/// build would wait for them twice.
struct Fields(Table);

impl Fields {
    fn of(value: Value) -> Result<Self, String> {
        value.try_into().map(Self).map_err(|_| "expected a table".into())
    }

    fn take<T>(&mut self, key: &str, read: fn(&Value) -> Option<T>) -> Result<Option<T>, String> {
        let value = self.0.remove(key);
        value.map(|value| read(&value).ok_or(format!("`{key}` has the wrong type"))).transpose()
    }

    fn require<T>(&mut self, key: &str, read: fn(&Value) -> Option<T>) -> Result<T, String> {
        self.take(key, read)?.ok_or(format!("`{key}` is missing"))
    }

    fn texts(&mut self, key: &str) -> Result<Vec<String>, String> {
        let texts = self.take(key, |value| value.as_array()?.iter().map(text_of).collect());
        Ok(texts?.unwrap_or_default())
    }

    fn finish(self) -> Result<(), String> {
        self.0.keys().next().map_or(Ok(()), |key| Err(format!("there is no key `{key}`")))
    }
}

fn text_of(value: &Value) -> Option<String> {
    value.as_str().map(str::to_owned)
}

fn number_of(value: &Value) -> Option<f64> {
    value.as_float().or(value.as_integer().map(|number| number as f64))
}
