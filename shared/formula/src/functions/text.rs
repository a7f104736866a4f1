//! Text functions. Positions and lengths count Unicode characters.

use rustidocs_sheet::format::NumberFormat;
use rustidocs_sheet::{CellInput, InputContext, Locale};

use super::definition::{Function, MANY, aggregate, scalar};
use super::library;
use crate::eval::{Call, Outcome};
use crate::value::{Array, Error, Pattern, Value, number};

pub(super) const FUNCTIONS: &[Function] = &[
    scalar("LEN", 1..=1, length),
    scalar("LENB", 1..=1, length),
    scalar("LEFT", 1..=2, left),
    scalar("LEFTB", 1..=2, left),
    scalar("RIGHT", 1..=2, right),
    scalar("RIGHTB", 1..=2, right),
    scalar("MID", 3..=3, mid),
    scalar("MIDB", 3..=3, mid),
    scalar("REPLACE", 4..=4, replace),
    scalar("REPLACEB", 4..=4, replace),
    scalar("FIND", 2..=3, find),
    scalar("FINDB", 2..=3, find),
    scalar("SEARCH", 2..=3, search),
    scalar("SEARCHB", 2..=3, search),
    scalar("SUBSTITUTE", 3..=4, substitute),
    scalar("REPT", 2..=2, repeat),
    scalar("UPPER", 1..=1, |call| Ok(call.text(0)?.chars().map(uppercase).collect::<String>().into())),
    scalar("LOWER", 1..=1, |call| Ok(call.text(0)?.to_lowercase().into())),
    scalar("PROPER", 1..=1, proper),
    scalar("TRIM", 1..=1, trim),
    scalar("EXACT", 2..=2, |call| Ok((call.text(0)? == call.text(1)?).into())),
    scalar("CHAR", 1..=1, character),
    scalar("CODE", 1..=1, code),
    scalar("CONCATENATE", 1..=MANY, concatenate),
    aggregate("CONCAT", 1..=MANY, |call| join(call, 0, &Array::single(Value::Empty), true)),
    aggregate("TEXTJOIN", 3..=MANY, text_join).scalars(&[1]),
    scalar("HYPERLINK", 1..=2, |call| {
        let target = call.text(0)?;
        Ok(if call.has(1) { call.value(1).clone() } else { Value::Text(target) }.into())
    }),
    scalar("VALUE", 1..=1, |call| Ok(call.strict_number(0)?.into())),
    scalar("NUMBERVALUE", 1..=3, number_value),
    scalar("TEXT", 2..=2, format_value),
    scalar("FIXED", 1..=3, fixed),
    scalar("DOLLAR", 1..=2, dollar),
    scalar("VALUETOTEXT", 1..=2, |call| Ok(literal(call.value(0), call.flag(1)?).into())),
    scalar("ARRAYTOTEXT", 1..=2, array_to_text).ranges(&[0]),
];

/// Maximum length of the result of `REPT` in Excel, in characters.
const REPEATED_CHARACTERS_MAX: usize = 32_767;

/// The steps for parsing a number format and applying it.
const STEPS_PER_FORMAT: usize = 100;

/// Splits after this many characters, or at the end.
fn split_at(text: &str, characters: usize) -> (&str, &str) {
    let start = &text.as_bytes()[..characters.min(text.len())];
    if start.is_ascii() {
        return text.split_at(start.len());
    }
    text.split_at(text.char_indices().nth(characters).map_or(text.len(), |(offset, _)| offset))
}

fn length(call: &mut Call<'_>) -> Outcome {
    Ok(call.text(0)?.chars().count().into())
}

/// Returns the second argument of `LEFT` or `RIGHT`. After a comma, an omitted count means 0.
fn character_count(call: &Call<'_>) -> Result<usize, Error> {
    if call.args.len() > 1 { call.count(1) } else { Ok(1) }
}

fn left(call: &mut Call<'_>) -> Outcome {
    Ok(split_at(&call.text(0)?, character_count(call)?).0.into())
}

fn right(call: &mut Call<'_>) -> Outcome {
    let text = call.text(0)?;
    Ok(split_at(&text, text.chars().count().saturating_sub(character_count(call)?)).1.into())
}

fn mid(call: &mut Call<'_>) -> Outcome {
    let text = call.text(0)?;
    let (_, rest) = split_at(&text, call.index(1)?);
    Ok(split_at(rest, call.count(2)?).0.into())
}

fn replace(call: &mut Call<'_>) -> Outcome {
    let text = call.text(0)?;
    let (before, rest) = split_at(&text, call.index(1)?);
    let (_, after) = split_at(rest, call.count(2)?);
    Ok([before, &call.text(3)?, after].concat().into())
}

fn find(call: &mut Call<'_>) -> Outcome {
    let wanted = call.text(0)?;
    position_of(call, |text| text.find(&*wanted))
}

fn search(call: &mut Call<'_>) -> Outcome {
    let pattern = Pattern::new(&call.text(0)?);
    let steps = pattern.steps(call.value(1).text_bytes());
    call.engine.frame.charge(steps)?;
    position_of(call, |text| pattern.find(text))
}

fn position_of(call: &Call<'_>, find_offset: impl Fn(&str) -> Option<usize>) -> Outcome {
    let text = call.text(1)?;
    let start = if call.args.len() > 2 { call.index(2)? } else { 0 };
    if start > text.chars().count() {
        return Err(Error::VALUE.into());
    }
    let (_, rest) = split_at(&text, start);
    let offset = find_offset(rest).ok_or(Error::VALUE)?;
    Ok((start + rest[..offset].chars().count() + 1).into())
}

fn substitute(call: &mut Call<'_>) -> Outcome {
    let text = call.text(0)?;
    let old = call.text(1)?;
    let new = call.text(2)?;
    let instance = if call.args.len() > 3 { Some(call.index(3)?) } else { None };
    if old.is_empty() {
        return Ok(Value::Text(text).into());
    }
    let Some(instance) = instance else {
        let count = text.matches(&*old).count();
        call.engine.frame.charge(count)?;
        call.engine.frame.charge_text(count.saturating_mul(new.len()))?;
        return Ok(text.replace(&*old, &new).into());
    };
    Ok(match text.match_indices(&*old).nth(instance) {
        Some((offset, _)) => [&text[..offset], &new, &text[offset + old.len()..]].concat().into(),
        None => Value::Text(text).into(),
    })
}

fn repeat(call: &mut Call<'_>) -> Outcome {
    let text = call.text(0)?;
    let times = call.count(1)?;
    if text.chars().count().saturating_mul(times) > REPEATED_CHARACTERS_MAX {
        return Err(Error::VALUE.into());
    }
    Ok(text.repeat(times).into())
}

/// Keeps a letter such as ß, whose uppercase form has several characters.
fn uppercase(character: char) -> char {
    let mut upper = character.to_uppercase();
    if upper.len() == 1 { upper.next().unwrap_or(character) } else { character }
}

fn proper(call: &mut Call<'_>) -> Outcome {
    let mut result = String::new();
    let mut is_in_word = false;
    for character in call.text(0)?.to_lowercase().chars() {
        result.push(if is_in_word { character } else { uppercase(character) });
        is_in_word = character.is_alphabetic();
    }
    Ok(result.into())
}

fn trim(call: &mut Call<'_>) -> Outcome {
    let text = call.text(0)?;
    let words: Vec<&str> = text.split(' ').filter(|word| !word.is_empty()).collect();
    Ok(words.join(" ").into())
}

/// Handles ASCII, which is by far the most common case. The library has the rest of the code page.
fn character(call: &mut Call<'_>) -> Outcome {
    match call.integer(0)? {
        code @ 1..128 => Ok(char::from(code as u8).to_string().into()),
        _ => library::call("CHAR", call),
    }
}

fn code(call: &mut Call<'_>) -> Outcome {
    match call.text(0)?.bytes().next() {
        Some(code) if code.is_ascii() => Ok(f64::from(code).into()),
        _ => library::call("CODE", call),
    }
}

fn concatenate(call: &mut Call<'_>) -> Outcome {
    let parts = (0..call.args.len()).map(|position| call.text(position)).collect::<Result<Vec<_>, _>>()?;
    call.engine.frame.charge_text(parts.iter().map(|part| part.len()).sum())?;
    Ok(parts.concat().into())
}

fn text_join(call: &mut Call<'_>) -> Outcome {
    let delimiters = call.array(0)?;
    join(call, 2, &delimiters, call.bool_or(1, true)?)
}

/// Joins the arguments from position `first` on, using the delimiters in turn.
pub(super) fn join(call: &mut Call<'_>, first: usize, delimiters: &Array, skips_blanks: bool) -> Outcome {
    let mut result = String::new();
    let mut joined = 0;
    for position in first..call.args.len() {
        let array = call.engine.array_with_cost(call.args[position].checked()?, Array::run_steps)?;
        let ends_early = skips_blanks && array.last_row().iter().all(Value::is_blank);
        let positions: &mut dyn ExactSizeIterator<Item = usize> = match array.sparse() {
            Some(sparse) if skips_blanks && sparse.usual.is_blank() => {
                &mut sparse.rows.iter().map(|row| *row as usize)
            }
            _ if ends_early => &mut (0..array.shape.stored_cells()),
            _ => &mut (0..array.shape.cells()),
        };
        call.engine.frame.charge(positions.len())?;
        for value in
            positions.map(|position| array.nth(position)).filter(|value| !(skips_blanks && value.is_blank()))
        {
            if joined > 0 {
                result.push_str(&delimiters.nth((joined - 1) % delimiters.shape.cells()).to_text()?);
            }
            call.engine.frame.append(&mut result, &value.to_text()?)?;
            joined += 1;
        }
    }
    Ok(result.into())
}

fn number_value(call: &mut Call<'_>) -> Outcome {
    if let Value::Number(number) = call.value(0) {
        return Ok((*number).into());
    }
    let text = call.text(0)?.replace(char::is_whitespace, "");
    let separator = |position, default| {
        if call.has(position) { call.text(position)?.chars().next().ok_or(Error::VALUE) } else { Ok(default) }
    };
    let decimal = separator(1, '.')?;
    let group = separator(2, if decimal == ',' { '.' } else { ',' })?;

    let digits = text.trim_end_matches('%');
    let (whole, fraction) = digits.split_at(digits.find(decimal).unwrap_or(digits.len()));
    let whole = whole.replace(group, "");
    if decimal == group || whole.contains(['.', ',']) || fraction.contains(group) {
        return Err(Error::VALUE.into());
    }
    let plain = if text.is_empty() { Value::Empty } else { (whole + &fraction.replace(decimal, ".")).into() };
    Ok((call.engine.number(&plain)? / 100_f64.powi((text.len() - digits.len()) as i32)).into())
}

fn format_value(call: &mut Call<'_>) -> Outcome {
    call.engine.frame.charge(STEPS_PER_FORMAT)?;
    call.value(0).checked()?;
    let format = NumberFormat::try_parse(&call.text(1)?).ok_or(Error::VALUE)?;
    // Text is also formatted as a number if typing it into a cell would give one.
    let as_typed = |error| match CellInput::parse(&call.text(0)?, &InputContext::default()) {
        CellInput::Number(number, _) => Ok(number),
        _ => Err(error),
    };
    match call.strict_number(0).or_else(as_typed) {
        Ok(number) if !format.is_for_text() => {
            Ok(format.try_format(number, &Locale::default()).ok_or(Error::VALUE)?.into())
        }
        _ => Ok(format.format_text(&call.text(0)?).into()),
    }
}

/// Formats the first argument with as many decimal places as the second one says. `code` builds the number
/// format from its decimal part.
fn format_rounded(call: &mut Call<'_>, code: fn(&str) -> String) -> Outcome {
    call.engine.frame.charge(STEPS_PER_FORMAT)?;
    let value = call.number(0)?;
    let places = if call.args.len() == 2 { call.integer(1)? } else { call.integer_or(1, 2)? };
    let decimals = match places {
        ..=0 => String::new(),
        1..=127 => format!(".{}", "0".repeat(places as usize)),
        _ => return Err(Error::VALUE.into()),
    };
    let rounded = Value::from(number::round(value, places, f64::round)).to_number(None)?;
    Ok(NumberFormat::parse(&code(&decimals)).format(rounded, &Locale::default()).into())
}

fn fixed(call: &mut Call<'_>) -> Outcome {
    let omits_commas = call.bool(2)?;
    format_rounded(
        call,
        if omits_commas { |decimals| format!("0{decimals}") } else { |decimals| format!("#,##0{decimals}") },
    )
}

fn dollar(call: &mut Call<'_>) -> Outcome {
    format_rounded(call, |decimals| format!("$#,##0{decimals};($#,##0{decimals})"))
}

/// Writes any value. The strict form quotes text, as in a formula.
fn literal(value: &Value, is_strict: bool) -> String {
    match value.to_text() {
        Ok(text) if is_strict && matches!(value, Value::Text(_)) => {
            format!("\"{}\"", text.replace('"', "\"\""))
        }
        Ok(text) => text.to_string(),
        Err(error) => error.code().to_owned(),
    }
}

fn array_to_text(call: &mut Call<'_>) -> Outcome {
    let array = call.engine.array(&call.args[0])?;
    let is_strict = call.flag(1)?;
    let mut result = String::new();
    for position in 0..array.shape.cells() {
        result.push_str(match position {
            0 => "",
            _ if !is_strict => ", ",
            _ if position.is_multiple_of(array.shape.cols) => ";",
            _ => ",",
        });
        call.engine.frame.append(&mut result, &literal(array.nth(position), is_strict))?;
    }
    Ok(if is_strict { format!("{{{result}}}") } else { result }.into())
}
