//! Keeps the JSON of named objects for as long as the objects do not change.
use serde_json::Value;
use std::{collections::BTreeMap, sync::Arc};

/// Each object as it was last seen, with its JSON as text, by name.
pub(crate) struct JsonCache<T>(BTreeMap<String, (T, Arc<str>)>);

impl<T> Default for JsonCache<T> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<T: Clone + PartialEq> JsonCache<T> {
    /// Returns an object's JSON. The result of `build` must depend on the object alone.
    pub(crate) fn get(
        &mut self,
        name: &str,
        object: &T,
        build: impl FnOnce() -> Value,
    ) -> Arc<str> {
        if let Some((_, json)) = self.0.get(name).filter(|(seen, _)| seen == object) {
            return json.clone();
        }
        let json = Arc::<str>::from(build().to_string());
        self.0.insert(name.into(), (object.clone(), json.clone()));
        json
    }

    /// Forgets removed objects, once the cache has more than exist.
    pub(crate) fn prune(&mut self, existing: &BTreeMap<String, T>) {
        if self.0.len() > existing.len() {
            self.0.retain(|name, _| existing.contains_key(name));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_is_rebuilt_only_after_a_change_or_removal() {
        let mut cache = JsonCache::<u8>::default();
        assert_eq!(&*cache.get("a", &1, || "first".into()), r#""first""#);
        assert_eq!(&*cache.get("a", &1, || "unused".into()), r#""first""#);
        assert_eq!(&*cache.get("a", &2, || "changed".into()), r#""changed""#);
        cache.prune(&BTreeMap::new());
        assert_eq!(&*cache.get("a", &2, || "new".into()), r#""new""#);
    }
}
