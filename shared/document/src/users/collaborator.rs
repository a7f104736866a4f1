//! A collaborator's name and color.

use serde::{Deserialize, Serialize};

/// Collaborator colors. White text is legible on all of them, and none resembles the blue of the local
/// selection.
pub const PALETTE: [&str; 9] =
    ["#5e6c84", "#26a269", "#c64600", "#a51d2d", "#813d9c", "#865e3c", "#007c8a", "#9a1a6b", "#5a6b00"];

/// Maximum display name length in characters.
pub const NAME_CHARS_MAX: usize = 64;

/// Follows the name of a user who came through a share link. Such a guest can choose a member's name.
pub const GUEST_MARK: &str = " (guest)";

/// Maximum length of a device id.
const DEVICE_BYTES_MAX: usize = 64;

/// Placeholder name for the first administrator, used until they enter a name.
pub const PLACEHOLDER_NAME: &str = "Administrator";

/// A user as shown to other collaborators.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Collaborator {
    /// The name shown next to the caret.
    pub name: String,
    /// `#rrggbb`.
    pub color: String,
    /// The account, as identified by the user's token.
    pub id: Option<String>,
    /// A random id for the browser or computer. It distinguishes guests who have the same name.
    pub device: Option<String>,
}

impl Collaborator {
    /// Creates a collaborator with the given color. If the color is invalid, a palette color is chosen based
    /// on the name.
    pub fn new(name: &str, color: Option<&str>) -> Collaborator {
        let name: String = name.trim().chars().filter(|c| !c.is_control()).take(NAME_CHARS_MAX).collect();
        let name = if name.is_empty() { "Someone".to_owned() } else { name };
        let color = color
            .filter(|color| is_color(color))
            .map_or_else(|| palette_color(&name).to_owned(), str::to_ascii_lowercase);
        Collaborator { name, color, id: None, device: None }
    }

    /// Adds the account and device. An oversized device id is ignored.
    #[must_use]
    pub fn with_identity(self, id: Option<&str>, device: Option<&str>) -> Collaborator {
        let device = device.filter(|device| device.len() <= DEVICE_BYTES_MAX);
        Collaborator { id: id.map(str::to_owned), device: device.map(str::to_owned), ..self }
    }

    /// Returns a key that is the same in all of a user's tabs and windows.
    pub fn key(&self) -> String {
        match &self.id {
            Some(id) => format!("account {id}"),
            None => {
                let device = self.device.as_ref().unwrap_or(&self.color);
                format!("guest {device} {}", without_guest_mark(&self.name))
            }
        }
    }

    /// Returns the initials shown in the avatar, taken from the first and last words of the name.
    pub fn initials(&self) -> String {
        let mut words =
            without_guest_mark(&self.name).split_whitespace().filter_map(|word| word.chars().next());
        let first = words.next();
        let last = words.next_back();
        first.into_iter().chain(last).flat_map(char::to_uppercase).collect()
    }
}

/// Returns true for the invisible letters (Hangul fillers) and the characters that reorder text.
pub fn is_deceptive(letter: char) -> bool {
    matches!(letter, '\u{115f}' | '\u{1160}' | '\u{3164}' | '\u{ffa0}')
        || matches!(letter, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Appends [`GUEST_MARK`] to a name. The name is shortened and cleaned, so that it cannot hide the mark.
pub fn with_guest_mark(name: &str) -> String {
    let name = Collaborator::new(&without_guest_mark(name).replace(is_deceptive, ""), None).name;
    name.chars().take(NAME_CHARS_MAX - GUEST_MARK.len()).chain(GUEST_MARK.chars()).collect()
}

/// Removes [`GUEST_MARK`] from a name that has it.
pub fn without_guest_mark(name: &str) -> &str {
    name.strip_suffix(GUEST_MARK).unwrap_or(name)
}

/// Returns true if the string has the form `#rrggbb`.
pub fn is_color(text: &str) -> bool {
    text.strip_prefix('#').is_some_and(|hex| hex.len() == 6 && hex.bytes().all(|b| b.is_ascii_hexdigit()))
}

/// Picks a palette color from the name alone (FNV-1a), so it is the same on every client.
fn palette_color(name: &str) -> &'static str {
    let hash = name.bytes().fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
    });
    PALETTE[(hash % PALETTE.len() as u64) as usize]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn collaborator_has_readable_name_and_valid_color() {
        let person = Collaborator::new("  Ana\u{7} Lúcia Souza ", Some("red; x"));
        assert_eq!(person.name, "Ana Lúcia Souza");
        assert_eq!(person.initials(), "AS");
        assert!(PALETTE.contains(&person.color.as_str()));
        assert_eq!(person.color, Collaborator::new("Ana Lúcia Souza", None).color);
        assert_eq!(Collaborator::new("Ben", Some("#ABCDEF")).color, "#abcdef");
        assert_eq!(Collaborator::new("\n", None).name, "Someone");
    }

    #[test]
    fn guest_mark_survives_a_long_name_and_does_not_change_the_person() {
        let long = with_guest_mark(&format!("Ana{}Souza", " ".repeat(NAME_CHARS_MAX)));
        assert!(Collaborator::new(&long, None).name.ends_with(GUEST_MARK));
        assert_eq!(["Ana (guest)", "Ana\u{202e}"].map(with_guest_mark), ["Ana (guest)"; 2]);

        let on_laptop = |name: &str| Collaborator::new(name, None).with_identity(None, Some("laptop"));
        let marked = on_laptop(&with_guest_mark("Ana Souza"));
        assert_eq!((marked.key(), marked.initials()), (on_laptop("Ana Souza").key(), "AS".to_owned()));
    }
}
