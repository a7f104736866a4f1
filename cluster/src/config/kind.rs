//! Setting value types. Each value has one canonical string form.

use super::notify::Classes;

/// A setting's value type.
#[derive(Debug, Clone, Copy)]
pub enum SettingKind {
    /// `yes` or `no`.
    Bool,
    /// An integer in an inclusive range.
    Int(i64, i64),
    /// A size in bytes with an optional unit (`1k` = 1000, `1kb` = 1024), which must not exceed the given
    /// maximum.
    Memory(u64),
    /// A size in bytes as for [`SettingKind::Memory`], or `auto`.
    MemoryOrAuto,
    /// One of a fixed set of values.
    OneOf(&'static [&'static str]),
    /// A single string.
    Text,
    /// Keyspace event class flags.
    Events,
    /// A list of strings, with the given maximum number of items.
    List(usize),
    /// Any number of percentages, from 0 to 100.
    Percentages,
    /// File permissions in octal.
    Permissions,
    /// `save SECONDS CHANGES…`, or an empty string.
    Save,
    /// `client-output-buffer-limit CLASS HARD SOFT SECONDS…`.
    OutputLimits,
}

/// The classes of `client-output-buffer-limit`.
const CLASSES: [&str; 3] = ["normal", "slave", "pubsub"];

impl SettingKind {
    /// Returns the canonical form of a value. For settings that allow partial updates, unspecified parts are
    /// taken from the previous value, `before`.
    ///
    /// # Errors
    ///
    /// Fails if the value is invalid for this kind of setting. The error message matches redis-server's.
    pub fn canonicalize(self, values: &[&str], before: &str) -> Result<String, String> {
        let wrong_number = || Err("Bad directive or wrong number of arguments".to_owned());
        match (self, values) {
            (SettingKind::List(most), _) if values.len() <= most => Ok(values.join(" ").trim().to_owned()),
            (SettingKind::Percentages, _) => parse_percentages(values),
            (SettingKind::Save, _) => parse_save_points(values),
            (SettingKind::OutputLimits, _) => merge_output_limits(values, before),
            (SettingKind::List(_), _) => wrong_number(),
            (_, [word]) => self.canonicalize_word(word),
            _ => wrong_number(),
        }
    }

    fn canonicalize_word(self, word: &str) -> Result<String, String> {
        match self {
            SettingKind::Bool => match word.to_ascii_lowercase().as_str() {
                lower @ ("yes" | "no") => Ok(lower.to_owned()),
                _ => Err("argument must be 'yes' or 'no'".into()),
            },
            SettingKind::Int(low, high) => match word.parse::<i64>() {
                Ok(number) if (low..=high).contains(&number) => Ok(number.to_string()),
                Ok(_) => Err(format!("argument must be between {low} and {high} inclusive")),
                Err(_) => Err("argument couldn't be parsed into an integer".into()),
            },
            SettingKind::Memory(high) => match parse_memory_size(word) {
                Some(bytes) if bytes <= high => Ok(bytes.to_string()),
                Some(_) => Err(format!("argument must be between 0 and {high} inclusive")),
                None => Err("argument must be a memory value".into()),
            },
            SettingKind::MemoryOrAuto if word.eq_ignore_ascii_case("auto") => Ok("auto".to_owned()),
            SettingKind::MemoryOrAuto => SettingKind::Memory(i64::MAX as u64).canonicalize_word(word),
            SettingKind::OneOf(names) => {
                let lower = word.to_ascii_lowercase();
                let known = names.contains(&lower.as_str());
                let message = || format!("argument(s) must be one of the following: {}", names.join(", "));
                if known { Ok(lower) } else { Err(message()) }
            }
            SettingKind::Permissions => match u32::from_str_radix(word, 8) {
                Ok(mode @ ..=0o777) => Ok(format!("{mode:o}")),
                _ => Err("argument must be an octal number between 0 and 777 inclusive".into()),
            },
            SettingKind::Events => match Classes::parse(word) {
                Some(classes) => Ok(classes.to_string()),
                None => Err("Invalid event class character. Use 'Ag$lshzxeKEtmdn'.".into()),
            },
            _ => Ok(word.to_owned()),
        }
    }
}

/// Parses a memory size with a unit into bytes.
pub fn parse_memory_size(text: &str) -> Option<u64> {
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    let (number, unit) = text.split_at(digits);
    let unit = match unit.to_ascii_lowercase().as_str() {
        "" | "b" => 1,
        "k" => 1_000,
        "kb" => 1 << 10,
        "m" => 1_000_000,
        "mb" => 1 << 20,
        "g" => 1_000_000_000,
        "gb" => 1 << 30,
        _ => return None,
    };
    number.parse::<u64>().ok()?.checked_mul(unit)
}

fn parse_percentages(values: &[&str]) -> Result<String, String> {
    let canonical = |word: &str| match word.parse::<f64>() {
        Ok(percent) if (0.0..=100.0).contains(&percent) => Ok(percent.abs().to_string()),
        _ => Err("a percentile must be a number between 0 and 100".to_owned()),
    };
    let values = values.iter().flat_map(|word| word.split_whitespace());
    Ok(values.map(canonical).collect::<Result<Vec<_>, _>>()?.join(" "))
}

fn parse_save_points(values: &[&str]) -> Result<String, String> {
    let values: Vec<_> = values.iter().flat_map(|word| word.split_whitespace()).collect();
    let numbers = values.iter().all(|word| word.parse::<u32>().is_ok());
    if values.len().is_multiple_of(2) && numbers {
        Ok(values.join(" "))
    } else {
        Err("Invalid save parameters".into())
    }
}

/// Updates the output buffer limits for the given client classes. `before` contains the current limits for
/// all three classes.
fn merge_output_limits(arguments: &[&str], before: &str) -> Result<String, String> {
    let arguments: Vec<_> = arguments.iter().flat_map(|word| word.split_whitespace()).collect();
    let mut all: Vec<String> = before.split(' ').map(str::to_owned).collect();
    let (rows, rest) = arguments.as_chunks::<4>();
    if !rest.is_empty() || rows.is_empty() {
        return Err("Wrong number of arguments in buffer limit configuration.".into());
    }
    for [class, hard, soft, seconds] in rows {
        let class =
            if class.eq_ignore_ascii_case("replica") { "slave".into() } else { class.to_ascii_lowercase() };
        let index = CLASSES.iter().position(|known| *known == class);
        let index = index.ok_or("Invalid client class specified in buffer limit configuration.")?;
        let values = parse_memory_size(hard).zip(parse_memory_size(soft)).zip(seconds.parse::<u32>().ok());
        let ((hard, soft), seconds) =
            values.ok_or("Error in hard, soft or soft_seconds setting in buffer limit configuration.")?;
        let new = [class, hard.to_string(), soft.to_string(), seconds.to_string()];
        if let Some(row) = all.get_mut(index * 4..index * 4 + 4) {
            row.clone_from_slice(&new);
        }
    }
    Ok(all.join(" "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn memory_sizes_accept_decimal_and_binary_units() {
        for (text, bytes) in [
            ("0", Some(0)),
            ("1k", Some(1_000)),
            ("1Kb", Some(1_024)),
            ("2mb", Some(2 << 20)),
            ("3g", Some(3_000_000_000)),
            ("10b", Some(10)),
            ("1x", None),
            ("", None),
            ("-1", None),
            ("99999999999999999999gb", None),
        ] {
            assert_eq!(parse_memory_size(text), bytes, "{text}");
        }
    }

    #[test]
    fn output_limit_classes_are_set_independently() {
        let before = "normal 0 0 0 slave 1 2 3 pubsub 4 5 6";
        let kind = SettingKind::OutputLimits;
        assert_eq!(
            kind.canonicalize(&["pubsub", "1kb", "0", "9"], before).unwrap(),
            "normal 0 0 0 slave 1 2 3 pubsub 1024 0 9"
        );
        assert_eq!(
            kind.canonicalize(&["normal 1 1 1 replica 7 7 7"], before).unwrap(),
            "normal 1 1 1 slave 7 7 7 pubsub 4 5 6"
        );
        for bad in [&["x", "1", "1", "1"][..], &["normal", "1"], &["normal", "x", "1", "1"]] {
            assert!(kind.canonicalize(bad, before).is_err(), "{bad:?}");
        }
    }

    #[test]
    fn save_setting_requires_pairs_of_numbers() {
        assert_eq!(
            SettingKind::Save.canonicalize(&["3600", "1", "300", "100"], "").unwrap(),
            "3600 1 300 100"
        );
        assert_eq!(SettingKind::Save.canonicalize(&[""], "60 1").unwrap(), "");
        assert!(SettingKind::Save.canonicalize(&["60"], "").is_err());
    }
}
