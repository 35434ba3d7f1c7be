//! Whole comparisons with a server on loopback.

use std::cell::Cell;
use std::net::{Ipv4Addr, UdpSocket};
use std::thread;
use std::time::{Duration, Instant};

use hickory_proto::op::{Message, MessageType, ResponseCode};
use hickory_proto::rr::{RData, Record, RecordType};

use super::questions_of;
use crate::{Connecting, RateLimit, SavedAnswers, Server};

/// A server that completes each reply with `fill`, and never sets the AA flag. It ends after 10 s without a query.
fn server(mut fill: impl FnMut(&mut Message) + Send + 'static) -> Server {
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    socket
        .set_read_timeout(Some(Duration::from_secs(10)))
        .unwrap();
    let address = socket.local_addr().unwrap();
    thread::spawn(move || {
        let mut bytes = [0; 512];
        while let Ok((length, client)) = socket.recv_from(&mut bytes) {
            let mut message = Message::from_vec(&bytes[..length]).unwrap();
            message.metadata.message_type = MessageType::Response;
            fill(&mut message);
            socket.send_to(&message.to_vec().unwrap(), client).unwrap();
        }
    });
    Server {
        address,
        rate_limit: None,
    }
}

/// A server with a local and a public address, which both end in `last`.
fn home(last: u8) -> Server {
    server(move |reply| {
        let name = reply.queries[0].name().clone();
        let address = match (name.to_ascii().as_str(), reply.queries[0].query_type()) {
            ("nas.lan.", RecordType::A) => Ipv4Addr::new(10, 0, 0, last),
            ("example.com.", RecordType::A) => Ipv4Addr::new(198, 18, 0, last),
            _ => return,
        };
        reply
            .answers
            .push(Record::from_rdata(name, 0, RData::A(address.into())));
    })
}

#[tokio::test]
async fn stored_answers_show_a_changed_local_address_with_its_line_but_no_public_one() {
    let shown = Cell::new((0, 0));
    let progress = |done, total| shown.set((done, total));
    let saved = SavedAnswers::ask(home(7), questions_of("\n10.0.0.7 nas.lan"), &progress)
        .await
        .unwrap();
    assert_eq!(shown.get(), (saved.len(), saved.len()));

    let saved: SavedAnswers =
        serde_json::from_str(&serde_json::to_string(&saved).unwrap()).unwrap();
    let same = saved.compare(home(7), &progress).await;
    assert_eq!(
        same.to_string(),
        "Compared 18 answers before and after: no difference."
    );
    let changed = saved.compare(home(8), &progress).await;
    assert_eq!(
        Vec::from_iter(changed.differences.iter().map(ToString::to_string)),
        ["nas.lan A: 10.0.0.7 before, 10.0.0.8 after (home.conf:2: 10.0.0.7 nas.lan)"]
    );
}

#[tokio::test]
async fn connecting_explains_only_a_new_name_of_the_cluster_that_comes_with_it() {
    let is_harmless = async |domain: &str| {
        let questions = questions_of(&format!("domain={domain}\n10.0.0.7 nas.lan"));
        let asked = SavedAnswers::ask(server(|_| ()), questions, &|_, _| ());
        let mut saved = asked.await.unwrap();
        saved.retain_names(|name, _| name == "nas.lan");
        saved.allow(Connecting {
            cluster_names: ["nas".to_owned()].into(),
            ..Connecting::default()
        });
        saved.compare(home(7), &|_, _| ()).await.is_same()
    };
    assert_eq!(
        tokio::join!(is_harmless("lan"), is_harmless("home")),
        (true, false)
    );
}

#[tokio::test]
async fn a_resolver_that_refuses_everything_has_no_answers_to_save() {
    let refusing = server(|reply| reply.metadata.response_code = ResponseCode::Refused);
    assert!(
        SavedAnswers::ask(refusing, questions_of("10.0.0.7 nas"), &|_, _| ())
            .await
            .is_err()
    );
}

#[tokio::test]
async fn a_rate_limit_gives_a_sample_and_spreads_it_over_intervals() {
    let limit = RateLimit {
        queries: 20,
        interval: Duration::from_millis(200),
    };
    let limited = Server {
        rate_limit: Some(limit),
        ..home(7)
    };
    let text = String::from_iter((0..100).map(|number| format!("10.0.0.{number} host{number}\n")));
    let start = Instant::now();
    let saved = SavedAnswers::ask(limited, questions_of(&text), &|_, _| ())
        .await
        .unwrap();
    assert!(start.elapsed() >= 2 * limit.interval);
    let summary = saved.compare(limited, &|_, _| ()).await.to_string();
    assert!(
        summary.ends_with("Only a sample was asked: 40 of 902 questions."),
        "{summary}"
    );
}

#[tokio::test]
async fn the_questions_before_and_after_a_change_share_the_rate_limit() {
    let interval = Duration::from_millis(300);
    let limited = Server {
        rate_limit: Some(RateLimit {
            queries: 100,
            interval,
        }),
        ..home(7)
    };
    let text = String::from_iter((0..45).map(|number| format!("10.0.0.{number} host{number}\n")));
    let start = Instant::now();
    let saved = SavedAnswers::ask(limited, questions_of(&text), &|_, _| ())
        .await
        .unwrap();
    assert!((31..60).contains(&saved.len()), "{}", saved.len());
    saved.compare(limited, &|_, _| ()).await;
    assert!(start.elapsed() >= interval);
}

/// Asks a server that replies over TCP, and to its first datagrams. Returns the number of datagrams that have arrived.
async fn datagrams_for_all_answers(replies_max: usize, rate_limit: Option<RateLimit>) -> usize {
    let (listener, socket) = loop {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        if let Ok(socket) = tokio::net::UdpSocket::bind(listener.local_addr().unwrap()).await {
            break (listener, socket);
        }
    };
    let server = Server {
        address: socket.local_addr().unwrap(),
        rate_limit,
    };
    let progress = |_, _| ();
    let asked = SavedAnswers::ask_briefly(server, questions_of("10.0.0.7 nas.lan"), &progress);

    let reply = |query: &[u8]| [&query[..2], &[0x81], &query[3..]].concat();
    let serve_tcp = async {
        while let Ok((mut stream, _)) = listener.accept().await {
            if let Ok(query) = dns_client::read_message(&mut stream).await {
                dns_client::write_message(&mut stream, &reply(&query))
                    .await
                    .unwrap();
            }
        }
    };
    let mut count = 0;
    let serve_udp = async {
        let mut bytes = [0; 512];
        while let Ok((length, client)) = socket.recv_from(&mut bytes).await {
            count += 1;
            if count <= replies_max {
                socket
                    .send_to(&reply(&bytes[..length]), client)
                    .await
                    .unwrap();
            }
        }
    };
    tokio::select! {
        saved = asked => assert_eq!(saved.unwrap().unanswered(), 0),
        () = serve_tcp => panic!("the TCP port has failed"),
        () = serve_udp => panic!("the UDP port has failed"),
    }
    count
}

#[tokio::test]
async fn a_dropped_question_is_repeated_over_tcp() {
    datagrams_for_all_answers(3, None).await;
}

#[tokio::test]
async fn a_server_that_drops_the_query_for_its_version_gets_no_further_datagram() {
    let guessed = RateLimit {
        queries: 500,
        interval: Duration::from_mins(1),
    };
    for limit in [None, Some(guessed)] {
        assert_eq!(datagrams_for_all_answers(0, limit).await, 1);
    }
}
