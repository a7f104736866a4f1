//! Tests for input parsing.

use proptest::prelude::*;

use super::*;
use crate::format::format_value;

const COUNTRIES: [&str; 12] = [
    "en_US", "en_GB", "de_DE", "de_CH", "fr_FR", "nl_NL", "sv_SE", "en_IN", "pl_PL", "pt_BR", "ja_JP",
    "cs_CZ",
];

fn context(country: &str) -> InputContext {
    InputContext { locale: Locale::from_name(country), year: Some(2026) }
}

/// Returns the parsed value and how an unformatted cell displays it.
fn describe_input(text: &str, country: &str) -> String {
    let context = context(country);
    match CellInput::parse(text, &context) {
        CellInput::Number(number, format) => {
            let shown = format_value(number, format.as_deref(), &context.locale);
            // Five decimals are enough to distinguish times that differ by a second.
            let number = if number.abs() < 1e6 { (number * 1e5).round() / 1e5 } else { number };
            format!("{number} {shown}")
        }
        CellInput::Text(same) if same == text => "text".to_owned(),
        other => format!("{other:?}"),
    }
}

#[test]
fn input_parsing_follows_spreadsheet_conventions() {
    let number = |number| CellInput::Number(number, None);
    let text = |text: &str| CellInput::Text(text.to_owned());
    for (typed, cell) in [
        ("", CellInput::Nothing),
        ("  ", CellInput::Nothing),
        ("12", number(12.0)),
        (".5", number(0.5)),
        ("+5", number(5.0)),
        ("50%", CellInput::Number(0.5, Some("0%".into()))),
        ("true", CellInput::Bool(true)),
        ("False", CellInput::Bool(false)),
        ("=A1+1", CellInput::Formula("=A1+1".into())),
        ("=", text("=")),
        ("'12", text("12")),
        ("'=A1", text("=A1")),
        (" a b ", text(" a b ")),
    ] {
        assert_eq!(CellInput::parse(typed, &InputContext::default()), cell, "{typed:?}");
    }
}

#[test]
fn currency_dates_and_times_keep_their_input_format() {
    for (country, text, wanted) in [
        ("en_US", "$900.00", "900 $900.00"),
        ("en_US", "1,234.50", "1234.5 1,234.50"),
        ("en_US", "1,234", "1234 1,234"),
        ("en_US", "1.234", "1.234 1.234"),
        ("en_US", "39,50", "39.5 39.5"),
        ("en_US", "1.234,50", "1234.5 1,234.50"),
        ("en_US", "€ 12,50", "12.5 € 12.50"),
        ("en_US", "-$5", "-5 -$5.00"),
        ("en_US", "$-5", "-5 -$5.00"),
        ("en_US", "($5.25)", "-5.25 -$5.25"),
        ("en_US", "(5)", "-5 -5"),
        ("en_US", "\u{2212}5", "-5 -5"),
        ("en_US", "123.45-", "-123.45 -123.45"),
        ("en_US", "10%", "0.1 10%"),
        ("en_US", "12.34 %", "0.1234 12.34%"),
        ("en_US", "1.5E3", "1500 1.50E+03"),
        ("en_US", "6.022e23", "602200000000000000000000 6.022E+23"),
        ("en_US", "5 USD", "5 5.00 USD"),
        ("en_US", "CHF 12.50", "12.5 CHF 12.50"),
        ("en_US", "CA$300.00", "300 CA$300.00"),
        ("en_US", "2026-02-14", "46067 2026-02-14"),
        ("en_US", "14.05.2026", "46156 14.05.2026"),
        ("en_US", "5/14/2026", "46156 5/14/2026"),
        ("en_US", "05/14/26", "46156 05/14/26"),
        ("en_US", "3/4", "46085 3/4/2026"),
        ("en_US", "14 Feb 2026", "46067 14 Feb 2026"),
        ("en_US", "February 14, 2026", "46067 February 14, 2026"),
        ("en_US", "14-Feb-26", "46067 14-Feb-26"),
        ("en_US", "Feb 2026", "46054 Feb 2026"),
        ("en_US", "12:30", "0.52083 12:30"),
        ("en_US", "9:05:07", "0.37855 9:05:07"),
        ("en_US", "12:30:15.250", "0.52101 12:30:15.250"),
        ("en_US", "3:30 PM", "0.64583 3:30 PM"),
        ("en_US", "12am", "0 12:00 AM"),
        ("en_US", "27:30", "1.14583 27:30"),
        ("en_US", "2026-02-14 12:30", "46067.52083 2026-02-14 12:30"),
        ("en_US", "2026-02-14T12:30:15", "46067.52101 2026-02-14 12:30:15"),
        ("en_GB", "14/05/2026", "46156 14/05/2026"),
        ("en_GB", "3/4", "46115 3/4/2026"),
        ("en_GB", "£5", "5 £5.00"),
        ("de_DE", "1.234", "1234 1.234"),
        ("de_DE", "1.234,50", "1234.5 1.234,50"),
        ("de_DE", "39,50", "39.5 39,5"),
        ("de_DE", "39.50", "39.5 39,5"),
        ("de_DE", "1,234", "1.234 1,234"),
        ("de_DE", "12,50 €", "12.5 12,50 €"),
        ("de_DE", "1\u{a0}234,50\u{a0}€", "1234.5 1.234,50 €"),
        ("de_DE", "14.5.2026", "46156 14.5.2026"),
        ("de_DE", "14.5.", "46156 14.5.2026"),
        ("de_DE", "14. Februar 2026", "46067 14. Februar 2026"),
        ("de_DE", "14.05.2026 12:30", "46156.52083 14.05.2026 12:30"),
        ("de_DE", "12,5%", "0.125 12,5%"),
        ("de_CH", "1'234.50", "1234.5 1’234.50"),
        ("fr_FR", "1 234,50", "1234.5 1\u{202f}234,50"),
        ("fr_FR", "1\u{202f}234", "1234 1\u{202f}234"),
        ("fr_FR", "14 févr. 2026", "46067 14 févr. 2026"),
        ("nl_NL", "14-05-26", "46156 14-05-26"),
        ("sv_SE", "12,50 kr", "12.5 12,50 kr"),
        ("en_IN", "12,34,567", "1234567 12,34,567"),
        // Unambiguous input parses in every locale.
        ("en_US", "1,00,000", "100000 100,000"),
        ("en_US", "1'234,50", "1234.5 1,234.50"),
        ("en_US", "1\u{202f}234,50 €", "1234.5 1,234.50 €"),
        ("en_US", "1 234.50", "1234.5 1,234.50"),
        ("de_DE", "1'234.50", "1234.5 1.234,50"),
        ("de_DE", "12.10 €", "12.1 12,10 €"),
        ("de_CH", "1,234.50", "1234.5 1’234.50"),
        ("fr_FR", "1.234,50", "1234.5 1\u{202f}234,50"),
        ("en_US", "1.234.567 €", "1234567 1,234,567.00 €"),
        // Amounts without cents, which LibreOffice misreads as negative numbers.
        ("de_DE", "12,- €", "12 12,00 €"),
        ("de_DE", "12,–", "12 12"),
        ("de_CH", "CHF 1'200.--", "1200 CHF 1’200.00"),
        ("en_US", "$(1,234.50)", "-1234.5 -$1,234.50"),
        ("en_US", "(5.00) €", "-5 -5.00 €"),
        ("en_US", "(10.5)%", "-0.105 -10.5%"),
        ("en_US", "12,50 kr", "12.5 12.50 kr"),
        ("en_US", "₴5", "5 ₴5.00"),
        ("en_US", "Rs. 1,00,000", "100000 Rs. 100,000.00"),
        ("en_US", "1 1/2", "1.5 1 1/2"),
        ("de_DE", "-2 3/16", "-2.1875 -2  3/16"),
        ("en_US", "-1:30", "-0.0625 -1:30"),
        ("en_US", "+0:45", "0.03125 0:45"),
        ("en_US", "\u{2212}27:30:15", "-1.14601 -27:30:15"),
        ("en_US", "Feb 14", "46067 Feb 14, 2026"),
        ("en_US", "May 5", "46147 May 5, 2026"),
        ("en_US", "12 Sept 2026", "46277 12 Sep 2026"),
        ("en_US", "1850-06-01", "-18109 1850-06-01"),
        ("en_US", "Sept. 2", "46267 Sep 2, 2026"),
        ("en_US", "14 Feb. 2026", "46067 14 Feb 2026"),
        ("de_DE", "14. Feb. 2026", "46067 14. Feb 2026"),
        ("cs_CZ", "14. 2. 2026", "46067 14. 2. 2026"),
        ("hr_HR", "14.2.2026.", "46067 14.2.2026"),
        ("hu_HU", "2026. 02. 14.", "46067 2026. 02. 14"),
    ] {
        assert_eq!(describe_input(text, country), wanted, "{text:?} in {country}");
    }
}

#[test]
fn input_is_parsed_as_a_number_only_if_the_conversion_is_lossless() {
    for (country, texts) in [
        (
            "en_US",
            &[
                "007",
                "+49 170 1234567",
                "+4917012345678",
                "0170 1234567",
                "1/2/3/4",
                "12:75",
                "25:61",
                "2026-02-30",
                "inf",
                "NaN",
                "1e999",
                "1e-999",
                "e5",
                "1-2",
                "2-",
                "12345678901234567890",
                "4006 3813 3393 1000",
                "192.168.100.200",
                "1.2.3",
                "MARCH1",
                "SEPT2",
                "Sep-2",
                "2-Sep",
                "10 kg",
                "5 m",
                "14/05/2026",
                "12:34:56:78",
                "2:1",
                "1,2,3",
                "1,234,50",
                "978-3-16-148410-0",
                "123-45-6789",
                "13:30 PM",
                "2026-02-14T12:30:00Z",
                "$",
                "%",
                "-",
                "(",
                "()",
                "1 234",
                "0x1F",
                "$5%",
                "1e-3%",
                "-(5)",
                "7 24/7",
                "1 1/0",
                "0:90",
                "-3 pm",
                "1.2.34.",
                "+49 30 1234567",
                "(030) 1234567",
                "00501",
                "12345-6789",
                "DE89 3704 0044 0532 0130 00",
                "1_000",
                "¼",
            ][..],
        ),
        ("de_CH", &["1,234"]),
        ("de_DE", &["12.10", "1.5", "3/4", "1.2.3", "Feb 14", "12.30 Uhr", "192.168.100.200"]),
        ("fr_FR", &["06 12 34 56 78", "+33 612 345 678"]),
    ] {
        for text in texts {
            assert_eq!(describe_input(text, country), "text", "{text:?} in {country}");
        }
    }
}

#[test]
fn infers_number_notation_from_the_values_in_a_column() {
    let numbers = |texts: &[&str]| -> Vec<f64> {
        let typed = CellInput::parse_all(texts, &context("en_US")).into_iter();
        typed.map(|typed| if let CellInput::Number(number, _) = typed { number } else { f64::NAN }).collect()
    };
    assert_eq!(numbers(&["1.234,50", "2.000", "39,50"]), [1234.5, 2000.0, 39.5]);
    assert_eq!(numbers(&["1,234.50", "2,000", "39.50"]), [1234.5, 2000.0, 39.5]);
    assert_eq!(numbers(&["12,- €", "$5.50", "1,234"]), [12.0, 5.5, 1234.0]);
    assert_eq!(numbers(&["05/06/2026", "14/06/2026"]), [46178.0, 46187.0]);
    assert_eq!(numbers(&["05/06/2026", "06/14/2026"]), [46148.0, 46187.0]);
    // Periods and commas in non-numeric text do not affect how numbers are parsed.
    let typed = CellInput::parse_all(&["Python 3.13", "Kapitel 2.75", "1.250"], &context("de_DE"));
    assert_eq!(typed[2], CellInput::Number(1250.0, Some("#,##0".into())));
}

#[test]
fn cell_editor_shows_values_as_they_would_be_typed() {
    for (country, number, format, wanted) in [
        ("en_US", 46067.0, Some("dd.mm.yyyy"), "02/14/2026"),
        ("en_US", 46067.0, Some("yyyy-mm-dd"), "2026-02-14"),
        ("de_DE", 46067.0, Some("d mmm"), "14.02.2026"),
        ("de_DE", 46067.6, Some("dd.mm.yyyy"), "14.02.2026 14:24"),
        ("de_DE", 0.6, Some("hh:mm"), "14:24"),
        ("de_DE", 1.25, Some("[h]:mm"), "30:00"),
        ("de_DE", 0.105, Some("0%"), "10,5%"),
        ("de_DE", 1234.5, Some("#,##0.00 [$€]"), "1234,5"),
        ("en_US", 0.07, Some("0%"), "7%"),
        ("en_US", -0.0625, Some("[h]:mm"), "-1:30"),
        ("en_US", 1.5, Some("# ?/?"), "1 1/2"),
        ("en_US", 1.7, Some("# ?/?"), "1.7"),
        ("en_US", 1e300, Some("yyyy"), "1E+300"),
        ("en_US", 79_440_523.45, None, "79440523.45"),
    ] {
        assert_eq!(
            to_input_text(number, format, &Locale::from_name(country)),
            wanted,
            "{number} as {format:?} in {country}"
        );
    }
}

fn arbitrary_input() -> impl Strategy<Value = String> {
    prop_oneof![
        "[ '=%0-9a-zTRUE.,:/-]{0,8}",
        "[-+(]?[$€]? ?[0-9]{1,4}([.,' ][0-9]{3}){0,2}([.,][0-9]{1,3})?[)%€-]?",
        "[0-9]{1,4}[./-][0-9]{1,2}[./-]([0-9]{4}|[0-9]{1,2})( [0-9]{1,2}:[0-9]{2})?",
        "[0-9]{1,2}[. -]{1,2}(Feb|Mai|May|March|März|oct)[. -]{1,2}[0-9]{2,4}",
    ]
}

proptest! {
    #[test]
    fn input_round_trips_through_cell_editor(text in arbitrary_input(), country in 0..COUNTRIES.len()) {
        let context = context(COUNTRIES[country]);
        let (first, format) = match CellInput::parse(&text, &context) {
            CellInput::Number(number, format) => (number, format),
            CellInput::Text(text) => {
                let cell = crate::Cell::Text(text.clone().into());
                prop_assert_eq!(CellInput::parse(&cell.input_text(None, &context.locale), &context), CellInput::Text(text));
                return Ok(());
            }
            _ => return Ok(()),
        };
        prop_assert!(first.is_finite());
        let text = to_input_text(first, format.as_deref(), &context.locale);
        let CellInput::Number(second, _) = CellInput::parse(&text, &context) else { panic!("{text:?} is not a number") };
        prop_assert_eq!(first, second, "{:?} as {:?}", text, format);
    }

    #[test]
    fn every_finite_number_round_trips_through_input_text(
        number in any::<f64>().prop_filter("finite", |number| number.is_finite()),
        format in prop::option::of(prop::sample::select(vec!["0%", "hh:mm", "dd.mm.yyyy", "0.00", "[h]:mm:ss", "$#,##0.00"])),
        country in 0..COUNTRIES.len(),
    ) {
        let context = context(COUNTRIES[country]);
        for number in [number, number.trunc(), (number % 1e6 * 100.0).round() / 100.0] {
            let text = to_input_text(number, format, &context.locale);
            let CellInput::Number(typed, _) = CellInput::parse(&text, &context) else { panic!("{number}: {text:?} is not a number") };
            // Typed times have millisecond precision.
            let is_date_time = format.is_some_and(|format| format.contains(['h', 'y']));
            let near = if is_date_time { 1e-8 } else { 0.0 };
            prop_assert!((typed - number).abs() <= near, "{}: {:?} is {}", number, text, typed);
        }
    }
}
