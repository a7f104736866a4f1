//! Machines on which the commands of `docs/HOSTING.md` run, as the page prints them.

use std::fs;
use std::net::{SocketAddr, TcpStream};
use std::path::PathBuf;

use shared::testing::machines::{self, Machines};
use shared::testing::{Process, TempFolder, binary};

const GUIDE: &str = include_str!("../../../../docs/HOSTING.md");

/// The folder of the documents in the guide.
const DATA: &str = "/var/lib/rustidocs";

/// The commands under a heading of the guide. There must be `N` of them.
pub(super) fn commands<const N: usize>(heading: &str) -> [String; N] {
    let prose: String = section(heading).split("```").step_by(2).collect();
    let joined = prose.replace("\\\n", "");
    let commands: Vec<String> =
        joined.lines().filter_map(|line| line.strip_prefix("    ")).map(str::to_owned).collect();
    commands.try_into().unwrap_or_else(|found| panic!("{heading} has other commands: {found:?}"))
}

fn section(heading: &str) -> &'static str {
    let mut sections = GUIDE.split("\n## ");
    sections.find_map(|section| section.strip_prefix(heading)).expect("the guide has this heading")
}

/// Servers in network namespaces of their own. Only their folders and addresses differ from the guide.
pub(super) struct Servers {
    machines: Machines,
    folder: TempFolder,
}

impl Servers {
    /// Returns `None` if this user may not make namespaces.
    pub(super) fn new(count: u8) -> Option<Servers> {
        let servers = Servers { machines: Machines::new(count)?, folder: TempFolder::new("hosting") };
        (0..count).for_each(|machine| fs::create_dir(servers.data(machine)).expect("a folder"));
        Some(servers)
    }

    /// The folder of the documents on a machine.
    pub(super) fn data(&self, machine: u8) -> PathBuf {
        self.folder.path().join(format!("machine-{machine}"))
    }

    /// The address at which the test reaches a port of the first machine.
    pub(super) fn address(&self, port: u16) -> SocketAddr {
        (self.machines.test_address(0), port).into()
    }

    /// Starts a command on a machine.
    pub(super) fn start(&self, machine: u8, command: &str) -> Process {
        let command = command.replace(DATA, &self.data(machine).to_string_lossy());
        let command = (0..2).fold(command, |command, machine| {
            command.replace(&format!("10.0.0.{}", machine + 1), &machines::address(machine).to_string())
        });
        let mut arguments = self.machines.exec(machine).to_vec();
        arguments.extend(["sh".to_owned(), "-c".to_owned(), format!("exec env {command}")]);
        let programs = binary::ours(binary::SERVER).with_file_name("");
        let path = format!("{}:{}:/usr/sbin", programs.display(), std::env::var("PATH").unwrap_or_default());
        let log = self.folder.path().join(format!("{:x}.log", shared::rt::rng::random_u64()));
        Process::spawn_with(&binary::installed("ip"), &arguments, &log, |ip| ip.env("PATH", path))
    }

    /// Starts a server on a machine, and waits until it says that it is ready.
    pub(super) fn serve(&self, machine: u8, command: &str) -> Process {
        let mut server = self.start(machine, command);
        let own = if command.contains("rustidocs-server") { "connections on" } else { "connections port" };
        shared::testing::wait::until(command, || {
            assert!(server.is_running(), "{command}");
            server.log().contains(&format!("Ready to accept {own}"))
        });
        server
    }

    /// Runs a command on the first machine. Returns what it printed.
    pub(super) fn run(&self, command: &str) -> String {
        let mut process = self.start(0, command);
        assert!(process.wait().success(), "{command}");
        process.log().trim().to_owned()
    }

    /// Starts nginx on the first machine, with the site of the guide.
    pub(super) fn nginx(&self) -> Process {
        let site = section("Behind nginx").split("```").nth(1).and_then(|site| site.strip_prefix("nginx"));
        let (site, folder) = (site.expect("the guide has a site"), self.folder.path());
        let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
            .map(|kind| format!("{kind}_temp_path {kind};"));
        let main = "daemon off; master_process off; pid nginx.pid; events {}";
        let settings = format!("{main} http {{ access_log off; {} {site} }}", temporary.concat());
        fs::write(folder.join("nginx.conf"), settings).expect("a file");
        let mut nginx = self.start(0, &format!("nginx -e stderr -p {} -c nginx.conf", folder.display()));
        nginx.wait_ready(|| TcpStream::connect(self.address(80)).is_ok());
        nginx
    }
}
