//! Tests for limits and the sandbox. [`differential`] compares results with Redis.
#![allow(clippy::unwrap_used, reason = "a test that cannot go on ends")]

use shared::resp::{Protocol, write};

use crate::{Interpreter, ScriptCall, ScriptCommand, ScriptHost};

mod differential;
#[path = "../../../fuzz/script_body.rs"]
mod fuzzed;

/// A test host that echoes the last argument of each command and aborts the script after a fixed number of
/// checks.
struct EchoHost {
    checks_left: usize,
}

impl ScriptHost for EchoHost {
    fn call(&mut self, command: &ScriptCommand, _: Protocol, reply: &mut Vec<u8>) {
        write::bulk(reply, &command.request[command.arg_ranges.last().unwrap().clone()]);
    }

    fn is_allowed(&mut self, _: &ScriptCommand) -> Option<bool> {
        None
    }

    fn check(&mut self) -> Result<(), String> {
        self.checks_left = self.checks_left.saturating_sub(1);
        if self.checks_left == 0 { Err("ERR script timed out".into()) } else { Ok(()) }
    }
}

fn run_with_budget(interpreter: &mut Interpreter, source: &str, checks_left: usize) -> String {
    let (mut host, mut out) = (EchoHost { checks_left }, Vec::new());
    let function = match interpreter.compile(source.as_bytes(), &mut host) {
        Ok(function) => function,
        Err(error) => return error,
    };
    let none = || std::iter::empty::<&[u8]>();
    let call = ScriptCall { function, name: "s", keys: none(), arguments: none(), protocol: Protocol::Resp2 };
    let result = interpreter.run(call, &mut host, &mut out);
    result.map_or_else(|failure| failure.text, |()| String::from_utf8_lossy(&out).replace("\r\n", " "))
}

fn run(source: &str) -> String {
    run_with_budget(&mut Interpreter::new(1).unwrap(), source, usize::MAX)
}

#[test]
fn host_can_abort_script_at_any_point() {
    let mut interpreter = Interpreter::new(1).unwrap();
    for source in [
        "while true do end",
        "while true do pcall(function() while true do end end) end",
        "while true do xpcall(function() while true do end end, function() while true do end end) end",
        "while true do coroutine.resume(coroutine.create(function() while true do end end)) end",
        "coroutine.wrap(function() while true do end end)()",
        "table.sort({3, 2, 1}, function() while true do end end)",
        "local t = {1} for i = 1, 40 do t = {t, t} end return t",
        "local t = {1} for i = 1, 40 do t = {t, t} end return cjson.encode(t)",
        "local t = {1} for i = 1, 15 do t = {t, t, t} end return cmsgpack.pack(t)",
        "return string.find(string.rep('a', 2000), 'a*b')",
    ] {
        assert!(run_with_budget(&mut interpreter, source, 50).contains("script timed out"), "{source}");
        assert_eq!(run_with_budget(&mut interpreter, "return 1 + 1", 50), ":2 ");
    }
}

#[test]
fn garbage_does_not_count_toward_memory_limit() {
    let megabytes = |count| format!("local s = string.rep('x', {count} * 2^20) ");
    for source in [
        "return #string.rep('x', 300 * 2^20)".to_owned(),
        megabytes(20) + "local t = {} for i = 1, 20 do t[i] = s .. i end",
        megabytes(20) + "local t = {} for i = 1, 20 do t[i] = s end return #table.concat(t)",
        megabytes(20) + "return #(s .. s .. s .. s .. s .. s .. s .. s .. s .. s .. s .. s .. s .. s)",
        megabytes(20) + "return #string.gsub(string.rep('a', 20), 'a', {a = s})",
        // The error cannot be caught.
        "return pcall(string.rep, 'x', 300 * 2^20) or 1".to_owned(),
        megabytes(20) + "pcall(function() local t = {} for i = 1, 20 do t[i] = s .. i end end) return 1",
    ] {
        assert!(run(&source).contains("not enough memory"), "{source}");
    }
    assert_eq!(
        run(&(megabytes(4) + "local n = 0 for i = 1, 100 do n = n + #(s .. i) end return n > 0")),
        ":1 "
    );
}

#[test]
fn values_survive_repeated_garbage_collection() {
    let source = "local t = {} for i = 1, 30000 do table.insert(t, {redis.call('echo', 'n' .. i)}) end
        for i = 1, 30000 do if t[i][1] ~= 'n' .. i then return i end end return 0";
    assert_eq!(run(source), ":0 ");
}

#[test]
fn depth_limit_prevents_worker_stack_overflow() {
    for (source, expected) in [
        (format!("return 1{}", " + x".repeat(600)), "too many syntax levels"),
        (format!("local x = 1 return 1{}", " + x".repeat(490)), ":491"),
        ("local x = 0 ".to_owned() + &"x = x + math.abs(1) math.abs(x) ".repeat(600) + "return x", ":600"),
        ("local function f() return 1 + f() end return f()".into(), "stack overflow"),
        ("local function f() return coroutine.wrap(f)() end return f()".into(), "stack overflow"),
        ("local t = {} t[1] = t return t".into(), "reached lua stack limit"),
        (
            "local t = {} t[1] = t
             local function f(n) if n == 0 then return cjson.encode(t) end return (('a'):gsub('a', function() return f(n - 1) end)) end
             return f(190)"
                .into(),
            "nest",
        ),
        ("return cjson.decode(string.rep('[', 1001))".into(), "too many nested"),
        ("return cmsgpack.unpack(string.rep('\\145', 1002))".into(), "too many nested"),
    ] {
        let result = run(&source);
        assert!(result.contains(expected), "{expected}: {result}");
    }
}

#[test]
fn large_programs_run_correctly_or_are_rejected() {
    let ones = |count| "1, ".repeat(count);
    for (source, expected) in [
        (format!("local t = {{{} 7}} return #t + t[30001]", ones(30_000)), ":30008"),
        (format!("return select('#', {} 1)", ones(240)), ":241"),
        (format!("return select('#', {} 1)", ones(260)), "too complex"),
        (format!("if KEYS then return {{{}}} end", ones(132_000)), "control structure too long"),
        (format!("local t = {{}} t.t = t return #t{}", ".t".repeat(480)), ":0"),
        (format!("local x if x{} then return 1 end return 2", " or x".repeat(480)), ":2"),
    ] {
        let result = run(&source);
        assert!(result.contains(expected), "{expected}: {result}");
    }
}

#[test]
fn scripts_are_isolated_from_each_other() {
    let mut interpreter = Interpreter::new(1).unwrap();
    for source in [
        "x = 1",
        "redis = nil",
        "redis.call = 1",
        "string.len = 1",
        "rawset(_G, 'x', 1)",
        "setmetatable(_G, nil)",
        "table.insert(cjson, 1)",
        "getmetatable(_G).__index = {}",
        "getmetatable('').__index = {}",
        "getmetatable('').__index.len = 1",
        "for _, library in pairs(_G) do if library == math then library.pi = 3 end end",
        "loadstring('x = 1')()",
    ] {
        let result = run_with_budget(&mut interpreter, source, usize::MAX);
        assert!(result.contains("Attempt to modify a readonly table"), "{source}: {result}");
    }
}

#[test]
fn only_allowlisted_globals_exist() {
    let names = "local function names(t) local all = {} for name in pairs(t) do all[#all + 1] = name end
        table.sort(all) return table.concat(all, ' ') end return names(_G) .. ' | ' .. names(os) .. ' ' .. type(string.dump)";
    let expected = "ARGV KEYS _G _VERSION assert bit cjson cmsgpack collectgarbage coroutine error gcinfo getmetatable \
        ipairs load loadstring math next os pairs pcall rawequal rawget rawset redis select server setmetatable string \
        struct table tonumber tostring type unpack xpcall | clock nil ";
    assert_eq!(run(names).split_once(' ').unwrap().1, expected);
}

#[test]
fn arbitrary_arguments_never_panic() {
    let seed = rustidocs_runtime::testing::test_seed();
    println!("seed {seed}");
    let mut rng = rustidocs_runtime::rng::Rng::from_seed(seed);
    let signs = b"\n\n{}[]\":,%-+*.()^$019abcdisfu\\<> \x91\xa1\xc0\xff";
    let mut input = |script| {
        let length = rng.below(10);
        std::iter::once(script)
            .chain((0..length).map(|_| signs[rng.below(signs.len() as u64) as usize]))
            .collect()
    };
    let inputs: Vec<Vec<u8>> = (0..=u8::MAX).chain(0..=u8::MAX).map(&mut input).collect();
    assert!(inputs.iter().filter(|bytes| fuzzed::fuzz_arguments(bytes)).count() > 20);
}
