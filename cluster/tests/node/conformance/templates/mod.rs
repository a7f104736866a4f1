//! Generates random commands from templates.
//!
//! Template tokens starting with `@` are substituted:
//!
//! - `@h @l @s @z @x`: a key that often holds a hash, list, set, sorted set or stream.
//! - `@y`: a sorted set with equal scores.
//! - `@k`: a key of any type, usually a string. `@o`: a key that is rarely a string.
//! - `@w`: a value, often a number.
//! - `@sec @ms @at @atms`: a relative or absolute expiry, in seconds or milliseconds.
//! - `@q`: a key that contains a short string (`@u`). `@g`: a key that contains a float.
//! - `@wide`, `@nth`, `@much`: a BITFIELD integer's width, offset and value.
//! - `@a`: a stream with short entries, so that `~` trimming depends only on the number of entries.
//! - `@p`: a stream whose entries are never deleted. Redis keeps deleted entries in place, and after XSETID
//!   such an entry can have a higher ID than later entries. Trimming and range queries in Redis then stop at
//!   that entry.
//! - `@f`: a field. `@m`: a member. `@v`: a value. `@i`: an index. `@d`: a score.
//! - `@n`: a count. `@c`: a positive or negative count.
//! - `@b`: a score bound. `@e`: a member bound. `@r`: an id bound.
//! - `@id`: a stream id. `@t`: a short timeout.
//! - `@j`: a stream with consumer groups. `@gr`: a group. `@co`: a consumer. `@new`: the next ID. `@old`: a
//!   recent ID.
//! - `@pf`: a HyperLogLog.
//! - `@places`: a geo key. `@point`: two coordinates. `@place`: two coordinates and a member. `@far`: a
//!   distance with its unit.
//! - `@fv*520`: 520 pairs.

pub(crate) mod collections;
pub(crate) mod geo;
pub(crate) mod groups;
pub(crate) mod sorting;
pub(crate) mod strings;
pub(crate) mod valkey;

use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::time::now_ms;

/// On average, one in N commands has an argument dropped, duplicated or replaced.
const MANGLED: u64 = 40;

/// On average, one in N numbers uses a format that not every parser accepts.
const ODD: usize = 16;

/// Numbers in various formats, and invalid strings that resemble numbers.
const SPELLINGS: &[&str] = &[
    "",
    " ",
    "(",
    " 1",
    "1 ",
    "\t2",
    "+5",
    "05",
    "-05",
    "-0",
    "+-5",
    "1e3",
    "1E-2",
    "1e",
    "0x10",
    "0x",
    "0X1.8p2",
    "nan",
    "-nan",
    "1.",
    ".5",
    ".",
    "infinity",
    "-Infinity",
    "INF",
    "in",
    "1e400",
    "-1e400",
    "1e-400",
    "1_000",
    "1,5",
    "9223372036854775808",
    "18446744073709551616",
    "0.1",
    "19.99",
    "1234.56",
];

/// Numeric tokens.
const NUMBERS: &[&str] = &["i", "c", "n", "d", "b", "r", "w", "sec", "ms", "at", "atms", "num", "much"];

/// Generates random commands.
pub(crate) struct Generator {
    rng: Rng,
    templates: Vec<Vec<&'static str>>,
    /// The next stream id. It increases slowly, so most generated ids are in ascending order.
    next_id: u64,
    /// Incremented for each generated expiry. This keeps expiry times far enough apart that the delay between
    /// calls to the two servers cannot affect their order.
    deadlines: u64,
    /// Start time, in Unix seconds.
    began_s: u64,
}

impl Generator {
    pub(crate) fn new(seed: u64, templates: &'static str) -> Generator {
        let split =
            templates.split(['|', '\n']).map(|template| template.split_whitespace().collect::<Vec<_>>());
        let templates = split.filter(|argv| !argv.is_empty()).collect();
        let rng = Rng::from_seed(seed);
        Generator { rng, templates, next_id: 1, deadlines: 0, began_s: now_ms() / 1_000 }
    }

    /// Returns the next command without any deliberate errors.
    pub(crate) fn well_formed_command(&mut self) -> Vec<Vec<u8>> {
        let at = self.random_below(self.templates.len());
        let template = self.templates[at].clone();
        let mut argv = vec![];
        for word in template {
            match word.strip_prefix('@').map(|token| token.split_once('*').unwrap_or((token, "1"))) {
                Some((token, count)) => {
                    let count: usize = count.parse().unwrap();
                    (0..count).for_each(|_| self.token(token, &mut argv));
                }
                None => argv.push(word.into()),
            }
        }
        argv
    }

    /// Returns the next command, which is occasionally malformed on purpose.
    pub(crate) fn command(&mut self) -> Vec<Vec<u8>> {
        let mut argv = self.well_formed_command();
        if self.rng.below(MANGLED) == 0 {
            self.mangle(&mut argv);
        }
        // Redis 7.0 rejects a start without an end, which Valkey and our node accept.
        let is_newer = argv[0] == b"bitcount" && argv.len() == 3;
        if is_newer { self.command() } else { argv }
    }

    fn token(&mut self, token: &str, argv: &mut Vec<Vec<u8>>) {
        let odd = NUMBERS.contains(&token) && self.random_below(ODD) == 0;
        let word = match token {
            _ if odd => {
                let exclusive = if token == "b" && self.random_below(4) == 0 { "(" } else { "" };
                format!("{exclusive}{}", SPELLINGS[self.random_below(SPELLINGS.len())])
            }
            "h" | "l" | "s" | "z" | "y" | "x" => self.key(token),
            "k" => self.any_key(8),
            "o" => self.any_key(1),
            "w" => return self.number_or_value(argv),
            "a" | "p" => format!("{{tag}}{token}{}", self.random_below(2)),
            "j" => format!("j{}", self.random_below(2)),
            "gr" => format!("g{}", self.skewed_random(1, 3)),
            "co" => format!("c{}", self.random_below(3)),
            "new" => {
                self.next_id += 1;
                format!("{}-0", self.next_id)
            }
            "old" => format!("{}-0", self.next_id.saturating_sub(self.rng.below(16))),
            "pf" => format!("pf{}", self.random_below(3)),
            "g" => format!("g{}", self.random_below(2)),
            "q" => format!("q{}", self.random_below(3)),
            "u" => (0..self.random_below(16)).map(|_| ['a', 'b', 'c'][self.random_below(3)]).collect(),
            "wide" => format!("{}{}", ["i", "u"][self.random_below(2)], self.skewed_random(17, 66)),
            // Redis's own arithmetic overflows near the 64-bit limits, so it picks the wrong limit.
            "much" => format!("{}", self.random_below(70_000) as i64 - 35_000),
            "nth" => format!("#{}", self.random_below(20)),
            "sec" => self.expiry(0, 1),
            "ms" => self.expiry(0, 1_000),
            "at" => self.expiry(self.began_s, 1),
            "atms" => self.expiry(self.began_s, 1_000),
            "f" => format!("f{}", self.skewed_random(12, 700)),
            "m" => format!("m{}", self.skewed_random(12, 300)),
            "num" => format!("{}", self.random_below(4_000)),
            "v" => return argv.push(self.value()),
            "i" => self.index(),
            "c" => format!("{}", self.random_below(12) as i64 - 5),
            "n" => format!("{}", self.skewed_random(5, 150)),
            "d" => self.score(),
            "b" => self.score_bound(),
            "e" => self.member_bound(),
            "id" => self.id(),
            "r" => self.id_bound(),
            "t" => ["0.005", "0.01", "0.002", "-1", "x", "+.002", "2e-3", "0x.01", "", " 0.002", "nan"]
                [self.skewed_random(3, 11)]
            .to_owned(),
            "fv" => {
                self.token("f", argv);
                return self.token("v", argv);
            }
            "places" => format!("places{}", self.random_below(4)),
            "point" => {
                argv.push(format!("{}", self.random_below(2_000_000) as f64 / 1e5 - 5.0).into_bytes());
                format!("{}", self.random_below(1_200_000) as f64 / 1e5 + 40.0)
            }
            "place" => {
                self.token("point", argv);
                return self.token("m", argv);
            }
            "far" => {
                let (unit, most) =
                    [("km", 900), ("mi", 500), ("M", 300_000), ("ft", 2_000_000)][self.random_below(4)];
                argv.push(self.random_below(most).to_string().into_bytes());
                unit.to_owned()
            }
            "dm" => {
                self.token("d", argv);
                return self.token("m", argv);
            }
            other => panic!("unknown token @{other}"),
        };
        argv.push(word.into_bytes());
    }

    fn random_below(&mut self, bound: usize) -> usize {
        self.rng.below(bound as u64) as usize
    }

    /// A random number, usually below `small` and occasionally up to `large` (exclusive).
    fn skewed_random(&mut self, small: usize, large: usize) -> usize {
        if self.random_below(8) == 0 { self.random_below(large) } else { self.random_below(small) }
    }

    fn key(&mut self, kind: &str) -> String {
        let other = self.random_below(25) == 0;
        let kind = match kind {
            // Lexicographic ranges are only defined when all scores are equal, so the alternative keys for
            // these commands never hold a sorted set.
            "y" if other => return format!("{{tag}}a{}", self.random_below(2)),
            _ if other => ["h", "l", "s", "x", "z", "none"][self.random_below(6)],
            kind => kind,
        };
        format!("{{tag}}{kind}{}", self.random_below(4))
    }

    /// Returns a key in one of many slots. With a probability of 1/`others`, the key is not a string.
    fn any_key(&mut self, others: usize) -> String {
        match self.random_below(others) {
            0 => format!("o{}", self.random_below(3)),
            n if n % 2 == 0 => format!("{{tag}}k{}", self.random_below(3)),
            _ => format!("k{}", self.random_below(4)),
        }
    }

    fn number_or_value(&mut self, argv: &mut Vec<Vec<u8>>) {
        let word = match self.random_below(10) {
            0 => "9223372036854775807".into(),
            1 => "-9223372036854775808".into(),
            2 => "01".into(),
            3 => format!("{}.{}", self.random_below(100), self.random_below(100)),
            n if n < 7 => format!("{}", self.random_below(1_000)),
            _ => return argv.push(self.value()),
        };
        argv.push(word.into_bytes());
    }

    /// Returns an expiry time after `from` (Unix seconds), in units of 1/`per_second` seconds. Occasionally
    /// returns a past or invalid time instead.
    fn expiry(&mut self, from: u64, per_second: u64) -> String {
        self.deadlines += 1;
        match self.random_below(30) {
            0 => "0".into(),
            1 => "-1".into(),
            2 => "abc".into(),
            3 => "9223372036854775807".into(),
            // This value is valid as a relative time in milliseconds. Keep the values distinct, since the
            // order of equal ones would depend on timing.
            4 if from == 0 && per_second > 1 => {
                format!("{}", 9_223_372_036_854_775 - 100_000 * self.deadlines)
            }
            4 => "9223372036854775".into(),
            5 => "-9223372036854775808".into(),
            6 => "1.5".into(),
            7 if from > 0 => "1".into(),
            // Some expiries are earlier than the previous one, and some are later.
            n => {
                let seconds = 1_000_000
                    + if n % 2 == 0 {
                        100 * self.deadlines
                    } else {
                        900_050 - 100 * (self.deadlines % 8_000)
                    };
                format!("{}", (from + seconds) * per_second)
            }
        }
    }

    fn value(&mut self) -> Vec<u8> {
        match self.random_below(12) {
            0 => vec![],
            1 => vec![b'x'; 64],
            2 => vec![b'y'; 65 + self.random_below(40)],
            3 => vec![0, 13, 10, 255],
            4 => vec![b'z'; 3_000],
            5 | 6 => self.score().into_bytes(),
            _ => format!("v{}", self.random_below(6)).into_bytes(),
        }
    }

    fn index(&mut self) -> String {
        match self.random_below(20) {
            0 => "9223372036854775807".into(),
            1 => "-9223372036854775806".into(),
            2 => "abc".into(),
            3 => "1.5".into(),
            4 => format!("{}", self.random_below(2_000)),
            n if n < 12 => format!("-{}", self.random_below(6)),
            _ => format!("{}", self.random_below(8)),
        }
    }

    fn score(&mut self) -> String {
        match self.random_below(24) {
            0 => "inf".into(),
            1 => "-inf".into(),
            2 => "+inf".into(),
            3 => "nan".into(),
            4 => "1e300".into(),
            5 => "abc".into(),
            6 => "-0".into(),
            7 => "1.5e3".into(),
            8 => "3.25".into(),
            9 => "0.1".into(),
            n if n < 14 => format!("-{}", self.random_below(9)),
            _ => format!("{}", self.random_below(9)),
        }
    }

    fn score_bound(&mut self) -> String {
        let exclusive = if self.random_below(4) == 0 { "(" } else { "" };
        format!("{exclusive}{}", self.score())
    }

    fn member_bound(&mut self) -> String {
        match self.random_below(8) {
            0 | 1 => "-".into(),
            2 | 3 => "+".into(),
            4 => format!("m{}", self.random_below(9)),
            5 => format!("(m{}", self.random_below(9)),
            _ => format!("[m{}", self.random_below(9)),
        }
    }

    fn id(&mut self) -> String {
        self.next_id += self.rng.below(2);
        match self.random_below(16) {
            0 => "0-0".into(),
            1 => "18446744073709551615-18446744073709551614".into(),
            2 => "1-x".into(),
            3 => format!("{}", self.next_id),
            4 | 5 => format!("{}-{}", self.skewed_random(40, 400), self.random_below(3)),
            6..=8 => format!("{}-*", self.next_id),
            n => format!("{}-{}", self.next_id, n % 5),
        }
    }

    fn id_bound(&mut self) -> String {
        match self.random_below(8) {
            0 => "-".into(),
            1 => "+".into(),
            2 => format!("({}", self.random_below(60)),
            3 => format!("({}-1", self.random_below(60)),
            4 => format!("{}", self.random_below(60)),
            5 => "(-".into(),
            _ => format!("{}-{}", self.random_below(200), self.random_below(4)),
        }
    }

    fn mangle(&mut self, argv: &mut Vec<Vec<u8>>) {
        let at = 1 + self.random_below(argv.len().max(2) - 1);
        match self.random_below(3) {
            0 if argv.len() > at => drop(argv.remove(at)),
            1 if argv.len() > at => argv.insert(at, argv[at].clone()),
            _ => argv.push(b"extra".to_vec()),
        }
    }
}
