//! Messages for the user.

use crate::i18n::{msgid, tr_dynamic};

/// Shown when the user tries to change the document list while offline.
pub const NEEDS_CONNECTION: &str = msgid("This action isn’t available offline. Reconnect and try again.");

/// Translates an error and formats it as a sentence, capitalized and ending in a period. For errors
/// that have a code, use [`error_message`](super::error_message::error_message) instead.
pub fn to_sentence(message: &str) -> String {
    let message = tr_dynamic(message);
    let mut letters = message.chars();
    let first = letters.next().map(|letter| letter.to_uppercase().to_string()).unwrap_or_default();
    format!("{first}{}.", letters.as_str().trim_end_matches('.'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejection_reason_is_formatted_as_a_sentence() {
        assert_eq!(to_sentence("there is no such sheet"), "There is no such sheet.");
        assert_eq!(to_sentence("Done."), "Done.");
    }
}
