//! Small XML fragments as trees. Namespaces are stripped from names.

use quick_xml::escape::{resolve_predefined_entity, unescape};
use quick_xml::events::{BytesStart, Event};
use shared::limits::FILE_NESTING_MAX;

use super::FileError;
use super::package::{Package, attribute, corrupt_file_error};

/// An element and its descendants.
pub(super) struct Element {
    pub(super) start: BytesStart<'static>,
    pub(super) children: Vec<Element>,
    /// The element's own text, excluding the text of child elements.
    pub(super) text: String,
}

impl Element {
    fn empty(start: &BytesStart<'_>) -> Element {
        Element { start: start.clone().into_owned(), children: Vec::new(), text: String::new() }
    }

    pub(super) fn name(&self) -> &str {
        self.start.local_name().into_inner()
    }

    pub(super) fn attribute(&self, name: &str) -> Option<String> {
        Some(unescape(&attribute(&self.start, name)?).ok()?.into_owned())
    }

    /// Returns true if an attribute has the given value.
    pub(super) fn has(&self, name: &str, value: &str) -> bool {
        self.attribute(name).is_some_and(|own| own == value)
    }

    /// Returns true if a Boolean attribute is present and false.
    pub(super) fn is_false(&self, name: &str) -> bool {
        matches!(self.attribute(name).as_deref(), Some("0" | "false"))
    }

    pub(super) fn child(&self, name: &str) -> Option<&Element> {
        self.children.iter().find(|child| child.name() == name)
    }

    /// Returns a child's `val` attribute, which is how files store most settings.
    pub(super) fn setting(&self, name: &str) -> Option<String> {
        self.child(name)?.attribute("val")
    }

    /// Returns true if a Boolean child element is present and not switched off.
    pub(super) fn is_enabled(&self, name: &str) -> bool {
        self.child(name).is_some_and(|child| !child.is_false("val"))
    }

    /// Returns the outermost elements with this name, at any depth.
    pub(super) fn find_all(&self, name: &str) -> Vec<&Element> {
        let children = self.children.iter();
        children
            .flat_map(|child| if child.name() == name { vec![child] } else { child.find_all(name) })
            .collect()
    }

    /// Returns true if a descendant has one of these names.
    pub(super) fn contains(&self, names: &[&str]) -> bool {
        self.children.iter().any(|child| names.contains(&child.name()) || child.contains(names))
    }

    /// Returns the concatenated text of these elements.
    pub(super) fn joined_text(&self, name: &str) -> String {
        self.find_all(name).into_iter().map(|element| &*element.text).collect()
    }
}

/// Builds the outermost elements that have any of the given names from a stream of XML events.
pub(super) struct TreeBuilder<'n> {
    names: &'n [&'n str],
    /// The elements whose end tags are still to come, outermost first.
    open: Vec<Element>,
}

impl<'n> TreeBuilder<'n> {
    pub(super) fn new(names: &'n [&'n str]) -> TreeBuilder<'n> {
        TreeBuilder { names, open: Vec::new() }
    }

    /// Adds an event, and returns the tree that it completes.
    pub(super) fn push(&mut self, event: &Event<'_>) -> Result<Option<Element>, FileError> {
        match (event, self.open.last_mut()) {
            (Event::Start(start), parent)
                if parent.is_some() || self.names.contains(&start.local_name().as_ref()) =>
            {
                if self.open.len() >= FILE_NESTING_MAX {
                    return Err(corrupt_file_error("its XML is nested too deeply"));
                }
                self.open.push(Element::empty(start));
            }
            (Event::Text(text), Some(element)) => element.text.push_str(&text.xml10_content()),
            (Event::CData(text), Some(element)) => element.text.push_str(&text.xml10_content()),
            (Event::GeneralRef(reference), Some(element)) => match resolve_predefined_entity(reference) {
                Some(text) => element.text.push_str(text),
                None => element.text.extend(reference.resolve_char_ref().map_err(corrupt_file_error)?),
            },
            (Event::End(_), _) => match (self.open.pop(), self.open.last_mut()) {
                (Some(element), Some(parent)) => parent.children.push(element),
                (tree, _) => return Ok(tree),
            },
            _ => {}
        }
        Ok(None)
    }
}

impl Package<'_> {
    /// Visits the outermost elements that have any of the given names in an XML part. A missing part is
    /// treated as empty.
    pub(super) fn visit_trees(
        &mut self,
        part: &str,
        names: &[&str],
        visit: impl FnMut(Element),
    ) -> Result<(), FileError> {
        self.visit_trees_within(part, "", names, visit)
    }

    /// Like `visit_trees`, but also visits each `outer` element at its start tag, without its children.
    pub(super) fn visit_trees_within(
        &mut self,
        part: &str,
        outer: &str,
        names: &[&str],
        mut visit: impl FnMut(Element),
    ) -> Result<(), FileError> {
        let mut trees = TreeBuilder::new(names);
        self.visit_events(part, |event| {
            match &event {
                Event::Start(start) if trees.open.is_empty() && start.local_name().as_ref() == outer => {
                    visit(Element::empty(start));
                }
                event => trees.push(event)?.into_iter().for_each(&mut visit),
            }
            Ok(())
        })
    }
}
