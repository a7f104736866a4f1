//! The system's Hunspell dictionaries for the user's languages.

use std::path::{Path, PathBuf};

use encoding_rs::{Encoding, UTF_8};
use spellbook::Dictionary;

/// Maximum number of spell-check languages. Each dictionary uses a few megabytes of memory.
const LANGUAGES_MAX: usize = 3;

/// Maximum number of suggestions per word.
const SUGGESTIONS_MAX: usize = 6;

/// The loaded dictionaries, at most one per language.
pub(super) struct Dictionaries(Vec<Dictionary>);

impl Dictionaries {
    /// Loads the dictionaries for locales such as `es_MX`, in order of preference. This is slow. Unreadable
    /// dictionaries are skipped.
    pub(super) fn load(folders: &[PathBuf], locales: &[String]) -> Dictionaries {
        let mut files: Vec<PathBuf> = Vec::new();
        for folder in folders {
            let start = files.len();
            files.extend(std::fs::read_dir(folder).into_iter().flatten().flatten().map(|file| file.path()));
            files[start..].sort();
        }
        files.retain(|file| file.extension().is_some_and(|ending| ending == "aff"));
        let mut languages = Vec::new();
        let is_new = |locale: &&String| {
            !locale.contains(['.', '@']) && !languages.contains(&language(locale).to_owned()) && {
                languages.push(language(locale).to_owned());
                true
            }
        };
        let chosen = locales.iter().filter(is_new).filter_map(|locale| find_dictionary(&files, locale));
        let read = |file: &PathBuf| {
            read(file).inspect_err(|error| tracing::warn!(error, ?file, "failed to load a dictionary")).ok()
        };
        Dictionaries(chosen.filter_map(read).take(LANGUAGES_MAX).collect())
    }

    /// Returns true if the word is not in any dictionary. Returns false if no dictionaries are loaded.
    pub(super) fn is_misspelled(&self, word: &str) -> bool {
        !self.0.is_empty() && !self.0.iter().any(|dictionary| dictionary.check(word))
    }

    /// Returns similar words, with each language's best match first.
    pub(super) fn suggest(&self, word: &str) -> Vec<String> {
        let mut ranked = Vec::new();
        for dictionary in &self.0 {
            let mut found = Vec::new();
            dictionary.suggest(word, &mut found);
            found.retain(|new| ranked.iter().all(|(_, known)| known != new));
            ranked.extend(found.into_iter().enumerate());
        }
        ranked.sort_by_key(|(rank, _)| *rank);
        ranked.into_iter().map(|(_, word)| word).take(SUGGESTIONS_MAX).collect()
    }
}

fn language(locale: &str) -> &str {
    locale.split('_').next().unwrap_or_default()
}

/// Finds the dictionary for a locale, falling back to the language's main region, then any region.
fn find_dictionary<'a>(files: &'a [PathBuf], locale: &str) -> Option<&'a PathBuf> {
    let name = |file: &PathBuf| file.file_stem().unwrap_or_default().to_string_lossy().into_owned();
    let wanted = language(locale);
    let main =
        if wanted == "en" { "en_US".to_owned() } else { format!("{wanted}_{}", wanted.to_uppercase()) };
    let distance = |file: &&PathBuf| (name(file) != locale, name(file) != main);
    files.iter().filter(|file| language(&name(file)) == wanted).min_by_key(distance)
}

/// Reads an affix file and the word list next to it. The affix file declares the encoding of both.
fn read(affixes: &Path) -> Result<Dictionary, String> {
    let bytes = |file: &Path| std::fs::read(file).map_err(|error| error.to_string());
    let (aff, dic) = (bytes(affixes)?, bytes(&affixes.with_extension("dic"))?);
    let named = aff.split(|byte| *byte == b'\n').find_map(|line| line.strip_prefix(b"SET"));
    let encoding = named.and_then(Encoding::for_label).unwrap_or(UTF_8);
    Dictionary::new(&encoding.decode(&aff).0, &encoding.decode(&dic).0).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use rustidocs_runtime::testing::TestDir;

    use super::*;

    #[test]
    fn accepts_words_in_any_configured_language() {
        let folder = TestDir::new("dictionaries");
        for (name, aff, dic) in [
            ("en_GB", "SET UTF-8", &b"1\ncolour"[..]),
            ("en_US", "SET UTF-8", b"1\ncolor"),
            ("es_ES", "SET ISO8859-1\nTRY o", b"1\nse\xf1or"),
        ] {
            std::fs::write(folder.path().join(format!("{name}.aff")), aff).unwrap();
            std::fs::write(folder.path().join(format!("{name}.dic")), dic).unwrap();
        }
        let load = |locales: &str| {
            let locales: Vec<_> = locales.split(' ').map(str::to_owned).collect();
            Dictionaries::load(&[folder.path().to_owned()], &locales)
        };
        let wrong = |locales| ["colour", "color", "señor"].map(|word| load(locales).is_misspelled(word));
        assert_eq!(wrong("en_GB.UTF-8 en_GB en C"), [false, true, true]);
        assert_eq!(wrong("es_MX es en C"), [true, false, false]);
        assert_eq!(wrong("fr_FR fr C"), [false; 3]);
        assert_eq!(load("es").suggest("señr"), ["señor"]);
    }
}
