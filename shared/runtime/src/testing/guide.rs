//! Runs the example commands in `docs/` on emulated machines, exactly as they are written.

use std::collections::BTreeMap;
use std::fs;
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};

use super::machines::{self, Machines};
use super::{Process, TestDir, binary, wait};

/// The host names of the machines.
pub const NAMES: [&str; 4] = ["one.example", "two.example", "three.example", "four.example"];

/// The data directory used in the guide.
const DATA: &str = "/var/lib/rustidocs";

/// Returns the commands under a heading in the guide. The section must contain exactly `N` commands.
pub fn commands<const N: usize>(heading: &str) -> [String; N] {
    let prose: String = section(heading).split("```").step_by(2).collect();
    let joined = prose.replace("\\\n", "");
    let commands: Vec<String> =
        joined.lines().filter_map(|line| line.strip_prefix("    ")).map(str::to_owned).collect();
    commands.try_into().unwrap_or_else(|found| panic!("unexpected commands under {heading}: {found:?}"))
}

fn section(heading: &str) -> String {
    // Read the guide at runtime, so that editing it does not trigger a full rebuild.
    let docs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/hosting");
    let guides = ["setup.md", "cluster.md"].map(|name| fs::read_to_string(docs.join(name)).expect(name));
    let mut sections = guides.iter().flat_map(|guide| guide.split("\n## "));
    sections
        .find_map(|section| section.strip_prefix(heading))
        .expect("the heading should exist in a guide")
        .to_owned()
}

/// Servers running in separate network namespaces. They are set up as described in the guide, except for
/// their directories and addresses.
#[derive(Debug)]
pub struct Servers {
    /// The emulated machines and network that the servers run on.
    pub machines: Machines,
    folder: TestDir,
    /// The directory with each machine's binaries, unless it runs this build.
    installed: BTreeMap<u8, PathBuf>,
}

impl Servers {
    /// Creates `count` servers. Call it once, inside [`machines::run_isolated`].
    pub fn new(count: u8) -> Servers {
        let servers = Servers {
            machines: Machines::new(count),
            folder: TestDir::new("hosting"),
            installed: BTreeMap::new(),
        };
        (0..count).for_each(|machine| {
            fs::create_dir(servers.data_dir(machine)).expect("failed to create the data directory")
        });
        servers.map_host_names(&(0..count).collect::<Vec<_>>());
        servers
    }

    /// Maps each host name to an IP address. Each machine's address is derived from its entry in `numbers`.
    pub fn map_host_names(&self, numbers: &[u8]) {
        for own in 0..numbers.len() {
            // Debian resolves a machine's own name to loopback.
            let ip =
                |at: usize| if at == own { [127, 0, 1, 1].into() } else { machines::address(numbers[at]) };
            let lines: String = (0..numbers.len()).map(|at| format!("{} {}\n", ip(at), NAMES[at])).collect();
            let file = self.folder.path().join(format!("hosts-{own}"));
            fs::write(file, format!("127.0.0.1 localhost\n{lines}")).expect("failed to write the hosts file");
        }
    }

    /// Makes a machine run the binaries in a directory from now on, or this build if `programs` is `None`.
    pub fn install(&mut self, machine: u8, programs: Option<&Path>) {
        match programs {
            Some(programs) => self.installed.insert(machine, programs.to_owned()),
            None => self.installed.remove(&machine),
        };
    }

    /// A machine's data directory.
    pub fn data_dir(&self, machine: u8) -> PathBuf {
        self.folder.path().join(format!("machine-{machine}"))
    }

    /// The address the test uses to reach a port on the first machine.
    pub fn address(&self, port: u16) -> SocketAddr {
        (self.machines.test_address(0), port).into()
    }

    /// Starts a command on a machine.
    pub fn start(&self, machine: u8, command: &str) -> Process {
        let command = command.replace(DATA, &self.data_dir(machine).to_string_lossy());
        let folder = self.folder.path().display();
        let command = command.replace("/mnt/objects", &format!("{folder}/objects"));
        // `ip netns exec` gives the command its own mounts, and `unshare` its own host name.
        let name = NAMES[usize::from(machine)];
        let named = format!("mount --bind {folder}/hosts-{machine} /etc/hosts && hostname {name}");
        let mut arguments = self.machines.exec_args(machine).to_vec();
        arguments.extend(
            ["unshare", "--uts", "sh", "-c", &format!("{named} && exec env {command}")].map(String::from),
        );
        let this_build = binary::workspace_binary(binary::SERVER).with_file_name("");
        let programs = self.installed.get(&machine).unwrap_or(&this_build);
        let path = format!("{}:{}:/usr/sbin", programs.display(), std::env::var("PATH").unwrap_or_default());
        let log = self.folder.path().join(format!("{:x}.log", crate::rng::random_u64()));
        Process::spawn_with(&binary::installed_binary("ip"), &arguments, &log, |ip| ip.env("PATH", path))
    }

    /// Starts a server on a machine and waits until the server reports that it is ready.
    pub fn start_server(&self, machine: u8, command: &str) -> Process {
        let mut server = self.start(machine, command);
        wait::until(command, || {
            assert!(server.is_running(), "{command}: {}", server.log());
            server.log().contains("Ready to accept connections on")
        });
        server
    }

    /// Runs a command on the first machine and returns its output.
    pub fn run(&self, command: &str) -> String {
        self.try_run(0, command).unwrap_or_else(|printed| panic!("{command}: {printed}"))
    }

    /// Runs a command on a machine and returns its output.
    ///
    /// # Errors
    /// Returns the command's output as the error if the command fails.
    pub fn try_run(&self, machine: u8, command: &str) -> Result<String, String> {
        let mut process = self.start(machine, command);
        let (status, printed) = (process.wait(), process.log().trim().to_owned());
        if status.success() { Ok(printed) } else { Err(printed) }
    }

    /// Starts nginx on the first machine with the guide's site configuration.
    pub fn start_nginx(&self) -> Process {
        let section = section("Behind nginx");
        let site = section.split("```").nth(1).and_then(|site| site.strip_prefix("nginx"));
        let (site, folder) =
            (site.expect("the guide should contain an nginx configuration"), self.folder.path());
        let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
            .map(|kind| format!("{kind}_temp_path {kind};"));
        // In a user namespace, root is the only user.
        let main = "user root; daemon off; master_process off; pid nginx.pid; events {}";
        let settings = format!("{main} http {{ access_log off; {} {site} }}", temporary.concat());
        fs::write(folder.join("nginx.conf"), settings).expect("failed to write nginx.conf");
        let mut nginx = self.start(0, &format!("nginx -e stderr -p {} -c nginx.conf", folder.display()));
        nginx.wait_ready(|| TcpStream::connect(self.address(80)).is_ok());
        nginx
    }
}
