//! Errors from reading and editing rich text.

use super::schema::{DEPTH_MAX, NODES_MAX};
use crate::UpdateValidationError;
use crate::guard::EnginePanic;

/// The reason a rich text document could not be read or edited.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RichTextError {
    /// The document contains plain text or another application's content.
    #[error(
        "Rich text can only be written to an empty document, or to a Tiptap, BlockNote or Lexical document."
    )]
    NotRichText,
    /// The content is in a layout that this module does not know.
    #[error(
        "This rich text is in an unsupported layout, such as that of Yjs 14. Read it as text, raw or yjs."
    )]
    Unreadable,
    /// Part of the content is malformed, or the document's editor could not load it.
    #[error("{reason}")]
    Invalid {
        /// JSON pointer to the invalid part.
        pointer: String,
        /// A sentence describing the problem.
        reason: String,
    },
    /// The nodes are nested too deeply.
    #[error("Nodes can be nested at most {DEPTH_MAX} levels deep.")]
    TooDeep {
        /// JSON pointer to the first node that is too deep.
        pointer: String,
    },
    /// The content has too many nodes.
    #[error("At most {NODES_MAX} nodes can be written at once.")]
    TooManyNodes,
    /// The update exceeds a general update limit, such as size.
    #[error("The content cannot be written: {0}.")]
    Rejected(UpdateValidationError),
    /// The document is broken.
    #[error(transparent)]
    Broken(#[from] EnginePanic),
}

impl RichTextError {
    pub(super) fn invalid(reason: impl Into<String>) -> RichTextError {
        RichTextError::Invalid { pointer: String::new(), reason: reason.into() }
    }

    /// Returns the JSON pointer (RFC 6901) to the invalid part of the appended node. Empty for the node
    /// itself.
    pub fn pointer(&self) -> String {
        match self {
            RichTextError::Invalid { pointer, .. } | RichTextError::TooDeep { pointer } => pointer.clone(),
            _ => String::new(),
        }
    }

    /// Prepends a path segment to the JSON pointer, making it relative to the parent node.
    pub(super) fn with_prefix(mut self, member: &str, index: usize) -> RichTextError {
        if let RichTextError::Invalid { pointer, .. } | RichTextError::TooDeep { pointer } = &mut self {
            pointer.insert_str(0, &format!("/{member}/{index}"));
        }
        self
    }
}
