//! Resolves a page's style sheets. `simplecss` parses, ranks and matches the selectors.
//!
//! Its own parser drops the rest of a rule at the first value it does not know, such as `12px/1.5`, so rules
//! are split into declarations here.

use std::collections::{BTreeMap, BTreeSet};

use htmd::node::Node;
use simplecss::{AttributeOperator, PseudoClass, Selector};

use super::style::{has_meaning, is_look};
use super::{attribute, attribute_equals, classes, descendants, text_content};

/// Maximum number of rules that can apply to one page.
const RULES_MAX: usize = 5_000;

/// Maximum nesting depth of at-rules.
const NESTING_MAX: usize = 8;

/// Parts of selectors for states that a page is not in when it opens.
const TRANSIENT: [&str; 7] = [":hover", ":focus", ":active", ":visited", ":target", "::selection", "::-"];

/// The properties of one element by name, in lowercase.
pub(super) type Properties = BTreeMap<String, String>;

/// The rules that may apply to a page.
#[derive(Default)]
pub(super) struct StyleSheet<'c> {
    /// The rules for elements, least specific first.
    rules: Vec<Rule<'c>>,
    /// The rules for `::before` and `::after`.
    generated: Vec<Rule<'c>>,
    /// The number of rules that could not be applied, and that may change the meaning of some text.
    pub(super) skipped: usize,
}

struct Rule<'c> {
    selector: Selector<'c>,
    declarations: Vec<Declaration>,
}

/// The page that a style sheet is for.
struct Page<'a> {
    nodes: Vec<Node<'a>>,
    classes: BTreeSet<String>,
}

#[derive(Clone)]
struct Declaration {
    name: String,
    value: String,
    is_important: bool,
}

/// Returns the text of a page's style sheets for the screen, without comments. `load` reads a linked one.
pub(super) fn source(root: &Node<'_>, load: &mut dyn FnMut(&str) -> Option<String>) -> String {
    let mut css = String::new();
    for node in descendants(root).iter().filter(|it| !attribute_equals(it, "media", "print")) {
        let sheet = match node.tag_name() {
            Some("style") => text_content(node),
            Some("link") if attribute_equals(node, "rel", "stylesheet") => {
                attribute(node, "href").and_then(|url| load(&url)).unwrap_or_default()
            }
            _ => continue,
        };
        // Word wraps its style sheet in an HTML comment.
        let sheet = sheet.replace("<!--", "").replace("-->", "");
        let mut rest = sheet.as_str();
        while let Some((before, comment)) = rest.split_once("/*") {
            css.push_str(before);
            rest = comment.split_once("*/").map_or("", |(_, after)| after);
        }
        css.push_str(rest);
    }
    css
}

impl<'c> StyleSheet<'c> {
    /// Parses the result of [`source`].
    pub(super) fn parse(css: &'c str, root: &Node<'_>) -> StyleSheet<'c> {
        let nodes = descendants(root);
        let page = Page { classes: nodes.iter().flat_map(classes).collect(), nodes };
        let mut sheet = StyleSheet::default();
        sheet.add_rules(css, &page, &[]);
        sheet.rules.sort_by_key(|rule| rule.selector.specificity());
        sheet.generated.sort_by_key(|rule| rule.selector.specificity());
        sheet
    }

    /// Adds the rules in `css`, which is inside the at-rules with the heads `outer`.
    fn add_rules(&mut self, css: &'c str, page: &Page<'_>, outer: &[&str]) {
        let is_conditional = outer.iter().any(|it| !is_unconditional(it));
        for statement in split_outside_brackets(css, &['}', ';']) {
            let Some((head, body)) = statement.split_once('{') else { continue };
            let head = head.trim();
            let body = body.strip_suffix('}').unwrap_or(body);
            if head.starts_with('@') {
                if head != "@media print" && outer.len() < NESTING_MAX {
                    self.add_rules(body, page, &[outer, &[head]].concat());
                }
                continue;
            }
            let declarations = parse_declarations(body);
            let selectors = split_outside_brackets(head, &[',']).into_iter();
            let selectors = selectors.map(|it| it.trim_end_matches(',').trim());
            for selector in selectors.filter(|it| may_apply(it, &page.classes)) {
                // Conditional and nested rules are not applied. No text is lost if they would hide it.
                if is_conditional || body.contains('{') {
                    let mut words = body.split(|it: char| !it.is_alphabetic() && it != '-');
                    let has_meaning = words.any(|it| matches!(it, "line-through" | "super" | "sub"));
                    self.skipped += usize::from(has_meaning && page.may_have_text(selector));
                }
                if !is_conditional {
                    self.add_rule(selector, declarations.clone(), page);
                }
            }
        }
    }

    fn add_rule(&mut self, selector: &'c str, mut declarations: Vec<Declaration>, page: &Page<'_>) {
        // The fonts and colors of a rule for a tag are the page's theme, and not the author's formatting.
        if !selector.contains(['.', '#']) && selector != "mark" {
            declarations.retain(|it| !is_look(&it.name));
        }
        let owner = [":before", ":after"].iter().find_map(|it| selector.strip_suffix(it));
        let (rules, selector) = match owner {
            Some(owner) => (&mut self.generated, owner.trim_end_matches(':')),
            None => (&mut self.rules, selector),
        };
        match Selector::parse(selector).filter(|_| rules.len() < RULES_MAX) {
            Some(selector) => rules.push(Rule { selector, declarations }),
            None if owner.is_none() && has_meaning(&cascade(declarations.iter())) => {
                self.skipped += usize::from(page.may_have_text(selector));
            }
            None => {}
        }
    }

    /// Returns an element's own properties, from the style sheets and its `style` attribute.
    pub(super) fn properties(&self, node: &Node<'_>) -> Properties {
        let inline = parse_declarations(&attribute(node, "style").unwrap_or_default());
        cascade(matching(&self.rules, node).chain(&inline))
    }

    /// Returns the `content` that is displayed before or after an element, as written.
    pub(super) fn generated_content(&self, node: &Node<'_>) -> Option<String> {
        let mut properties = cascade(matching(&self.generated, node));
        let is_hidden = [("display", "none"), ("opacity", "0")]
            .iter()
            .any(|(name, value)| properties.get(*name).is_some_and(|it| it == value));
        properties.remove("content").filter(|_| !is_hidden)
    }
}

impl Page<'_> {
    /// Returns true if the last tag and classes of an unsupported selector match an element with text.
    fn may_have_text(&self, selector: &str) -> bool {
        let last = selector.rsplit([' ', '>', '+', '~']).next().unwrap_or_default();
        let Some(subject) = last.split([':', '[']).next().and_then(Selector::parse) else { return true };
        let mut matches = self.nodes.iter().filter(|it| subject.matches(&Element((*it).clone())));
        matches.any(|it| !text_content(it).trim().is_empty())
    }
}

/// Returns true for the head of an at-rule that applies on every screen.
fn is_unconditional(head: &str) -> bool {
    matches!(head, "@media screen" | "@media all" | "@media only screen") || head.starts_with("@layer")
}

fn matching<'r>(rules: &'r [Rule<'_>], node: &Node<'_>) -> impl Iterator<Item = &'r Declaration> {
    let element = Element(node.clone());
    rules.iter().filter(move |rule| rule.selector.matches(&element)).flat_map(|rule| &rule.declarations)
}

/// Returns the winning value of each property, given the declarations in ascending order of precedence.
fn cascade<'d>(declarations: impl Iterator<Item = &'d Declaration>) -> Properties {
    let mut ordered: Vec<_> = declarations.collect();
    ordered.sort_by_key(|it| it.is_important);
    let mut properties = Properties::new();
    for Declaration { name, value, .. } in ordered {
        properties.insert(name.clone(), value.clone());
    }
    properties
}

/// Returns false if a selector needs a class that the page does not use, or user interaction.
fn may_apply(selector: &str, used: &BTreeSet<String>) -> bool {
    let required = selector.split(['(', '[']).next().unwrap_or_default();
    let is_used = |after_dot: &str| {
        let class = after_dot.split(|it: char| !it.is_alphanumeric() && it != '-' && it != '_').next();
        used.contains(class.unwrap_or_default())
    };
    required.split('.').skip(1).all(is_used) && !TRANSIENT.iter().any(|it| required.contains(it))
}

fn parse_declarations(text: &str) -> Vec<Declaration> {
    let mut declarations = Vec::new();
    for part in split_outside_brackets(&text.to_lowercase(), &[';']) {
        let Some((name, value)) = part.trim_end_matches(';').split_once(':') else { continue };
        let (value, priority) =
            value.rsplit_once("!important").map_or((value, None), |it| (it.0, Some(it.1)));
        let value = value.trim();
        let mut add = |name: &str, value: &str| {
            let is_important = priority.is_some();
            declarations.push(Declaration { name: name.to_owned(), value: value.to_owned(), is_important });
        };
        // Shorthands must compete with the properties that they set.
        match name.trim() {
            "text-decoration-line" => add("text-decoration", value),
            "list-style" => add("list-style-type", value),
            "background" if value.contains("url(") => add("background-image", value),
            "background" => add("background-color", value),
            "font" if value != "inherit" => {
                let word = |wanted: &[&str]| value.split(' ').find(|it| wanted.contains(it));
                add("font-weight", word(&["bold", "600", "700", "800", "900"]).unwrap_or("normal"));
                add("font-style", word(&["italic", "oblique"]).unwrap_or("normal"));
                add("font-family", value);
            }
            name => add(name, value),
        }
    }
    declarations
}

/// Splits text after each of the `ends` that is outside of strings and brackets.
fn split_outside_brackets<'t>(text: &'t str, ends: &[char]) -> Vec<&'t str> {
    let mut depth = 0usize;
    let mut quote = None;
    let mut is_escaped = false;
    let is_end = |letter: char| {
        match letter {
            _ if std::mem::take(&mut is_escaped) => return false,
            '\\' => is_escaped = true,
            // An unclosed string ends with its line.
            _ if quote.is_some() => quote = quote.filter(|it| *it != letter && letter != '\n'),
            '"' | '\'' => quote = Some(letter),
            '{' | '(' | '[' => depth += 1,
            '}' | ')' | ']' => depth = depth.saturating_sub(1),
            _ => {}
        }
        depth == 0 && quote.is_none() && ends.contains(&letter)
    };
    text.split_inclusive(is_end).collect()
}

/// Adapts a node for `simplecss`.
struct Element<'a>(Node<'a>);

impl simplecss::Element for Element<'_> {
    fn parent_element(&self) -> Option<Self> {
        self.0.parent().filter(|it| it.tag_name().is_some()).map(Element)
    }

    fn prev_sibling_element(&self) -> Option<Self> {
        let mut earlier = std::iter::successors(self.0.prev_sibling(), Node::prev_sibling);
        earlier.find(|it| it.tag_name().is_some()).map(Element)
    }

    fn has_local_name(&self, name: &str) -> bool {
        self.0.tag_name().is_some_and(|tag| tag.eq_ignore_ascii_case(name))
    }

    fn attribute_matches(&self, name: &str, operator: AttributeOperator<'_>) -> bool {
        self.0.attr(name).is_some_and(|value| match operator {
            AttributeOperator::Contains(word) => value.split_whitespace().any(|it| it == word),
            operator => operator.matches(&value),
        })
    }

    fn pseudo_class_matches(&self, class: PseudoClass<'_>) -> bool {
        match class {
            PseudoClass::FirstChild => self.prev_sibling_element().is_none(),
            PseudoClass::Link => self.0.attr("href").is_some(),
            _ => false,
        }
    }
}
