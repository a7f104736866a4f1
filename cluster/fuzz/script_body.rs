//! The body of the fuzz target `scripts`. A test of the Lua crate runs it too.

use shared::resp::Protocol;

use crate::{Call, Command, Host, Interpreter};

/// Scripts that give their arguments to each function that parses bytes.
const SCRIPTS: [&str; 9] = [
    "return cjson.encode(cjson.decode(ARGV[1]))",
    "return cmsgpack.pack(cmsgpack.unpack(ARGV[1]))",
    "return {struct.size(ARGV[1]), struct.unpack(ARGV[1], ARGV[2])}",
    "return struct.pack(unpack(ARGV))",
    "return {string.find(ARGV[1], ARGV[2]), string.gsub(ARGV[1], ARGV[2], ARGV[3] or '%0')}",
    "return string.format(unpack(ARGV))",
    "return {tonumber(ARGV[1]) or 0, bit.tohex(ARGV[1], ARGV[2])}",
    "return loadstring(ARGV[1])()",
    "redis.setresp(3) return redis.pcall(unpack(ARGV))",
];

/// Answers a command with itself, and ends a script after some checks.
struct Mirror(usize);

impl Host for Mirror {
    fn call(&mut self, command: &Command, _: Protocol, reply: &mut Vec<u8>) {
        reply.extend_from_slice(&command.request);
    }

    fn is_allowed(&mut self, _: &Command) -> Option<bool> {
        None
    }

    fn check(&mut self) -> Result<(), String> {
        self.0 = self.0.saturating_sub(1);
        if self.0 == 0 { Err("ERR time is up".into()) } else { Ok(()) }
    }
}

/// Runs the script that the first byte chooses, with the lines of the rest as its arguments. It must end with
/// a reply or an error, and the interpreter must not fail. Returns true if there was a reply.
pub(crate) fn arguments(bytes: &[u8]) -> bool {
    let (Some((first, rest)), Ok(mut interpreter)) = (bytes.split_first(), Interpreter::new(1)) else {
        return false;
    };
    let (mut host, mut out) = (Mirror(1_000), Vec::new());
    let source = SCRIPTS[usize::from(*first) % SCRIPTS.len()];
    let result = interpreter.compile(source.as_bytes(), &mut host).and_then(|function| {
        let words: Vec<_> = rest.split(|byte| *byte == b'\n').collect();
        let (keys, arguments) = (words[..0].iter().copied(), words.iter().copied());
        let call = Call { function, name: "s", keys, arguments, protocol: Protocol::Resp3 };
        interpreter.run(call, &mut host, &mut out).map_err(|failure| failure.text)
    });
    let is_sound =
        result.as_ref().err().is_none_or(|text| !text.starts_with("ERR the Lua interpreter has failed"));
    assert!(is_sound && result.is_ok() != out.is_empty(), "{result:?} from {}", bytes.escape_ascii());
    result.is_ok()
}
