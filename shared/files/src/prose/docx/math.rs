//! Converts Office Math (ECMA-376, part 1, section 22.1) to TeX. Most symbols stay Unicode characters.

use super::styles::is_on;
use super::symbols::plain_text;
use crate::element::Element;

/// Characters, each followed by the name of its TeX command.
const SYMBOLS: &str = "∑sum ∏prod ∐coprod ∫int ∬iint ∭iiint ∮oint ⋃bigcup ⋂bigcap ⋁bigvee ⋀bigwedge |vert \
                       ‖Vert 〈langle 〉rangle \u{2329}langle \u{232a}rangle \\backslash ~sim ^wedge";
const ACCENTS: &str = "\u{300}grave \u{301}acute \u{302}hat \u{303}tilde \u{304}bar \u{305}bar ‾bar \u{306}breve \
                       \u{307}dot \u{308}ddot \u{30c}check \u{20d7}vec ⏞overbrace ⏟underbrace";
const FUNCTIONS: &str =
    "sin cos tan cot sec csc sinh cosh tanh arcsin arccos arctan exp log ln lim min max det";

/// Returns the TeX for an element, omitting the tracked changes whose element names are in `omitted`.
pub(super) fn tex(element: &Element, omitted: [&str; 2]) -> String {
    let join = |parent: &Element, name: &str, separator: &str| {
        let parts = parent.children.iter().filter(|it| it.name() == name);
        parts.map(|it| tex(it, omitted)).collect::<Vec<_>>().join(separator)
    };
    let (name, part) = (element.name(), |name: &str| join(element, name, ""));
    let option = |key: &str| element.child(&format!("{name}Pr"))?.child(key);
    let value = |key, default: &str| option(key).and_then(|it| it.attribute("val")).unwrap_or(default.into());
    let scripts = || {
        let parts = [('_', part("sub")), ('^', part("sup"))].into_iter().filter(|(_, it)| !it.is_empty());
        parts.map(|(sign, it)| format!("{sign}{}", group(it))).collect::<String>()
    };
    let accent = |sign: String, side: &str| match command(ACCENTS, &sign) {
        Some(command) => format!("\\{command}{{{}}}", part("e")),
        None => format!("\\{side}set{{{}}}{{{}}}", escape(&sign), part("e")),
    };
    let side = if value("pos", "") == "top" || name == "limUpp" { "over" } else { "under" };
    match name {
        _ if omitted.contains(&name) || name.ends_with("Pr") => String::new(),
        "r" if omitted.iter().any(|it| element.child(it).is_some()) => String::new(),
        "r" => match (plain_text(element, &[]), &*value("scr", "")) {
            _ if element.find_all("vanish").into_iter().any(is_on) => String::new(),
            (text, _) if element.find_all("strike").into_iter().any(is_on) => {
                format!("\\cancel{{{}}}", escape(&text))
            }
            (text, "fraktur") => format!("\\mathfrak{{{}}}", escape(&text)),
            (text, _) if FUNCTIONS.split(' ').any(|it| it == text) => format!("\\{text} "),
            (text, "double-struck") => format!("\\mathbb{{{}}}", escape(&text)),
            (text, "script") => format!("\\mathcal{{{}}}", escape(&text)),
            (text, _) if option("nor").is_some_and(is_on) => format!("\\mathrm{{{}}}", escape(&text)),
            (text, _) if value("sty", "").starts_with('b') => format!("\\boldsymbol{{{}}}", escape(&text)),
            (text, _) => escape(&text),
        },
        "f" if value("type", "") == "noBar" => format!("{{{}\\atop {}}}", part("num"), part("den")),
        "f" => format!("\\frac{{{}}}{{{}}}", part("num"), part("den")),
        "rad" => format!("\\sqrt[{}]{{{}}}", part("deg"), part("e")).replace("\\sqrt[]", "\\sqrt"),
        "sSub" | "sSup" | "sSubSup" => group(part("e")) + &scripts(),
        "sPre" => format!("{{}}{}{}", scripts(), part("e")),
        "nary" => format!("{}{} {}", escape(&value("chr", "∫")).trim_end(), scripts(), part("e")),
        "d" => {
            let ends = [value("begChr", "("), value("endChr", ")")];
            let [left, right] = ends.map(|it| if it.is_empty() { ".".to_owned() } else { escape(&it) });
            format!("\\left{left}{}\\right{right}", join(element, "e", &escape(&value("sepChr", "|"))))
        }
        "m" => format!("\\begin{{matrix}}{}\\end{{matrix}}", join(element, "mr", "\\\\ ")),
        "mr" => join(element, "e", "&"),
        "eqArr" => {
            format!("\\begin{{aligned}}{}\\end{{aligned}}", join(element, "e", "\\\\ ").replace("\\&", "&"))
        }
        "acc" => accent(value("chr", "\u{302}"), "over"),
        "groupChr" => accent(value("chr", "⏟"), side),
        "bar" => format!("\\{side}line{{{}}}", part("e")),
        "limLow" | "limUpp" => format!("\\{side}set{{{}}}{{{}}}", part("lim"), part("e")),
        "borderBox"
            if ["strikeH", "strikeV", "strikeBLTR", "strikeTLBR"]
                .iter()
                .any(|it| option(it).is_some_and(is_on)) =>
        {
            format!("\\cancel{{{}}}", part("e"))
        }
        "borderBox" => format!("\\boxed{{{}}}", part("e")),
        "phant" if option("show").is_some_and(|it| !is_on(it)) => String::new(),
        _ => element.children.iter().map(|it| tex(it, omitted)).collect(),
    }
}

fn group(tex: String) -> String {
    if tex.chars().count() == 1 { tex } else { format!("{{{tex}}}") }
}

fn command(table: &'static str, character: &str) -> Option<&'static str> {
    table.split(' ').find_map(|it| it.strip_prefix(character)).filter(|it| it.is_ascii())
}

fn escape(text: &str) -> String {
    let escaped = text.matches(|it| !matches!(it, '\u{200b}' | '\u{2061}'..='\u{2063}')).map(|it| match it {
        "{" | "}" | "#" | "$" | "%" | "&" | "_" => format!("\\{it}"),
        "\n" | "\t" => "\\qquad ".to_owned(),
        _ if it.trim().is_empty() => "\\;".to_owned(),
        _ => command(SYMBOLS, it).map_or(it.to_owned(), |name| format!("\\{name} ")),
    });
    escaped.collect()
}
