//! Name-based token scopes: document lists, prefixes and subdocuments.
//!
//! # Subdocuments
//!
//! In Yjs, the application is responsible for opening subdocuments, usually by `guid`. Any writer can insert
//! an arbitrary `guid` into a document, including another document's id. Access is therefore based only on
//! names, never on content: the subdocuments of `notes` are named `notes/subdocuments/GUID`.

use std::fmt;
use std::str::FromStr;

use shared::names::DocumentId;

/// Separates a document id from a subdocument name. A slash is not enough, because `project/42` and
/// `project/42/salaries` often belong to different users.
const SUBDOCUMENTS: &str = "/subdocuments/";

/// The documents that a token covers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TokenScope {
    /// All documents, and the service itself.
    Everything,
    /// The documents of one workspace.
    Workspace(String),
    /// One document.
    Document(DocumentId),
    /// The documents matching any of these patterns.
    Documents(Vec<Pattern>),
    /// Only `/metrics`. Grants no access to documents.
    Metrics,
}

/// One entry in the `documents` claim.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Pattern {
    /// One document, such as `notes`.
    Id(DocumentId),
    /// All documents under a prefix: `project` for `project/*`.
    Below(DocumentId),
}

/// The string is not a valid [`Pattern`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("expected a document id without wildcards, or a prefix such as project/*")]
pub struct ParsePatternError;

impl Pattern {
    /// Returns true if the pattern matches the document or one of its ancestors.
    pub fn covers(&self, document: &DocumentId) -> bool {
        match self {
            Pattern::Id(id) => belongs_to(document, id),
            Pattern::Below(name) => {
                let rest = document.as_str().strip_prefix(name.as_str());
                // `project/*` does not match the document `project`, so it does not match that document's
                // subdocuments either.
                rest.and_then(|rest| rest.strip_prefix('/')).is_some_and(|rest| !rest.is_empty())
                    && !belongs_to(document, name)
            }
        }
    }
}

impl FromStr for Pattern {
    type Err = ParsePatternError;

    fn from_str(text: &str) -> Result<Pattern, ParsePatternError> {
        // Reject any other asterisk, because the user would expect it to be a wildcard.
        let id = |name: &str| name.parse().ok().filter(|_| !name.contains('*')).ok_or(ParsePatternError);
        match text.strip_suffix("/*") {
            Some(name) => id(name).map(Pattern::Below),
            None => id(text).map(Pattern::Id),
        }
    }
}

impl fmt::Display for Pattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Pattern::Id(id) => write!(f, "{id}"),
            Pattern::Below(name) => write!(f, "{name}/*"),
        }
    }
}

/// Returns true if a document is `own`, or a subdocument of it at any depth.
pub fn belongs_to(document: &DocumentId, own: &DocumentId) -> bool {
    document == own || parents(document).any(|parent| parent == own.as_str())
}

/// Returns the top-level document of a subdocument, or the document itself if it has no parent.
pub fn root_document(document: &DocumentId) -> DocumentId {
    parents(document).find_map(|parent| parent.parse().ok()).unwrap_or_else(|| document.clone())
}

/// Returns the names of a subdocument's ancestors, outermost first.
fn parents(document: &DocumentId) -> impl Iterator<Item = &str> {
    let name = document.as_str();
    name.match_indices(SUBDOCUMENTS).map(|(at, _)| &name[..at])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scope_pattern_applies_only_to_matching_documents_and_subdocuments() {
        for (pattern, document, is_covered) in [
            ("notes", "notes", true),
            ("notes", "notes/subdocuments/7", true),
            ("notes", "notes/subdocuments/7/subdocuments/8", true),
            ("notes", "notes2", false),
            ("notes", "notes/7", false),
            ("notes", "notes/subdocuments", false),
            ("notes", "notes2/subdocuments/7", false),
            ("notes", "plan/subdocuments/notes", false),
            ("notes/subdocuments/7", "notes/subdocuments/7/subdocuments/8", true),
            ("notes/subdocuments/7", "notes", false),
            ("notes/subdocuments", "notes/subdocuments/subdocuments/7", false),
            ("project/*", "project/a", true),
            ("project/*", "project/a/b", true),
            ("project/*", "project/a/subdocuments/7", true),
            ("project/*", "project", false),
            ("project/*", "project/", false),
            ("project/*", "projects/a", false),
            ("project/*", "project/subdocuments/7", false),
        ] {
            let covers = pattern.parse::<Pattern>().unwrap().covers(&document.parse().unwrap());
            assert_eq!(covers, is_covered, "{pattern} and {document}");
        }
    }

    #[test]
    fn wildcard_is_only_allowed_after_final_slash() {
        for bad in ["", "*", "/*", "project*", "*/notes", "a/*/b", "a/*/*", "a{b/*"] {
            assert_eq!(bad.parse::<Pattern>(), Err(ParsePatternError), "{bad}");
        }
    }
}
