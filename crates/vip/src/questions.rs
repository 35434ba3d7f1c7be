//! The DNS queries that tell whether a resolver answers, and whether its upstream server does (ADR 49).

use std::future::pending;
use std::hash::{BuildHasher as _, RandomState};
use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;
use tokio::net::UdpSocket;
use tokio::time::{Instant, sleep, timeout, timeout_at};

/// Asks one resolver again and again. Each resolver answers one of the questions without its upstream server.
#[derive(Debug)]
pub struct Asker {
    questions: &'static [Question],
    /// The question that was answered last. It is asked alone until it is missed.
    answered: Option<Question>,
}

#[derive(Clone, Copy, Debug)]
enum Question {
    /// No question. Most resolvers reply FORMERR, and do not log it. dnsmasq 2.90 forwards it, and 2.93 refuses it.
    Empty,
    /// `version.bind CH TXT`, which dnsmasq never forwards.
    Version,
    /// `pi.hole IN A`, which Pi-hole leaves out of its statistics.
    PiHole,
}

impl Question {
    /// The query (RFC 1035, section 4.1). The new port of each socket separates the rounds, so the id is constant.
    const fn query(self) -> &'static [u8] {
        match self {
            // With an OPT record, a query without a question is well-formed (RFC 7873, section 5.4).
            Self::Empty => b"re\0\0\0\0\0\0\0\0\0\x01\0\0\x29\x04\xd0\0\0\0\0\0\0",
            Self::Version => b"rv\x01\0\0\x01\0\0\0\0\0\0\x07version\x04bind\0\0\x10\0\x03",
            Self::PiHole => b"rp\x01\0\0\x01\0\0\0\0\0\0\x02pi\x04hole\0\0\x01\0\x01",
        }
    }
}

impl Asker {
    /// For the resolver of this machine.
    pub const fn of_own(pihole: bool) -> Self {
        match pihole {
            true => Self::new(&[Question::PiHole]),
            false => Self::new(&[Question::Empty, Question::Version]),
        }
    }

    /// For the holder of the address, whose resolver may be another program than the own one.
    pub const fn of_holder(pihole: bool) -> Self {
        match pihole {
            true => Self::new(&[Question::Empty, Question::PiHole, Question::Version]),
            false => Self::of_own(false),
        }
    }

    /// For a single check, which a script may repeat each second: it begins with a question that dnsmasq does not forward.
    pub const fn once(pihole: bool) -> Self {
        let questions = Self::of_own(pihole).questions;
        Self {
            questions,
            answered: questions.last().copied(),
        }
    }

    const fn new(questions: &'static [Question]) -> Self {
        Self {
            questions,
            answered: None,
        }
    }

    /// Asks `address`, maybe `from` an address, until any response but REFUSED arrives, for 750 ms at most.
    ///
    /// # Errors
    /// Why no such response has arrived.
    pub async fn ask(&mut self, address: SocketAddr, from: Option<IpAddr>) -> io::Result<()> {
        let socket = connect(address, from).await?;
        let mut cause = ErrorKind::TimedOut.into();
        for _ in 0..ATTEMPTS {
            let end = Instant::now() + ATTEMPT_TIME;
            let answered = self.answered.take();
            for question in answered
                .as_ref()
                .map_or(self.questions, std::slice::from_ref)
            {
                if let Err(error) = socket.send(question.query()).await {
                    cause = error;
                }
            }
            // An error ends no attempt: a resolver that restarts refuses at once, and is back some milliseconds later.
            while let Ok(response) = timeout_at(end, receive(&socket)).await {
                match response {
                    Err(error) => cause = error,
                    Ok((_, REFUSED)) => cause = io::Error::other("it refuses the query"),
                    Ok((id, _)) => {
                        let mut all = self.questions.iter().copied();
                        self.answered = all.find(|it| it.query().starts_with(&id));
                        if self.answered.is_some() {
                            return Ok(());
                        }
                    }
                }
            }
        }
        Err(cause)
    }
}

/// Whether the resolver at `address` gets an answer from its upstream server.
///
/// AdGuard Home drops queries above a rate for each client network, so a busy device can cost this one. A second query
/// therefore comes from the loopback network. Over TCP it would prove too little: dnsmasq then forwards over TCP, too.
pub async fn upstream_answers(address: SocketAddr) -> bool {
    let second = async {
        sleep(ATTEMPT_TIME).await;
        let answers = ask_upstream(address, Some(Ipv4Addr::LOCALHOST.into())).await;
        match answers {
            Ok(true) => answers,
            // A resolver may refuse that network, or be unable to reply to it.
            _ => pending().await,
        }
    };
    let either = async {
        tokio::select! {
            answers = ask_upstream(address, None) => answers,
            answers = second => answers,
        }
    };
    matches!(timeout(UPSTREAM_TIME, either).await, Ok(Ok(true)))
}

/// Sends one query, whose random label defeats caches.
async fn ask_upstream(address: SocketAddr, from: Option<IpAddr>) -> io::Result<bool> {
    let label = format!("{:016x}", RandomState::new().hash_one(()));
    let (before, after) = (
        b"ru\x01\0\0\x01\0\0\0\0\0\0\x10",
        b"\x07example\x03com\0\0\x01\0\x01",
    );
    let socket = connect(address, from).await?;
    socket
        .send(&[before, label.as_bytes(), after].concat())
        .await?;
    Ok(matches!(receive(&socket).await?, (_, NOERROR | NXDOMAIN)))
}

/// Devices drop a response from another address, and so does a connected socket.
async fn connect(address: SocketAddr, from: Option<IpAddr>) -> io::Result<UdpSocket> {
    let any: IpAddr = match address {
        SocketAddr::V4(_) => Ipv4Addr::UNSPECIFIED.into(),
        SocketAddr::V6(_) => Ipv6Addr::UNSPECIFIED.into(),
    };
    let socket = UdpSocket::bind((from.unwrap_or(any), 0)).await?;
    socket.connect(address).await?;
    Ok(socket)
}

/// The id and the code of the next response.
async fn receive(socket: &UdpSocket) -> io::Result<([u8; 2], u8)> {
    let mut header = [0; 12];
    match (socket.recv(&mut header).await?, header) {
        (12, [high, low, 0x80..=0xff, flags, ..]) => Ok(([high, low], flags & 0xf)),
        _ => Err(io::Error::other("the reply is no DNS response")),
    }
}

const ATTEMPTS: usize = 3;
const ATTEMPT_TIME: Duration = Duration::from_millis(250);
const UPSTREAM_TIME: Duration = Duration::from_secs(1);

const NOERROR: u8 = 0;
const NXDOMAIN: u8 = 3;
const REFUSED: u8 = 5;
