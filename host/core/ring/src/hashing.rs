//! A quick hash and a cache, for work that is done once per token. `alloc` has no hash map.
use alloc::{vec, vec::Vec};
use core::hash::{Hash, Hasher};

/// A multiplicative hash that takes eight bytes at a time. It does not resist crafted input.
#[derive(Default)]
pub(crate) struct WordHasher(u64);

impl Hasher for WordHasher {
    fn write(&mut self, bytes: &[u8]) {
        let (words, rest) = bytes.as_chunks();
        words.iter().for_each(|word| self.write_u64(u64::from_le_bytes(*word)));
        self.write_u64(rest.iter().fold(0, |word, byte| word << 8 | u64::from(*byte)));
    }

    fn write_u64(&mut self, word: u64) {
        // The high bits of a product are mixed best, and tables use the low ones.
        self.0 = (self.0 ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(26);
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

/// The size of the largest cache, in which few of some thousand nodes share a slot.
const MAX_SLOTS: usize = 1 << 14;

/// Recent results of a pure function. Each key has one slot, so a collision costs only one call.
pub(crate) struct ResultCache<K, V> {
    slots: Vec<Option<(K, V)>>,
}

impl<K: Copy + Eq + Hash, V: Copy> ResultCache<K, V> {
    /// Creates a cache for about this many lookups.
    pub(crate) fn new(lookups: usize) -> Self {
        Self { slots: vec![None; lookups.min(MAX_SLOTS).next_power_of_two()] }
    }

    /// Returns the cached result for `key`, or computes it. Errors are not cached.
    pub(crate) fn get_or_compute<E>(
        &mut self,
        key: K,
        compute: impl FnOnce() -> Result<V, E>,
    ) -> Result<V, E> {
        let mut hasher = WordHasher::default();
        key.hash(&mut hasher);
        let index = hasher.finish() as usize & (self.slots.len() - 1);
        match &mut self.slots[index] {
            Some((known, value)) if *known == key => Ok(*value),
            slot => Ok(slot.insert((key, compute()?)).1),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_of_one_slot_keep_their_own_results() {
        let mut cache = ResultCache::new(0);
        let mut get = |key: char, result: Result<u8, ()>| cache.get_or_compute(key, || result);
        assert_eq!(get('a', Ok(1)), Ok(1));
        assert_eq!(get('b', Err(())), Err(()));
        assert_eq!(get('a', Err(())), Ok(1));
        assert_eq!(get('b', Ok(2)), Ok(2));
    }
}
