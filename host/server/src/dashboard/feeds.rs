//! Keeps open pages current. A feed renders one page for all users with equal rights, and each of
//! their streams sends only what has changed.
use super::{
    assets,
    layout::problem_page,
    login::User,
    page::{PageContext, with_visible_controls},
    pages, patch,
    routes::PageRoute,
};
use crate::{
    api::too_many,
    http::reply::{EventSender, Reply},
    live::lock,
    problem::Problem,
    state::State,
};
use serde_json::json;
use std::{
    collections::HashMap,
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::{
    sync::watch,
    time::{Instant, sleep},
};

/// The number of different live pages.
const MAX_FEEDS: usize = 256;

/// The interval at which a page is rendered without an event, for its clocks and latencies.
const TICK: Duration = Duration::from_secs(1);

/// The shortest pause between two renderings, in which a burst of events becomes one.
const MIN_PAUSE: Duration = Duration::from_millis(30);

/// The interval of heartbeats. A page that misses two says that it is disconnected.
const HEARTBEAT: Duration = Duration::from_secs(4);

/// One rendering of a page.
struct Frame {
    number: u64,
    title: String,
    html: String,
    /// The event that turns the previous frame into this one.
    patch: String,
}

type FrameSender = watch::Sender<Option<Arc<Frame>>>;

/// The feeds, by page and rights.
#[derive(Clone, Default)]
pub(super) struct Feeds(Arc<Mutex<HashMap<String, FrameSender>>>);

impl Feeds {
    /// Returns the stream of a page's changes.
    pub(super) fn follow(
        &self,
        route: PageRoute,
        context: PageContext,
        user: User,
    ) -> Result<Reply, Problem> {
        let context = PageContext { form_token: String::new(), ..context };
        let key = format!("{route:?} {:?} {:?}", context.query, context.rights);
        let (state, mut feeds) = (context.state.clone(), lock(&self.0));
        let mut frames = match feeds.get(&key) {
            Some(feed) => feed.subscribe(),
            None if feeds.len() >= MAX_FEEDS => return Err(too_many("too many pages are open")),
            None => {
                let (sender, frames) = watch::channel(None);
                feeds.insert(key.clone(), sender.clone());
                tokio::spawn(self.clone().run(key, sender, route, context));
                frames
            }
        };
        frames.mark_changed();
        let (reply, sender) = Reply::events();
        tokio::spawn(async move {
            tokio::select! {
                () = send_frames(&state, &user, frames, sender) => {}
                () = state.exiting() => {}
            }
        });
        Ok(reply)
    }

    /// Renders a page until its last watcher has left.
    async fn run(self, key: String, frames: FrameSender, route: PageRoute, context: PageContext) {
        // In a task of its own, so that the feed is also removed after a panic.
        let mut rendering = tokio::spawn(render_frames(frames.clone(), route, context));
        loop {
            let has_ended = tokio::select! {
                _ = &mut rendering => true,
                () = frames.closed() => false,
            };
            let mut feeds = lock(&self.0);
            if has_ended || frames.is_closed() {
                feeds.remove(&key);
                return rendering.abort();
            }
        }
    }
}

async fn render_frames(frames: FrameSender, route: PageRoute, context: PageContext) {
    let state = &context.state;
    let (mut records, mut activity) = (state.head.subscribe(), state.live.activity.subscribe());
    let mut task_events = match &route {
        PageRoute::Job(task) => Some(state.live.subscribe(task)),
        _ => None,
    };
    let mut previous: Option<Arc<Frame>> = None;
    loop {
        let started = Instant::now();
        let page = pages::render(&route, &context).await.unwrap_or_else(|it| problem_page(&it));
        let (title, html) = (page.full_title(), with_visible_controls(&page.body.0));
        if previous.as_ref().is_none_or(|old| old.html != html || old.title != title) {
            let steps = previous.as_ref().map(|old| patch::diff(&old.html, &html));
            let patch = json!({ "title": title, "patch": steps }).to_string();
            let number = previous.map_or(0, |old| old.number + 1);
            previous = Some(Arc::new(Frame { number, title, html, patch }));
            frames.send_replace(previous.clone());
        }
        // A page that is slow to render gets at most a third of a core.
        sleep((2 * started.elapsed()).clamp(MIN_PAUSE, 5 * TICK)).await;
        let event = async {
            match &mut task_events {
                Some(events) => {
                    // Even a lag says that something has changed.
                    let _ = events.recv().await;
                    *events = events.resubscribe();
                }
                None => tokio::select! {
                    _ = records.changed() => {}
                    _ = activity.changed() => {}
                },
            }
        };
        let _ = tokio::time::timeout(TICK, event).await;
    }
}

async fn send_frames(
    state: &State,
    user: &User,
    mut frames: watch::Receiver<Option<Arc<Frame>>>,
    mut sender: EventSender,
) {
    sender.add("version", None, json!(*assets::VERSION));
    let mut next_number = None;
    while sender.flush().await {
        let has_changed = tokio::select! {
            changed = frames.changed() => match changed {
                Ok(()) => true,
                Err(_) => return,
            },
            () = sleep(HEARTBEAT) => false,
            () = sender.closed() => return,
        };
        if !user.is_logged_in(state) {
            sender.add("reload", None, "{}");
            sender.flush().await;
            return;
        }
        let frame = if has_changed { frames.borrow_and_update().clone() } else { None };
        match frame {
            None => sender.add("heartbeat", None, "{}"),
            // A new or slow reader gets the whole page.
            Some(frame) if next_number.replace(frame.number + 1) != Some(frame.number) => {
                sender.add("page", None, json!({ "title": frame.title, "patch": [frame.html] }));
            }
            Some(frame) => sender.add("page", None, &frame.patch),
        }
    }
}
