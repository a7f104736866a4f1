//! Parsed styles by their JSON. Most cells of a sheet have one of a few styles, and share it.

use std::collections::HashMap;
use std::sync::Arc;

use super::Style;

/// Most styles that are remembered. A sheet with more of them has hardly two equal ones.
const REMEMBERED_MAX: usize = 1_000;

/// Styles that were parsed before.
#[derive(Debug, Clone, Default)]
pub(crate) struct ParsedStyles(HashMap<String, Arc<Style>>);

impl ParsedStyles {
    /// Parses a style. Returns `None` if it is none.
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
