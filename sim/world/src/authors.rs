//! Tracks the words that simulated users type, and the status that the desktop app reports for each word:
//! typed, journaled or saved.
//!
//! Each word has the form `<author.number>`. Numbers start at 1, and each app instance is a separate author,
//! so a word identifies its author and its position in the typing order.

use std::time::Duration;

/// Maximum time for a session to journal an edit and count it as unsaved.
const TAKEN_AFTER: Duration = Duration::from_millis(100);

/// One desktop app instance.
#[derive(Debug, Default)]
pub(crate) struct Author {
    /// Time at which each word was typed.
    typed: Vec<Duration>,
    /// Number of words written to the journal so far. These words must not be lost, because the machine's
    /// disk is healthy.
    pub(crate) kept: usize,
    /// Number of words that the app has reported as saved so far.
    pub(crate) saved: usize,
}

impl Author {
    /// Number of words typed so far.
    pub(crate) fn word_count(&self) -> usize {
        self.typed.len()
    }

    /// Returns the number of words that the session is guaranteed to have accepted by the given time.
    fn words_accepted_before(&self, at: Duration) -> usize {
        self.typed.partition_point(|typed| *typed + TAKEN_AFTER <= at)
    }
}

/// All app instances ever started.
#[derive(Debug, Default)]
pub(crate) struct Authors {
    pub(crate) authors: Vec<Author>,
}

impl Authors {
    /// Registers a new app instance and returns its author number.
    pub(crate) fn register(&mut self) -> usize {
        self.authors.push(Author::default());
        self.authors.len() - 1
    }

    /// Generates an author's next word.
    pub(crate) fn next_word(&mut self, author: usize, now: Duration) -> String {
        let typed = &mut self.authors[author].typed;
        typed.push(now);
        format!("<{author}.{}>", typed.len())
    }

    /// Records that the app is still running, which implies that all but the most recently typed words are in
    /// its journal.
    pub(crate) fn record_alive(&mut self, author: usize, now: Duration) {
        let author = &mut self.authors[author];
        author.kept = author.words_accepted_before(now);
    }

    /// Records the number of unsaved edits that an app reported at or after `since`. Returns the number of
    /// that app's words that have been saved.
    pub(crate) fn record_unsaved(&mut self, author: usize, unsaved: u64, since: Duration) -> usize {
        let author = &mut self.authors[author];
        let saved = author
            .words_accepted_before(since)
            .saturating_sub(usize::try_from(unsaved).unwrap_or(usize::MAX));
        author.saved = author.saved.max(saved);
        author.saved
    }

    /// Parses a document into (author, number) pairs.
    ///
    /// # Errors
    /// Fails if the document contains any other text.
    pub(crate) fn parse_words(text: &str) -> Result<Vec<(usize, usize)>, String> {
        let mut words = Vec::new();
        for word in text.split_inclusive('>') {
            let parts = word.strip_prefix('<').and_then(|word| word.strip_suffix('>'));
            let numbers = parts.and_then(|parts| parts.split_once('.'));
            let parsed =
                numbers.and_then(|(author, number)| Some((author.parse().ok()?, number.parse().ok()?)));
            words.push(parsed.ok_or_else(|| format!("{word:?} was never typed by any user"))?);
        }
        Ok(words)
    }
}
