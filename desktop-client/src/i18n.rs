//! Message localization with gettext.
//!
//! Messages are written in English in the code, and translations are in `po/`. Use [`tr`] for plain strings,
//! `tr!` for strings with placeholders, and `trn!` for strings with plural forms. Constants are marked with
//! [`msgid`] and passed to [`tr`] when displayed. Messages stay in English until [`start`] is called, or if
//! the `window` feature is disabled.

use std::collections::BTreeMap;
use std::fmt::{Display, Write};
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
pub(crate) use shared::messages::msgid;

/// The gettext domain, which determines the catalog path: `LANGUAGE/LC_MESSAGES/rustidocs.mo`.
#[cfg(feature = "window")]
const DOMAIN: &str = "rustidocs";

static IS_STARTED: AtomicBool = AtomicBool::new(false);

/// Enables translation. GTK must already be initialized, because it sets the locale.
///
/// Catalogs are loaded from the `locale` directory next to the binary if it exists, or else from the system
/// location.
#[cfg(feature = "window")]
pub(crate) fn start() -> std::io::Result<()> {
    let beside = std::env::current_exe()?.with_file_name("locale");
    if beside.is_dir() {
        gettextrs::bindtextdomain(DOMAIN, beside)?;
    }
    gettextrs::bind_textdomain_codeset(DOMAIN, "UTF-8")?;
    gettextrs::textdomain(DOMAIN)?;
    IS_STARTED.store(true, Ordering::Relaxed);
    Ok(())
}

/// Translates one of the app's messages.
pub(crate) fn tr(text: &'static str) -> &'static str {
    // Bounded by the number of messages in the app.
    static KNOWN: Mutex<BTreeMap<&str, &str>> = Mutex::new(BTreeMap::new());
    if !IS_STARTED.load(Ordering::Relaxed) {
        return text;
    }
    KNOWN.lock().entry(text).or_insert_with(|| tr_dynamic(text).leak())
}

/// Translates a string from a library or server. Strings not in the catalog are returned unchanged.
pub(crate) fn tr_dynamic(text: &str) -> String {
    plural(text, text, 1)
}

/// Translates a message, using the plural form for `count`.
pub(crate) fn plural(one: &str, many: &str, count: usize) -> String {
    // gettext returns the catalog header for an empty string, and its binding panics on a null byte.
    #[cfg(feature = "window")]
    if IS_STARTED.load(Ordering::Relaxed) && !one.is_empty() && !one.contains('\0') {
        return gettextrs::ngettext(one, many, u32::try_from(count).unwrap_or(u32::MAX));
    }
    if count == 1 { one } else { many }.to_owned()
}

/// Substitutes values for `{name}` placeholders. Braces inside values are left alone.
pub(crate) fn interpolate(text: &str, values: &[(&str, &dyn Display)]) -> String {
    let mut parts = text.split('{');
    let mut filled = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let value = |(name, rest)| Some((values.iter().find(|(known, _)| *known == name)?.1, rest));
        let _ = match part.split_once('}').and_then(value) {
            Some((value, rest)) => write!(filled, "{value}{rest}"),
            None => write!(filled, "{{{part}"),
        };
    }
    filled
}

/// Fills in the placeholders in a translated message. The placeholders in the English message are checked
/// against the arguments at compile time.
macro_rules! fill {
    ($translation:expr, $english:literal, $($name:ident $(= $value:expr)?),+) => {{
        $($(let $name = &$value;)?)+
        // `concat!` stops the format string from implicitly capturing variables.
        let _ = format_args!(concat!($english), $($name = $name),+);
        $crate::i18n::interpolate($translation, &[$((stringify!($name), &$name)),+])
    }};
}

/// Translates a message with placeholders: `tr!("{name} at {cell}", name, cell = at.name())`.
macro_rules! translate {
    ($text:literal, $($name:ident $(= $value:expr)?),+ $(,)?) => {
        $crate::i18n::fill!($crate::i18n::tr_dynamic($text).as_str(), $text, $($name $(= $value)?),+)
    };
}

/// Translates a message with a plural: `trn!("{count} row", "{count} rows", rows.len(), count = rows.len())`.
macro_rules! trn {
    ($one:literal, $many:literal, $count:expr, $($name:ident $(= $value:expr)?),+ $(,)?) => {{
        let form = $crate::i18n::plural($one, $many, usize::try_from($count).unwrap_or(usize::MAX));
        $crate::i18n::fill!(&form, $many, $($name $(= $value)?),+)
    }};
}

pub(crate) use {fill, translate as tr, trn};

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn placeholders_can_be_reordered_and_values_are_not_expanded() {
        assert_eq!(interpolate("{b} de {a} {c} {", &[("a", &"{b}"), ("b", &2)]), "2 de {b} {c} {");
        let rows = |count: usize| trn!("{count} row", "{count} rows", count, count);
        assert_eq!([0, 1, 2].map(rows), ["0 rows", "1 row", "2 rows"]);
    }
}
