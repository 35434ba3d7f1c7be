//! The DNS queries that tell whether a resolver answers, and whether its upstream server does (ADR 49).

use dns_client::{Probe, connect_udp, receive_header, upstream_query};
use std::future::pending;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout, timeout_at};

/// Asks one resolver again and again. Each resolver answers one of the questions without its upstream server.
#[derive(Debug)]
pub struct Asker {
    questions: &'static [Probe],
    /// The question that was answered last. It is asked alone until it is missed.
    answered: Option<Probe>,
}

impl Asker {
    /// For the resolver of this machine.
    pub const fn of_own(pihole: bool) -> Self {
        match pihole {
            true => Self::new(&[Probe::PiHole]),
            false => Self::new(&[Probe::Empty, Probe::Version]),
        }
    }

    /// For the holder of the address, whose resolver may be another program than the own one.
    pub const fn of_holder(pihole: bool) -> Self {
        match pihole {
            true => Self::new(&[Probe::Empty, Probe::PiHole, Probe::Version]),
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

    const fn new(questions: &'static [Probe]) -> Self {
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
        let socket = connect_udp(address, from)?;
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
            while let Ok(response) = timeout_at(end, receive_header(&socket)).await {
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

/// Whether the resolver at `address` gets an answer from its upstream server.
async fn ask_upstream(address: SocketAddr, from: Option<IpAddr>) -> io::Result<bool> {
    let socket = connect_udp(address, from)?;
    socket.send(&upstream_query()).await?;
    Ok(matches!(
        receive_header(&socket).await?,
        (_, NOERROR | NXDOMAIN)
    ))
}

const ATTEMPTS: usize = 3;
const ATTEMPT_TIME: Duration = Duration::from_millis(250);
const UPSTREAM_TIME: Duration = Duration::from_secs(1);

const NOERROR: u8 = 0;
const NXDOMAIN: u8 = 3;
const REFUSED: u8 = 5;
