//! Splits lists into pages (`docs/building/api-conventions.md`).
//!
//! A cursor is base64url JSON with the name of the list and a position in it. The position is the sort key of
//! the last item. If the list has no sort key, it is the ids of the items on both sides of the page break.
//! The name of a nested list starts with its parents, such as the document and the table for records.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use rustidocs_document::api::Page;
use rustidocs_runtime::client::document::LogId;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::json;
use shared::error_code::ErrorCode;
use shared::limits::{PAGE_ITEMS_DEFAULT, PAGE_ITEMS_MAX};
use utoipa::IntoParams;

use super::catalog::CatalogError;

/// Selects one page of a list.
#[derive(Debug, Clone, Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct PageQuery {
    /// The maximum number of items.
    #[param(minimum = 1, maximum = 1000, default = 100)]
    pub limit: Option<usize>,
    /// The `next_cursor` of the previous page.
    pub cursor: Option<String>,
    /// The resources that the list belongs to, outermost first.
    #[serde(skip)]
    parents: Vec<String>,
}

/// The ids of the items on both sides of a page break.
#[derive(Debug, Serialize, Deserialize)]
pub struct PageBreak {
    /// The last item of the page.
    pub last: String,
    /// The item after it, in case the client deletes the items that it has read.
    pub next: String,
}

impl PageQuery {
    /// Selects the page that a client asked for.
    pub fn new(limit: Option<usize>, cursor: Option<String>) -> PageQuery {
        PageQuery { limit, cursor, parents: Vec::new() }
    }

    /// Selects the first page.
    pub fn first(limit: usize) -> PageQuery {
        PageQuery::new(Some(limit), None)
    }

    /// Declares that the list belongs to a document, a table or a member. Its cursors are then rejected by
    /// the same list of any other parent, where they would skip items.
    #[must_use]
    pub fn within(mut self, parent: &str) -> PageQuery {
        self.parents.push(parent.to_owned());
        self
    }

    /// Returns the maximum number of items.
    ///
    /// # Errors
    ///
    /// Fails if the limit is out of range.
    pub fn limit(&self) -> Result<usize, CatalogError> {
        match self.limit.unwrap_or(PAGE_ITEMS_DEFAULT) {
            limit @ 1..=PAGE_ITEMS_MAX => Ok(limit),
            _ => Err(CatalogError::rejected(format!("`limit` must be from 1 to {PAGE_ITEMS_MAX}"))),
        }
    }

    /// Returns the position in the cursor, or `None` for the first page.
    ///
    /// # Errors
    ///
    /// Fails if the cursor is malformed or belongs to another list.
    pub fn position<P: DeserializeOwned>(&self, list: &str) -> Result<Option<P>, CatalogError> {
        let Some(cursor) = &self.cursor else { return Ok(None) };
        let json = URL_SAFE_NO_PAD.decode(cursor).unwrap_or_default();
        match serde_json::from_slice::<(Vec<String>, P)>(&json) {
            Ok((name, position)) if name == self.full_name(list) => Ok(Some(position)),
            _ => Err(invalid_cursor()),
        }
    }

    /// Like [`PageQuery::position`], for a list of stream entries whose cursor holds an entry id as a string.
    ///
    /// # Errors
    ///
    /// Fails if the cursor is malformed or belongs to another list.
    pub fn log_position(&self, list: &str) -> Result<Option<LogId>, CatalogError> {
        let id: Option<String> = self.position(list)?;
        id.map(|id| id.parse().map_err(|_| invalid_cursor())).transpose()
    }

    /// Sorts a complete list by a key that is unique, and returns the selected page.
    ///
    /// # Errors
    ///
    /// Fails if the limit or the cursor is invalid.
    pub fn select_by_key<T, K: Ord + Serialize + DeserializeOwned>(
        &self,
        list: &str,
        mut items: Vec<T>,
        key: impl Fn(&T) -> K,
    ) -> Result<Page<T>, CatalogError> {
        if let Some(last) = self.position::<K>(list)? {
            items.retain(|item| key(item) > last);
        }
        items.sort_by_cached_key(&key);
        self.cut_page(list, items, |last, _| key(last))
    }

    /// Returns the selected page of a complete list that has no sort key. The ids must be unique.
    ///
    /// # Errors
    ///
    /// Fails if the limit or the cursor is invalid, or the items on both sides of the cursor are gone.
    pub fn select_in_order<T>(
        &self,
        list: &str,
        mut items: Vec<T>,
        id: impl Fn(&T) -> String,
    ) -> Result<Page<T>, CatalogError> {
        if let Some(page_break) = self.position::<PageBreak>(list)? {
            let find = |wanted: &str| items.iter().position(|item| id(item) == wanted);
            let start = page_break.locate(find).ok_or_else(outdated_cursor)?;
            items.drain(..start);
        }
        self.cut_page(list, items, |last, next| PageBreak { last: id(last), next: id(next) })
    }

    /// Returns the items up to the limit. If there are more, the cursor holds the `position` between the last
    /// item of the page and the next one.
    ///
    /// # Errors
    ///
    /// Fails if the limit is out of range.
    pub fn cut_page<T, P: Serialize>(
        &self,
        list: &str,
        mut items: Vec<T>,
        position: impl FnOnce(&T, &T) -> P,
    ) -> Result<Page<T>, CatalogError> {
        let limit = self.limit()?;
        let next_cursor = match items.get(limit - 1..) {
            Some([last, next, ..]) => Some(self.cursor_at(list, &position(last, next))),
            _ => None,
        };
        items.truncate(limit);
        Ok(Page { data: items, next_cursor })
    }

    /// Encodes a position in a list.
    pub fn cursor_at(&self, list: &str, position: &impl Serialize) -> String {
        URL_SAFE_NO_PAD.encode(json!([self.full_name(list), position]).to_string())
    }

    fn full_name<'a>(&'a self, list: &'a str) -> Vec<&'a str> {
        self.parents.iter().map(String::as_str).chain([list]).collect()
    }
}

impl PageBreak {
    /// Returns the index at which the next page starts. `find` returns the index of an id.
    pub fn locate(&self, find: impl Fn(&str) -> Option<usize>) -> Option<usize> {
        match find(&self.last) {
            Some(last) => Some(last + 1),
            None => find(&self.next),
        }
    }
}

fn invalid_cursor() -> CatalogError {
    CatalogError::rejected("`cursor` must be a `next_cursor` from this list")
}

/// Returns the error for a [`PageBreak`] that is no longer in its list.
pub fn outdated_cursor() -> CatalogError {
    let message = "the items at this cursor are no longer in the list: start again without a cursor";
    CatalogError::Rejected(ErrorCode::Conflict, message.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after<T>(page: &Page<T>) -> PageQuery {
        PageQuery::new(Some(2), page.next_cursor.clone())
    }

    #[test]
    fn sorted_list_neither_skips_nor_repeats_after_changes() {
        let first = PageQuery::first(2).select_by_key("numbers", vec![40, 10, 30, 20], u8::clone).unwrap();
        assert_eq!(first.data, [10, 20]);
        for changed in [vec![1, 2, 3, 10, 20, 30, 40], vec![30, 40]] {
            let second = after(&first).select_by_key("numbers", changed, u8::clone).unwrap();
            assert_eq!(second, Page { data: vec![30, 40], next_cursor: None });
        }
    }

    #[test]
    fn unsorted_list_continues_while_either_neighbor_remains() {
        let select = |query: &PageQuery, items: &str| {
            query.select_in_order("letters", items.chars().collect(), char::to_string)
        };
        let first = select(&PageQuery::first(2), "dcba").unwrap();
        assert_eq!(first.data, ['d', 'c']);
        for (changed, expected) in [("xdcba", "ba"), ("dcxba", "xb"), ("ba", "ba"), ("dca", "a")] {
            assert_eq!(
                String::from_iter(select(&after(&first), changed).unwrap().data),
                expected,
                "{changed}"
            );
        }
        assert_eq!(select(&after(&first), "da").unwrap_err().code(), ErrorCode::Conflict);
    }

    #[test]
    fn rejects_bad_limits_and_foreign_cursors() {
        let limits = [0, PAGE_ITEMS_MAX + 1].map(PageQuery::first);
        let cursors = [
            String::new(),
            "20".to_owned(),
            PageQuery::default().cursor_at("other", &20),
            PageQuery::default().cursor_at("numbers", &"20"),
            PageQuery::default().within("other").cursor_at("numbers", &20),
        ];
        let cursors = cursors.map(|cursor| PageQuery::new(None, Some(cursor)));
        for query in limits.into_iter().chain(cursors) {
            let error = query.select_by_key("numbers", vec![10], u8::clone).unwrap_err();
            assert_eq!(error.code(), ErrorCode::Invalid, "{query:?}");
        }
    }
}
