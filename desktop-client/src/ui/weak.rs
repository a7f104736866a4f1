//! Callbacks that hold a weak reference to their target, so that a widget does not keep its owner alive.
//! They do nothing once the target has been dropped.

use relm4::gtk::glib;
use relm4::gtk::glib::clone::{Downgrade, Upgrade};

/// Creates a callback without arguments, such as a timer's.
pub(crate) fn callback<T, F>(target: &T, run: F) -> impl Fn() + use<T, F>
where
    T: Downgrade<Weak: Upgrade<Strong = T>>,
    F: Fn(&T),
{
    let target = target.downgrade();
    move || target.upgrade().iter().for_each(&run)
}

/// Creates a callback that receives an event by value.
pub(crate) fn handler<T, E, F>(target: &T, run: F) -> impl Fn(E) + use<T, E, F>
where
    T: Downgrade<Weak: Upgrade<Strong = T>>,
    F: Fn(&T, E),
{
    let target = target.downgrade();
    move |event| {
        if let Some(target) = target.upgrade() {
            run(&target, event);
        }
    }
}

/// Creates a handler for a GTK signal. The object that emits the signal is ignored.
pub(crate) fn signal<T, S, F>(target: &T, run: F) -> impl Fn(&S) + use<T, S, F>
where
    T: Downgrade<Weak: Upgrade<Strong = T>>,
    F: Fn(&T),
{
    let run = callback(target, run);
    move |_| run()
}

/// Runs a callback once, before the next frame is drawn.
pub(crate) fn before_frame<T>(target: &T, run: impl Fn(&T) + 'static)
where
    T: Downgrade<Weak: Upgrade<Strong = T>> + 'static,
{
    let run = callback(target, run);
    glib::MainContext::default().spawn_local_with_priority(glib::Priority::HIGH_IDLE, async move { run() });
}
