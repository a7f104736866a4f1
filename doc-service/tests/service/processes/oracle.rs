//! The oracle: tracks typed words, words reported as saved, and the maximum save latency.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};

use parking_lot::Mutex;
use rustidocs_runtime::time::{Duration, Instant};

/// Number of documents.
pub(crate) const DOCUMENTS: usize = 5;
/// Delay between the words that a simulated user types.
pub(crate) const BETWEEN_WORDS: Duration = Duration::from_millis(80);

/// State shared by all typists.
pub(crate) struct Oracle {
    documents: [Mutex<DocumentWords>; DOCUMENTS],
    stop: AtomicBool,
    /// Number of simulated users that are still typing.
    typing: AtomicUsize,
    saved: AtomicUsize,
    longest_ms: AtomicU64,
}

/// The words typed in one document.
#[derive(Default)]
pub(crate) struct DocumentWords {
    pub(crate) typed: BTreeSet<String>,
    pub(crate) saved: BTreeSet<String>,
}

impl Oracle {
    /// Creates an oracle for the given number of simulated users.
    pub(crate) fn new(typists: usize) -> Oracle {
        Oracle {
            documents: Default::default(),
            stop: AtomicBool::new(false),
            typing: AtomicUsize::new(typists),
            saved: AtomicUsize::new(0),
            longest_ms: AtomicU64::new(0),
        }
    }

    pub(crate) fn words(&self, document: usize) -> parking_lot::MutexGuard<'_, DocumentWords> {
        self.documents[document].lock()
    }

    pub(crate) fn record_typed(&self, document: usize, word: &str) {
        self.words(document).typed.insert(word.to_owned());
    }

    pub(crate) fn record_saved(&self, document: usize, word: String, typed_at: Instant) {
        self.words(document).saved.insert(word);
        self.saved.fetch_add(1, Ordering::Relaxed);
        self.longest_ms.fetch_max(typed_at.elapsed().as_millis() as u64, Ordering::Relaxed);
    }

    /// Returns the number of words that were reported as saved.
    pub(crate) fn saved_count(&self) -> usize {
        self.saved.load(Ordering::Relaxed)
    }

    /// Returns the longest delay between typing a word and its *saved* acknowledgment since the last call, in
    /// milliseconds.
    pub(crate) fn take_max_save_latency_ms(&self) -> u64 {
        self.longest_ms.swap(0, Ordering::Relaxed)
    }

    /// Signals the typists to stop.
    pub(crate) fn stop(&self) {
        self.stop.store(true, Ordering::Relaxed);
    }

    pub(crate) fn is_stopped(&self) -> bool {
        self.stop.load(Ordering::Relaxed)
    }

    /// Records that a simulated user has stopped typing. Called once per user.
    pub(crate) fn record_typist_done(&self) {
        self.typing.fetch_sub(1, Ordering::AcqRel);
    }

    /// Returns true if typing has stopped and this text contains every typed word.
    pub(crate) fn is_complete(&self, document: usize, text: &str) -> bool {
        self.typing.load(Ordering::Acquire) == 0
            && split_words(text).len() == self.words(document).typed.len()
    }

    /// Checks that the text contains every typed word exactly once and contains no other words.
    ///
    /// # Panics
    /// Panics if the check fails. The panic message lists the offending words.
    pub(crate) fn check(&self, document: usize, whose: &str, text: &str) {
        let words = self.words(document);
        let found = split_words(text);
        let there: BTreeSet<String> = found.iter().cloned().collect();
        let lost: Vec<_> = words.saved.difference(&there).collect();
        assert!(
            lost.is_empty(),
            "document {document}, {whose}: {} saved words were lost: {lost:?}",
            lost.len()
        );
        let invented: Vec<_> = there.difference(&words.typed).collect();
        assert!(invented.is_empty(), "document {document}, {whose}: unexpected words: {invented:?}");
        assert_eq!(found.len(), there.len(), "document {document}, {whose}: some words are duplicated");
        let missing: Vec<_> = words.typed.difference(&there).collect();
        assert!(missing.is_empty(), "document {document}, {whose}: typed words are missing: {missing:?}");
    }
}

fn split_words(text: &str) -> Vec<String> {
    text.split_inclusive('>').map(str::to_owned).collect()
}

/// Returns an insert position that does not split a word: after the first word that ends at or after `from`.
pub(crate) fn word_boundary(text: &str, from: usize) -> usize {
    // All words are ASCII, so each character is one byte.
    text.as_bytes()
        .iter()
        .skip(from)
        .position(|letter| *letter == b'>')
        .map_or(text.len(), |at| from + at + 1)
}

/// Checks `text` against a document where two words were typed and the first was saved.
fn check_text(text: &str) -> Result<(), String> {
    let oracle = Oracle::new(1);
    for word in ["<0.1>", "<0.2>"] {
        oracle.record_typed(0, word);
    }
    oracle.record_saved(0, "<0.1>".into(), Instant::now());
    let checked = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| oracle.check(0, "a copy", text)));
    checked.map_err(|panic| panic.downcast_ref::<String>().cloned().unwrap_or_default())
}

#[test]
fn detects_lost_duplicated_and_unexpected_words() {
    assert_eq!(check_text("<0.2><0.1>"), Ok(()));
    for (text, says) in [
        ("<0.2>", "1 saved words were lost"),
        ("<0.1><0.2><9.9>", "unexpected words"),
        ("<0.1><0.2><0.2>", "words are duplicated"),
        ("<0.1>", "typed words are missing"),
        ("<0.<0.2>1>", "saved words were lost"),
    ] {
        let panic = check_text(text).unwrap_err();
        assert!(panic.contains(says), "{text}: {panic}");
    }
}
