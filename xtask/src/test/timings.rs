//! Lists the slowest and the failed tests, from nextest's JUnit report.

use std::fs;
use std::process::Command;

use crate::TaskResult;
use crate::child::Run;
use crate::repository::root;

/// Number of tests in the list.
const LISTED: usize = 20;

/// Number of lines of a failed test's message that are repeated in the error.
const FAILURE_LINES_MAX: usize = 8;

/// Runs nextest, then prints the slowest tests. If a test fails, the error says why, so that the end of a
/// long log is enough to diagnose it.
pub(super) fn run_and_report(mut nextest: Command, profile: &str) -> TaskResult {
    // nextest writes the report here regardless of `CARGO_TARGET_DIR`.
    let path = format!("target/nextest/{profile}/junit.xml");
    // If the build fails, the previous report must not be printed.
    let report = root().join(&path);
    let _ = fs::remove_file(&report);
    let outcome = nextest.run();
    let Ok(xml) = fs::read_to_string(report) else { return outcome };
    println!("xtask: slowest tests (all times are in {path})");
    for (seconds, name) in sorted_test_durations(&xml).iter().take(LISTED) {
        println!("{seconds:8.1} s  {name}");
    }

    let failures = failures(&xml);
    if failures.is_empty() {
        return outcome;
    }
    Err(format!("these tests failed:\n{}", failures.join("\n")))
}

/// Returns the name of each failed test, with the start of its panic message.
fn failures(xml: &str) -> Vec<String> {
    let describe = |element: &str| {
        let name = element.split_once(" name=\"")?.1.split('"').next()?;
        // The summary has the last panic, which may only report that a thread or a child process failed.
        let stderr = element.split_once("<system-err>").map_or(element, |(_, stderr)| stderr);
        let output = stderr.split_once(" panicked at ").map_or("no panic message", |(_, rest)| rest);
        let lines = output.split('<').next()?.lines().take_while(|line| *line != "stack backtrace:");
        let mut message = Vec::from_iter(lines.take(FAILURE_LINES_MAX)).join("\n");
        for (entity, text) in
            [("&quot;", "\""), ("&apos;", "'"), ("&lt;", "<"), ("&gt;", ">"), ("&amp;", "&")]
        {
            message = message.replace(entity, text);
        }
        Some(format!("{name}: {message}"))
    };
    xml.split("<testcase").filter(|element| element.contains("<failure")).filter_map(describe).collect()
}

/// Returns each test's duration in seconds, and its name.
fn sorted_test_durations(xml: &str) -> Vec<(f64, String)> {
    let parse = |element: &str| {
        let (tag, _) = element.split_once('>')?;
        let attribute = |name: &str| tag.split_once(&format!(" {name}=\""))?.1.split('"').next();
        Some((
            attribute("time")?.parse().ok()?,
            format!("{} {}", attribute("classname")?, attribute("name")?),
        ))
    };
    let mut tests: Vec<(f64, String)> = xml.split("<testcase").skip(1).filter_map(parse).collect();
    tests.sort_by(|a, b| b.0.total_cmp(&a.0));
    tests
}

#[cfg(test)]
mod tests {
    #[test]
    fn failure_is_described_by_its_first_panic() {
        let xml = r#"<testcase name="passes"/><testcase name="fails">
<failure>thread &apos;main&apos; panicked at b.rs:2: the child failed</failure><system-err>log
thread &apos;fails&apos; panicked at a.rs:1:
expected &quot;a&quot;
stack backtrace:
   0: frame</system-err></testcase>"#;
        assert_eq!(super::failures(xml), ["fails: a.rs:1:\nexpected \"a\""]);
    }

    #[test]
    fn sorts_passed_and_failed_tests_by_duration() {
        let xml = r#"<testsuites name="run" time="99">
            <testcase name="a::quick" classname="shared" timestamp="2026" time="9.5"/>
            <testcase classname="cluster::node" name="slow" time="10.25"><failure/></testcase>"#;
        let expected = [(10.25, "cluster::node slow".to_owned()), (9.5, "shared a::quick".to_owned())];
        assert_eq!(super::sorted_test_durations(xml), expected);
    }
}
