//! Settings as strings, for CONFIG GET and CONFIG SET.

use std::path::PathBuf;

use super::directives::Directive;
use super::names::{self, HIDDEN, Mutability, OLDER, ROWS, SupportLevel};
use super::validated::Config;
use crate::glob;

/// The canonical string value of every setting.
#[derive(Debug, Clone)]
pub struct RawSettings {
    /// Values in [`ROWS`] order.
    texts: Vec<String>,
    /// The file loaded at startup, and written by CONFIG REWRITE.
    pub file: Option<PathBuf>,
    /// Warnings to log about ignored values, each with its location and reason.
    pub notes: Vec<String>,
    /// The `user` directives, one per user.
    pub users: Vec<Directive>,
}

/// The reason why only the default value of a setting is supported.
type Reason = &'static str;

/// CONFIG SET errors, with the same messages as redis-server. No settings are changed when an error occurs.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum SetError {
    /// Unknown setting.
    #[error("ERR Unknown option or number of arguments for CONFIG SET - '{0}'")]
    Unknown(String),
    /// The value was rejected.
    #[error("ERR CONFIG SET failed (possibly related to argument '{name}') - {reason}")]
    Rejected {
        /// The setting.
        name: String,
        /// The reason.
        reason: String,
    },
}

impl Default for RawSettings {
    fn default() -> RawSettings {
        let texts = ROWS.iter().map(|row| row.2.to_owned()).collect();
        RawSettings { texts, file: None, notes: Vec::new(), users: Vec::new() }
    }
}

impl RawSettings {
    /// Returns a setting's value.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.texts.get(names::index(name)?).map(String::as_str)
    }

    /// Returns the settings whose names match a glob, ignoring case.
    pub fn matching<'s>(&'s self, pattern: &'s [u8]) -> impl Iterator<Item = (&'static str, &'s str)> + 's {
        let names = ROWS.iter().map(|row| row.0).chain(OLDER.iter().map(|(older, _)| *older));
        names
            .filter(move |name| !HIDDEN.contains(name) || pattern.eq_ignore_ascii_case(name.as_bytes()))
            .filter(move |name| glob::matches_ignoring_case(pattern, name.as_bytes()))
            .filter_map(|name| Some((name, self.get(name)?)))
    }

    /// Applies a directive from the command line or a file. Returns the reason on failure.
    pub(super) fn apply(&mut self, directive: &Directive) -> Result<(), String> {
        let Directive { name, values, location } = directive;
        if name == "user" {
            self.users.push(directive.clone());
            return Ok(());
        }
        let values: Vec<_> = values.iter().map(String::as_str).collect();
        if let Some(reason) = self.set_or_ignore(name, &values)? {
            self.notes.push(format!("{location}: '{name}' is left unchanged: {reason}"));
        } else if let Some(note) = self.no_effect_notice(name) {
            self.notes.push(format!("{location}: {note}"));
        }
        Ok(())
    }

    /// Returns a log notice if a Redis-only tuning setting differs from its default.
    pub fn no_effect_notice(&self, name: &str) -> Option<String> {
        let row = &ROWS[names::index(name)?];
        let SupportLevel::Tuning(reason) = row.4 else { return None };
        (self.get(name) != Some(row.2)).then(|| format!("'{name}' has no effect here: {reason}"))
    }

    /// Sets a value, even one that CONFIG SET cannot change. For internal use.
    ///
    /// # Errors
    ///
    /// Fails if the name is unknown or the value is invalid. The error message explains why.
    pub fn force_set(&mut self, name: &str, values: &[&str]) -> Result<(), String> {
        self.set_or_ignore(name, values).map(drop)
    }

    /// Sets a value. If the value is unsupported but safe to ignore, keeps the default and returns the
    /// reason.
    fn set_or_ignore(&mut self, name: &str, values: &[&str]) -> Result<Option<Reason>, String> {
        let index = names::index(name).ok_or(match name {
            "loadmodule" => "this server cannot load modules",
            "rename-command" => "commands cannot be renamed; restrict them with ACL rules instead",
            _ => "Bad directive or wrong number of arguments",
        })?;
        let row = &ROWS[index];
        let text = row.1.canonicalize(values, &self.texts[index])?;
        let (text, reason) = match row.4 {
            SupportLevel::Idle(reason) if text != row.2 => (row.2.to_owned(), Some(reason)),
            SupportLevel::Missing(reason) if text != row.2 => return Err(reason.to_owned()),
            _ => (text, None),
        };
        self.texts[index] = text;
        Ok(reason)
    }

    /// Returns a copy with all these name-value pairs applied. Names are case-insensitive.
    ///
    /// # Errors
    ///
    /// Returns [`SetError::Unknown`] if a name is unknown, or [`SetError::Rejected`] if a setting is
    /// immutable, is specified twice, or has an invalid value.
    pub fn with_changes(&self, pairs: &[(String, String)]) -> Result<(RawSettings, Config), SetError> {
        let mut new = self.clone();
        let refused = |name: &str, reason: &str| SetError::Rejected {
            name: name.to_owned(),
            reason: reason.to_owned(),
        };
        for (name, _) in pairs {
            names::index(name).ok_or_else(|| SetError::Unknown(name.clone()))?;
        }
        for (number, (name, value)) in pairs.iter().enumerate() {
            // Admin tools often set values unconditionally, so setting the current value again does not count
            // as a change.
            let is_allowed = |index: usize| {
                let (row, now) = (&ROWS[index], &self.texts[index]);
                row.3 == Mutability::Live || row.1.canonicalize(&[value], now).is_ok_and(|text| text == *now)
            };
            if !names::index(name).is_some_and(is_allowed) {
                return Err(refused(name, "can't set immutable config"));
            }
            if pairs[..number].iter().any(|(earlier, _)| names::index(earlier) == names::index(name)) {
                return Err(refused(name, "duplicate parameter"));
            }
            if let Some(reason) =
                new.set_or_ignore(name, &[value]).map_err(|reason| refused(name, &reason))?
            {
                return Err(refused(name, reason));
            }
        }
        let config = Config::from_settings(&new).map_err(|(name, reason)| refused(name, &reason))?;
        Ok((new, config))
    }

    /// Returns the settings that differ from their defaults, sorted by name.
    pub fn non_default(&self) -> impl Iterator<Item = (&'static str, &str)> {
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
    fn setting_multiple_values_is_atomic() {
        let settings = RawSettings::default();
        let (new, config) = settings.with_changes(&pairs(&[("maxmemory", "1mb"), ("timeout", "5")])).unwrap();
        assert_eq!((new.get("maxmemory"), config.maxmemory), (Some("1048576"), 1_048_576));
        assert_eq!(config.timeout_s, 5);
        for (wrong, expected) in [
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
                "ERR CONFIG SET failed (possibly related to argument 'shutdown-timeout') - \
                 the log is always flushed before shutdown",
            ),
        ] {
            assert_eq!(settings.with_changes(&pairs(wrong)).unwrap_err().to_string(), expected);
        }
    }

    #[test]
    fn unsupported_settings_keep_their_defaults_or_are_rejected() {
        let mut settings = RawSettings::default();
        assert_eq!(settings.set_or_ignore("shutdown-timeout", &["10"]), Ok(None));
        assert!(settings.set_or_ignore("shutdown-timeout", &["16"]).unwrap().is_some());
        assert_eq!(settings.get("shutdown-timeout"), Some("10"));
        assert!(settings.force_set("syslog-enabled", &["yes"]).is_err());
    }

    #[test]
    fn aliases_refer_to_the_same_setting() {
        let mut settings = RawSettings::default();
        settings.force_set("slave-priority", &["7"]).unwrap();
        assert_eq!(settings.get("replica-priority"), Some("7"));
        assert_eq!(settings.matching(b"*-PRIORITY").count(), 2);
        assert_eq!(settings.non_default().count(), 1);
    }
}
