//! Statistics of paired values.

use super::definition::{Function, aggregate, array};
use super::library;
use super::statistics::{deviation_powers, mean};
use crate::eval::{Call, Outcome};
use crate::value::number::{self, Sum, divide};
use crate::value::{Error, Shape, Value};

pub(super) const FUNCTIONS: &[Function] = &[
    aggregate("SUMX2MY2", 2..=2, |call| sum_of_pairs(call, |y, x| y * y - x * x)),
    aggregate("SUMX2PY2", 2..=2, |call| sum_of_pairs(call, |y, x| y * y + x * x)),
    aggregate("SUMXMY2", 2..=2, |call| sum_of_pairs(call, |y, x| (y - x).powi(2))),
    aggregate("COVAR", 2..=2, |call| covariance(call, 0.0)),
    aggregate("COVARIANCE.P", 2..=2, |call| covariance(call, 0.0)),
    aggregate("COVARIANCE.S", 2..=2, |call| covariance(call, 1.0)),
    aggregate("CORREL", 2..=2, |call| Ok(Points::read(call, 0)?.correlation()?.into())),
    aggregate("PEARSON", 2..=2, |call| Ok(Points::read(call, 0)?.correlation()?.into())),
    aggregate("RSQ", 2..=2, |call| Ok(Points::read(call, 0)?.correlation()?.powi(2).into())),
    aggregate("SLOPE", 2..=2, |call| Ok(Points::read(call, 0)?.fit()?.slope.into())),
    aggregate("INTERCEPT", 2..=2, |call| Ok(Points::read(call, 0)?.fit()?.at(0.0).into())),
    aggregate("FORECAST", 3..=3, forecast).scalars(&[0]),
    aggregate("FORECAST.LINEAR", 3..=3, forecast).scalars(&[0]),
    aggregate("CHITEST", 2..=2, chi_squared_test),
    aggregate("CHISQ.TEST", 2..=2, chi_squared_test),
    array("LINEST", 1..=4, line_estimate).scalars(&[2, 3]),
    array("TREND", 1..=4, |call| predict(call, "TREND", |y| y, |y| y)).scalars(&[3]),
    array("GROWTH", 1..=4, |call| predict(call, "GROWTH", f64::ln, f64::exp)).scalars(&[3]),
];

/// The pairs in which both values are numbers. Spreadsheet functions take the y values first.
#[derive(Default)]
struct Points {
    ys: Vec<f64>,
    xs: Vec<f64>,
}

/// A least-squares line. Working from the means keeps it accurate for large x values, such as years.
struct Line {
    slope: f64,
    mean_x: f64,
    mean_y: f64,
}

impl Line {
    fn at(&self, x: f64) -> f64 {
        number::add(self.mean_y, self.slope * (x - self.mean_x))
    }
}

impl Points {
    /// Reads the argument at this position and the next one.
    fn read(call: &mut Call<'_>, position: usize) -> Outcome<Points> {
        let ys = call.array(position)?;
        let xs = call.array(position + 1)?;
        if ys.shape.cells() != xs.shape.cells() {
            return Err(Error::NOT_AVAILABLE.into());
        }
        let ends_early = ys.last_row().iter().all(Value::is_empty);
        let count = if ends_early { ys.stored().len().max(xs.stored().len()) } else { ys.shape.cells() };
        call.engine.frame.allocate_list::<f64>(count.saturating_mul(2))?;

        let mut points = Points::default();
        for position in 0..count {
            if let (Value::Number(y), Value::Number(x)) =
                (ys.nth(position).checked()?, xs.nth(position).checked()?)
            {
                points.ys.push(*y);
                points.xs.push(*x);
            }
        }
        Ok(points)
    }

    fn sum(&self, term: impl Fn(f64, f64) -> f64) -> f64 {
        Sum::of(self.ys.iter().zip(&self.xs).map(|(y, x)| term(*y, *x)))
    }

    fn deviation_products(&self) -> Result<f64, Error> {
        let mean_y = mean(&self.ys)?;
        let mean_x = mean(&self.xs)?;
        Ok(self.sum(|y, x| number::add(y, -mean_y) * number::add(x, -mean_x)))
    }

    fn correlation(&self) -> Result<f64, Error> {
        let spread = deviation_powers(&self.ys, 2)?.sqrt() * deviation_powers(&self.xs, 2)?.sqrt();
        Ok(number::snap_to_integer(divide(self.deviation_products()?, spread)?))
    }

    fn fit(&self) -> Result<Line, Error> {
        let slope = divide(self.deviation_products()?, deviation_powers(&self.xs, 2)?)?;
        Ok(Line { slope, mean_x: mean(&self.xs)?, mean_y: mean(&self.ys)? })
    }
}

fn sum_of_pairs(call: &mut Call<'_>, term: fn(f64, f64) -> f64) -> Outcome {
    let points = Points::read(call, 0)?;
    if points.xs.is_empty() { Err(Error::DIVISION_BY_ZERO.into()) } else { Ok(points.sum(term).into()) }
}

fn covariance(call: &mut Call<'_>, lost_degrees_of_freedom: f64) -> Outcome {
    let points = Points::read(call, 0)?;
    Ok(divide(points.deviation_products()?, points.xs.len() as f64 - lost_degrees_of_freedom)?.into())
}

fn forecast(call: &mut Call<'_>) -> Outcome {
    let x = call.number(0)?;
    Ok(Points::read(call, 1)?.fit()?.at(x).into())
}

fn chi_squared_test(call: &mut Call<'_>) -> Outcome {
    let points = Points::read(call, 0)?;
    let Shape { rows, cols, .. } = call.arg(0).shape();
    let freedom = if rows == 1 || cols == 1 { rows * cols - 1 } else { (rows - 1) * (cols - 1) };
    if freedom == 0 {
        return Err(Error::NOT_AVAILABLE.into());
    }
    if points.xs.is_empty() || points.xs.contains(&0.0) {
        return Err(Error::DIVISION_BY_ZERO.into());
    }
    let statistic = points.sum(|observed, expected| (observed - expected).powi(2) / expected);
    call.engine.call_by_name("chisq.dist.rt", vec![statistic.into(), freedom.into()])
}

/// Returns the points if there is one x for each y. The library handles the other forms of regression.
fn simple_regression(call: &mut Call<'_>) -> Outcome<Option<Points>> {
    let shape = call.arg(0).shape();
    if !call.has(1) || !shape.has_size_of(call.arg(1).shape()) {
        return Ok(None);
    }
    let points = Points::read(call, 0)?;
    if points.xs.len() == shape.cells() { Ok(Some(points)) } else { Err(Error::VALUE.into()) }
}

fn line_estimate(call: &mut Call<'_>) -> Outcome {
    let is_plain = call.bool_or(2, true)? && !call.bool(3)?;
    let Some(points) = simple_regression(call)?.filter(|_| is_plain) else {
        return library::call("LINEST", call);
    };
    let line = points.fit()?;
    let coefficients = [line.slope, line.at(0.0)];
    call.engine.build_array(Shape::new(1, 2), |_, _, col| Ok(coefficients[col].into()))
}

fn predict(
    call: &mut Call<'_>,
    name: &'static str,
    linearize: fn(f64) -> f64,
    restore: fn(f64) -> f64,
) -> Outcome {
    let has_intercept = call.bool_or(3, true)?;
    let Some(mut points) = simple_regression(call)?.filter(|_| has_intercept) else {
        return library::call(name, call);
    };
    for y in &mut points.ys {
        *y = linearize(*y);
    }
    let line = points.fit()?;
    let xs = call.array(if call.has(2) { 2 } else { 1 })?;
    call.engine.build_array(xs.shape, |_, row, col| {
        Ok(restore(line.at(xs.get(row, col).checked()?.as_number().ok_or(Error::VALUE)?)).into())
    })
}
