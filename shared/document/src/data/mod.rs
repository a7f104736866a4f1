//! Edits a Yjs application's maps and arrays with JSON Patch (RFC 6902).
//!
//! Paths refer to [`Contents::into_data`](crate::text::contents::Contents::into_data), so they start with the
//! name of a root. A patch is applied to a model of the shared types, which is then compared with the
//! document. Only the differences are written, so concurrent edits elsewhere survive.
//!
//! # Layout
//!
//! - This module parses and runs the operations.
//! - `node`: the model, and the shared types that new values become. `write`: encodes its changes.

mod node;
mod write;

use std::collections::{BTreeMap, BTreeSet};

use node::{Content, Node};
use serde_json::Value;
use shared::error_code::ErrorCode;
use shared::limits::UPDATE_NESTING_MAX;
use shared::protocol::StateVector;

use crate::guard::{Document, EnginePanic, Lists};
use crate::rich::RichTextError;
use crate::text::CONTENT;
use crate::text::contents::tree::{Tree, TypeNode};
use crate::update::parser::Parent;

/// Maximum number of operations in a patch.
const OPERATIONS_MAX: usize = 1_000;

/// Maximum number of segments in a path, and maximum depth of the value that is put there.
const DEPTH_MAX: usize = UPDATE_NESTING_MAX / 2;

/// Maximum memory for all values that a patch copies or moves. Each `copy` can double the data.
const COPIED_BYTES_MAX: usize = 64 * 1024 * 1024;

/// The reason a patch was rejected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct PatchError {
    /// The machine-readable code.
    pub code: ErrorCode,
    /// The reason.
    pub message: String,
    /// JSON pointer to the operation that failed. Empty if the patch failed as a whole.
    pub pointer: String,
}

/// The document's data while a patch is applied.
struct Patcher<'t> {
    /// A map of the roots that are maps or arrays.
    data: Node<'t>,
    /// The names of the other roots.
    text_roots: BTreeSet<&'t str>,
    copied_bytes: usize,
}

/// Returns the update that applies a patch, without applying it.
pub(crate) fn patch_update(document: &Document, patch: &[Value]) -> Result<Vec<u8>, PatchError> {
    if patch.len() > OPERATIONS_MAX {
        let message = format!("a patch can have at most {OPERATIONS_MAX} operations");
        return Err(PatchError::new(ErrorCode::TooLarge, message));
    }
    let bytes = document.encode_since(&StateVector::new()).map_err(RichTextError::from)?;
    let lists = Lists::read(document.kind(), &bytes).map_err(|_| RichTextError::from(EnginePanic))?;
    let tree = Tree::new(&lists, &bytes);
    let roots: Vec<(&str, TypeNode<'_>)> =
        lists.roots().into_iter().map(|name| (name, tree.root(name))).collect();

    let mut members = BTreeMap::new();
    let mut text_roots = BTreeSet::new();
    for (name, root) in roots.iter().filter(|(_, root)| !root.is_empty()) {
        match Node::from_root(&tree, name, root) {
            Some(node) => _ = members.insert((*name).to_owned(), node),
            None => _ = text_roots.insert(*name),
        }
    }
    let stored_roots: Vec<String> = members.keys().cloned().collect();

    let data = Node::new(Content::Map { is_shared: true, members });
    let mut patcher = Patcher { data, text_roots, copied_bytes: 0 };
    for (index, operation) in patch.iter().enumerate() {
        patcher.run(operation).map_err(|error| PatchError { pointer: format!("/{index}"), ..error })?;
    }
    for (name, root) in &roots {
        check_root_type(&tree, name, root, &patcher.data)?;
    }
    write::update(&tree, document.next_id(), &stored_roots, &patcher.data)
}

/// Checks that a root keeps its type. Yjs does not store that type: each client declares it, and would not
/// see content of another kind.
fn check_root_type<'t>(
    tree: &Tree<'_, 't>,
    name: &'t str,
    old: &TypeNode<'_>,
    data: &Node<'_>,
) -> Result<(), PatchError> {
    let has_had_keys = || tree.lists.keys(Parent::Root(name)).next().is_some();
    let has_had_items = || !tree.items.all(Parent::Root(name), None).is_empty();
    let stored_type = match data.child(name).map(|root| &root.content) {
        Some(Content::Map { .. }) if has_had_items() && !has_had_keys() => "an array or text",
        Some(Content::Array { .. }) if has_had_keys() && !has_had_items() => "a map",
        Some(Content::Array { .. }) if name == CONTENT && old.is_empty() && has_had_items() => "text",
        _ => return Ok(()),
    };
    Err(PatchError::invalid(format!("the root {name:.40} is {stored_type}, and its type cannot be changed")))
}

impl<'t> Patcher<'t> {
    fn run(&mut self, operation: &Value) -> Result<(), PatchError> {
        let path = self.parse_path(operation, "path")?;
        let value = || {
            let value = operation.get("value").ok_or_else(|| PatchError::invalid("`value` is missing"))?;
            Ok::<_, PatchError>(node::normalize(value))
        };
        let is_shared = match &operation["shared"] {
            Value::Null => None,
            Value::Bool(is_shared) => Some(*is_shared),
            _ => return Err(PatchError::invalid("`shared` must be true or false")),
        };

        match operation["op"].as_str() {
            Some("add") => self.add(&path, &value()?, is_shared),
            Some("replace") => self.replace(&path, &value()?, is_shared),
            Some("remove") => self.remove(&path).map(drop),
            Some("test") => self.test(&path, &value()?),
            Some("copy") => {
                let from = self.parse_path(operation, "from")?;
                let copy = self.copy(&from)?;
                self.insert(&path, copy)
            }
            Some("move") => {
                let from = self.parse_path(operation, "from")?;
                let copy = self.copy(&from)?;
                if from == path {
                    return Ok(());
                }
                if path.starts_with(&from) {
                    return Err(PatchError::invalid("a value cannot be moved into itself"));
                }
                self.remove(&from)?;
                self.insert(&path, copy)
            }
            _ => Err(PatchError::invalid("`op` must be add, remove, replace, move, copy or test")),
        }
    }

    /// Splits a JSON pointer (RFC 6901) into its segments.
    fn parse_path(&self, operation: &Value, member: &str) -> Result<Vec<String>, PatchError> {
        let is_valid = |pointer: &&str| {
            (pointer.is_empty() || pointer.starts_with('/'))
                && pointer.split('~').skip(1).all(|escaped| escaped.starts_with(['0', '1']))
                && pointer.matches('/').count() <= DEPTH_MAX
        };
        let Some(pointer) = operation[member].as_str().filter(is_valid) else {
            return Err(PatchError::invalid(format!("`{member}` must be a JSON pointer, such as /cards/0")));
        };
        let path: Vec<String> =
            pointer.split('/').skip(1).map(|segment| segment.replace("~1", "/").replace("~0", "~")).collect();
        path.first().map_or(Ok(()), |root| self.check_root(root))?;
        Ok(path)
    }

    fn check_root(&self, name: &str) -> Result<(), PatchError> {
        if self.text_roots.contains(name) {
            return Err(PatchError::invalid(format!("the root {name:.40} is text, not a map or an array")));
        }
        Ok(())
    }

    fn add(&mut self, path: &[String], value: &Value, is_shared: Option<bool>) -> Result<(), PatchError> {
        let Some((key, parent_path)) = path.split_last() else {
            return self.replace_all(value, is_shared);
        };
        self.create_root(path)?;
        let parent = self.get(parent_path)?;
        if matches!(parent.content, Content::Map { .. }) && parent.child(key).is_some() {
            return self.replace(path, value, is_shared);
        }

        // Roots are unrelated to each other.
        let template = parent.template_for(key, value).filter(|_| !parent_path.is_empty());
        let node = match is_shared {
            Some(is_shared) => Node::from_json(value, is_shared),
            None => Node::like(template, value)?,
        };
        self.insert(path, node)
    }

    fn replace(&mut self, path: &[String], value: &Value, is_shared: Option<bool>) -> Result<(), PatchError> {
        let Some((_, parent_path)) = path.split_last() else {
            return self.replace_all(value, is_shared);
        };
        if parent_path.is_empty() && self.get(path).is_err() {
            return self.add(path, value, is_shared);
        }
        let old = self.get(path)?;
        let is_element = matches!(self.get(parent_path)?.content, Content::Array { .. });

        let node = match is_shared {
            Some(is_shared) => Node::from_json(value, is_shared),
            None if old.equals(value) => return Ok(()),
            // An index is no identity: a concurrent edit to the old element must not end up in the new one.
            None if is_element => Node::like(Some(old), value)?,
            None => {
                self.get_mut(path)?.assign(value)?;
                return self.keep_root_shared(path);
            }
        };
        self.remove(path)?;
        self.insert(path, node)
    }

    fn replace_all(&mut self, value: &Value, is_shared: Option<bool>) -> Result<(), PatchError> {
        let roots = value.as_object().ok_or_else(|| PatchError::invalid("the data must be an object"))?;
        if let Content::Map { members, .. } = &mut self.data.content {
            members.retain(|name, _| roots.contains_key(name));
        }
        for (name, value) in roots {
            self.check_root(name)?;
            self.add(std::slice::from_ref(name), value, is_shared)?;
        }
        Ok(())
    }

    fn test(&self, path: &[String], value: &Value) -> Result<(), PatchError> {
        let is_empty = value.as_array().is_some_and(Vec::is_empty)
            || value.as_object().is_some_and(|members| members.is_empty());
        // Yjs does not store empty roots.
        if self.get(path).map_or(path.len() == 1 && is_empty, |node| node.equals(value)) {
            return Ok(());
        }
        let message = format!("the test failed: {} does not have this value", display(path));
        Err(PatchError::new(ErrorCode::Conflict, message))
    }

    fn copy(&mut self, path: &[String]) -> Result<Node<'t>, PatchError> {
        let (bytes, depth) = self.get(path)?.measure();
        self.copied_bytes += bytes;
        if self.copied_bytes > COPIED_BYTES_MAX || depth > DEPTH_MAX {
            return Err(PatchError::new(ErrorCode::TooLarge, "the patch copies or moves too much data"));
        }
        Ok(self.get(path)?.detached())
    }

    fn insert(&mut self, path: &[String], node: Node<'t>) -> Result<(), PatchError> {
        self.create_root(path)?;
        let (key, parent) = self.parent_mut(path)?;
        match parent {
            Content::Map { members, .. } => _ = members.insert(key.to_owned(), node),
            Content::Array { elements, .. } if key == "-" => elements.push(node),
            Content::Array { elements, .. } => {
                let index = node::parse_index(key).filter(|index| *index <= elements.len());
                elements.insert(index.ok_or_else(|| not_found(path))?, node);
            }
            _ => return Err(not_found(path)),
        }
        self.keep_root_shared(path)
    }

    fn remove(&mut self, path: &[String]) -> Result<Node<'t>, PatchError> {
        let (key, parent) = self.parent_mut(path)?;
        let removed = match parent {
            Content::Map { members, .. } => members.remove(key),
            Content::Array { elements, .. } => {
                let index = node::parse_index(key).filter(|index| *index < elements.len());
                index.map(|index| elements.remove(index))
            }
            _ => None,
        };
        removed.ok_or_else(|| not_found(path))
    }

    /// Creates the root that a value is added to. Yjs does not store empty roots, so every root exists.
    fn create_root(&mut self, path: &[String]) -> Result<(), PatchError> {
        let [root, key] = path else { return Ok(()) };
        if self.data.child(root).is_some() {
            return Ok(());
        }
        let empty = match key.as_str() {
            "-" => Value::Array(Vec::new()),
            "0" => {
                let message = format!("{root:.40} could be a map or an array: first add it as {{}} or []");
                return Err(PatchError::new(ErrorCode::NoMatch, message));
            }
            _ => Value::Object(Default::default()),
        };
        self.insert(&path[..1], Node::from_json(&empty, true))
    }

    /// Makes a root that has just been written a shared type.
    fn keep_root_shared(&mut self, path: &[String]) -> Result<(), PatchError> {
        if path.len() != 1 {
            return Ok(());
        }
        match &mut self.get_mut(path)?.content {
            Content::Map { is_shared, .. } | Content::Array { is_shared, .. } => *is_shared = true,
            _ => return Err(PatchError::invalid("a root must be an object or an array")),
        }
        Ok(())
    }

    fn get(&self, path: &[String]) -> Result<&Node<'t>, PatchError> {
        path.iter().try_fold(&self.data, |node, key| node.child(key)).ok_or_else(|| not_found(path))
    }

    fn get_mut(&mut self, path: &[String]) -> Result<&mut Node<'t>, PatchError> {
        let mut node = &mut self.data;
        for key in path {
            node = node.child_mut(key).ok_or_else(|| not_found(path))?;
            // A plain value can only be replaced as a whole.
            if !node.is_shared() {
                node.id = None;
            }
        }
        Ok(node)
    }

    fn parent_mut<'p>(&mut self, path: &'p [String]) -> Result<(&'p str, &mut Content<'t>), PatchError> {
        let (key, parent) =
            path.split_last().ok_or_else(|| PatchError::invalid("the path must name a root"))?;
        Ok((key, &mut self.get_mut(parent)?.content))
    }
}

impl PatchError {
    fn new(code: ErrorCode, message: impl ToString) -> PatchError {
        PatchError { code, message: message.to_string(), pointer: String::new() }
    }

    fn invalid(message: impl ToString) -> PatchError {
        PatchError::new(ErrorCode::Invalid, message)
    }
}

impl From<RichTextError> for PatchError {
    fn from(error: RichTextError) -> PatchError {
        let code =
            if matches!(error, RichTextError::Broken(_)) { ErrorCode::Corrupt } else { ErrorCode::Invalid };
        PatchError::new(code, error)
    }
}

fn not_found(path: &[String]) -> PatchError {
    let message = format!("{} does not exist, or is not inside a map or an array", display(path));
    PatchError::new(ErrorCode::NoMatch, message)
}

fn display(path: &[String]) -> String {
    format!("/{:.200}", path.join("/"))
}

#[cfg(test)]
mod tests;
