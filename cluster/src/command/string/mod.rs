//! String commands.
//!
//! # Layout
//!
//! - [`set`]: SET and similar commands; [`get`]: commands that return a string.
//! - [`condition`]: conditional writes that check the current value.
//! - [`multi_key`]: multi-key commands; [`counter`]: numbers; [`range`]: substrings.
//! - [`bits`], [`bitfield`]: bit operations; [`lcs`]: LCS.

pub mod bitfield;
pub mod bits;
pub mod condition;
pub mod counter;
pub mod get;
pub mod lcs;
pub mod multi_key;
pub mod range;
pub mod set;

use super::expiry_format::ExpiryFormat;
use super::flag::{DENY_OOM, FAST, MOVABLE_KEYS, QUICK, READ, WRITE};
use super::spec::{ALL_KEYS, ONE_KEY};
use super::{CommandGroup, KeySpec, KeysCommand, with};

/// Key positions for MSET: every second argument, starting with the first.
const PAIRS: KeySpec = KeySpec::Span { first: 1, last: -1, step: 2 };
/// A count followed by that many key-value pairs (MSETEX).
const COUNTED_PAIRS: KeySpec = KeySpec::Found { find: multi_key::msetex_keys, shown: 0 };
const TWO_KEYS: KeySpec = KeySpec::Span { first: 1, last: 2, step: 1 };
/// Key positions for BITOP: every argument except the first.
const BEHIND_FIRST: KeySpec = KeySpec::Span { first: 2, last: -1, step: 1 };
const SETS: u32 = WRITE | DENY_OOM;
const QUICKLY: u32 = SETS | FAST;

const STRING: CommandGroup = CommandGroup::String;
const BITMAP: CommandGroup = CommandGroup::Bitmap;

/// Commands defined in this module.
#[rustfmt::skip]
pub const COMMANDS: &[KeysCommand] = &[
    STRING.row("get", 2, READ | FAST, ONE_KEY, "Returns the value of a key.", get::get),
    STRING.row("set", -3, SETS | QUICK, ONE_KEY, "Sets the value of a key.", set::set),
    STRING.row("setnx", 3, QUICKLY, ONE_KEY, "Sets a key if it does not exist.", set::setnx),
    STRING.row("setex", 4, SETS, ONE_KEY, "Sets a key with a TTL in seconds.", with!(set::set_with_ttl, ExpiryFormat::Seconds, "setex")),
    STRING.row("psetex", 4, SETS, ONE_KEY, "Sets a key with a TTL in milliseconds.", with!(set::set_with_ttl, ExpiryFormat::Millis, "psetex")),
    STRING.row("getset", 3, QUICKLY, ONE_KEY, "Sets a key and returns its previous value.", set::getset),
    STRING.row("getdel", 2, WRITE | FAST, ONE_KEY, "Removes a key and returns its value.", get::getdel),
    STRING.row("getex", -2, WRITE | FAST, ONE_KEY, "Returns the value of a key and sets its expiration time.", get::getex),
    STRING.row("delifeq", 3, WRITE | FAST, ONE_KEY, "Removes a key if its value matches the given string.", condition::delifeq),
    STRING.row("delex", -2, WRITE | FAST, ONE_KEY, "Removes a key if its value meets a condition.", condition::delex),
    STRING.row("digest", 2, READ, ONE_KEY, "Returns a hash of a key's value.", condition::digest),
    STRING.row("mget", -2, READ | FAST, ALL_KEYS, "Returns the values of multiple keys.", multi_key::mget),
    STRING.row("mset", -3, SETS, PAIRS, "Sets multiple keys.", multi_key::mset),
    STRING.row("msetnx", -3, SETS, PAIRS, "Sets multiple keys if none of them exist.", multi_key::msetnx),
    STRING.row("msetex", -4, SETS | MOVABLE_KEYS, COUNTED_PAIRS, "Sets multiple keys and their expiration time.", multi_key::msetex),
    STRING.row("append", 3, QUICKLY, ONE_KEY, "Appends a string to a key's value.", range::append),
    STRING.row("strlen", 2, READ | FAST, ONE_KEY, "Returns the length of a string.", range::strlen),
    STRING.row("getrange", 4, READ, ONE_KEY, "Returns a substring.", range::getrange),
    STRING.row("substr", 4, READ, ONE_KEY, "Returns a substring (deprecated; use GETRANGE).", range::getrange),
    STRING.row("setrange", 4, SETS, ONE_KEY, "Overwrites part of a string.", range::setrange),
    STRING.row("lcs", -3, READ, TWO_KEYS, "Finds the longest common subsequence of two strings.", lcs::lcs),
    STRING.row("incr", 2, QUICKLY, ONE_KEY, "Increments a key's integer value by one.", with!(counter::increment_by, 1)),
    STRING.row("decr", 2, QUICKLY, ONE_KEY, "Decrements a key's integer value by one.", with!(counter::increment_by, -1)),
    STRING.row("incrby", 3, QUICKLY, ONE_KEY, "Increments a key's value by an integer.", counter::incrby),
    STRING.row("decrby", 3, QUICKLY, ONE_KEY, "Decrements a key's value by an integer.", counter::decrby),
    STRING.row("incrbyfloat", 3, QUICKLY, ONE_KEY, "Increments a key's value by a float.", counter::incrbyfloat),
    BITMAP.row("setbit", 4, SETS, ONE_KEY, "Sets a bit in a string.", bits::setbit),
    BITMAP.row("getbit", 3, READ | FAST, ONE_KEY, "Returns a bit from a string.", bits::getbit),
    BITMAP.row("bitcount", -2, READ, ONE_KEY, "Counts the set bits in a string.", bits::bitcount),
    BITMAP.row("bitpos", -3, READ, ONE_KEY, "Finds the first set or clear bit.", bits::bitpos),
    BITMAP.row("bitop", -4, SETS, BEHIND_FIRST, "Performs a bitwise operation on strings and stores the result.", bits::bitop),
    BITMAP.row("bitfield", -2, SETS, ONE_KEY, "Reads and writes arbitrary-width integers in a string.", bitfield::bitfield),
    BITMAP.row("bitfield_ro", -2, READ | FAST, ONE_KEY, "Reads arbitrary-width integers from a string.", bitfield::bitfield_ro),
];
