//! Lists the slowest tests, from nextest's JUnit report.

use std::fs;
use std::process::Command;

use crate::TaskResult;
use crate::child::Run;
use crate::repository::root;

/// Number of tests in the list.
const LISTED: usize = 20;

/// Runs nextest, then prints the slowest tests.
pub(super) fn run_and_report(mut nextest: Command, profile: &str) -> TaskResult {
    // nextest writes the report here regardless of `CARGO_TARGET_DIR`.
    let path = format!("target/nextest/{profile}/junit.xml");
    // If the build fails, the previous report must not be printed.
    let report = root().join(&path);
    let _ = fs::remove_file(&report);
    let outcome = nextest.run();
    if let Ok(xml) = fs::read_to_string(report) {
        println!("xtask: slowest tests (all times are in {path})");
        for (seconds, name) in sorted_test_durations(&xml).iter().take(LISTED) {
            println!("{seconds:8.1} s  {name}");
        }
    }
    outcome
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
    fn sorts_passed_and_failed_tests_by_duration() {
        let xml = r#"<testsuites name="run" time="99">
            <testcase name="a::quick" classname="shared" timestamp="2026" time="9.5"/>
            <testcase classname="cluster::node" name="slow" time="10.25"><failure/></testcase>"#;
        let expected = [(10.25, "cluster::node slow".to_owned()), (9.5, "shared a::quick".to_owned())];
        assert_eq!(super::sorted_test_durations(xml), expected);
    }
}
