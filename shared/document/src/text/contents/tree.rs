//! The shared types of a document and their content.

use std::borrow::Cow;

use shared::protocol::lib0::{BadEncoding, Reader};

use crate::guard::Lists;
use crate::update::content::{self, UNSAID};
use crate::update::walk::{Block, Id, Parent, Update};

/// First byte of a string in lib0's encoding of values.
const ANY_STRING: u8 = 119;

/// Reads shared types.
pub(crate) struct Tree<'l, 'a> {
    lists: &'l Lists<'a>,
    pub(crate) items: crate::guard::Items<'l, 'a>,
    bytes: &'a [u8],
}

/// A shared type.
#[derive(Debug, Default)]
pub(crate) struct Node<'a> {
    /// The edit that made the type. A root type has none.
    pub(crate) id: Option<Id>,
    /// Number of the type in the encoding.
    pub(crate) kind: u8,
    /// The name of an XML element or hook.
    pub(crate) name: &'a str,
    /// Children, in order.
    pub(crate) children: Vec<Item<'a>>,
    /// Keys and their values.
    pub(crate) attributes: Vec<(&'a str, Item<'a>)>,
}

/// An item of a list, or the value of a key.
#[derive(Debug)]
pub(crate) enum Item<'a> {
    /// A run of characters.
    Letters(Cow<'a, str>),
    /// A format for the characters that follow: name and JSON value.
    Format(&'a str, &'a str),
    /// An embedded value as JSON.
    Embed(&'a str),
    /// A value in lib0's encoding.
    Value(&'a [u8]),
    Bytes(&'a [u8]),
    Subdocument(&'a str),
    Type(Node<'a>),
}

impl<'a> Node<'a> {
    /// Returns the children that are shared types.
    pub(crate) fn types(&self) -> impl Iterator<Item = &Node<'a>> {
        self.children.iter().filter_map(|item| if let Item::Type(node) = item { Some(node) } else { None })
    }

    /// Returns the value of a key, if it is a string.
    pub(crate) fn string(&self, key: &str) -> Option<&'a str> {
        match self.attributes.iter().find(|(name, _)| *name == key)? {
            (_, Item::Value([ANY_STRING, string @ ..])) => Reader::new(string).text().ok(),
            _ => None,
        }
    }

    /// Returns the type of a node that Lexical wrote, such as `paragraph`.
    pub(crate) fn lexical_type(&self) -> Option<&'a str> {
        self.string("__type")
    }

    /// Returns true if it has no content.
    pub(crate) fn is_empty(&self) -> bool {
        self.children.is_empty() && self.attributes.is_empty()
    }

    /// Returns true if it has characters, formats or embedded values as children.
    pub(crate) fn has_letters(&self) -> bool {
        let is_letters =
            |item: &Item<'_>| matches!(item, Item::Letters(_) | Item::Format(..) | Item::Embed(_));
        self.children.iter().any(is_letters)
    }
}

impl<'l, 'a> Tree<'l, 'a> {
    /// Makes a reader of types. `bytes` are the bytes from which the lists were read.
    pub(crate) fn new(lists: &'l Lists<'a>, bytes: &'a [u8]) -> Tree<'l, 'a> {
        Tree { lists, items: lists.items(), bytes }
    }

    /// Returns a root type with all its content. Types are nested at most
    /// [`shared::limits::UPDATE_NESTING_MAX`] levels deep.
    pub(crate) fn root(&self, name: &'a str) -> Node<'a> {
        self.node(Parent::Root(name), UNSAID, "")
    }

    fn node(&self, parent: Parent<'a>, kind: u8, name: &'a str) -> Node<'a> {
        let mut children = Vec::new();
        for block in self.items.of(parent, None) {
            self.read(block, &mut children);
        }
        let value = |key: &'a str| {
            let mut values = Vec::new();
            self.read(self.items.value(parent, key)?, &mut values);
            Some((key, values.pop()?))
        };
        let attributes = self.lists.keys(parent).filter_map(value).collect();
        let id = if let Parent::Type(id) = parent { Some(id) } else { None };
        Node { id, kind, name, children, attributes }
    }

    /// Appends the content of a block.
    fn read(&self, block: &Block<'a>, out: &mut Vec<Item<'a>>) {
        // The block was parsed before, so this cannot fail.
        let _ = self.read_content(block, out);
    }

    fn read_content(&self, block: &Block<'a>, out: &mut Vec<Item<'a>>) -> Result<(), BadEncoding> {
        let (kind, mut reader) = Update::content(block, self.bytes);
        match kind {
            content::STRING => match out.last_mut() {
                Some(Item::Letters(letters)) => letters.to_mut().push_str(reader.text()?),
                _ => out.push(Item::Letters(reader.text()?.into())),
            },
            content::FORMAT => out.push(Item::Format(reader.text()?, reader.text()?)),
            content::EMBED => out.push(Item::Embed(reader.text()?)),
            content::BINARY => out.push(Item::Bytes(reader.byte_string()?)),
            content::SUBDOCUMENT => out.push(Item::Subdocument(reader.text()?)),
            content::JSON => {
                for _ in 0..reader.number()? {
                    out.push(Item::Embed(reader.text()?));
                }
            }
            content::VALUES => {
                for _ in 0..reader.number()? {
                    out.push(Item::Value(value(&mut reader)?));
                }
            }
            content::TYPE => {
                let kind = reader.byte()?;
                let has_name = matches!(kind, content::XML_ELEMENT | content::XML_HOOK);
                let name = if has_name { reader.text()? } else { "" };
                out.push(Item::Type(self.node(Parent::Type(block.id), kind, name)));
            }
            _ => {}
        }
        Ok(())
    }
}

/// Returns the bytes of the next value.
fn value<'a>(reader: &mut Reader<'a>) -> Result<&'a [u8], BadEncoding> {
    let mut ahead = reader.clone();
    content::value(&mut ahead).map_err(|_| BadEncoding::End)?;
    reader.take(ahead.position() - reader.position())
}
