//! Checks a library function's arguments before it runs. The library cannot be interrupted, and it does not
//! report when its approximations fail.

use crate::eval::{Call, Operand, Outcome};
use crate::value::{Error, Value};

/// The steps for one iteration of a loop that takes a power or a logarithm.
const STEPS_PER_COSTLY_ITERATION: f64 = 10.0;

/// If both parameters of the incomplete beta function are larger, its error exceeds one part in a million.
/// See `findings/ironcalc-negative-probabilities.sh`.
const BETA_SHAPE_MAX: f64 = 1e5;

/// The same bound for any one shape parameter, which the library passes to the log-gamma function.
const SHAPE_MAX: f64 = 1e9;

/// Charges for the function's work. Fails with `#N/IMPL!` if its result would be inaccurate.
pub(super) fn check(name: &str, call: &mut Call<'_>) -> Outcome<()> {
    if !is_accurate(name, call) {
        return Err(Error::UNSUPPORTED.into());
    }
    if matches!(name, "MDETERM" | "MINVERSE") {
        // The library would take an empty cell for 0.
        for value in call.array(0)?.stored() {
            value.checked()?.as_number().ok_or(Error::VALUE)?;
        }
    }
    let steps = loop_steps(name, call)?;
    call.engine.frame.charge(steps as usize)
}

/// Returns the steps for loops whose length depends on the value of an argument, not just on its size.
fn loop_steps(name: &str, call: &mut Call<'_>) -> Outcome<f64> {
    // The library reports invalid arguments.
    let number = |position| call.number(position).unwrap_or(0.0);
    Ok(match name {
        "FACT" | "FACTDOUBLE" => number(0),
        "COMBIN" | "COMBINA" | "PERMUT" | "BESSELI" | "BESSELJ" | "BESSELK" | "BESSELY" => number(1).abs(),
        "DB" => number(3),
        "VDB" | "AMORDEGRC" | "AMORLINC" => number(4),
        "CUMIPMT" | "CUMPRINC" => number(4) * STEPS_PER_COSTLY_ITERATION,
        "MDETERM" | "MINVERSE" => (call.arg(0).shape().rows as f64).powi(3) / 2.0,
        "MULTINOMIAL" => sum_of_arguments(call)? * STEPS_PER_COSTLY_ITERATION,
        _ => 0.0,
    })
}

fn sum_of_arguments(call: &mut Call<'_>) -> Outcome<f64> {
    let mut sum = 0.0;
    for arg in call.args.iter().filter(|arg| !matches!(arg, Operand::Missing)) {
        for array in call.engine.arrays(arg)? {
            let size = |value: &Value| call.engine.number(value).map_or(0.0, f64::abs);
            let repeated_rows = (array.shape.rows - array.shape.stored_rows) as f64;
            sum += array.stored().iter().map(size).sum::<f64>();
            sum += array.last_row().iter().map(size).sum::<f64>() * repeated_rows;
        }
    }
    Ok(sum)
}

fn is_accurate(name: &str, call: &Call<'_>) -> bool {
    let number = |position| call.number(position).unwrap_or(0.0);
    let is_cumulative = || call.bool(3).unwrap_or(true);
    let (shapes, uses_incomplete_beta) = match name {
        "BETA.DIST" => ([number(1), number(2)], is_cumulative()),
        "BETADIST" | "BETA.INV" | "BETAINV" => ([number(1), number(2)], true),
        "BINOM.DIST" | "BINOMDIST" => ([number(0), number(1) - number(0)], is_cumulative()),
        "BINOM.DIST.RANGE" | "BINOM.INV" | "CRITBINOM" => {
            ([number(0) * number(1), number(0) * (1.0 - number(1))], true)
        }
        "NEGBINOM.DIST" | "NEGBINOMDIST" => ([number(0), number(1)], is_cumulative()),
        "F.DIST" => ([number(1) / 2.0, number(2) / 2.0], is_cumulative()),
        "F.INV" | "F.INV.RT" | "FINV" => ([number(1) / 2.0, number(2) / 2.0], true),
        "POISSON" | "POISSON.DIST" | "GAMMA.DIST" | "GAMMADIST" | "GAMMA.INV" | "GAMMAINV" | "CHISQ.DIST"
        | "CHISQ.DIST.RT" | "CHIDIST" | "CHISQ.INV" | "CHISQ.INV.RT" | "CHIINV" | "T.DIST" | "T.DIST.RT"
        | "TDIST" | "T.INV" | "T.INV.2T" | "TINV" => ([number(1), 0.0], false),
        _ => return true,
    };
    let fails_to_converge = uses_incomplete_beta && shapes.iter().all(|shape| *shape > BETA_SHAPE_MAX);
    !fails_to_converge && shapes.iter().all(|shape| *shape <= SHAPE_MAX)
}
