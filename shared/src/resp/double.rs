//! Formats a floating-point number as the shortest string that round-trips, in redis-server 7.2 style.
//!
//! redis-server 7.0 prints 17 digits instead: `3.1400000000000001`, not `3.14`.

/// Formats `number`: `3.14`, `1e+21`, `inf`, `-inf`, `nan`.
pub fn text(number: f64) -> String {
    if number.is_nan() {
        return "nan".to_owned();
    }
    if number.is_infinite() {
        return if number > 0.0 { "inf" } else { "-inf" }.to_owned();
    }
    if number == number.trunc() && number.abs() <= (i64::MAX / 2) as f64 {
        // This also keeps the sign of -0.
        return if number == 0.0 && number.is_sign_negative() {
            "-0".to_owned()
        } else {
            (number as i64).to_string()
        };
    }
    // The shortest representation in scientific notation, such as `-d.ddde-7`.
    let scientific = format!("{number:e}");
    let Some((mantissa, exponent)) = scientific.split_once('e') else { return scientific };
    let exponent: i32 = exponent.parse().unwrap_or_default();
    let digits = mantissa.bytes().filter(u8::is_ascii_digit).count() as i32;
    // The number equals its digits times ten to the power of `scale`.
    let scale = exponent - (digits - 1);
    let plain = if scale >= 0 { exponent.abs() < digits + 7 } else { scale > -7 || exponent.abs() < 4 };
    if plain { number.to_string() } else { format!("{mantissa}e{exponent:+}") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formatting_matches_redis() {
        for (number, expected) in [
            (0.0, "0"),
            (-0.0, "-0"),
            (3.0, "3"),
            (-17.0, "-17"),
            (4.56, "4.56"),
            (0.1, "0.1"),
            (1e-5, "0.00001"),
            (1.5e-10, "1.5e-10"),
            (1e17, "100000000000000000"),
            (1e20, "1e+20"),
            (1.7976931348623157e308, "1.7976931348623157e+308"),
            (5e-324, "5e-324"),
            (123456789.125, "123456789.125"),
            (f64::INFINITY, "inf"),
            (f64::NEG_INFINITY, "-inf"),
            (f64::NAN, "nan"),
        ] {
            assert_eq!(text(number), expected);
        }
    }

    proptest::proptest! {
        #[test]
        fn every_number_round_trips(bits: u64) {
            let number = f64::from_bits(bits);
            let back: f64 = text(number).parse().unwrap();
            assert!(back.to_bits() == bits || (number.is_nan() && back.is_nan()));
        }
    }
}
