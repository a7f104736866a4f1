//! The text of every setting, for CONFIG GET and CONFIG SET.

use std::path::PathBuf;

use super::directives::Directive;
use super::names::{self, Change, HIDDEN, Meaning, OLDER, ROWS};
use super::validated::Config;
use crate::glob;

/// The canonical text of every setting.
#[derive(Debug, Clone)]
pub struct Settings {
    /// Texts in the order of [`ROWS`].
    texts: Vec<String>,
    /// File that the start read. CONFIG REWRITE writes it.
    pub file: Option<PathBuf>,
    /// Warnings for the log: values that have no effect here, each with its position and the reason.
    pub notes: Vec<String>,
    /// The directives `user`, which declare one user each.
    pub users: Vec<Directive>,
}

/// Reason why the default of a setting stays, whatever the value.
type Reason = &'static str;

/// Errors of CONFIG SET, in redis-server's words. Nothing was changed.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum SetError {
    /// No setting has this name.
    #[error("ERR Unknown option or number of arguments for CONFIG SET - '{0}'")]
    Unknown(String),
    /// The value is refused.
    #[error("ERR CONFIG SET failed (possibly related to argument '{name}') - {reason}")]
    Refused {
        /// The setting.
        name: String,
        /// The reason.
        reason: String,
    },
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            texts: ROWS.iter().map(|row| row.2.to_owned()).collect(),
            file: None,
            notes: Vec::new(),
            users: Vec::new(),
        }
    }
}

impl Settings {
    /// Returns the text of a setting.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.texts.get(names::index(name)?).map(String::as_str)
    }

    /// Returns the settings whose names match a glob. Upper and lower case are the same.
    pub fn matching<'s>(&'s self, pattern: &'s [u8]) -> impl Iterator<Item = (&'static str, &'s str)> + 's {
        let names = ROWS.iter().map(|row| row.0).chain(OLDER.iter().map(|(older, _)| *older));
        names
            .filter(move |name| !HIDDEN.contains(name) || pattern.eq_ignore_ascii_case(name.as_bytes()))
            .filter(move |name| glob::matches_ignoring_case(pattern, name.as_bytes()))
            .filter_map(|name| Some((name, self.get(name)?)))
    }

    /// Applies a directive of the command line or a file. The error is the reason.
    pub(super) fn apply(&mut self, directive: &Directive) -> Result<(), String> {
        let Directive { name, words, location } = directive;
        if name == "user" {
            self.users.push(directive.clone());
            return Ok(());
        }
        let words: Vec<_> = words.iter().map(String::as_str).collect();
        if let Some(reason) = self.take(name, &words)? {
            self.notes.push(format!("{location}: '{name}' stays as it is: {reason}"));
        } else if let Some(note) = self.without_effect(name) {
            self.notes.push(format!("{location}: {note}"));
        }
        Ok(())
    }

    /// Returns a note for the log if a setting only tunes Redis and differs from its default.
    pub fn without_effect(&self, name: &str) -> Option<String> {
        let row = &ROWS[names::index(name)?];
        let Meaning::Tuning(reason) = row.4 else { return None };
        (self.get(name) != Some(row.2)).then(|| format!("'{name}' has no effect here: {reason}"))
    }

    /// Sets a setting, also one that CONFIG SET may not change. For settings that the program makes itself.
    ///
    /// # Errors
    ///
    /// The name is unknown, or the words are not a valid value. The text is the reason.
    pub fn put(&mut self, name: &str, words: &[&str]) -> Result<(), String> {
        self.take(name, words).map(drop)
    }

    /// Sets a setting. Returns the reason if the default stays and that does no harm.
    fn take(&mut self, name: &str, words: &[&str]) -> Result<Option<Reason>, String> {
        let index = names::index(name).ok_or(match name {
            "loadmodule" => "this server cannot load modules",
            "rename-command" => "commands keep their names here: take them from users with ACL rules",
            _ => "Bad directive or wrong number of arguments",
        })?;
        let row = &ROWS[index];
        let text = row.1.canonical(words, &self.texts[index])?;
        let (text, reason) = match row.4 {
            Meaning::Idle(reason) if text != row.2 => (row.2.to_owned(), Some(reason)),
            Meaning::Missing(reason) if text != row.2 => return Err(reason.to_owned()),
            _ => (text, None),
        };
        self.texts[index] = text;
        Ok(reason)
    }

    /// Returns a copy with all these changes. The pairs are names, in upper or lower case, and values.
    ///
    /// # Errors
    ///
    /// [`SetError::Unknown`] for an unknown name. [`SetError::Refused`] if a setting is immutable and would
    /// change, is named twice, or gets an invalid value.
    pub fn with(&self, pairs: &[(String, String)]) -> Result<(Settings, Config), SetError> {
        let mut new = self.clone();
        let refused =
            |name: &str, reason: &str| SetError::Refused { name: name.to_owned(), reason: reason.to_owned() };
        for (name, _) in pairs {
            names::index(name).ok_or_else(|| SetError::Unknown(name.clone()))?;
        }
        for (number, (name, value)) in pairs.iter().enumerate() {
            // Tools set the value that they want without looking first. That is no change if it holds
            // already.
            let is_allowed = |index: usize| {
                let (row, now) = (&ROWS[index], &self.texts[index]);
                row.3 == Change::Live || row.1.canonical(&[value], now).is_ok_and(|text| text == *now)
            };
            if !names::index(name).is_some_and(is_allowed) {
                return Err(refused(name, "can't set immutable config"));
            }
            if pairs[..number].iter().any(|(earlier, _)| names::index(earlier) == names::index(name)) {
                return Err(refused(name, "duplicate parameter"));
            }
            if let Some(reason) = new.take(name, &[value]).map_err(|reason| refused(name, &reason))? {
                return Err(refused(name, reason));
            }
        }
        let config = Config::of(&new).map_err(|(name, reason)| refused(name, &reason))?;
        Ok((new, config))
    }

    /// Returns the settings that differ from their defaults, sorted by name.
    pub fn changed(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let pairs = ROWS.iter().zip(&self.texts);
        pairs.filter(|(row, text)| row.2 != text.as_str()).map(|(row, text)| (row.0, text.as_str()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pairs(pairs: &[(&str, &str)]) -> Vec<(String, String)> {
        pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    }

    #[test]
    fn several_are_set_or_none() {
        let settings = Settings::default();
        let (new, config) = settings.with(&pairs(&[("maxmemory", "1mb"), ("timeout", "5")])).unwrap();
        assert_eq!((new.get("maxmemory"), config.maxmemory), (Some("1048576"), 1_048_576));
        assert_eq!(config.timeout_s, 5);
        for (wrong, said) in [
            (
                &[("hz", "10"), ("foo", "1")][..],
                "ERR Unknown option or number of arguments for CONFIG SET - 'foo'",
            ),
            (
                &[("databases", "3")],
                "ERR CONFIG SET failed (possibly related to argument 'databases') - can't set immutable config",
            ),
            (
                &[("maxclients", "100"), ("maxclients", "200")],
                "ERR CONFIG SET failed (possibly related to argument 'maxclients') - duplicate parameter",
            ),
            (
                &[("maxmemory", "1x")],
                "ERR CONFIG SET failed (possibly related to argument 'maxmemory') - argument must be a memory value",
            ),
            (
                &[("timeout", "3"), ("shutdown-timeout", "50")],
                "ERR CONFIG SET failed (possibly related to argument 'shutdown-timeout') - the node always writes its log to the end before it stops",
            ),
        ] {
            assert_eq!(settings.with(&pairs(wrong)).unwrap_err().to_string(), said);
        }
    }

    #[test]
    fn what_is_not_done_keeps_its_default_or_is_refused() {
        let mut settings = Settings::default();
        assert_eq!(settings.take("shutdown-timeout", &["10"]), Ok(None));
        assert!(settings.take("shutdown-timeout", &["16"]).unwrap().is_some());
        assert_eq!(settings.get("shutdown-timeout"), Some("10"));
        assert!(settings.put("syslog-enabled", &["yes"]).is_err());
    }

    #[test]
    fn two_names_of_one_setting_stay_the_same() {
        let mut settings = Settings::default();
        settings.put("slave-priority", &["7"]).unwrap();
        assert_eq!(settings.get("replica-priority"), Some("7"));
        assert_eq!(settings.matching(b"*-PRIORITY").count(), 2);
        assert_eq!(settings.changed().count(), 1);
    }
}
