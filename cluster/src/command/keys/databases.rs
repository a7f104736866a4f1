//! Cross-database commands: MOVE and SWAPDB.

use shared::limits::PARTITIONS;

use crate::command::{Args, CommandError, KeyContext, Reply, Result, ensure};
use crate::keyspace::database::Database;

/// `MOVE key database`
///
/// # Errors
///
/// Fails if the destination database does not exist or is the same as the source database.
pub fn move_key(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let from = args.at(1);
    let to = context.parse_database(&args, 2)?.stored_key(Database::split(from).1);
    ensure!(from != &*to, "ERR source and destination objects are the same");
    let moves = context.exists(from) && !context.exists(&to);
    if moves && context.rename(from, &to) {
        context.signal_ready(&to);
    }
    reply.finish(moves)
}

/// `SWAPDB database database`: locks all partitions while moving the keys between the two databases.
///
/// # Errors
///
/// Fails if the node is in cluster mode or either database does not exist.
pub fn swapdb(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    ensure!(!context.is_cluster(), "ERR SWAPDB is not allowed in cluster mode");
    for (index, error) in [(1, "ERR invalid first DB index"), (2, "ERR invalid second DB index")] {
        if !args.int(index).is_ok_and(|number| i32::try_from(number).is_ok()) {
            return Err(CommandError::from_static(error));
        }
    }
    let (one, other) = (context.parse_database(&args, 1)?, context.parse_database(&args, 2)?);
    if one != other {
        (0..PARTITIONS).for_each(|index| context.swap_databases(index, one, other));
    }
    reply.finish(Reply::OK)
}
