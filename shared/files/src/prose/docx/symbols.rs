//! The text of runs. Symbol fonts draw other characters than the ones stored: `m` in the Symbol font is `µ`.

use crate::element::Element;
use crate::package::Relationship;

/// The Symbol font, from 0x20 to 0x7e and from 0xa0 to 0xfe.
const SYMBOL: &str = " !∀#∃%&∋()∗+,−./0123456789:;<=>?≅ΑΒΧΔΕΦΓΗΙϑΚΛΜΝΟΠΘΡΣΤΥςΩΞΨΖ[∴]⊥_‾αβχδεφγηιϕκλµνοπθρστυϖωξψζ{|}∼\
                      €ϒ′≤⁄∞ƒ♣♦♥♠↔←↑→↓°±″≥×∝∂•÷≠≡≈…⏐⎯↵ℵℑℜ℘⊗⊕∅∩∪⊃⊇⊄⊂⊆∈∉∠∇®©™∏√⋅¬∧∨⇔⇐⇑⇒⇓◊⟨®©™∑⎛⎜⎝⎡⎢⎣⎧⎨⎩⎪ ⟩∫⌠⎮⌡⎞⎟⎠⎤⎥⎦⎫⎬⎭";

/// The common characters of the Wingdings fonts: each stored character is followed by the one it draws.
const WINGDINGS: &str =
    "\"✂(☎)✆*✉C👍D👎F☞J☺K😐L☹l●m❍n■o☐p☐q☐r☐u◆v❖w⬥x☒\u{9f}•¡○¤◉§▪¨☐«★Ø➢ß←à→á↑â↓ç←è→é↑ê↓ï⇦ð⇨ó⇔û✗ü✓ý☒þ☑";
const WINGDINGS_2: &str = "O✗P✓Q☒R☑S☒T☒£☐*☐";

/// Returns text as a font draws it. Symbols with no known equivalent become U+FFFD.
pub(super) fn decode(text: &str, font: &str) -> String {
    let font = font.to_lowercase();
    let decode = |stored: char| {
        // Word usually moves symbols to the private use area, at U+F000.
        let is_private = ('\u{f020}'..='\u{f0ff}').contains(&stored);
        let Ok(code) = u8::try_from(u32::from(stored) - if is_private { 0xf000 } else { 0 }) else {
            return Some(stored);
        };
        match (&*font, code) {
            (_, ..=b' ' | 0xa0) => Some(code.into()),
            ("symbol", _) => {
                (0x20..0x7f).chain(0xa0..0xff).zip(SYMBOL.chars()).find(|it| it.0 == code).map(|it| it.1)
            }
            ("wingdings", _) => WINGDINGS.split_once(char::from(code))?.1.chars().next(),
            ("wingdings 2", _) => WINGDINGS_2.split_once(char::from(code))?.1.chars().next(),
            _ => (!is_private && !font.contains("dings") && !font.contains("dingbats")).then_some(stored),
        }
    };
    text.chars().map(|it| decode(it).unwrap_or(char::REPLACEMENT_CHARACTER)).collect()
}

/// Returns the font that run properties select. A theme font takes precedence.
pub(super) fn font(properties: &Element) -> Option<String> {
    ["asciiTheme", "ascii"].iter().find_map(|name| properties.child("rFonts")?.attribute(name))
}

/// Returns the characters that a child of a run stands for, if it is text.
pub(super) fn characters(element: &Element, font: &str) -> Option<String> {
    Some(match element.name() {
        "t" | "delText" => decode(&element.text, font),
        "tab" | "ptab" => "\t".to_owned(),
        "br" | "cr" => "\n".to_owned(),
        "noBreakHyphen" => "\u{2011}".to_owned(),
        "sym" => {
            let code = u32::from_str_radix(&element.attribute("char")?, 16).ok()?;
            decode(&char::from_u32(code)?.to_string(), &element.attribute("font").unwrap_or_default())
        }
        _ => return None,
    })
}

/// Returns an element's text. Links with a target in `targets` are followed by their URL.
pub(super) fn plain_text(element: &Element, targets: &[Relationship]) -> String {
    let font = element.children.iter().find_map(font).unwrap_or_default();
    let children = element.children.iter().filter(|it| it.name() != "del" || element.name() == "r");
    let text: String =
        children.map(|it| characters(it, &font).unwrap_or_else(|| plain_text(it, targets))).collect();
    let target = || targets.iter().find(|it| element.has("id", &it.id) && !text.contains(&it.address));
    match element.name() {
        "pPr" => String::new(),
        "p" => text + "\n",
        "hyperlink" if let Some(target) = target() => format!("{text} ({})", target.address),
        _ => text,
    }
}
