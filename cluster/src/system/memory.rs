//! The memory that is available to this process, taking container and systemd limits into account.

use std::path::Path;

use rustidocs_runtime::fs;

/// The names that one version of cgroups uses.
struct CgroupLayout {
    /// The controller's name in `/proc/self/cgroup`.
    controller: &'static str,
    root: &'static str,
    limit_files: &'static [&'static str],
    /// The `memory.stat` field for the memory in use. It excludes the page cache, which can be reclaimed.
    used_field: &'static str,
}

const CGROUP_LAYOUTS: [CgroupLayout; 2] = [
    CgroupLayout {
        controller: "",
        root: "/sys/fs/cgroup",
        limit_files: &["memory.max", "memory.high"],
        used_field: "anon",
    },
    CgroupLayout {
        controller: "memory",
        root: "/sys/fs/cgroup/memory",
        limit_files: &["memory.limit_in_bytes"],
        used_field: "total_rss",
    },
];

/// Returns the number of additional bytes that this process can use, or 0 if that is unknown.
pub fn available_bytes() -> usize {
    available_according_to(|path| fs::read_to_string(path).unwrap_or_default())
}

fn available_according_to(read: impl Fn(&Path) -> String) -> usize {
    let mut available = field(&read(Path::new("/proc/meminfo")), "MemAvailable:").saturating_mul(1_024);
    let memberships = read(Path::new("/proc/self/cgroup"));
    for layout in &CGROUP_LAYOUTS {
        let separator = format!(":{}:/", layout.controller);
        let Some((_, group)) = memberships.lines().find_map(|line| line.split_once(&separator)) else {
            continue;
        };
        for ancestor in Path::new(group).ancestors() {
            let dir = Path::new(layout.root).join(ancestor);
            let limits = layout.limit_files.iter().map(|name| read(&dir.join(name)));
            if let Some(limit) = limits.filter_map(|text| text.trim().parse::<usize>().ok()).min() {
                let used = field(&read(&dir.join("memory.stat")), layout.used_field);
                available = available.min(limit.saturating_sub(used));
            }
        }
    }
    available
}

/// Returns the number that follows a name, or 0 if there is none.
fn field(text: &str, name: &str) -> usize {
    let value = text.split_whitespace().skip_while(|word| *word != name).nth(1);
    value.and_then(|value| value.parse().ok()).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tightest_limit_applies() {
        for (membership, expected) in [("0::/", 8_192), ("0::/pod/node", 3_000), ("4:memory:/docker/1", 500)]
        {
            let read = |path: &Path| match path.to_str().unwrap() {
                "/proc/meminfo" => "MemTotal: 16 kB\nMemAvailable: 8 kB\n",
                "/proc/self/cgroup" => membership,
                "/sys/fs/cgroup/pod/node/memory.max" => "max\n",
                "/sys/fs/cgroup/pod/memory.max" => "4000\n",
                "/sys/fs/cgroup/pod/memory.stat" => "anon_thp 7\nanon 1000\nfile 2000\n",
                "/sys/fs/cgroup/memory/memory.limit_in_bytes" => "600\n",
                "/sys/fs/cgroup/memory/memory.stat" => "rss 1\ntotal_rss 100\n",
                _ => "",
            };
            assert_eq!(available_according_to(|path| read(path).to_owned()), expected, "{membership}");
        }
    }
}
