//! Float addition for INCRBYFLOAT and HINCRBYFLOAT. On every platform, results match Redis on x86 exactly.
//!
//! On x86, Redis adds long doubles with a 64-bit mantissa and prints 17 decimal places, so `0.1` plus `0.2`
//! is `0.3`, but `5000` plus `0.3` is `5000.29999999999999982`.

use rustc_apfloat::Float;
use rustc_apfloat::ieee::X87DoubleExtended;

use super::float::Literal;

/// Decimal places in the formatted sum.
const DECIMALS: usize = 17;

/// Decimal digits per bignum limb.
const LIMB_DIGITS: usize = 18;

/// A long double.
#[derive(Debug, Clone, Copy)]
pub struct LongDouble(X87DoubleExtended);

impl LongDouble {
    /// Accepts the same syntax as [`super::float::parse`], and rounds to the nearest long double. The value
    /// can exceed the range of a double.
    pub fn parse(text: &[u8]) -> Option<LongDouble> {
        let literal = Literal::classify(text)?;
        let value = match &literal {
            Literal::Infinity(_) => X87DoubleExtended::INFINITY,
            // The long double parser accepts some non-numeric input, so validate with `f64` first.
            Literal::Decimal(text) => text.parse::<f64>().ok().and_then(|_| text.parse().ok())?,
            Literal::Hexadecimal(text) => text.parse().ok()?,
        };
        literal.is_in_range(value.is_zero(), value.is_infinite()).then_some(LongDouble(value))
    }

    /// Returns true if the value is neither infinite nor NaN.
    pub fn is_finite(self) -> bool {
        self.0.is_finite()
    }

    /// Returns the sum in plain notation, without trailing zeros, or `None` if it is infinite.
    pub fn sum(self, other: LongDouble) -> Option<String> {
        let sum = (self.0 + other.0).value;
        sum.is_finite().then(|| format_decimal(sum))
    }
}

/// Formats like C's `%.17Lf`, but without trailing zeros or negative zero.
fn format_decimal(value: X87DoubleExtended) -> String {
    let bits = value.to_bits();
    let (mantissa, exponent) = (u128::from(bits as u64), (bits >> 64 & 0x7FFF) as i32 - 16_383 - 63);
    let text = if exponent >= 0 {
        format_integer(mantissa, exponent.unsigned_abs())
    } else {
        // `mantissa` times 10^17 is below 2^121.
        let scaled = mantissa * 10_u128.pow(DECIMALS as u32);
        let digits = format!("{:0>1$}", shift_right_rounded(scaled, exponent.unsigned_abs()), DECIMALS + 1);
        let (whole, fraction) = digits.split_at(digits.len() - DECIMALS);
        format!("{whole}.{fraction}").trim_end_matches('0').trim_end_matches('.').to_owned()
    };
    if value.is_negative() && text != "0" { format!("-{text}") } else { text }
}

/// Divides `number` by 2^`times`, rounding to nearest with ties to even.
fn shift_right_rounded(number: u128, times: u32) -> u128 {
    let Some(whole) = number.checked_shr(times) else { return 0 };
    let (rest, half) = (number - (whole << times), 1 << (times - 1));
    whole + u128::from(rest > half || rest == half && whole % 2 == 1)
}

/// Returns the decimal digits of `number` × 2^`times`.
fn format_integer(number: u128, mut times: u32) -> String {
    const LIMB: u128 = 10_u128.pow(LIMB_DIGITS as u32);
    // Limbs, least significant first.
    let mut limbs = vec![number % LIMB, number / LIMB];
    while times > 0 {
        let step = times.min(64);
        let mut carry = 0;
        for limb in &mut limbs {
            let product = (*limb << step) + carry;
            (*limb, carry) = (product % LIMB, product / LIMB);
        }
        while carry > 0 {
            limbs.push(carry % LIMB);
            carry /= LIMB;
        }
        times -= step;
    }
    let digits: String = limbs.iter().rev().map(|limb| format!("{limb:0LIMB_DIGITS$}")).collect();
    match digits.trim_start_matches('0') {
        "" => "0".to_owned(),
        digits => digits.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn sum(a: &str, b: &str) -> Option<String> {
        LongDouble::parse(a.as_bytes())?.sum(LongDouble::parse(b.as_bytes())?)
    }

    #[test]
    fn sums_match_redis_on_x86() {
        for (a, b, expected) in [
            ("0.1", "0.2", Some("0.3")),
            ("5000", "0.3", Some("5000.29999999999999982")),
            ("79440523.45", "0.01", Some("79440523.45999999999912689")),
            ("10.50", "0.1", Some("10.6")),
            ("5.0e3", "2.0e2", Some("5200")),
            ("1", "-1", Some("0")),
            ("-1", "0.5", Some("-0.5")),
            ("-1e-20", "0", Some("0")),
            ("1e17", "1", Some("100000000000000001")),
            ("1e20", "0.1", Some("100000000000000000000")),
            ("1e30", "0", Some("1000000000000000000024696061952")),
            ("9223372036854775807", "1", Some("9223372036854775808")),
            ("0x10", ".5", Some("16.5")),
            ("1e4932", "1e4932", None),
            ("1e5000", "1", None),
            ("inf", "1", None),
            ("nan", "1", None),
            ("1e", "1", None),
            ("", "1", None),
        ] {
            assert_eq!(sum(a, b).as_deref(), expected, "{a} + {b}");
        }
    }

    proptest! {
        #[test]
        fn integer_sums_are_exact(a: i32, b: i32) {
            let expected = (i64::from(a) + i64::from(b)).to_string();
            prop_assert_eq!(sum(&a.to_string(), &b.to_string()), Some(expected));
        }

        #[test]
        fn arbitrary_input_never_panics(a in "[-+.eExXpP0-9a-f]{0,12}", b in "[-+.eE0-9]{0,12}") {
            sum(&a, &b);
        }
    }
}
