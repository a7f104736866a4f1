//! Geospatial commands. A location is a sorted set member whose score is its geohash.
//!
//! Results of `sin` can differ in the last bit between machines, so we log the computed scores rather than
//! coordinates or search commands.
//!
//! # Layout
//!
//! - `point`: points, distances and scores.
//! - `area`: circles, boxes and polygons, and their score ranges.
//! - `search`: GEOSEARCH and the older GEORADIUS commands.

mod area;
mod point;
mod search;

use self::point::{LATITUDE, LONGITUDE, Point};
use self::search::SearchVariant;
use super::flag::{DENY_OOM, MOVABLE_KEYS, READ, WRITE};
use super::spec::ONE_KEY;
use super::{
    Args, CommandError, CommandGroup, KeyContext, KeySpec, KeysCommand, OwnedRequest, Reply, Result,
    sorted_set, with,
};
use crate::keyspace::value::SortedSet;

const TWO_KEYS: KeySpec = KeySpec::Span { first: 1, last: 2, step: 1 };
const AROUND_POINT: KeySpec = KeySpec::Found { find: |args, found| search::keys(args, 6, found), shown: 1 };
const AROUND_MEMBER: KeySpec = KeySpec::Found { find: |args, found| search::keys(args, 5, found), shown: 1 };
const STORES: u32 = WRITE | DENY_OOM;
const MAY_STORE: u32 = STORES | MOVABLE_KEYS;

const GEO: CommandGroup = CommandGroup::Geo;

/// Commands defined in this module.
#[rustfmt::skip]
pub const COMMANDS: &[KeysCommand] = &[
    GEO.row("geoadd", -5, STORES, ONE_KEY, "Sets the coordinates of members.", geoadd),
    GEO.row("geopos", -2, READ, ONE_KEY, "Returns the longitude and latitude of members.", geopos),
    GEO.row("geohash", -2, READ, ONE_KEY, "Returns the geohashes of members.", geohash),
    GEO.row("geodist", -4, READ, ONE_KEY, "Returns the distance between two members.", geodist),
    GEO.row("geosearch", -7, READ, ONE_KEY, "Returns the members in a circle, box or polygon.", with!(search::search, SearchVariant::Search)),
    GEO.row("geosearchstore", -8, STORES, TWO_KEYS, "Stores the members in a circle, box or polygon.", with!(search::search, SearchVariant::SearchStore)),
    GEO.row("georadius", -6, MAY_STORE, AROUND_POINT, "Returns or stores the members near a location.", with!(search::search, SearchVariant::Radius { by_member: false, may_store: true })),
    GEO.row("georadius_ro", -6, READ, ONE_KEY, "Returns the members near a location.", with!(search::search, SearchVariant::Radius { by_member: false, may_store: false })),
    GEO.row("georadiusbymember", -5, MAY_STORE, AROUND_MEMBER, "Returns or stores the members near a member.", with!(search::search, SearchVariant::Radius { by_member: true, may_store: true })),
    GEO.row("georadiusbymember_ro", -5, READ, ONE_KEY, "Returns the members near a member.", with!(search::search, SearchVariant::Radius { by_member: true, may_store: false })),
];

/// `GEOADD key [NX | XX] [CH] longitude latitude member…`: executed and logged as ZADD.
fn geoadd(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let is_option = |at: &usize| ["nx", "xx", "ch"].iter().any(|option| args.is_keyword(*at, option));
    let first = 2 + (2..args.len()).take_while(is_option).count();
    let has = |option| (2..first).any(|at| args.is_keyword(at, option));
    if !(args.len() - first).is_multiple_of(3) || has("nx") && has("xx") {
        return Err(CommandError::Syntax);
    }
    let places = (first..args.len()).step_by(3);
    let scores = places.clone().map(|at| Ok(parse_point(&args, at)?.score().to_string()));
    let scores = scores.collect::<Result<Vec<_>>>()?;
    let mut argv: Vec<&[u8]> = vec![b"ZADD"];
    argv.extend((1..first).map(|at| args.at(at)));
    argv.extend(scores.iter().zip(places).flat_map(|(score, at)| [score.as_bytes(), args.at(at + 2)]));
    sorted_set::add::zadd(context, OwnedRequest::from_argv(argv.iter().copied()).args(), reply)?;
    if context.has_changed() {
        context.log_effect(&argv);
    }
    Ok(())
}

/// `GEOPOS key member…`
fn geopos(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let set = context.find(args.at(1))?;
    reply.array(args.len() - 2);
    for member in args.from(2) {
        match member_position(set, member) {
            Some(point) => reply_point(point, reply),
            None => reply.null_array(),
        }
    }
    Ok(())
}

/// `GEOHASH key member…`
fn geohash(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let set = context.find(args.at(1))?;
    reply.array(args.len() - 2);
    for member in args.from(2) {
        reply.put(member_position(set, member).map(Point::geohash).as_ref().map(|letters| &letters[..]));
    }
    Ok(())
}

/// `GEODIST key member member [M | KM | FT | MI]`
fn geodist(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let unit_m = match args.len() {
        4 => 1.0,
        5 => parse_unit(&args, 4)?,
        _ => return Err(CommandError::Syntax),
    };
    let set = context.find(args.at(1))?;
    match member_position(set, args.at(2)).zip(member_position(set, args.at(3))) {
        Some((from, to)) => reply_distance(from.distance(to) / unit_m, reply),
        None => reply.null(),
    }
    Ok(())
}

fn member_position(set: Option<&SortedSet>, member: &[u8]) -> Option<Point> {
    set?.score(member).map(Point::from_score)
}

/// Parses the longitude at `at`, and the latitude after it.
fn parse_point(args: &Args<'_>, at: usize) -> Result<Point> {
    let (longitude, latitude) = (args.float(at)?, args.float(at + 1)?);
    if longitude.abs() > LONGITUDE.limit || latitude.abs() > LATITUDE.limit {
        let text = format!("ERR invalid longitude,latitude pair {longitude:.6},{latitude:.6}");
        return Err(CommandError::owned(text));
    }
    Ok(Point { longitude, latitude })
}

/// Parses a distance unit and returns the number of meters per unit.
fn parse_unit(args: &Args<'_>, at: usize) -> Result<f64> {
    let found = args.choice(at, &[("m", 1.0), ("km", 1_000.0), ("ft", 0.3048), ("mi", 1_609.34)]);
    found.ok_or(CommandError::from_static("ERR unsupported unit provided. please use M, KM, FT, MI"))
}

/// Appends a distance with four decimal places, as a string even in RESP3.
fn reply_distance(distance: f64, reply: &mut Reply<'_>) {
    let parts = (distance * 10_000.0).round_ties_even() as u64;
    reply.bulk(format!("{}.{:04}", parts / 10_000, parts % 10_000).as_bytes());
}

/// Appends the longitude and latitude, each with up to 17 decimal places.
fn reply_point(point: Point, reply: &mut Reply<'_>) {
    reply.array(2);
    for degrees in [point.longitude, point.latitude] {
        let digits = format!("{degrees:.17}");
        let digits = digits.trim_end_matches('0').trim_end_matches('.');
        if reply.is_resp3() {
            reply.encoded(format!(",{digits}\r\n").as_bytes());
        } else {
            reply.bulk(digits.as_bytes());
        }
    }
}
