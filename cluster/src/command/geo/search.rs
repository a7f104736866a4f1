//! Geospatial search: GEOSEARCH, GEOSEARCHSTORE, and the older GEORADIUS commands.

use shared::resp::double;

use super::area::{Area, GeoShape, polygon_center};
use super::point::Point;
use super::{member_position, parse_point, parse_unit, reply_distance, reply_point};
use crate::command::{Args, CommandError, KeyContext, Reply, Result, bail, sorted_set};
use crate::keyspace::value::SortedSet;
use crate::keyspace::value::sorted_set::SortedSetEntry;
use crate::keyspace::value::sorted_set::range::ScoreRange;

/// Maximum number of members per logged `ZADD`, since the number of arguments in a request is limited.
const MEMBERS_PER_EFFECT: usize = 512;

/// The command variant, which determines its arguments.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SearchVariant {
    Search,
    SearchStore,
    Radius { by_member: bool, may_store: bool },
}

/// The option that specified the center.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Origin {
    Member,
    Point,
    Polygon,
}

/// A search with its options.
#[derive(Default)]
struct Query<'a> {
    origin: Option<Origin>,
    centre: Point,
    shape: Option<GeoShape>,
    /// The distance unit, in meters.
    unit_m: f64,
    /// True for `DESC`, false for `ASC`.
    descending: Option<bool>,
    count: Option<usize>,
    /// True to stop after finding `count` members, even if they are not the nearest.
    any: bool,
    with_distance: bool,
    with_hash: bool,
    with_point: bool,
    destination: Option<&'a [u8]>,
    /// True if the stored scores are distances.
    stores_distances: bool,
}

/// Finds the keys of a GEORADIUS command whose options start at `first`. If several destination keys are
/// given, the last one is used.
pub(super) fn keys(args: &Args<'_>, first: usize, found: &mut dyn FnMut(usize)) {
    found(1);
    let (mut indices, mut destination) = (first..args.len(), None);
    while let Some(at) = indices.next() {
        if args.is_keyword(at, "store") || args.is_keyword(at, "storedist") {
            destination = indices.next().or(destination);
        }
    }
    destination.into_iter().for_each(found);
}

pub(super) fn search(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
    form: SearchVariant,
) -> Result {
    context.set_lookup_counting(true);
    let set = context.find::<SortedSet>(args.at(if form == SearchVariant::SearchStore { 2 } else { 1 }))?;
    let mut query = Query::parse(&args, form, set)?;
    let area = query.shape.take().map(|shape| Area { centre: query.centre, shape });
    let found = set.zip(area).map(|(set, area)| query.run(set, &area)).unwrap_or_default();
    let Some(key) = query.destination else {
        query.write_reply(&found, reply);
        return Ok(());
    };
    let mut members = SortedSet::default();
    for (entry, distance) in found {
        members.insert(entry.member, if query.stores_distances { distance } else { entry.score });
    }
    context.set_lookup_counting(false);
    if !members.is_empty() || context.peek(key).is_some() {
        log_members(context, key, &members);
    }
    reply.finish(sorted_set::range::store(context, key, members))
}

/// Logs the commands that overwrite a key with the given members.
fn log_members(context: &mut KeyContext<'_>, key: &[u8], members: &SortedSet) {
    context.log_effect(&[b"DEL", key]);
    let scored: Vec<_> = members.iter().map(|entry| (double::text(entry.score), entry.member)).collect();
    for some in scored.chunks(MEMBERS_PER_EFFECT) {
        let mut argv: Vec<&[u8]> = vec![b"ZADD", key];
        argv.extend(some.iter().flat_map(|(score, member)| [score.as_bytes(), *member]));
        context.log_effect(&argv);
    }
}

impl<'a> Query<'a> {
    /// Parses a request. If the center is specified as a member, it is looked up in `set`.
    fn parse(args: &Args<'a>, form: SearchVariant, set: Option<&SortedSet>) -> Result<Query<'a>> {
        let mut query = Query { unit_m: 1.0, ..Query::default() };
        let mut at = match form {
            SearchVariant::Search => 2,
            SearchVariant::SearchStore => {
                query.destination = Some(args.at(1));
                3
            }
            // If the key is missing, the member and radius are not validated.
            SearchVariant::Radius { by_member: true, .. } if set.is_none() => 5,
            SearchVariant::Radius { by_member: true, .. } => {
                query.centre = center_from_member(set, args.at(2))?;
                query.parse_circle(args, 3)?;
                5
            }
            SearchVariant::Radius { by_member: false, .. } => {
                query.centre = parse_point(args, 2)?;
                query.parse_circle(args, 4)?;
                6
            }
        };
        while at < args.len() {
            at += 1 + query.parse_option(args, at, form, set)?;
        }
        query.check(args, form)?;
        Ok(query)
    }

    /// Parses the option at `at`. Returns its argument count.
    fn parse_option(
        &mut self,
        args: &Args<'a>,
        at: usize,
        form: SearchVariant,
        set: Option<&SortedSet>,
    ) -> Result<usize> {
        let is = |word, arguments: usize| args.is_keyword(at, word) && at + arguments < args.len();
        let may_store = matches!(form, SearchVariant::Radius { may_store: true, .. });
        match () {
            () if is("withdist", 0) => self.with_distance = true,
            () if is("withhash", 0) => self.with_hash = true,
            () if is("withcoord", 0) => self.with_point = true,
            () if is("any", 0) => self.any = true,
            () if is("asc", 0) || is("desc", 0) => self.descending = Some(is("desc", 0)),
            () if is("storedist", 0) && form == SearchVariant::SearchStore => self.stores_distances = true,
            () if is("count", 1) => {
                let count = usize::try_from(args.int(at + 1)?).ok().filter(|count| *count > 0);
                self.count = Some(count.ok_or(CommandError::from_static("ERR COUNT must be > 0"))?);
                return Ok(1);
            }
            () if may_store && (is("store", 1) || is("storedist", 1)) => {
                (self.destination, self.stores_distances) = (Some(args.at(at + 1)), is("storedist", 1));
                return Ok(1);
            }
            () if matches!(form, SearchVariant::Radius { .. }) => return Err(CommandError::Syntax),
            () => return self.parse_area_option(args, at, set),
        }
        Ok(0)
    }

    /// Parses an option that specifies the center or shape of the search area. An option can only override an
    /// earlier option of the same kind.
    fn parse_area_option(&mut self, args: &Args<'_>, at: usize, set: Option<&SortedSet>) -> Result<usize> {
        let is = |word, arguments: usize| args.is_keyword(at, word) && at + arguments < args.len();
        match (self.origin, &self.shape) {
            (None | Some(Origin::Member), _) if is("frommember", 1) => {
                (self.origin, self.centre) =
                    (Some(Origin::Member), center_from_member(set, args.at(at + 1))?);
                Ok(1)
            }
            (None | Some(Origin::Point), _) if is("fromlonlat", 2) => {
                (self.origin, self.centre) = (Some(Origin::Point), parse_point(args, at + 1)?);
                Ok(2)
            }
            (_, None | Some(GeoShape::Circle { .. })) if is("byradius", 2) => {
                self.parse_circle(args, at + 1).map(|()| 2)
            }
            (_, None | Some(GeoShape::Box { .. })) if is("bybox", 3) => {
                self.parse_box(args, at + 1).map(|()| 3)
            }
            (None, None) | (Some(Origin::Polygon), _) if is("bypolygon", 2) => {
                self.parse_polygon(args, at + 1)
            }
            _ => Err(CommandError::Syntax),
        }
    }

    /// Parses `radius unit`.
    fn parse_circle(&mut self, args: &Args<'_>, at: usize) -> Result {
        let radius = args.float(at).map_err(|_| CommandError::from_static("ERR need numeric radius"))?;
        if radius < 0.0 {
            bail!("ERR radius cannot be negative");
        }
        self.unit_m = parse_unit(args, at + 1)?;
        self.shape = Some(GeoShape::Circle { radius: radius * self.unit_m });
        Ok(())
    }

    /// Parses `width height unit`.
    fn parse_box(&mut self, args: &Args<'_>, at: usize) -> Result {
        let width = args.float(at).map_err(|_| CommandError::from_static("ERR need numeric width"))?;
        let height = args.float(at + 1).map_err(|_| CommandError::from_static("ERR need numeric height"))?;
        if width < 0.0 || height < 0.0 {
            bail!("ERR height or width cannot be negative");
        }
        self.unit_m = parse_unit(args, at + 2)?;
        let [half_width, half_height] = [width, height].map(|length| length * self.unit_m / 2.0);
        self.shape = Some(GeoShape::Box { half_width, half_height });
        Ok(())
    }

    /// Parses `count longitude latitude…`. Returns the number of arguments consumed.
    fn parse_polygon(&mut self, args: &Args<'_>, at: usize) -> Result<usize> {
        let count = args.int(at).map_err(|_| CommandError::from_static("ERR invalid number of vertices"))?;
        let count =
            usize::try_from(count).ok().filter(|count| (3..=(args.len() - at - 1) / 2).contains(count));
        let count = count
            .ok_or(CommandError::from_static("ERR GEOSEARCH BYPOLYGON must have at least 3 vertices"))?;
        let corners =
            (0..count).map(|corner| parse_point(args, at + 1 + 2 * corner)).collect::<Result<Vec<_>, _>>()?;
        (self.origin, self.centre) = (Some(Origin::Polygon), polygon_center(&corners));
        self.shape = Some(GeoShape::Polygon(corners));
        Ok(1 + 2 * count)
    }

    fn check(&self, args: &Args<'_>, form: SearchVariant) -> Result {
        let is_radius = matches!(form, SearchVariant::Radius { .. });
        let name = String::from_utf8_lossy(args.at(0));
        Err(CommandError::owned(match () {
            () if self.destination.is_some() && self.detail_count() > 0 => {
                let what = if is_radius { "STORE option in GEORADIUS" } else { "GEOSEARCHSTORE" };
                format!("ERR {what} is not compatible with WITHDIST, WITHHASH and WITHCOORD options")
            }
            () if !is_radius && self.origin.is_none() => {
                format!("ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for {name}")
            }
            () if !is_radius && self.shape.is_none() => {
                format!("ERR exactly one of BYRADIUS and BYBOX can be specified for {name}")
            }
            () if self.any && self.count.is_none() => "ERR the ANY argument requires COUNT argument".into(),
            () => return Ok(()),
        }))
    }

    /// Returns the number of extra fields in the reply for each member.
    fn detail_count(&self) -> usize {
        usize::from(self.with_distance) + usize::from(self.with_hash) + usize::from(self.with_point)
    }

    /// Returns the matching members in the area, with distances in the query's unit.
    fn run<'s>(&self, set: &'s SortedSet, area: &Area) -> Vec<(SortedSetEntry<'s>, f64)> {
        let candidates = area.score_ranges().into_iter().flat_map(|scores| {
            let (min, max) = (scores.start as f64, scores.end as f64);
            set.range_by_rank(ScoreRange { min, min_exclusive: false, max, max_exclusive: true }.ranks(set))
        });
        let inside = candidates.filter_map(|entry| {
            Some((entry, area.distance_if_inside(Point::from_score(entry.score))? / self.unit_m))
        });
        let count = self.count.unwrap_or(usize::MAX);
        let mut found: Vec<_> = inside.take(if self.any { count } else { usize::MAX }).collect();
        // COUNT on its own implies nearest first.
        match self.descending.or((self.count.is_some() && !self.any).then_some(false)) {
            Some(false) => found.sort_by(|a, b| a.1.total_cmp(&b.1)),
            Some(true) => found.sort_by(|a, b| b.1.total_cmp(&a.1)),
            None => {}
        }
        found.truncate(count);
        found
    }

    fn write_reply(&self, found: &[(SortedSetEntry<'_>, f64)], reply: &mut Reply<'_>) {
        reply.array(found.len());
        for (entry, distance) in found {
            if self.detail_count() > 0 {
                reply.array(1 + self.detail_count());
            }
            reply.bulk(entry.member);
            if self.with_distance {
                reply_distance(*distance, reply);
            }
            if self.with_hash {
                reply.int(entry.score as i64);
            }
            if self.with_point {
                reply_point(Point::from_score(entry.score), reply);
            }
        }
    }
}

/// Returns the position of the member used as the search center, or an arbitrary point if the key does not
/// exist.
fn center_from_member(set: Option<&SortedSet>, member: &[u8]) -> Result<Point> {
    let found = if set.is_some() { member_position(set, member) } else { Some(Point::default()) };
    found.ok_or(CommandError::from_static("ERR could not decode requested zset member"))
}
