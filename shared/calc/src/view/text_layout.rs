//! Text measurement and fitting. The font used to render an SVG file is not known in advance, so width
//! estimates assume a wide font.

/// Returns the text width in pixels at this font size.
pub(super) fn width(text: &str, size: f64) -> f64 {
    let share = |letter: char| match letter {
        'i' | 'j' | 'l' | 't' | 'f' | 'r' | 'I' | ' ' | '.' | ',' | ':' | ';' | '\'' | '|' | '-' => 0.38,
        'm' | 'w' | 'M' | 'W' | '%' | '@' => 0.95,
        'A'..='Z' => 0.72,
        // CJK characters and emoji.
        '\u{1100}'..='\u{11ff}' | '\u{2e80}'.. => 1.05,
        _ => 0.62,
    };
    text.chars().map(share).sum::<f64>() * size
}

/// Truncates text to this width, appending `…` if it was shortened.
pub(super) fn ellipsize(text: &str, size: f64, room: f64) -> String {
    if width(text, size) <= room {
        return text.to_owned();
    }
    let mut short = String::new();
    for letter in text.chars() {
        short.push(letter);
        if width(&short, size) + size > room {
            short.pop();
            break;
        }
    }
    short.truncate(short.trim_end().len());
    short + "…"
}

/// Wraps text to the given width. A word that is too long to fit gets its own line.
pub(super) fn wrap_text(text: &str, size: f64, room: f64) -> Vec<String> {
    let mut lines = Vec::new();
    for paragraph in text.split('\n') {
        let (mut line, mut used) = (String::new(), 0.0);
        for word in paragraph.split_inclusive(' ') {
            if used > 0.0 && used + width(word.trim_end(), size) > room {
                lines.push(std::mem::take(&mut line));
                used = 0.0;
            }
            used += width(word, size);
            line.push_str(word);
        }
        lines.push(line);
    }
    lines
}
