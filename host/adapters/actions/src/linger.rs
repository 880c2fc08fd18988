//! Shells that stay open for a moment, which spares the node another session: after an action's end
//! for the removal of its files, and after that for the next action.
use crate::shell::Shell;
use quorate_ports::ActionId;
use std::{
    collections::HashMap,
    fmt,
    hash::Hash,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};
use tokio::{
    sync::oneshot,
    time::{sleep, timeout},
};

/// For the removal of an action's files. Its end is written down at once; who isn't told to forget
/// by then is told on a channel of its own.
const REMOVAL: Duration = Duration::from_secs(5);
/// For the next action, which mostly follows at once. A server that opens few channels may refuse
/// one meanwhile: that is asked for again for longer than this.
const NEXT: Duration = Duration::from_secs(2);
/// The next action waits so long for the removal, and then opens a shell of its own.
const REMOVED: Duration = Duration::from_millis(300);

/// The shells of actions that have ended. Each holds a place among the channels of its host
/// meanwhile.
#[derive(Default)]
pub(crate) struct Lingering {
    ended: Kept<ActionId, Ended>,
    /// By their hosts.
    next: Kept<String, oneshot::Receiver<Shell>>,
}

/// The shell of an action that has ended.
pub(crate) struct Ended {
    pub(crate) shell: Shell,
    next: oneshot::Sender<Shell>,
}

impl Ended {
    /// The action's files are removed: its shell waits for the next one, if it takes one.
    pub(crate) fn removed(self) {
        if self.shell.may_stay() {
            // Nobody may have waited for it so long.
            let _ = self.next.send(self.shell);
        }
    }
}

impl Lingering {
    /// Keeps the shell of an action that has ended on this host.
    pub(crate) fn keep(&self, host: &str, id: &ActionId, shell: Shell) {
        let (next, removed) = oneshot::channel();
        self.next.keep(host.to_owned(), removed, NEXT);
        self.ended.keep(id.clone(), Ended { shell, next }, REMOVAL);
    }

    /// The shell of an ended action, if it still is there.
    pub(crate) fn take(&self, id: &ActionId) -> Option<Ended> {
        self.ended.take(id)
    }

    /// The shell of the newest action on this host, once that one's files are removed. It may have
    /// ended.
    pub(crate) async fn next(&self, host: &str) -> Option<Shell> {
        timeout(REMOVED, self.next.take(host)?).await.ok()?.ok()
    }
}

impl fmt::Debug for Lingering {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Lingering")
    }
}

/// Things that are dropped after a while, each with the number of its keeping.
struct Kept<K, V>(Arc<Mutex<HashMap<K, (u64, V)>>>);

impl<K: Clone + Eq + Hash + Send + 'static, V: Send + 'static> Kept<K, V> {
    /// Keeps something for so long, in the place of what was kept before under the same key.
    fn keep(&self, key: K, value: V, stays: Duration) {
        static NUMBERS: AtomicU64 = AtomicU64::new(0);
        let number = NUMBERS.fetch_add(1, Ordering::Relaxed);
        open(&self.0).insert(key.clone(), (number, value));
        let kept = Arc::downgrade(&self.0);
        tokio::spawn(async move {
            sleep(stays).await;
            let Some(kept) = kept.upgrade() else { return };
            let mut kept = open(&kept);
            if kept.get(&key).is_some_and(|(newest, _)| *newest == number) {
                let old = kept.remove(&key);
                drop(kept);
                drop(old);
            }
        });
    }

    fn take<Q: Eq + Hash + ?Sized>(&self, key: &Q) -> Option<V>
    where
        K: std::borrow::Borrow<Q>,
    {
        open(&self.0).remove(key).map(|(_, value)| value)
    }
}

impl<K, V> Default for Kept<K, V> {
    fn default() -> Self {
        Self(Arc::default())
    }
}

fn open<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
