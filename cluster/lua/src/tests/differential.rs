//! Runs the same programs here and in redis-server, and compares the results.
//!
//! Random programs are generated from `grammar.txt`. Set `LUA_PROGRAMS` to change their number.

use std::collections::BTreeMap;

use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::{BlockingConnection, Process, TestDir, binary, cases, ports, test_seed};
use shared::resp::{Protocol, write};

use super::EchoHost;
use crate::{Interpreter, ScriptCall};

const PRELUDE: &str = include_str!("prelude.lua");

/// Number of nested rules after which a program stops growing.
const DEPTH_MAX: usize = 6;

/// Programs that unmodified rilua gets wrong.
const REGRESSIONS: &str = "\
local k = 'n' local function f(...) return {[k] = 1, ...} end log[1] = #f(1, nil, 3) log[2] = #f(nil, 2)
local t = {} log[1] = select(2, pcall(function() return t.x % 7 end))
emit((a or b) and true or false)
emit(table.remove(list, 4), list)
local function g(x) x = nil return x end emit(g(4))
local x, y = 1, 2 if c then x = nil end y = nil emit(x, y)
while #t < 2 do local x = #t t[x + 1] = function() return x end end emit(t[1](), t[2]())
emit({id(1, 2), x = 3})
local function g(...) local x, y = 0, 0 x, y = ... return x, y end emit(g(1, 2))
m = 1234567891 emit(m * 1103515245 % 2147483647, n % 0.1)
emit(tonumber('0xff', 16), math.modf(1 / 0), ('%g'):format(999999.7))
f = coroutine.wrap(function() (function() coroutine.yield() end)() local x, y = 1, 2 emit(o.x, x, y) end) f() f()";

/// The alternatives of each rule.
struct Grammar(BTreeMap<&'static str, Vec<&'static str>>);

impl Grammar {
    fn load() -> Grammar {
        let (mut rules, mut name) = (BTreeMap::<_, Vec<_>>::new(), "");
        for line in include_str!("grammar.txt").lines() {
            match line.strip_prefix("  ") {
                Some(alternatives) => rules.entry(name).or_default().extend(alternatives.split(" | ")),
                None => name = line,
            }
        }
        Grammar(rules)
    }

    fn expand(&self, rule: &str, depth: usize, rng: &mut Rng, out: &mut String) {
        let alternatives = &self.0[rule];
        let choices = if depth > DEPTH_MAX && alternatives[0].contains('$') { 1 } else { alternatives.len() };
        let mut rest = alternatives[rng.below(choices as u64) as usize];
        while let Some(at) = rest.find(['$', '@']) {
            out.push_str(&rest[..at]);
            let is_number = rest[at..].starts_with('@');
            rest = &rest[at + 1..];
            if is_number {
                out.push_str(&(1 + rng.below(999_999)).to_string());
            } else if rest.is_empty() {
                out.push('$');
            } else {
                let (name, count) = take_reference(&mut rest);
                (0..count).for_each(|_| self.expand(name, depth + 1, rng, out));
            }
        }
        out.push_str(rest);
        if rule == "Statement" {
            out.push('\n');
        }
    }
}

/// Consumes `Name` or `Name*N`.
fn take_reference<'g>(rest: &mut &'g str) -> (&'g str, usize) {
    let (name, after) = rest.split_at(rest.bytes().take_while(u8::is_ascii_alphabetic).count());
    let repeated = after.strip_prefix('*').unwrap_or_default();
    let (digits, end) = repeated.split_at(repeated.bytes().take_while(u8::is_ascii_digit).count());
    *rest = if digits.is_empty() { after } else { end };
    (name, digits.parse().unwrap_or(1))
}

/// Starts redis-server in the C locale, where it compares strings by their bytes, as we do.
fn start_redis(directory: &TestDir) -> (Process, BlockingConnection) {
    let (program, port, log) =
        (binary::installed_binary("redis-server"), ports::free_port(), directory.path().join("log"));
    let options = ["--port", &port.to_string(), "--bind", "127.0.0.1", "--save", ""];
    let mut server = Process::spawn_with(&program, &options, &log, |command| {
        command.env("LC_ALL", "C").current_dir(directory.path())
    });
    server.wait_ready(|| BlockingConnection::try_connect(port).is_some());
    (server, BlockingConnection::connect(port))
}

/// Returns our reply and that of Redis, with unprintable bytes escaped.
fn replies(interpreter: &mut Interpreter, redis: &mut BlockingConnection, program: &str) -> [String; 2] {
    let source = format!("{PRELUDE}{program}");
    redis.send(&["EVAL", &source, "0"]);
    let (mut host, mut ours, mut theirs) = (EchoHost { checks_left: 1_000_000 }, Vec::new(), Vec::new());
    let result = interpreter.compile(source.as_bytes(), &mut host).and_then(|function| {
        let none = std::iter::empty::<&[u8]>;
        let call =
            ScriptCall { function, name: "s", keys: none(), arguments: none(), protocol: Protocol::Resp2 };
        interpreter.run(call, &mut host, &mut ours).map_err(|error| error.text)
    });
    ours.extend(result.err().unwrap_or_default().bytes());
    let reply = redis.read();
    assert!(reply.as_error().is_none(), "{reply}\n{program}");
    write::bulk(&mut theirs, reply.as_bytes().unwrap());
    [ours, theirs].map(|reply| reply.escape_ascii().to_string())
}

#[test]
fn random_programs_match_redis() {
    let setting = |name| std::env::var(name).ok().map(|value| value.parse::<u64>().unwrap());
    let first = test_seed();
    let directory = TestDir::new("lua-random");
    let (_server, mut redis) = start_redis(&directory);
    let (grammar, mut interpreter) = (Grammar::load(), Interpreter::new(1).unwrap());
    for index in 0..setting("LUA_PROGRAMS").unwrap_or(cases(300, 100_000)) {
        // Both sides keep every script that they have compiled.
        if index % 50 == 49 {
            interpreter = Interpreter::new(1).unwrap();
            redis.call(&["SCRIPT", "FLUSH"]);
        }
        let (seed, mut program) = (first.wrapping_add(index), String::new());
        grammar.expand("Program", 0, &mut Rng::from_seed(seed), &mut program);
        let [ours, theirs] = replies(&mut interpreter, &mut redis, &program);
        assert_eq!(ours, theirs, "RUSTIDOCS_SEED={seed}\n{program}");
    }
}

#[test]
fn programs_that_rilua_gets_wrong_match_redis() {
    let directory = TestDir::new("lua-regressions");
    let (_server, mut redis) = start_redis(&directory);
    for line in REGRESSIONS.lines() {
        let program = format!("{line} return table.concat(log, ' ')");
        let [ours, theirs] = replies(&mut Interpreter::new(1).unwrap(), &mut redis, &program);
        assert_eq!(ours, theirs, "{line}");
    }
}
