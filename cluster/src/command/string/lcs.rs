//! LCS: the longest common subsequence of two strings.

use crate::command::{Args, CommandError, KeyContext, Reply, Result, bail, ensure};

/// Maximum table size in cells. Larger inputs are rejected, because they would hold the lock for seconds.
const CELLS_MAX: usize = 32 * 1024 * 1024;

/// A substring common to both strings, represented by its inclusive range in each string.
struct CommonRun {
    a: (usize, usize),
    b: (usize, usize),
}

/// `LCS key1 key2 [LEN] [IDX] [MINMATCHLEN n] [WITHMATCHLEN]`
///
/// # Errors
///
/// Fails if either value is not a string, the options are invalid, or the strings are too long to compare.
pub fn lcs(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    const NOT_STRINGS: CommandError =
        CommandError::from_static("ERR The specified keys must contain string values");
    let not_strings = |error| if error == CommandError::WrongType { NOT_STRINGS } else { error };
    let a = context.string(args.at(1)).map_err(not_strings)?.unwrap_or_default().to_vec();
    let b = context.string(args.at(2)).map_err(not_strings)?.unwrap_or_default();
    let (mut len_only, mut index, mut with_len, mut min) = (false, false, false, 0);
    args.for_each_option(3, |name, values| {
        match name {
            b"len" => len_only = true,
            b"idx" => index = true,
            b"withmatchlen" => with_len = true,
            b"minmatchlen" => min = usize::try_from(values.int()?).unwrap_or(0),
            _ => return Err(CommandError::Syntax),
        }
        Ok(())
    })?;
    if len_only && index {
        bail!("ERR If you want both the length and indexes, please just use IDX.");
    }
    ensure!((a.len() + 1).saturating_mul(b.len() + 1) <= CELLS_MAX, "ERR String too long for LCS");
    let (text, runs) = longest_common_subsequence(&a, b);
    if index {
        let runs: Vec<_> = runs.iter().filter(|run| run.a.1 - run.a.0 + 1 >= min).collect();
        reply.map(2);
        reply.field("matches").array(runs.len());
        for run in runs {
            reply.array(if with_len { 3 } else { 2 });
            reply.put(run.a);
            reply.put(run.b);
            if with_len {
                reply.put(run.a.1 - run.a.0 + 1);
            }
        }
        reply.field("len").put(text.len());
    } else if len_only {
        reply.put(text.len());
    } else {
        reply.bulk(&text);
    }
    Ok(())
}

/// Returns the longest common subsequence and its matching ranges, listed in reverse order.
fn longest_common_subsequence(a: &[u8], b: &[u8]) -> (Vec<u8>, Vec<CommonRun>) {
    let width = b.len() + 1;
    let mut table = vec![0_u32; (a.len() + 1) * width];
    for i in 1..=a.len() {
        for j in 1..=b.len() {
            table[i * width + j] = if a[i - 1] == b[j - 1] {
                table[(i - 1) * width + j - 1] + 1
            } else {
                table[(i - 1) * width + j].max(table[i * width + j - 1])
            };
        }
    }
    let (mut text, mut runs) = (Vec::new(), Vec::<CommonRun>::new());
    let (mut i, mut j) = (a.len(), b.len());
    while i > 0 && j > 0 {
        if a[i - 1] == b[j - 1] {
            text.push(a[i - 1]);
            match runs.last_mut() {
                Some(run) if run.a.0 == i && run.b.0 == j => (run.a.0, run.b.0) = (i - 1, j - 1),
                _ => runs.push(CommonRun { a: (i - 1, i - 1), b: (j - 1, j - 1) }),
            }
            (i, j) = (i - 1, j - 1);
        } else if table[(i - 1) * width + j] > table[i * width + j - 1] {
            i -= 1;
        } else {
            j -= 1;
        }
    }
    text.reverse();
    (text, runs)
}
