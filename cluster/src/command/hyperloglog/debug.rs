//! PFDEBUG and PFSELFTEST.

use super::estimator::{estimate, register_and_rank};
use super::{find, format, sparse};
use crate::command::{Args, CommandError, KeyContext, Reply, Result, bail, ensure};
use crate::keyspace::entry::KeyExpiry;

/// Cardinalities checked by PFSELFTEST. The list is short because the command blocks other clients.
const CHECKPOINTS: [i64; 6] = [1, 10, 100, 1_000, 10_000, 100_000];

pub(super) fn pfdebug(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let value = find(context, args.at(2))?
        .ok_or(CommandError::from_static("ERR The specified key does not exist"))?;
    let dense = format::is_dense(value);
    if args.is_keyword(1, "encoding") {
        reply.simple(if dense { "dense" } else { "sparse" });
    } else if args.is_keyword(1, "decode") {
        ensure!(!dense, "ERR HLL encoding is not sparse");
        reply.bulk(describe(value)?.as_bytes());
    } else if args.is_keyword(1, "todense") || args.is_keyword(1, "getreg") {
        let mut value = value.to_vec();
        let ranks = format::ranks(&value)?;
        if !dense {
            format::make_dense(&mut value)?;
            context.set_string(args.at(2), &value, KeyExpiry::Keep);
        }
        if args.is_keyword(1, "todense") {
            reply.put(!dense);
        } else {
            reply.array(ranks.len());
            ranks.into_iter().for_each(|rank| reply.int(rank.into()));
        }
    } else {
        let name = String::from_utf8_lossy(args.at(1));
        bail!("ERR Unknown PFDEBUG subcommand '{name}'");
    }
    Ok(())
}

/// Describes the register runs in a sparse HyperLogLog.
fn describe(value: &[u8]) -> Result<String> {
    let mut runs = Vec::new();
    sparse::for_each_run(value, |_, run| {
        runs.push(match (run.rank, run.bytes) {
            (0, 1) => format!("z:{}", run.registers),
            (0, _) => format!("Z:{}", run.registers),
            (rank, _) => format!("v:{rank},{}", run.registers),
        });
    })?;
    Ok(runs.join(" "))
}

/// Adds the same elements to a sparse and a dense HyperLogLog, then checks that their registers are identical
/// and that the estimate is accurate to within 5%.
pub(super) fn pfselftest(_: &mut KeyContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (mut sparse, mut dense) = (format::empty(), format::empty());
    format::make_dense(&mut dense)?;
    let mut added = 0_i64;
    for checkpoint in CHECKPOINTS {
        for element in added..checkpoint {
            let (register, rank) = register_and_rank(&element.to_le_bytes());
            format::update_register(&mut sparse, register, rank)?;
            format::update_register(&mut dense, register, rank)?;
        }
        added = checkpoint;
        let ranks = format::ranks(&dense)?;
        if ranks != format::ranks(&sparse)? || (estimate(&ranks)? - added).abs() > added / 20 {
            bail!("ERR TESTFAILED with {added} elements");
        }
    }
    reply.finish(Reply::OK)
}
