//! DNS messages to a server on loopback.

use std::io::{Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpStream, UdpSocket};
use std::time::Duration;

use hickory_proto::op::{Message, MessageType, OpCode, Query, ResponseCode};
use hickory_proto::rr::{Name, RData, Record, RecordType};

use crate::ports::free_ports;
use crate::wait::{LIMIT, wait_for};

/// An address of loopback that is free for UDP and TCP.
pub fn free_port() -> SocketAddr {
    wait_for("a port is free", || {
        let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, free_ports()));
        Ok(socket
            .map_err(|error| error.to_string())?
            .local_addr()
            .unwrap())
    })
}

/// Sends a datagram, and returns the response; `None` if the port is closed, or after 5 s.
pub fn udp(server: SocketAddr, request: &[u8]) -> Option<Vec<u8>> {
    let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    socket.connect(server).unwrap();
    socket
        .set_read_timeout(Some(Duration::from_secs(5)))
        .unwrap();
    socket.send(request).unwrap();
    let mut response = [0; 4096];
    let length = socket.recv(&mut response).ok()?;
    Some(response[..length].to_vec())
}

/// Sends a message on a new connection, and returns the response.
#[track_caller]
pub fn tcp(server: SocketAddr, request: &[u8]) -> Vec<u8> {
    let mut stream = connect(server);
    send(&mut stream, request);
    receive(&mut stream)
}

/// Opens a connection whose reads have a timeout.
#[track_caller]
pub fn connect(server: SocketAddr) -> TcpStream {
    let stream = TcpStream::connect(server).unwrap();
    stream.set_read_timeout(Some(LIMIT)).unwrap();
    stream
}

/// Sends a message after its length.
#[track_caller]
pub fn send(stream: &mut TcpStream, message: &[u8]) {
    let length = u16::try_from(message.len()).unwrap().to_be_bytes();
    stream.write_all(&[&length, message].concat()).unwrap();
}

/// Receives a message after its length.
#[track_caller]
pub fn receive(stream: &mut TcpStream) -> Vec<u8> {
    let mut length = [0; 2];
    stream.read_exact(&mut length).unwrap();
    let mut message = vec![0; u16::from_be_bytes(length).into()];
    stream.read_exact(&mut message).unwrap();
    message
}

/// A query without EDNS. The name keeps its letter case.
pub fn query(name: &str, kind: RecordType) -> Message {
    let labels = name.split_terminator('.').filter(|label| !label.is_empty());
    let name = Name::from_labels(labels.map(str::as_bytes)).unwrap();
    let mut message = Message::new(7, MessageType::Query, OpCode::Query);
    message.add_query(Query::query(name, kind));
    message
}

/// Asks over UDP until there is a response.
#[track_caller]
pub fn ask(server: SocketAddr, name: &str, kind: RecordType) -> Message {
    exchange(server, &query(name, kind).to_vec().unwrap())
}

/// Sends a datagram until there is a response.
#[track_caller]
pub(crate) fn exchange(server: SocketAddr, request: &[u8]) -> Message {
    let response = wait_for(&format!("{server} responds"), || {
        udp(server, request).ok_or_else(|| "no response".to_owned())
    });
    Message::from_vec(&response).unwrap()
}

/// Waits until the answer section has these [`lines`].
#[track_caller]
pub fn until_answers(server: SocketAddr, name: &str, kind: RecordType, expected: &[&str]) {
    wait_for(&format!("{server} answers {expected:?}"), || {
        let response = ask(server, name, kind);
        match lines(&response.answers) == expected {
            true => Ok(()),
            false => Err(format!("{response:?}")),
        }
    });
}

/// The [`lines`] of a zone, by AXFR. The SOA record is among them twice.
#[track_caller]
pub fn transfer(server: SocketAddr, zone: &str) -> Vec<String> {
    let mut stream = connect(server);
    send(
        &mut stream,
        &query(zone, RecordType::AXFR).to_vec().unwrap(),
    );
    let mut records = Vec::<Record>::new();
    while records.len() < 2 || records.last().unwrap().record_type() != RecordType::SOA {
        let message = Message::from_vec(&receive(&mut stream)).unwrap();
        assert_eq!(
            message.metadata.response_code,
            ResponseCode::NoError,
            "{zone}"
        );
        records.extend(message.answers);
    }
    lines(&records)
}

/// Records as sorted lines, such as `nas.lan. 60 A 10.0.0.7`, with names in lower case. An SOA record has no data, since
/// the serials of two servers differ.
pub fn lines(records: &[Record]) -> Vec<String> {
    let line = |record: &Record| {
        let data = match &record.data {
            RData::SOA(_) => String::new(),
            RData::TXT(text) => {
                let strings = text.txt_data.iter();
                strings
                    .map(|it| format!(" \"{}\"", it.escape_ascii()))
                    .collect()
            }
            data => format!(" {data}").to_lowercase(),
        };
        let (name, kind) = (record.name.to_lowercase(), record.record_type());
        format!("{name} {} {kind}{data}", record.ttl)
    };
    let mut lines: Vec<_> = records.iter().map(line).collect();
    lines.sort();
    lines
}
