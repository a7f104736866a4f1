//! Runs the version history and backup tests against three S3 servers, which differ in how they list and
//! delete objects.

use std::path::Path;
use std::process::Command;

use super::{install_from_conda_forge, nightly_nextest};
use crate::TaskResult;
use crate::bench::free_port;
use crate::child::{Run, Service};
use crate::repository::{ensure_dir, root};

/// Starts a server with an empty bucket, given its binary directory, data directory and S3 port.
type Start = fn(&Path, &str, u16) -> Result<Service, String>;

/// The conda-forge packages and their versions.
const SERVERS: [(&str, &str, Start); 3] = [
    ("minio-server", "2025.01.20", start_minio),
    ("seaweedfs", "4.18", start_seaweedfs),
    ("garage", "2.2.0", start_garage),
];

const TESTS: &str = "binary(service) & test(/::(versions|backup)::/)";

const BUCKET: &str = "docs";
const REGION: &str = "us-east-1";

/// Credentials for the temporary servers, in the format that Garage requires.
const KEY_ID: &str = "GK000000000000000000000000";
const SECRET: &str = "0000000000000000000000000000000000000000000000000000000000000000";

/// Runs the tests against each server in turn.
pub(super) fn test() -> TaskResult {
    for (package, version, start) in SERVERS {
        let (programs, folder) = (install_from_conda_forge(package, version)?, root().join("target/s3"));
        let _ = std::fs::remove_dir_all(&folder);
        ensure_dir(&folder)?;
        println!("xtask: testing the service against {package} {version}");
        let port = free_port()?;
        let _server = start(&programs, &folder.to_string_lossy(), port)?;
        let mut nextest = nightly_nextest(TESTS)?;
        nextest.envs([
            ("AWS_ACCESS_KEY_ID", KEY_ID),
            ("AWS_SECRET_ACCESS_KEY", SECRET),
            ("AWS_REGION", REGION),
        ]);
        nextest.env("AWS_ENDPOINT", format!("http://127.0.0.1:{port}"));
        nextest.env("RUSTIDOCS_TEST_BUCKET", format!("s3://{BUCKET}")).run()?;
    }
    Ok(())
}

fn start_minio(programs: &Path, folder: &str, port: u16) -> Result<Service, String> {
    let env =
        format!("MINIO_ROOT_USER={KEY_ID} MINIO_ROOT_PASSWORD={SECRET} MINIO_BROWSER=off MINIO_UPDATE=off");
    let arguments =
        ["server", "--quiet", "--address", &format!("127.0.0.1:{port}"), folder].map(str::to_owned);
    let server = start("MinIO", &env, &programs.join("minio"), &arguments)?;
    create_bucket(port).map(|()| server)
}

fn start_seaweedfs(programs: &Path, folder: &str, port: u16) -> Result<Service, String> {
    let mut arguments = vec!["-logtostderr=false".to_owned(), format!("-logdir={folder}")];
    let fixed = "server -s3 -ip=127.0.0.1 -s3.port.iceberg=0 -master.volumeSizeLimitMB=64";
    arguments.extend(fixed.split(' ').map(str::to_owned));
    arguments.extend([
        format!("-dir={folder}"),
        format!("-s3.port={port}"),
        format!("-s3.port.grpc={}", free_port()?),
    ]);
    for part in ["master", "volume", "filer"] {
        arguments.extend([
            format!("-{part}.port={}", free_port()?),
            format!("-{part}.port.grpc={}", free_port()?),
        ]);
    }
    let env = format!("AWS_ACCESS_KEY_ID={KEY_ID} AWS_SECRET_ACCESS_KEY={SECRET}");
    let server = start("SeaweedFS", &env, &programs.join("weed"), &arguments)?;
    create_bucket(port).map(|()| server)
}

fn start_garage(programs: &Path, folder: &str, port: u16) -> Result<Service, String> {
    let (program, file, rpc) = (programs.join("garage"), format!("{folder}/garage.toml"), free_port()?);
    let settings = format!(
        "metadata_dir = '{folder}/meta'\ndata_dir = '{folder}/data'\ndb_engine = 'sqlite'\n\
         replication_factor = 1\nrpc_secret = '{SECRET}'\n\
         rpc_bind_addr = '127.0.0.1:{rpc}'\nrpc_public_addr = '127.0.0.1:{rpc}'\n\
         [s3_api]\ns3_region = '{REGION}'\napi_bind_addr = '127.0.0.1:{port}'\n"
    );
    std::fs::write(&file, settings).map_err(|error| format!("{file}: {error}"))?;
    let server = start("Garage", "RUST_LOG=warn", &program, &["-c", &file, "server"].map(str::to_owned))?;
    curl(port, "").run()?;
    let garage = |arguments: &str| {
        let mut command = Command::new(&program);
        command.env("RUST_LOG", "warn").args(["-c", &file]).args(arguments.split_whitespace()).read()
    };
    let node = garage("node id --quiet")?;
    garage(&format!(
        "layout assign --zone tests --capacity 1G {}",
        node.split('@').next().unwrap_or_default()
    ))?;
    garage("layout apply --version 1")?;
    garage(&format!("key import --yes {KEY_ID} {SECRET}"))?;
    garage(&format!("key allow --create-bucket {KEY_ID}"))?;
    create_bucket(port).map(|()| server)
}

/// Starts a program. `env` is a space-separated list of `NAME=VALUE` pairs.
fn start(name: &'static str, env: &str, program: &Path, arguments: &[String]) -> Result<Service, String> {
    let program = program.to_string_lossy();
    let arguments: Vec<&str> =
        env.split(' ').chain([&*program]).chain(arguments.iter().map(String::as_str)).collect();
    Service::start(name, "env".as_ref(), &arguments)
}

fn create_bucket(port: u16) -> TaskResult {
    let mut put = curl(port, BUCKET);
    put.args(["--fail", "-X", "PUT", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD"]);
    put.args(["--aws-sigv4", &format!("aws:amz:{REGION}:s3"), "--user", &format!("{KEY_ID}:{SECRET}")]);
    put.run()
}

/// Builds a request that is retried until the server has started.
fn curl(port: u16, path: &str) -> Command {
    let mut curl = Command::new("curl");
    curl.args("-s -o /dev/null --noproxy * --retry 60 --retry-delay 1 --retry-all-errors".split(' '));
    curl.arg(format!("http://127.0.0.1:{port}/{path}"));
    curl
}
