//! Commands on strings.
//!
//! # Layout
//!
//! - [`set`]: SET and similar commands; [`get`]: commands that return a string.
//! - [`condition`]: writes that depend on the present value.
//! - [`many`]: several keys at once; [`counter`]: numbers; [`range`]: parts of a string.
//! - [`bits`], [`bitfield`]: bits of a string; [`lcs`]: LCS.

pub mod bitfield;
pub mod bits;
pub mod condition;
pub mod counter;
pub mod get;
pub mod lcs;
pub mod many;
pub mod range;
pub mod set;

use super::flag::{DENY_OOM, FAST, MOVABLE_KEYS, QUICK, READ, WRITE};
use super::spec::{ALL_KEYS, ONE_KEY};
use super::{Group, KeySpec, KeysCommand};

/// Every second argument from the first on: MSET.
const PAIRS: KeySpec = KeySpec::Span { first: 1, last: -1, step: 2 };
/// A number, then so many keys with their values: MSETEX.
const COUNTED_PAIRS: KeySpec = KeySpec::Found { find: many::counted_keys, shown: 0 };
const TWO_KEYS: KeySpec = KeySpec::Span { first: 1, last: 2, step: 1 };
/// All arguments but the first: BITOP.
const BEHIND_FIRST: KeySpec = KeySpec::Span { first: 2, last: -1, step: 1 };
const SETS: u32 = WRITE | DENY_OOM;
const QUICKLY: u32 = SETS | FAST;

const STRING: Group = Group::String;
const BITMAP: Group = Group::Bitmap;

/// The commands of this module.
#[rustfmt::skip]
pub const COMMANDS: &[KeysCommand] = &[
    STRING.row("get", 2, READ | FAST, ONE_KEY, "1.0.0", "Returns the text of a key.", get::get),
    STRING.row("set", -3, SETS | QUICK, ONE_KEY, "1.0.0", "Has a key hold a text.", set::set),
    STRING.row("setnx", 3, QUICKLY, ONE_KEY, "1.0.0", "Has a key hold a text if it does not exist.", set::setnx),
    STRING.row("setex", 4, SETS, ONE_KEY, "2.0.0", "Has a key hold a text for so many seconds.", set::setex),
    STRING.row("psetex", 4, SETS, ONE_KEY, "2.6.0", "Has a key hold a text for so many milliseconds.", set::psetex),
    STRING.row("getset", 3, QUICKLY, ONE_KEY, "1.0.0", "Has a key hold a new text and returns the old one.", set::getset),
    STRING.row("getdel", 2, WRITE | FAST, ONE_KEY, "6.2.0", "Removes a key and returns its text.", get::getdel),
    STRING.row("getex", -2, WRITE | FAST, ONE_KEY, "6.2.0", "Returns the text of a key and sets when it expires.", get::getex),
    STRING.row("delifeq", 3, WRITE | FAST, ONE_KEY, "9.0.0", "Removes a key if it holds this text.", condition::delifeq),
    STRING.row("delex", -2, WRITE | FAST, ONE_KEY, "8.4.0", "Removes a key if its text meets a condition.", condition::delex),
    STRING.row("digest", 2, READ, ONE_KEY, "8.4.0", "Returns a hash of the text of a key.", condition::digest),
    STRING.row("mget", -2, READ | FAST, ALL_KEYS, "1.0.0", "Returns the texts of several keys.", many::mget),
    STRING.row("mset", -3, SETS, PAIRS, "1.0.1", "Has several keys hold a text each.", many::mset),
    STRING.row("msetnx", -3, SETS, PAIRS, "1.0.1", "Has several keys hold a text each if none of them exists.", many::msetnx),
    STRING.row("msetex", -4, SETS | MOVABLE_KEYS, COUNTED_PAIRS, "9.1.0", "Has several keys hold a text each, and sets when they expire.", many::msetex),
    STRING.row("append", 3, QUICKLY, ONE_KEY, "2.0.0", "Puts a text behind that of a key.", range::append),
    STRING.row("strlen", 2, READ | FAST, ONE_KEY, "2.2.0", "Returns how long a text is.", range::strlen),
    STRING.row("getrange", 4, READ, ONE_KEY, "2.4.0", "Returns a part of a text.", range::getrange),
    STRING.row("substr", 4, READ, ONE_KEY, "1.0.0", "Returns a part of a text (older name of GETRANGE).", range::getrange),
    STRING.row("setrange", 4, SETS, ONE_KEY, "2.2.0", "Overwrites a part of a text.", range::setrange),
    STRING.row("lcs", -3, READ, TWO_KEYS, "7.0.0", "Finds what two texts have in common, in order.", lcs::lcs),
    STRING.row("incr", 2, QUICKLY, ONE_KEY, "1.0.0", "Adds one to a number.", counter::incr),
    STRING.row("decr", 2, QUICKLY, ONE_KEY, "1.0.0", "Takes one from a number.", counter::decr),
    STRING.row("incrby", 3, QUICKLY, ONE_KEY, "1.0.0", "Adds an integer to a number.", counter::incrby),
    STRING.row("decrby", 3, QUICKLY, ONE_KEY, "1.0.0", "Takes an integer from a number.", counter::decrby),
    STRING.row("incrbyfloat", 3, QUICKLY, ONE_KEY, "2.6.0", "Adds a float to a number.", counter::incrbyfloat),
    BITMAP.row("setbit", 4, SETS, ONE_KEY, "2.2.0", "Sets a bit of a text.", bits::setbit),
    BITMAP.row("getbit", 3, READ | FAST, ONE_KEY, "2.2.0", "Returns a bit of a text.", bits::getbit),
    BITMAP.row("bitcount", -2, READ, ONE_KEY, "2.6.0", "Counts the bits of a text that are set.", bits::bitcount),
    BITMAP.row("bitpos", -3, READ, ONE_KEY, "2.8.7", "Finds the first bit that is set, or that is not.", bits::bitpos),
    BITMAP.row("bitop", -4, SETS, BEHIND_FIRST, "2.6.0", "Combines texts bit by bit and stores the result.", bits::bitop),
    BITMAP.row("bitfield", -2, SETS, ONE_KEY, "3.2.0", "Reads and changes integers of any width inside a text.", bitfield::bitfield),
    BITMAP.row("bitfield_ro", -2, READ | FAST, ONE_KEY, "6.0.0", "Reads integers of any width inside a text.", bitfield::bitfield_ro),
];
