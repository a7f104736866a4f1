//! Cache of parsed styles, keyed by JSON. Most cells in a sheet share one of a few styles.

use std::collections::HashMap;
use std::sync::Arc;

use super::Style;

/// Maximum number of cached styles. A sheet with more distinct styles than this has few duplicates anyway.
const REMEMBERED_MAX: usize = 1_000;

/// Previously parsed styles.
#[derive(Debug, Clone, Default)]
pub(crate) struct StyleCache(HashMap<String, Arc<Style>>);

impl StyleCache {
    /// Parses a style. Returns `None` if it is invalid.
    pub(crate) fn parse(&mut self, json: &str) -> Option<Arc<Style>> {
        if let Some(style) = self.0.get(json) {
            return Some(style.clone());
        }
        let style = Arc::new(Style::from_json(json)?);
        if self.0.len() >= REMEMBERED_MAX {
            self.0.clear();
        }
        self.0.insert(json.to_owned(), style.clone());
        Some(style)
    }
}
