//! Autocompletes names after `@`. Mirrors `comments/mentions.ts` in the web app.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;

use gtk::prelude::*;
use relm4::gtk;

use crate::i18n::tr;
use crate::ui::suggestions;

const MATCHES_MAX: usize = 5;

/// The names to suggest, shared by all fields.
pub(super) type Names = Rc<RefCell<BTreeSet<String>>>;

/// Creates the list that suggests names while the user types in `field`.
pub(super) fn name_list(field: &gtk::TextView, names: Names) -> gtk::ListBox {
    let (list, buffer) = (suggestions::list(field, tr("Mention someone")), field.buffer());
    let options = list.downgrade();
    buffer.connect_cursor_position_notify(move |buffer| {
        let text = buffer.start_iter().text(&buffer.iter_at_mark(&buffer.get_insert()));
        options.upgrade().inspect(|list| suggestions::show(list, completions(&text, &names.borrow())));
    });
    list.connect_row_activated(move |_, row| complete(&buffer, row));
    list
}

fn complete(buffer: &gtk::TextBuffer, row: &gtk::ListBoxRow) {
    let mut end = buffer.iter_at_mark(&buffer.get_insert());
    let sign = end.backward_search("@", gtk::TextSearchFlags::empty(), None);
    let Some(((_, mut start), name)) = sign.zip(row.child().and_downcast::<gtk::Label>()) else { return };
    let list = row.parent();
    buffer.begin_user_action();
    buffer.delete(&mut start, &mut end);
    buffer.insert_at_cursor(&format!("{} ", name.label()));
    buffer.end_user_action();
    // The completed name may be a prefix of another name.
    list.inspect(|list| list.set_visible(false));
}

/// Returns the names that complete the mention at the end of `text`. Any word of a name can match.
fn completions<'n>(text: &str, names: &'n BTreeSet<String>) -> Vec<&'n str> {
    let mention = text.rsplit_once('@').filter(|(before, _)| !before.ends_with(char::is_alphanumeric));
    let Some((_, typed)) = mention else { return Vec::new() };
    let words = |text: &str| format!(" {}", text.to_lowercase());
    let typed = words(typed);
    names.iter().map(String::as_str).filter(|name| words(name).contains(&typed)).take(MATCHES_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mention_autocomplete_triggers_for_names_but_not_email_addresses() {
        let names = ["Ana Souza", "Ben"].map(str::to_owned).into();
        let found = ["@", "Hi @sou", "@ana s", "me@b", "@Ben "].map(|it| completions(it, &names).join(","));
        assert_eq!(found, ["Ana Souza,Ben", "Ana Souza", "Ana Souza", "", ""]);
    }
}
