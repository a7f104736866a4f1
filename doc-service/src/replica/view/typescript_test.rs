//! Keeps the web app's message types in sync with the Rust types. If they differ, the test regenerates the
//! file and fails, so the next run passes.

use std::collections::BTreeMap;

use rustidocs_editor::{Command, Gesture};
use ts_rs::{Config, TS, TypeVisitor};

use super::request::ViewRequest;
use super::view_update::{ActionProgress, ViewUpdate};

const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/web/src/sheet/protocol.ts");

const HEAD: &str =
    "// Generated from the Rust types by `doc-service/src/replica/view/typescript_test.rs`. Do not edit.\n";

/// Declarations by name.
struct Declarations(Config, BTreeMap<String, String>);

impl TypeVisitor for Declarations {
    fn visit<T: TS + 'static + ?Sized>(&mut self) {
        if T::output_path().is_some() && self.1.insert(T::ident(&self.0), T::decl(&self.0)).is_none() {
            T::visit_dependencies(self);
        }
    }
}

/// Strips comments, since the types are already documented in the Rust code.
fn strip_comments(declaration: &str) -> String {
    let code = declaration.split("/**").map(|part| part.split_once("*/").map_or(part, |(_, code)| code));
    code.flat_map(str::split_whitespace).collect::<Vec<_>>().join(" ").replace(" | { \"", "\n  | { \"")
}

#[test]
fn web_message_types_are_up_to_date() {
    let mut all = Declarations(Config::new().with_large_int("number"), BTreeMap::new());
    all.visit::<Command>();
    all.visit::<Gesture>();
    all.visit::<ViewRequest>();
    all.visit::<ViewUpdate>();
    all.visit::<ActionProgress>();
    let declarations =
        all.1.values().map(|declaration| format!("\nexport {}\n", strip_comments(declaration)));
    let due: String = [HEAD.to_owned()].into_iter().chain(declarations).collect();
    if std::fs::read_to_string(FILE).ok().as_ref() != Some(&due) {
        std::fs::write(FILE, due).unwrap();
        panic!("{FILE} was out of date and has been regenerated");
    }
}
