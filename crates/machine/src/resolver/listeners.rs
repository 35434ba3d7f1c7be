//! Reads from /proc at which addresses a process listens.

use publish::container::process::Process;
use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};

/// A listening TCP socket in the network namespace of a process.
pub(crate) struct Listener {
    pub(crate) address: SocketAddr,
    /// Whether its port is also open for UDP, as that of a DNS server is.
    pub(crate) has_udp: bool,
    /// Whether that process has it; `None` if its open files cannot be read.
    pub(crate) is_own: Option<bool>,
}

/// The listeners in the network namespace of `process`.
pub(crate) fn of(process: Process) -> Vec<Listener> {
    let tcp = process.text("net/tcp") + &process.text("net/tcp6");
    let udp = process.text("net/udp") + &process.text("net/udp6");
    let udp = sockets(&udp, UDP_UNCONNECTED);
    let open_files = open_files(process);
    let listener = |(address, inode): (SocketAddr, String)| Listener {
        address,
        has_udp: udp.iter().any(|(udp, _)| udp.port() == address.port()),
        is_own: (!open_files.is_empty()).then(|| open_files.contains(&format!("socket:[{inode}]"))),
    };
    let listening = sockets(&tcp, TCP_LISTENS);
    listening.into_iter().map(listener).collect()
}

/// The local address and the inode of each socket in this state, from a table in /proc/net.
fn sockets(table: &str, wanted_state: &str) -> Vec<(SocketAddr, String)> {
    let mut found = Vec::new();
    for line in table.lines() {
        if let [_, local, _, state, _, _, _, _, _, inode, ..] =
            *Vec::from_iter(line.split_whitespace())
            && state == wanted_state
            && let Some(address) = socket_address(local)
        {
            found.push((address, inode.to_owned()));
        }
    }
    found
}

/// The kernel prints an address as 32-bit words in the byte order of the machine.
fn socket_address(text: &str) -> Option<SocketAddr> {
    let (words, port) = text.split_once(':')?;
    let mut bytes = Vec::new();
    for start in (0..words.len()).step_by(8) {
        bytes.extend(
            u32::from_str_radix(words.get(start..start + 8)?, 16)
                .ok()?
                .to_ne_bytes(),
        );
    }
    let ip = match <[u8; 4]>::try_from(bytes) {
        Ok(ipv4) => IpAddr::from(ipv4),
        Err(bytes) => IpAddr::from(<[u8; 16]>::try_from(bytes).ok()?),
    };
    Some(SocketAddr::new(ip, u16::from_str_radix(port, 16).ok()?))
}

fn open_files(process: Process) -> BTreeSet<String> {
    let entries = process
        .path("fd")
        .read_dir()
        .into_iter()
        .flatten()
        .flatten();
    let targets = entries.filter_map(|entry| entry.path().read_link().ok());
    targets.map(|target| target.display().to_string()).collect()
}

const TCP_LISTENS: &str = "0A";
const UDP_UNCONNECTED: &str = "07";

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use test_support::SeededRng;

    #[test]
    #[cfg(target_os = "linux")]
    fn a_listener_is_among_the_sockets_of_its_process() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let all = sockets(&Process::own().text("net/tcp"), TCP_LISTENS);
        let (_, inode) = all
            .iter()
            .find(|(address, _)| *address == listener.local_addr().unwrap())
            .unwrap();
        assert!(open_files(Process::own()).contains(&format!("socket:[{inode}]")));
    }

    /// An address, and its text in a table of sockets.
    pub(crate) fn random_address(rng: &mut SeededRng) -> (SocketAddr, String) {
        let bytes: [u8; 16] = std::array::from_fn(|_| u8::try_from(rng.below(256)).unwrap());
        let (words, _) = bytes.as_chunks::<4>();
        let (ip, count) = rng.pick(&[(IpAddr::from(words[0]), 1), (IpAddr::from(bytes), 4)]);
        let port = u16::try_from(rng.below(1 << 16)).unwrap();
        let digits = words
            .iter()
            .take(count)
            .map(|word| format!("{:08X}", u32::from_ne_bytes(*word)));
        (
            (ip, port).into(),
            format!("{}:{port:04X}", String::from_iter(digits)),
        )
    }

    /// The ASCII `text` with other characters in place of a random part.
    pub(crate) fn damaged(text: &str, rng: &mut SeededRng) -> String {
        let start = rng.below(text.len());
        let end = text.len().min(start + rng.below(12));
        let mut text = text.to_owned();
        text.replace_range(
            start..end,
            rng.pick(&["", " ", ":", "\0", "\n", "€", "FFFFFFFF"]),
        );
        text
    }

    #[test]
    fn any_socket_is_read_back_also_after_a_damaged_line() {
        for seed in 0..2000 {
            let mut rng = SeededRng::from(seed);
            let (address, local) = random_address(&mut rng);
            let inode = rng.draw().to_string();
            let line = format!(" 7: {local} 00000000:0000 0A 0:0 00:0 0 101 0 {inode} 2");
            assert_eq!(sockets(&line, UDP_UNCONNECTED), [], "seed {seed}");

            let table = format!("{}\n{line}", damaged(&line, &mut rng));
            assert_eq!(
                sockets(&table, TCP_LISTENS).pop(),
                Some((address, inode)),
                "seed {seed}"
            );
        }
    }
}
