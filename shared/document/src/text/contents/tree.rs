//! The shared types of a document and their content.

use std::borrow::Cow;

use shared::protocol::lib0::{Lib0Error, Lib0Reader};

use crate::guard::Lists;
use crate::update::content::{self, UNSPECIFIED, XML_ELEMENT, XML_HOOK, XML_TEXT};
use crate::update::parser::{Id, Parent, Update, UpdateBlock};

/// String tag in lib0's value encoding.
const ANY_STRING: u8 = 119;

/// Reads shared types.
pub(crate) struct Tree<'l, 'a> {
    pub(crate) lists: &'l Lists<'a>,
    pub(crate) items: crate::guard::Items<'l, 'a>,
    pub(crate) bytes: &'a [u8],
}

/// A shared type.
#[derive(Debug, Default)]
pub(crate) struct TypeNode<'a> {
    /// The edit that created the type, or `None` for a root type.
    pub(crate) id: Option<Id>,
    /// The type's tag in the encoding.
    pub(crate) kind: u8,
    /// The name of an XML element or hook.
    pub(crate) name: &'a str,
    /// Children, in order.
    pub(crate) children: Vec<TreeItem<'a>>,
    /// Keys and their values.
    pub(crate) attributes: Vec<(&'a str, TreeItem<'a>)>,
}

/// A list item or map value.
#[derive(Debug)]
pub(crate) enum TreeItem<'a> {
    /// A run of characters.
    Letters(Cow<'a, str>),
    /// A formatting attribute for the text that follows, as a name and a JSON value.
    Format(&'a str, &'a str),
    /// An embedded value as JSON.
    Embed(&'a str),
    /// A lib0-encoded value.
    Value(&'a [u8]),
    Bytes(&'a [u8]),
    /// A subdocument's guid, and its lib0-encoded options.
    Subdocument(&'a str, &'a [u8]),
    Type(TypeNode<'a>),
}

impl<'a> TypeNode<'a> {
    /// Returns the children that are shared types.
    pub(crate) fn child_types(&self) -> impl Iterator<Item = &TypeNode<'a>> {
        self.children
            .iter()
            .filter_map(|item| if let TreeItem::Type(node) = item { Some(node) } else { None })
    }

    /// Returns the value of a key, if it is a string.
    pub(crate) fn string(&self, key: &str) -> Option<&'a str> {
        match self.attributes.iter().find(|(name, _)| *name == key)? {
            (_, TreeItem::Value([ANY_STRING, string @ ..])) => Lib0Reader::new(string).text().ok(),
            _ => None,
        }
    }

    /// Returns the type of a Lexical node, such as `paragraph`.
    pub(crate) fn lexical_type(&self) -> Option<&'a str> {
        self.string("__type")
    }

    /// Returns true if the type has no content.
    pub(crate) fn is_empty(&self) -> bool {
        self.children.is_empty() && self.attributes.is_empty()
    }

    /// Returns true if the type's children include characters, formatting attributes or embedded values.
    pub(crate) fn has_text(&self) -> bool {
        let is_letters = |item: &TreeItem<'_>| {
            matches!(item, TreeItem::Letters(_) | TreeItem::Format(..) | TreeItem::Embed(_))
        };
        self.children.iter().any(is_letters)
    }

    /// Returns true if the type has children, and all of them are XML nodes.
    pub(crate) fn has_only_xml(&self) -> bool {
        let is_xml = |item: &TreeItem<'_>| {
            matches!(item, TreeItem::Type(TypeNode { kind: XML_ELEMENT | XML_HOOK | XML_TEXT, .. }))
        };
        !self.children.is_empty() && self.children.iter().all(is_xml)
    }

    /// Returns true if a root type is a map or an array, judging by its current content.
    pub(crate) fn is_data_root(&self) -> bool {
        !self.has_text() && !self.has_only_xml()
    }
}

impl<'l, 'a> Tree<'l, 'a> {
    /// Creates a type reader. `bytes` is the buffer the lists were parsed from.
    pub(crate) fn new(lists: &'l Lists<'a>, bytes: &'a [u8]) -> Tree<'l, 'a> {
        Tree { lists, items: lists.items(), bytes }
    }

    /// Returns a root type with all its content. Types are nested at most
    /// [`shared::limits::UPDATE_NESTING_MAX`] levels deep.
    pub(crate) fn root(&self, name: &'a str) -> TypeNode<'a> {
        self.node(Parent::Root(name), UNSPECIFIED, "")
    }

    fn node(&self, parent: Parent<'a>, kind: u8, name: &'a str) -> TypeNode<'a> {
        let mut children = Vec::new();
        for block in self.items.live(parent, None) {
            self.read(block, &mut children);
        }
        let value = |key: &'a str| {
            let mut values = Vec::new();
            self.read(self.items.value(parent, key)?, &mut values);
            Some((key, values.pop()?))
        };
        let attributes = self.lists.keys(parent).filter_map(value).collect();
        let id = if let Parent::Type(id) = parent { Some(id) } else { None };
        TypeNode { id, kind, name, children, attributes }
    }

    /// Appends the content of a block.
    fn read(&self, block: &UpdateBlock<'a>, out: &mut Vec<TreeItem<'a>>) {
        // The block was already parsed, so this cannot fail.
        let _ = self.read_content(block, out);
    }

    fn read_content(&self, block: &UpdateBlock<'a>, out: &mut Vec<TreeItem<'a>>) -> Result<(), Lib0Error> {
        let (kind, mut reader) = Update::content(block, self.bytes);
        match kind {
            content::STRING => match out.last_mut() {
                Some(TreeItem::Letters(letters)) => letters.to_mut().push_str(reader.text()?),
                _ => out.push(TreeItem::Letters(reader.text()?.into())),
            },
            content::FORMAT => out.push(TreeItem::Format(reader.text()?, reader.text()?)),
            content::EMBED => out.push(TreeItem::Embed(reader.text()?)),
            content::BINARY => out.push(TreeItem::Bytes(reader.byte_string()?)),
            content::SUBDOCUMENT => {
                out.push(TreeItem::Subdocument(reader.text()?, read_value_bytes(&mut reader)?));
            }
            content::JSON => {
                for _ in 0..reader.number()? {
                    out.push(TreeItem::Embed(reader.text()?));
                }
            }
            content::VALUES => {
                for _ in 0..reader.number()? {
                    out.push(TreeItem::Value(read_value_bytes(&mut reader)?));
                }
            }
            content::TYPE => {
                let kind = reader.byte()?;
                let has_name = matches!(kind, content::XML_ELEMENT | content::XML_HOOK);
                let name = if has_name { reader.text()? } else { "" };
                out.push(TreeItem::Type(self.node(Parent::Type(block.id), kind, name)));
            }
            _ => {}
        }
        Ok(())
    }
}

/// Returns the bytes of the next value.
pub(crate) fn read_value_bytes<'a>(reader: &mut Lib0Reader<'a>) -> Result<&'a [u8], Lib0Error> {
    let mut ahead = reader.clone();
    content::read_value(&mut ahead).map_err(|_| Lib0Error::End)?;
    reader.take(ahead.position() - reader.position())
}
