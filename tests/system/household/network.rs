//! What surrounds the boxes: the router, the upstream server, two web servers, the phone and the device. All are in the
//! network namespace of the test, which has no way out.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream, UdpSocket};
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{io, thread};

use hickory_proto::op::{Message, ResponseCode};
use hickory_proto::rr::RecordType;
use parking_lot::Mutex;
use serde_json::Value;
use test_support::script::checked;
use test_support::wire;

use super::expected::NO_ADDRESS;
use super::steps::Shape;

pub(crate) const VIRTUAL_ADDRESS: &str = "192.168.1.53";
pub(crate) const VIRTUAL_ADDRESSES: [&str; 2] = [VIRTUAL_ADDRESS, "fd00:1::53"];
/// The upstream server, and the receiver of alarms.
pub(crate) const INTERNET: &str = "10.9.0.1";
/// What the upstream server answers for each name outside of `lan`.
pub(crate) const PUBLIC_ANSWER: &str = "203.0.113.1";
pub(crate) const NO_REPLY: &str = "no reply";

/// Builds the networks, starts the servers, and returns the phone. All end with the process.
pub(crate) fn build(shape: Shape) -> Phone {
    shell(&format!(
        "ip link set lo up; ip address add {INTERNET} dev lo; echo 1 >/proc/sys/net/ipv4/ip_forward
        echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad
        dnsmasq -C /dev/null --pid-file -u nobody -zRh -a {INTERNET} --local=/lan/ --address=/com/{PUBLIC_ANSWER}"
    ));
    for lan in BTreeSet::from_iter(shape.lans().chain([shape.uplink(0)])) {
        shell(&format!(
            "ip link add lan{lan} address 02:00:00:00:0{lan}:01 up type bridge mcast_snooping 0
            ip address add 192.168.{lan}.1/24 dev lan{lan}
            ip address add fd00:{lan}::1/64 dev lan{lan} nodad"
        ));
    }
    for server in 0..2 {
        let (address, lan) = (shape.web_address(server), shape.uplink(2 * server));
        shell(&format!("ip address add {address}/24 dev lan{lan}"));
        let listener = TcpListener::bind((address, 80)).unwrap();
        thread::spawn(move || listener.incoming().for_each(drop));
    }
    let phone = Phone::default();
    let (listener, receiver) = (TcpListener::bind((INTERNET, 80)).unwrap(), phone.clone());
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let receiver = receiver.clone();
            // A request breaks off when its box fails. The cluster then has to repeat the message.
            thread::spawn(move || receiver.receive(stream));
        }
    });
    phone
}

/// A script for the router.
pub(crate) fn router(script: &str) -> Command {
    let mut command = Command::new("sh");
    command.env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin");
    command.args(["-euc", checked(script)]);
    command
}

#[track_caller]
pub(crate) fn shell(script: &str) {
    assert!(router(script).status().unwrap().success(), "{script}");
}

/// A script that replaces a table of a machine's firewall by these rules for arriving and for leaving packets.
pub(crate) fn firewall(table: &str, arriving: &[String], leaving: &[String]) -> String {
    format!(
        "nft -f - <<END
        table inet {table}
        delete table inet {table}
        table inet {table} {{
            chain arriving {{ type filter hook prerouting priority 0;\n{}\n}}
            chain leaving {{ type filter hook output priority 0;\n{}\n}}
        }}\nEND\n",
        arriving.join("\n"),
        leaving.join("\n")
    )
}

/// Asks a server once for the IPv4 addresses of these names; for a wildcard, of a name below it.
pub(crate) fn ask(server: &str, names: &[&str]) -> Vec<String> {
    ask_within(server, names, Duration::from_secs(1))
}

pub(crate) fn ask_within(server: &str, names: &[&str], limit: Duration) -> Vec<String> {
    let any = if server.contains(':') {
        "::"
    } else {
        "0.0.0.0"
    };
    let socket = UdpSocket::bind((any, 0)).unwrap();
    socket.connect((server, 53)).unwrap();
    socket.set_read_timeout(Some(limit)).unwrap();
    let mut answers = vec![NO_REPLY.to_owned(); names.len()];
    let mut exchange = || -> io::Result<()> {
        for (id, name) in (0..).zip(names) {
            let mut query = wire::query(&name.replace('*', "any"), RecordType::A);
            (query.metadata.id, query.metadata.recursion_desired) = (id, true);
            socket.send(&query.to_vec().unwrap())?;
        }
        let mut bytes = [0; 1500];
        for _ in names {
            let length = socket.recv(&mut bytes)?;
            let reply = Message::from_vec(&bytes[..length]).unwrap();
            let addresses: Vec<_> = reply.answers.iter().map(|it| it.data.to_string()).collect();
            answers[usize::from(reply.metadata.id)] = match reply.metadata.response_code {
                _ if !addresses.is_empty() => addresses.join(" "),
                ResponseCode::NoError | ResponseCode::NXDomain => NO_ADDRESS.to_owned(),
                code => code.to_string(),
            };
        }
        Ok(())
    };
    // After a timeout or a refusal, the remaining names have no reply.
    exchange().ok();
    answers
}

/// A message about an alarm.
#[derive(Clone, Debug)]
pub(crate) struct Alarm {
    pub(crate) id: String,
    pub(crate) kind: String,
    pub(crate) node: String,
    pub(crate) text: String,
    pub(crate) begins: bool,
    sender: String,
    arrived: Instant,
    /// Its sender was lost before it could tell another node, so no end follows: notifications.md, "Delivery".
    pub(crate) is_orphan: bool,
}

/// All messages that the receiver has got, in their order.
#[derive(Clone, Default)]
pub(crate) struct Phone(Arc<Mutex<Vec<Alarm>>>);

impl Phone {
    pub(crate) fn messages(&self) -> Vec<Alarm> {
        self.0.lock().clone()
    }

    /// The owner dismisses all alarms.
    pub(crate) fn clear(&self) {
        self.0.lock().clear();
    }

    /// A box is given up that has reached no other node since `cut`. A delivery takes up to 8 s to be shared.
    pub(crate) fn lose_sender(&self, name: &str, cut: Instant) {
        for it in self.0.lock().iter_mut().filter(|it| it.sender == name) {
            it.is_orphan |= it.arrived + Duration::from_secs(8) > cut;
        }
    }

    fn receive(&self, stream: TcpStream) -> io::Result<()> {
        let mut reader = BufReader::new(stream);
        let mut length = 0;
        for line in reader.by_ref().lines() {
            let line = line?.to_lowercase();
            match line.strip_prefix("content-length: ") {
                Some(number) => length = number.parse().unwrap(),
                None if line.is_empty() => break,
                None => {}
            }
        }
        let mut body = vec![0; length];
        reader.read_exact(&mut body)?;
        let message: Value = serde_json::from_slice(&body)?;
        let field = |name: &str| message[name].as_str().unwrap().to_owned();
        let alarm = Alarm {
            id: field("id"),
            kind: field("alarm"),
            node: field("node"),
            text: field("text"),
            begins: field("state") == "begins",
            sender: field("sender"),
            arrived: Instant::now(),
            is_orphan: false,
        };
        if alarm.kind != "TEST" {
            let (state, sender) = (field("state"), &alarm.sender);
            super::note(&format!("{sender}: {} {state}: {}", alarm.kind, alarm.text));
            self.0.lock().push(alarm);
        }
        let reply = b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";
        reader.get_mut().write_all(reply)
    }
}

/// The alarms that are open after these messages.
pub(crate) fn open(messages: &[Alarm]) -> Vec<Alarm> {
    let last: BTreeMap<_, _> = messages.iter().map(|it| (&it.id, it)).collect();
    last.into_values().filter(|it| it.begins).cloned().collect()
}
