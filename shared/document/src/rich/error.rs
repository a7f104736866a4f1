//! Errors from appending content.

use super::schema::{DEPTH_MAX, NODES_MAX};
use crate::UpdateValidationError;
use crate::guard::EnginePanic;

/// The reason content could not be appended to a rich text document.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RichTextError {
    /// The document contains plain text or another application's content.
    #[error(
        "Rich text can only be appended to an empty document, or to a Tiptap, BlockNote or Lexical document."
    )]
    NotRichText,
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
    #[error("At most {NODES_MAX} nodes can be appended at once.")]
    TooManyNodes,
    /// The update exceeds a general update limit, such as size.
    #[error("The content cannot be appended: {0}.")]
    Refused(UpdateValidationError),
    /// The document is broken.
    #[error(transparent)]
    Broken(#[from] EnginePanic),
}

impl RichTextError {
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
