//! Reasons why content is not appended.

use super::schema::{DEPTH_MAX, NODES_MAX};
use crate::BadUpdate;
use crate::guard::Broken;

/// The reason why content was not appended to a rich text.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RichTextError {
    /// The document holds plain text, or the content of another program.
    #[error(
        "Rich text can be appended only to an empty document, or to one of Tiptap, BlockNote or Lexical."
    )]
    NotRichText,
    /// A part of the content is malformed, or the document's editor could not load it.
    #[error("{reason}")]
    Invalid {
        /// JSON pointer to the part.
        pointer: String,
        /// The mistake, as a sentence.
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
    /// The update exceeds a limit that holds for all updates, such as their size.
    #[error("The content cannot be appended: {0}.")]
    Refused(BadUpdate),
    /// The document is broken.
    #[error(transparent)]
    Broken(#[from] Broken),
}

impl RichTextError {
    /// Returns the JSON pointer (RFC 6901) to the wrong part of the appended node. It is empty for the whole.
    pub fn pointer(&self) -> String {
        match self {
            RichTextError::Invalid { pointer, .. } | RichTextError::TooDeep { pointer } => pointer.clone(),
            _ => String::new(),
        }
    }

    /// Moves the pointer below a member of the node's parent.
    pub(super) fn under(mut self, member: &str, index: usize) -> RichTextError {
        if let RichTextError::Invalid { pointer, .. } | RichTextError::TooDeep { pointer } = &mut self {
            pointer.insert_str(0, &format!("/{member}/{index}"));
        }
        self
    }
}
