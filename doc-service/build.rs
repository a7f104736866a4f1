//! Embeds the web app, if `cargo xtask web` has built it. Otherwise the service serves build instructions at
//! `/`.

use std::path::Path;
use std::{env, fs, io};

/// File extensions of the precompressed variants stored next to each file.
const COPIES: [&str; 2] = [".gz", ".br"];

fn main() -> io::Result<()> {
    // The directory is checked in, so this script only reruns when its contents change.
    println!("cargo::rerun-if-changed=web/dist");
    let dist = Path::new(env!("CARGO_MANIFEST_DIR")).join("web/dist");
    let mut names: Vec<String> = fs::read_dir(&dist)?
        .flatten()
        .map(|entry| entry.file_name().to_string_lossy().into_owned())
        .collect();
    names.sort();
    let bytes = |name: String| format!("include_bytes!({:?})", dist.join(name));
    let mut code = String::from("/// The web app's files and their compressed copies.\n");
    code.push_str("pub(super) static FILES: &[EmbeddedFile] = &[\n");
    let is_asset = |name: &&String| !name.starts_with('.') && *name != "index.html";
    for name in names.iter().filter(is_asset).filter(|name| !COPIES.iter().any(|end| name.ends_with(end))) {
        let [gzip, brotli] = COPIES.map(|end| bytes(format!("{name}{end}")));
        let plain = bytes(name.clone());
        code.push_str(&format!(
            "EmbeddedFile {{ name: {name:?}, plain: {plain}, gzip: {gzip}, brotli: {brotli} }},\n"
        ));
    }
    code.push_str("];\n/// The web app's `index.html`, or `None` if the web app was not built.\n");
    let page = names.iter().any(|name| name == "index.html");
    let page =
        if page { format!("Some(include_str!({:?}))", dist.join("index.html")) } else { "None".into() };
    code.push_str(&format!("pub(super) static PAGE: Option<&str> = {page};\n"));
    let out = env::var_os("OUT_DIR").ok_or_else(|| io::Error::other("cargo sets OUT_DIR"))?;
    fs::write(Path::new(&out).join("page_files.rs"), code)
}
