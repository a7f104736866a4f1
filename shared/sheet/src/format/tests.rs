//! Tests for number formatting.

use super::*;

fn render(number: f64, code: &str, country: &str) -> String {
    format_value(number, Some(code), &Locale::from_name(country))
}

#[test]
fn formatting_matches_libreoffice() {
    // `calc.tsv` lists a format, a value, and the result of =TEXT(value, format) in LibreOffice Calc 7.4.7.
    // It omits two kinds of values: half percents, which LibreOffice rounds by their binary value, and times
    // less than a millisecond before the next minute.
    let mut wrong = Vec::new();
    let rows = include_str!("calc.tsv").lines().map(|line| line.split('\t').collect::<Vec<_>>());
    for row in rows {
        let [code, value, wanted] = row[..] else { panic!("{row:?}") };
        let shown = render(value.parse().unwrap(), code, "en_US");
        if shown.trim() != wanted.trim() {
            wrong.push(format!("{value} as {code}: {shown:?}, not {wanted:?}"));
        }
    }
    assert!(wrong.is_empty(), "{} wrong:\n{}", wrong.len(), wrong.join("\n"));
}

#[test]
fn every_minute_of_the_day_formats_correctly() {
    for minute in 0..1440 {
        let wanted = format!("{:02}:{:02}", minute / 60, minute % 60);
        // Test each time as typed and as a sum of fractions, with and without a date.
        let typed = f64::from(minute) / 1440.0;
        let summed = f64::from(minute / 60) / 24.0 + f64::from(minute % 60) / 1440.0;
        for number in [typed, summed, 46067.0 + typed, 46067.0 + summed] {
            assert_eq!(render(number, "hh:mm", "en_US"), wanted, "{number}");
            assert_eq!(render(number, "hh:mm:ss", "en_US"), format!("{wanted}:00"), "{number}");
        }
    }
}

#[test]
fn formatting_follows_the_locale() {
    for (country, amount, plain, date) in [
        ("en_US", "$1,234.50", "0.5", "Saturday, 14 February 2026"),
        ("de_DE", "$1.234,50", "0,5", "Samstag, 14 Februar 2026"),
        ("de_CH", "$1’234.50", "0.5", "Samstag, 14 Februar 2026"),
        ("fr_FR", "$1\u{202f}234,50", "0,5", "samedi, 14 février 2026"),
    ] {
        assert_eq!(render(1234.5, "$#,##0.00", country), amount);
        assert_eq!(format_value(0.5, None, &Locale::from_name(country)), plain);
        assert_eq!(render(46067.0, "dddd, d mmmm yyyy", country), date);
    }
    assert_eq!(render(1_234_567.0, "#,##0", "en_IN"), "12,34,567");
}

#[test]
fn supports_currency_formats_from_other_apps() {
    for (code, number, wanted) in [
        ("[$€-407] #,##0.00", 5.0, "€ 5.00"),
        ("#,##0.00 [$€-407];[RED]-#,##0.00 [$€-407]", -5.0, "-5.00 €"),
        ("[$CHF] #,##0.00", -5.0, "-CHF 5.00"),
        ("_-* #,##0.00 \"zł\"_-;-* #,##0.00 \"zł\"_-;_-* \"-\"?? \"zł\"_-;_-@_-", 12.5, " 12.50 zł "),
        ("[>=1000]#,##0,\" k\";0", 12_345.0, "12 k"),
        ("[>=1000]#,##0,\" k\";0", 345.0, "345"),
        ("General", 0.1 + 0.2, "0.3"),
        ("Standard", 4_006_381_333_931.0, "4006381333931"),
        ("", 2.5, ""),
        ("yyyy-mm-dd", 1e300, "1E+300"),
        ("[h]:mm", -0.0625, "-1:30"),
        ("mm:ss", 0.5 / 24.0, "30:00"),
        ("d.m.yy", 46067.0, "14.2.26"),
        ("hh \"Uhr\" mm", 0.6, "14 Uhr 24"),
    ] {
        assert_eq!(render(number, code, "en_US"), wanted, "{number} as {code}");
    }
}

#[test]
fn number_display_in_narrow_columns_matches_shared_fixtures() {
    for line in include_str!("fitting.tsv").lines().filter(|line| !line.is_empty() && !line.starts_with('#'))
    {
        let [number, width, expected] = line.split('\t').collect::<Vec<_>>()[..] else { panic!("{line}") };
        let text = fit_to_width(number.parse().unwrap(), width.parse().unwrap(), &Locale::default());
        assert_eq!(text.as_deref().unwrap_or("-"), expected, "{line}");
    }
}
