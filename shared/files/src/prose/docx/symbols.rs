//! Symbol fonts, which draw other characters than the ones stored: `m` in the Symbol font is `µ`.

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
