//! Delivers change notifications on the main thread.

use relm4::gtk::glib;

use crate::session::Api;
use crate::session::changes::ChangeTopic;

/// A subscription. Dropping it unsubscribes.
pub struct Watch(glib::JoinHandle<()>);

impl Watch {
    /// Calls `changed` whenever the topic may have changed.
    pub fn new(api: Api, topic: ChangeTopic, changed: impl Fn() + 'static) -> Watch {
        Watch(relm4::spawn_local(async move {
            let mut changes = api.watch(topic).await;
            while changes.recv().await.is_some() {
                changed();
            }
        }))
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        self.0.abort();
    }
}
