//! Decimal representation of a number. Rounding is based on the displayed decimal digits, so 1.005 rounds to
//! 1.01 even though the nearest binary value is slightly smaller.

use std::fmt::Write;

/// Integers below this value can be represented exactly as a 64-bit float.
pub(super) const EXACT_INTEGERS: f64 = 9_007_199_254_740_992.0;

/// Absolute value of a number as `0.DIGITS × 10^point`. Zero has no digits.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Decimal {
    digits: Vec<u8>,
    point: i32,
}

impl Decimal {
    /// Returns the 15 significant digits that a spreadsheet displays for a finite number. Further digits are
    /// floating-point error (0.1+0.2 displays as 0.3). Exact integers keep all their digits, as do numbers of
    /// nearly the same magnitude.
    pub(super) fn for_display(number: f64) -> Decimal {
        let size = number.abs();
        if size < EXACT_INTEGERS && (size.fract() == 0.0 || size >= 1e15) {
            Decimal::exact(number)
        } else {
            Decimal::read(&format!("{:.14e}", number.abs()))
        }
    }

    /// Returns the shortest digit sequence that round-trips.
    pub(super) fn exact(number: f64) -> Decimal {
        Decimal::read(&format!("{:e}", number.abs()))
    }

    /// Parses a number such as `1.25e-3`.
    fn read(text: &str) -> Decimal {
        let (mantissa, exponent) = text.split_once('e').unwrap_or((text, "0"));
        let digits = mantissa.bytes().filter(u8::is_ascii_digit).map(|digit| digit - b'0').collect();
        let point = exponent.parse::<i32>().unwrap_or(0) + 1;
        Decimal { digits, point }.trimmed()
    }

    pub(super) fn is_zero(&self) -> bool {
        self.digits.is_empty()
    }

    /// Returns the base-10 exponent of the most significant digit.
    pub(super) fn exponent(&self) -> i32 {
        if self.is_zero() { 0 } else { self.point - 1 }
    }

    /// Multiplies by a power of ten.
    pub(super) fn shifted(mut self, by: i32) -> Decimal {
        self.point += by;
        self
    }

    /// Rounds to the given number of decimal places. Ties are rounded away from zero.
    pub(super) fn rounded(mut self, places: i32) -> Decimal {
        let kept = self.point.saturating_add(places);
        if kept < 0 {
            return Decimal { digits: Vec::new(), point: 0 };
        }
        let kept = kept as usize;
        if kept >= self.digits.len() {
            return self;
        }
        let up = self.digits[kept] >= 5;
        self.digits.truncate(kept);
        if up {
            while self.digits.pop_if(|digit| *digit == 9).is_some() {}
            match self.digits.last_mut() {
                Some(last) => *last += 1,
                None => {
                    // 9.99 becomes 10.
                    self.digits.push(1);
                    self.point += 1;
                }
            }
        }
        self.trimmed()
    }

    /// Returns the integer digits, without leading zeros, and the first `places` fractional digits.
    pub(super) fn split(&self, places: usize) -> (Vec<u8>, Vec<u8>) {
        let digit = |at: i32| usize::try_from(at).ok().and_then(|at| self.digits.get(at)).copied();
        let whole = (0..self.point).map(|at| digit(at).unwrap_or(0));
        let after = (self.point..).take(places).map(|at| digit(at).unwrap_or(0));
        if self.is_zero() { (Vec::new(), vec![0; places]) } else { (whole.collect(), after.collect()) }
    }

    /// Returns the number of digits after the decimal point.
    pub(super) fn decimal_places(&self) -> usize {
        usize::try_from(self.digits.len() as i32 - self.point).unwrap_or(0)
    }

    /// Writes the number in its shortest form, using the given decimal separator. Switches to scientific
    /// notation to avoid long runs of zeros.
    pub(super) fn write(&self, out: &mut String, decimal: char) {
        let exponent = self.exponent();
        let usual =
            (-5..15).contains(&exponent) || exponent == 15 && self.integer_part() < EXACT_INTEGERS as u64;
        let digits = if usual { self.clone() } else { self.clone().shifted(-exponent) };
        let (whole, after) = digits.split(digits.decimal_places());
        push_digits(out, if whole.is_empty() { &[0] } else { &whole });
        if !after.is_empty() {
            out.push(decimal);
            push_digits(out, &after);
        }
        if !usual {
            // Writing to a string cannot fail.
            let _ = write!(out, "E{}{:02}", if exponent < 0 { '-' } else { '+' }, exponent.abs());
        }
    }

    /// Returns the integer part, which has at most 16 digits.
    fn integer_part(&self) -> u64 {
        self.split(0).0.iter().fold(0, |whole, digit| whole * 10 + u64::from(*digit))
    }

    fn trimmed(mut self) -> Decimal {
        while self.digits.pop_if(|digit| *digit == 0).is_some() {}
        let leading = self.digits.iter().take_while(|digit| **digit == 0).count();
        self.digits.drain(..leading);
        self.point = if self.digits.is_empty() { 0 } else { self.point - leading as i32 };
        self
    }
}

pub(super) fn push_digits(out: &mut String, digits: &[u8]) {
    out.extend(digits.iter().map(|digit| char::from(b'0' + digit)));
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn render(decimal: &Decimal) -> String {
        let mut out = String::new();
        decimal.write(&mut out, '.');
        out
    }

    #[test]
    fn rounds_half_away_from_zero() {
        for (number, places, rounded) in [
            (2.5, 0, "3"),
            (0.5, 0, "1"),
            (1.005, 2, "1.01"),
            (1.115, 2, "1.12"),
            (2.675, 2, "2.68"),
            (0.285, 2, "0.29"),
            (1.0049, 2, "1"),
            (9.995, 2, "10"),
            (0.04, 1, "0"),
            (0.05, 1, "0.1"),
            (0.004, 0, "0"),
            (1234.5, -2, "1200"),
            (79_440_523.445, 2, "79440523.45"),
        ] {
            assert_eq!(
                render(&Decimal::for_display(number).rounded(places)),
                rounded,
                "{number} at {places}"
            );
        }
    }

    #[test]
    fn preserves_significant_digits() {
        for (number, text) in [
            (79_440_523.45, "79440523.45"),
            (4_006_381_333_931.0, "4006381333931"),
            (9_007_199_254_740_991.0, "9007199254740991"),
            (0.1 + 0.2, "0.3"),
            (1.1 * 3.0, "3.3"),
            (0.0, "0"),
            (0.00001, "0.00001"),
            (0.000_001_5, "1.5E-06"),
            (1e16, "1E+16"),
            (6.022e23, "6.022E+23"),
            (1.0 / 3.0, "0.333333333333333"),
        ] {
            assert_eq!(render(&Decimal::for_display(number)), text);
        }
    }

    proptest! {
        #[test]
        fn rounding_matches_exact_arithmetic(units in 0..100_000_000_000_i64, from in 0..5_u32, to in 0..5_u32) {
            // Compute units / 10^from using integer arithmetic, rounded half up to `to` decimal places.
            let number = units as f64 / 10_f64.powi(from as i32);
            let (scale, wanted) = match from.checked_sub(to) {
                Some(less) => (to, (units + 10_i64.pow(less) / 2) / 10_i64.pow(less)),
                None => (from, units),
            };
            let one = 10_i64.pow(scale);
            let text = format!("{}.{:0width$}", wanted / one, wanted % one, width = scale as usize);
            let text = if scale == 0 { text.trim_end_matches(".0") } else { text.trim_end_matches('0').trim_end_matches('.') };
            prop_assert_eq!(render(&Decimal::for_display(number).rounded(to as i32)), text);
        }

        #[test]
        fn exact_digits_round_trip(number in any::<f64>().prop_filter("finite", |number| number.is_finite())) {
            prop_assert_eq!(render(&Decimal::exact(number)).parse::<f64>().unwrap(), number.abs());
        }
    }
}
