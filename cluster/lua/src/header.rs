//! The shebang line of a script or library (`#!lua`), and script flags.

/// Flags declared by a script or function.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ScriptFlags(u8);

impl ScriptFlags {
    /// The script is read-only.
    pub const NO_WRITES: ScriptFlags = ScriptFlags(1);
    /// The script can write even when memory is full.
    pub const ALLOW_OOM: ScriptFlags = ScriptFlags(1 << 1);
    /// The script does not support cluster mode.
    pub const NO_CLUSTER: ScriptFlags = ScriptFlags(1 << 3);

    /// Flag names, indexed by bit position.
    const NAMES: [&str; 5] = ["no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"];

    /// Returns true if this flag is set.
    pub fn has(self, flag: ScriptFlags) -> bool {
        self.0 & flag.0 != 0
    }

    /// Returns the names of the flags that are set.
    pub fn names(self) -> impl Iterator<Item = &'static str> {
        ScriptFlags::NAMES
            .into_iter()
            .enumerate()
            .filter(move |(bit, _)| self.0 >> bit & 1 == 1)
            .map(|(_, name)| name)
    }

    /// Adds a flag by name. Returns `None` if the name is unknown.
    pub(crate) fn with_flag(self, name: &[u8]) -> Option<ScriptFlags> {
        let bit = ScriptFlags::NAMES.iter().position(|known| known.as_bytes().eq_ignore_ascii_case(name))?;
        Some(ScriptFlags(self.0 | 1 << bit))
    }
}

/// Returns the flags of a script, or `None` if it has no header.
///
/// # Errors
///
/// Fails if the header is malformed, or specifies a language other than Lua or an unknown flag.
pub fn script_flags(source: &[u8]) -> Result<Option<ScriptFlags>, String> {
    if !source.starts_with(b"#!") {
        return Ok(None);
    }
    let line = first_line(source).ok_or("Invalid script shebang")?;
    let mut words = line.split_ascii_whitespace();
    if let Some(engine) = words.next().filter(|engine| *engine != "#!lua") {
        return Err(format!("Unexpected engine in script shebang: {engine}"));
    }
    let mut flags = ScriptFlags::default();
    for word in words {
        let names =
            word.strip_prefix("flags=").ok_or_else(|| format!("Unknown lua shebang option: {word}"))?;
        for name in names.split(',').filter(|name| !name.is_empty()) {
            let unknown = || format!("Unexpected flag in script shebang: {name}");
            flags = flags.with_flag(name.as_bytes()).ok_or_else(unknown)?;
        }
    }
    Ok(Some(flags))
}

/// Returns the name of a library.
///
/// # Errors
///
/// Fails if the header is missing, is malformed, or specifies a language other than Lua.
pub fn library_name(source: &[u8]) -> Result<String, String> {
    let rest = source.strip_prefix(b"#!").ok_or("Missing library metadata")?;
    let line = first_line(rest).ok_or("Invalid library metadata")?;
    let (engine, options) = line.split_once([' ', '\t', '\r']).unwrap_or((&line, ""));
    let mut name = None;
    for word in options.split_ascii_whitespace() {
        let value = word.split_once('=').filter(|(key, _)| key.eq_ignore_ascii_case("name"));
        let (_, value) = value.ok_or_else(|| format!("Invalid metadata value given: {word}"))?;
        if name.replace(value.trim_matches(['"', '\''])).is_some() {
            return Err("Invalid metadata value, name argument was given multiple times".into());
        }
    }
    let name = validate_name(name.ok_or("Library name was not given")?.as_bytes())?;
    if !engine.eq_ignore_ascii_case("lua") {
        return Err(format!("Engine '{engine}' not found"));
    }
    Ok(name)
}

/// Validates a library or function name.
pub(crate) fn validate_name(name: &[u8]) -> Result<String, &'static str> {
    if name.is_empty() || !name.iter().all(|byte| byte.is_ascii_alphanumeric() || *byte == b'_') {
        return Err(
            "Library names can only contain letters, numbers, or underscores(_) and must be at least one \
                    character long",
        );
    }
    Ok(String::from_utf8_lossy(name).into_owned())
}

/// Returns the source without its header. Keeps the newline to preserve line numbers.
pub(crate) fn strip_header(source: &[u8]) -> &[u8] {
    let end = source.iter().position(|byte| *byte == b'\n').filter(|_| source.starts_with(b"#!"));
    &source[end.unwrap_or(0)..]
}

fn first_line(source: &[u8]) -> Option<String> {
    let end = source.iter().position(|byte| *byte == b'\n')?;
    Some(String::from_utf8_lossy(&source[..end]).into_owned())
}
