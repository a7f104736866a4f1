//! The banner shown when a document contains data other than text or sheets. It has a button that removes the
//! extra data.

use std::cell::RefCell;
use std::rc::Rc;

use adw::prelude::*;
use gtk::glib;
use relm4::{adw, gtk};
use rustidocs_document::other_roots::OtherRoots;

use super::banner::Banner;
use super::{dialogs, weak};
use crate::i18n::tr;

/// Maximum number of Yjs root types listed in the banner.
const NAMES_MAX: usize = 3;

/// The banner.
pub struct OtherRootsBanner {
    pub(crate) banner: Banner,
    button: gtk::Button,
    /// The names and size of the extra data, shown in the confirmation dialog.
    data: Rc<RefCell<String>>,
}

impl OtherRootsBanner {
    /// Creates a hidden banner that calls `remove` once the user confirms.
    pub fn new(window: &adw::ApplicationWindow, remove: impl Fn() + Clone + 'static) -> OtherRootsBanner {
        let banner = Banner::new("dialog-warning-symbolic");
        let button = gtk::Button::builder().label(tr("Remove…")).valign(gtk::Align::Center).build();
        banner.inner.append(&button);
        let data = Rc::new(RefCell::new(String::new()));
        let shown = Rc::clone(&data);
        button.connect_clicked(weak::signal(window, move |window| {
            let body = tr!(
                "This will remove {data} for everyone, including any apps that rely on it. This can’t be \
                 undone.",
                data = shown.borrow()
            );
            let answer = dialogs::confirm(window, [tr("Remove data from other apps?"), &body, tr("_Remove")]);
            let remove = remove.clone();
            relm4::spawn_local(async move { answer.await.map(|()| remove()) });
        }));
        OtherRootsBanner { banner, button, data }
    }

    /// Shows the banner for the given root types, unless they are the document's only content.
    pub fn show(&self, list: &OtherRoots) {
        if list.count == 0 || !list.has_own_content {
            return self.banner.set_message(None);
        }
        let names: Vec<_> =
            list.roots.iter().take(NAMES_MAX).map(|root| format!("“{}”", root.name)).collect();
        let more = match list.count - names.len() {
            0 => String::new(),
            more => format!(" {}", tr!("and {more} more", more)),
        };
        let data = format!("{}{more} ({})", names.join(", "), glib::format_size(list.bytes as u64));
        self.banner
            .set_message(Some(&tr!("This document also contains data from another app: {data}.", data)));
        self.data.replace(data);
    }

    /// Shows or hides the button.
    pub fn set_removable(&self, is_offered: bool) {
        self.button.set_visible(is_offered);
    }
}
