//! Decides which tests a command line selects.
//!
//! In `.config/nextest.toml`, the profile `system` has the tests of both tiers, and the profile `default` has
//! a filter for the default tier. The system tier is the complement of that filter, so every test is in
//! exactly one tier. The profile `deep` only allows more time.

/// The configuration of nextest.
const CONFIG: &str = include_str!("../../../.config/nextest.toml");

/// The tests to choose from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    /// The default tier.
    Default,
    /// The system tier (`--system`).
    System,
    /// Both tiers, when a crate or a filter is given without a tier.
    Both,
    /// Both tiers and the nightly tests, with more random cases and a new seed (`--all`).
    All,
}

impl Scope {
    /// The nextest profile.
    pub(super) fn profile(self) -> &'static str {
        match self {
            Scope::Default => "default",
            Scope::System | Scope::Both => "system",
            Scope::All => "deep",
        }
    }
}

/// The parsed arguments of `cargo xtask test`.
#[derive(Debug)]
pub(super) struct Selection {
    pub(super) scope: Scope,
    /// Filtersets from `-p` and `-E`. A test must match one of them.
    filtersets: Vec<String>,
    /// Arguments for nextest: its options and parts of test names.
    pub(super) arguments: Vec<String>,
}

impl Selection {
    /// Parses `[--system | --all] [-p CRATE]… [-E FILTERSET]…`, and keeps other arguments for nextest.
    pub(super) fn parse(args: &[String]) -> Result<Selection, String> {
        let mut selection =
            Selection { scope: Scope::Default, filtersets: Vec::new(), arguments: Vec::new() };
        let mut args = args.iter();
        while let Some(word) = args.next() {
            match word.as_str() {
                "--system" | "--all" if selection.scope != Scope::Default => {
                    return Err("use either --system or --all".to_owned());
                }
                "--system" => selection.scope = Scope::System,
                "--all" => selection.scope = Scope::All,
                "-p" | "--package" => {
                    let name = args.next().ok_or_else(|| format!("{word} requires a crate name"))?;
                    selection.filtersets.push(format!("package({name})"));
                }
                "-E" | "--filterset" => {
                    selection.filtersets.push(args.next().ok_or("-E requires a filterset")?.clone());
                }
                _ => selection.arguments.push(word.clone()),
            }
        }

        let has_filter = !selection.filtersets.is_empty() || selection.names().next().is_some();
        if selection.scope == Scope::Default && has_filter {
            selection.scope = Scope::Both;
        }
        Ok(selection)
    }

    /// Returns true if only a scope was given. Such a run includes the checks that nextest does not run.
    pub(super) fn is_complete(&self) -> bool {
        self.filtersets.is_empty() && self.arguments.is_empty()
    }

    /// The arguments that look like parts of test names. A number is the value of an option, as in `-j 4`.
    pub(super) fn names(&self) -> impl Iterator<Item = &String> {
        self.arguments.iter().filter(|word| !word.starts_with('-') && word.parse::<u64>().is_err())
    }

    /// The filterset for the selected tests of a scope, which applies to that scope's profile.
    pub(super) fn filterset(&self, scope: Scope) -> Result<String, String> {
        let selected =
            if self.filtersets.is_empty() { "all()".to_owned() } else { self.filtersets.join(" | ") };
        match scope {
            Scope::Default | Scope::Both => Ok(format!("({selected})")),
            Scope::System => Ok(format!("({selected}) - ({})", default_tier()?)),
            // These tests run later, against other servers.
            Scope::All => Ok(format!("({selected}) - test(::compat_)")),
        }
    }
}

/// The filter of the default tier.
fn default_tier() -> Result<&'static str, String> {
    let filter = CONFIG
        .split_once("[profile.default]")
        .and_then(|(_, profile)| profile.split_once("default-filter = '''"))
        .and_then(|(_, rest)| rest.split_once("'''"));
    let (filter, _) = filter.ok_or("the default profile in .config/nextest.toml has no default-filter")?;
    Ok(filter.trim())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Result<Selection, String> {
        Selection::parse(&line.split_whitespace().map(str::to_owned).collect::<Vec<_>>())
    }

    #[test]
    fn crate_or_name_selects_from_both_tiers_unless_a_tier_is_given() {
        for (line, scope, is_complete) in [
            ("", Scope::Default, true),
            ("--test-threads 4", Scope::Default, false),
            ("-p cluster", Scope::Both, false),
            ("--no-capture failover", Scope::Both, false),
            ("--system", Scope::System, true),
            ("-p cluster --system", Scope::System, false),
            ("--all", Scope::All, true),
            ("--all --partition hash:1/3", Scope::All, false),
        ] {
            let selection = parse(line).unwrap();
            assert_eq!((selection.scope, selection.is_complete()), (scope, is_complete), "{line}");
        }
        assert!(parse("--all --system").is_err());
    }

    #[test]
    fn system_tier_is_the_complement_of_the_default_tier() {
        let default_tier = default_tier().unwrap();
        assert!(default_tier.contains("binary(service)"), "{default_tier}");
        let filterset = parse("-p a -p b").unwrap().filterset(Scope::System).unwrap();
        assert_eq!(filterset, format!("(package(a) | package(b)) - ({default_tier})"));
    }
}
