//! The desktop app edits a document together with `examples/plain-editor`, and with the README's examples.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use rustidocs_runtime::testing::{Script, wait};
use serde_json::{Value, json};

use super::SessionClient;
use crate::backend::Backend;

/// The time between the desktop user's keystrokes.
const KEYSTROKE: Duration = Duration::from_millis(60);

fn start_with(text: &str) -> Backend {
    let backend = Backend::new();
    let document = json!({ "kind": "text", "id": "notes", "content": text });
    assert!(backend.service.request("POST", "/documents", &document.to_string()).is_some());
    backend
}

impl SessionClient {
    /// Types at a user's pace after some text, while receiving other users' edits.
    fn type_after(&mut self, start: &str, typed: &str) {
        let mut before = start.to_owned();
        for character in typed.chars() {
            self.receive();
            let text = self.text.text().to_string();
            let end =
                text.find(&before).unwrap_or_else(|| panic!("{before:?} is not in {text:?}")) + before.len();
            self.insert(text[..end].chars().count(), &character.to_string());
            before.push(character);
            std::thread::sleep(KEYSTROKE);
        }
    }
}

#[track_caller]
fn both_read(ana: &mut SessionClient, ben: &mut Script, text: &str) {
    ben.call("saved", json!({}));
    ana.wait_for_text(text);
    wait::until("the textarea has the text", || ben.call("text", json!({})) == text);
}

#[test]
fn plain_editor_in_the_browser_edits_together_with_the_desktop_app() {
    let start = "🙂 Ana:\nBen: 100\n";
    let mut backend = start_with(start);
    let mut ana = SessionClient::text(&backend, "Ana", "notes");
    ana.wait_for_text(start);
    let scripts = Path::new(env!("CARGO_MANIFEST_DIR")).join("../doc-service/tests/node");
    let mut ben = Script::run(&scripts, &["plain-editor.mjs", &backend.service.address()], "");
    ben.call("open", json!({}));

    // Each of Ana's keystrokes moves Ben's caret, and the offsets in his edits.
    ben.call("select", json!({ "text": "100", "after": false }));
    ben.call("startTyping", json!({ "text": "250 € for 🍰 and coffee" }));
    ana.type_after("Ana:", " brings 🍵, milk and sugar");
    let ana_line = "🙂 Ana: brings 🍵, milk and sugar";
    both_read(&mut ana, &mut ben, &format!("{ana_line}\nBen: 250 € for 🍰 and coffee\n"));

    // The service saves an edit, and fails before Ben receives the confirmation.
    ben.call("loseAnswers", json!({}));
    ben.call("startTyping", json!({ "text": ", twice" }));
    ana.wait_for_text(&format!("{ana_line}\nBen: 250 € for 🍰 and coffee,\n"));
    ben.call("finishTyping", json!({}));
    ana.insert(0, "# ");
    ana.wait_saved();
    backend.service.kill();
    backend.service.start();
    both_read(&mut ana, &mut ben, &format!("# {ana_line}\nBen: 250 € for 🍰 and coffee, twice\n"));
}

/// A running example, and the lines that it prints.
struct Example {
    process: Child,
    lines: Receiver<String>,
}

impl Example {
    #[allow(clippy::unwrap_used, reason = "the test fails if the example cannot start")]
    fn start(program: &str, arguments: &[&str]) -> Example {
        let mut process = Command::new(program).args(arguments).stdout(Stdio::piped()).spawn().unwrap();
        let output = BufReader::new(process.stdout.take().unwrap());
        let (sender, lines) = channel();
        std::thread::spawn(move || {
            output.lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
        });
        Example { process, lines }
    }

    fn shell(command: &str) -> Example {
        Example::start("sh", &["-c", &format!("exec {command}")])
    }

    /// Returns the next line that contains this text.
    #[track_caller]
    fn line_with(&self, text: &str) -> String {
        loop {
            let line =
                self.lines.recv_timeout(wait::TIMEOUT).unwrap_or_else(|_| panic!("no line has {text:?}"));
            if line.contains(text) {
                return line;
            }
        }
    }
}

impl Drop for Example {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

#[test]
fn examples_in_the_readme_receive_each_others_edits() {
    let backend = start_with("");
    let node = backend.cluster.addresses().remove(0);
    let readme = include_str!("../../../../README.md")
        .replace("127.0.0.1:8080", &backend.service.address())
        .replace("-p 7000", &format!("-p {}", node.rsplit_once(':').unwrap().1));
    let section = readme.split("\n## ").find(|section| section.starts_with("Three ways")).unwrap();
    let blocks =
        section.split("```").skip(1).step_by(2).map(|block| block.split_once('\n').unwrap().1.trim());
    let [desktop, script, subscribe, publish] = Vec::from_iter(blocks)[..] else { panic!("{section}") };

    let arguments = Vec::from_iter(desktop.split(' '));
    let ["target/debug/rustidocs", "--server", server, "--name", name, document] = arguments[..] else {
        panic!("{desktop}")
    };
    let mut ben = SessionClient::open(&backend, name, &["--server", server, document]);
    ben.wait_saved();
    let redis = Example::shell(subscribe);
    redis.line_with("\"content\"");

    let socket = Example::start("node", &["--eval", script]);
    ben.wait_for_text("Hello from JavaScript!\n");
    let _publisher = Example::shell(publish);
    ben.wait_for_text("Hello from JavaScript!\nHello from Redis!\n");
    ben.insert(0, "#");

    for subscriber in [&redis, &socket] {
        for (text, origin) in [("JavaScript!", "socket"), ("Redis!", "redis"), ("#", "editor")] {
            let event: Value = serde_json::from_str(&subscriber.line_with("\"delta\"")).unwrap();
            assert!(event["origin"] == origin && event["delta"].to_string().contains(text), "{event}");
        }
    }
}
