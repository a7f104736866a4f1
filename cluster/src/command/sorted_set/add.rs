//! ZADD and ZINCRBY.

use crate::command::collection::check_capacity;
use crate::command::{Args, CommandError, KeyContext, Reply, Result, bail, ensure};
use crate::keyspace::value::SortedSet;
use crate::keyspace::value::sorted_set::InsertOutcome;
use shared::resp::double;

const NOT_A_NUMBER: CommandError = CommandError::from_static("ERR resulting score is not a number (NaN)");

/// ZADD options.
#[derive(Debug, Clone, Copy, Default)]
struct Options {
    only_new: bool,
    only_there: bool,
    only_greater: bool,
    only_less: bool,
    count_changed: bool,
    increment: bool,
}

impl Options {
    /// Parses the options. Also returns the index of the first score.
    fn parse(args: Args<'_>) -> Result<(Options, usize)> {
        let mut options = Options::default();
        let mut at = 2;
        loop {
            let option = match () {
                () if args.is_keyword(at, "nx") => &mut options.only_new,
                () if args.is_keyword(at, "xx") => &mut options.only_there,
                () if args.is_keyword(at, "gt") => &mut options.only_greater,
                () if args.is_keyword(at, "lt") => &mut options.only_less,
                () if args.is_keyword(at, "ch") => &mut options.count_changed,
                () if args.is_keyword(at, "incr") => &mut options.increment,
                () => break,
            };
            *option = true;
            at += 1;
        }
        options.check(args.len() - at)?;
        Ok((options, at))
    }

    fn check(&self, argc: usize) -> Result {
        ensure!(argc > 0 && argc.is_multiple_of(2), CommandError::Syntax);
        if self.only_new && self.only_there {
            bail!("ERR XX and NX options at the same time are not compatible");
        }
        let conditions = u8::from(self.only_new) + u8::from(self.only_greater) + u8::from(self.only_less);
        ensure!(conditions <= 1, "ERR GT, LT, and/or NX options at the same time are not compatible");
        ensure!(!self.increment || argc == 2, "ERR INCR option supports a single increment-element pair");
        Ok(())
    }

    /// Returns the new score of a member, or `None` if the options leave it unchanged.
    fn resolve_score(&self, old: Option<f64>, given: f64) -> Result<Option<f64>> {
        let Some(old) = old else { return Ok((!self.only_there).then_some(given)) };
        if self.only_new {
            return Ok(None);
        }
        let new = if self.increment { old + given } else { given };
        ensure!(!new.is_nan(), NOT_A_NUMBER);
        let stays = (self.only_less && new >= old) || (self.only_greater && new <= old);
        Ok((!stays).then_some(new))
    }
}

pub(in crate::command) fn zadd(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
) -> Result {
    let (options, first) = Options::parse(args)?;
    if options.increment {
        let score = increment_score(context, options, (args.at(1), args.float(first)?, args.at(first + 1)))?;
        return reply.finish(score);
    }
    // Validate all scores before setting any.
    for at in (first..args.len()).step_by(2) {
        args.float(at)?;
    }
    if options.only_there && context.find::<SortedSet>(args.at(1))?.is_none() {
        return reply.finish(0);
    }
    let mut set = context.find_or_create::<SortedSet>(args.at(1))?;
    check_capacity(set.len(), args.len() / 2)?;
    let (mut added, mut moved) = (0, 0);
    for at in (first..args.len()).step_by(2) {
        let member = args.at(at + 1);
        // The old score is needed only for the options.
        let old = if options.only_new || options.only_there || options.only_greater || options.only_less {
            set.score(member)
        } else {
            None
        };
        let Some(score) = options.resolve_score(old, args.float(at)?)? else { continue };
        match set.insert(member, score) {
            InsertOutcome::Added => added += 1,
            InsertOutcome::Moved => moved += 1,
            InsertOutcome::None => {}
        }
    }
    if added + moved > 0 {
        context.mark_changed(args.at(1));
        context.signal_ready(args.at(1));
    }
    reply.finish(if options.count_changed { added + moved } else { added })
}

pub(super) fn zincrby(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let options = Options { increment: true, ..Options::default() };
    let score = increment_score(context, options, (args.at(1), args.float(2)?, args.at(3)))?;
    reply.finish(score)
}

/// Increments a member's score. Returns the new score, or `None` if the options leave it unchanged.
fn increment_score(
    context: &mut KeyContext<'_>,
    options: Options,
    (key, increment, member): (&[u8], f64, &[u8]),
) -> Result<Option<f64>> {
    let old = context.find::<SortedSet>(key)?.and_then(|set| set.score(member));
    let Some(score) = options.resolve_score(old, increment)? else { return Ok(None) };
    let mut set = context.find_or_create::<SortedSet>(key)?;
    check_capacity(set.len(), 1)?;
    if set.insert(member, score) != InsertOutcome::None {
        context.mark_changed(key);
        context.signal_ready(key);
        context.log_effect(&[b"ZADD", key, double::text(score).as_bytes(), member]);
    }
    Ok(Some(score))
}
