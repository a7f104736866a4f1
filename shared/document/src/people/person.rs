//! A person in a document: name and colour.

use serde::{Deserialize, Serialize};

/// Colours of people. White letters are readable on each. None is like the blue of the person's own
/// selection.
pub const PALETTE: [&str; 9] =
    ["#5e6c84", "#26a269", "#c64600", "#a51d2d", "#813d9c", "#865e3c", "#007c8a", "#9a1a6b", "#5a6b00"];

/// Longest name that is shown, characters.
pub const NAME_CHARS_MAX: usize = 64;

/// A person as the others see them.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Person {
    /// The name that is shown beside the caret.
    pub name: String,
    /// `#rrggbb`.
    pub color: String,
}

impl Person {
    /// A person with a valid colour: the given one, or one of the palette that depends on the name.
    pub fn new(name: &str, color: Option<&str>) -> Person {
        let name: String = name.trim().chars().filter(|c| !c.is_control()).take(NAME_CHARS_MAX).collect();
        let name = if name.is_empty() { "Someone".to_owned() } else { name };
        let color = color
            .filter(|color| is_color(color))
            .map_or_else(|| palette_color(&name).to_owned(), str::to_ascii_lowercase);
        Person { name, color }
    }

    /// The letters on the disc: the first letter of the first word, and that of the last word.
    pub fn initials(&self) -> String {
        let mut words = self.name.split_whitespace().filter_map(|word| word.chars().next());
        let first = words.next();
        let last = words.next_back();
        first.into_iter().chain(last).flat_map(char::to_uppercase).collect()
    }
}

/// Returns true if a text is `#rrggbb`.
pub fn is_color(text: &str) -> bool {
    text.strip_prefix('#').is_some_and(|hex| hex.len() == 6 && hex.bytes().all(|b| b.is_ascii_hexdigit()))
}

/// A colour of the palette. It depends only on the name (FNV-1a), so it is the same in every window.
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
    fn a_person_has_a_readable_name_and_a_valid_colour() {
        let person = Person::new("  Ana\u{7} Lúcia Souza ", Some("red; x"));
        assert_eq!(person.name, "Ana Lúcia Souza");
        assert_eq!(person.initials(), "AS");
        assert!(PALETTE.contains(&person.color.as_str()));
        assert_eq!(person.color, Person::new("Ana Lúcia Souza", None).color);
        assert_eq!(Person::new("Ben", Some("#ABCDEF")).color, "#abcdef");
        assert_eq!(Person::new("\n", None).name, "Someone");
    }
}
