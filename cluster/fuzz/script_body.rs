//! Body of the `scripts` fuzz target. Also run by a test in the Lua crate.

use shared::resp::Protocol;

use crate::{Interpreter, ScriptCall, ScriptCommand, ScriptHost};

/// Scripts that pass their arguments to every function that parses bytes.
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

/// A test host that echoes commands and aborts the script after a fixed number of checks.
struct EchoHost(usize);

impl ScriptHost for EchoHost {
    fn call(&mut self, command: &ScriptCommand, _: Protocol, reply: &mut Vec<u8>) {
        reply.extend_from_slice(&command.request);
    }

    fn is_allowed(&mut self, _: &ScriptCommand) -> Option<bool> {
        None
    }

    fn check(&mut self) -> Result<(), String> {
        self.0 = self.0.saturating_sub(1);
        if self.0 == 0 { Err("ERR script timed out".into()) } else { Ok(()) }
    }
}

/// Runs the script selected by the first byte, with the remaining lines as arguments. It must produce a reply
/// or an error without breaking the interpreter. Returns true if there was a reply.
pub(crate) fn fuzz_arguments(bytes: &[u8]) -> bool {
    let (Some((first, rest)), Ok(mut interpreter)) = (bytes.split_first(), Interpreter::new(1)) else {
        return false;
    };
    let (mut host, mut out) = (EchoHost(1_000), Vec::new());
    let source = SCRIPTS[usize::from(*first) % SCRIPTS.len()];
    let result = interpreter.compile(source.as_bytes(), &mut host).and_then(|function| {
        let argv: Vec<_> = rest.split(|byte| *byte == b'\n').collect();
        let (keys, arguments) = (argv[..0].iter().copied(), argv.iter().copied());
        let call = ScriptCall { function, name: "s", keys, arguments, protocol: Protocol::Resp3 };
        interpreter.run(call, &mut host, &mut out).map_err(|failure| failure.text)
    });
    let is_sound =
        result.as_ref().err().is_none_or(|text| !text.starts_with("ERR the Lua interpreter has failed"));
    assert!(is_sound && result.is_ok() != out.is_empty(), "{result:?} from {}", bytes.escape_ascii());
    result.is_ok()
}
