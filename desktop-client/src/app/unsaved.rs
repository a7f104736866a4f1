//! Warns the user when edits cannot be saved.

use adw::prelude::*;
use relm4::prelude::*;
use relm4::{adw, gtk};
use rustidocs_document::DocumentKind;
use shared::names::DocumentId;

use super::{App, AppMsg};
use crate::i18n::tr;
use crate::ui::accessible::flat_icon_button;
use crate::ui::dialogs::truncate_title;

impl App {
    /// Shows a warning bar that links to a hidden document whose edits cannot be saved.
    pub(super) fn warn_unsaved(&mut self, id: DocumentId, kind: DocumentKind, sender: &ComponentSender<App>) {
        let bar = gtk::Box::builder().spacing(6).css_classes(["name-prompt"]).build();
        let title = truncate_title(&self.title(&id));
        let label = gtk::Label::builder()
            .label(tr!("Your changes to “{title}” couldn’t be saved.", title))
            .css_classes(["error"])
            .wrap_mode(gtk::pango::WrapMode::WordChar);
        bar.append(&label.wrap(true).xalign(0.0).hexpand(true).build());
        let open = gtk::Button::builder().label(tr("Open")).focus_on_click(false).build();
        let (to, document) = (sender.input_sender().clone(), id.clone());
        open.connect_clicked(move |_| to.emit(AppMsg::Open(document.clone(), kind)));
        bar.append(&open);
        let dismiss = flat_icon_button("window-close-symbolic", tr("Close"));
        dismiss.connect_clicked(|dismiss| _ = dismiss.parent().inspect(|bar| bar.set_visible(false)));
        bar.append(&dismiss);
        let above = &self.window.name_prompt;
        above.parent().inspect(|content| bar.insert_after(content, Some(above)));
        self.unsaved_bars.insert(id, bar).inspect(WidgetExt::unparent);
    }
}
