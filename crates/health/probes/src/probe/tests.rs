use super::super::test_support::{NAME, PIPE_BYTES, Service, Services, target};
use super::*;
use http_reply::{StatusLine, status_line};
use rustls::{ServerConfig, SupportedProtocolVersion, version};
use rustls_pki_types::PrivateKeyDer;
use tokio::io::{AsyncRead, DuplexStream};
use tokio::time::{Instant, sleep};
use tokio_rustls::TlsAcceptor;

const TIME: Duration = Duration::from_secs(1);

/// Probes 10.0.0.7 with `check`, while `server` has the other end of the only connection.
async fn probed<T>(
    check: &str,
    server: impl AsyncFnOnce(DuplexStream) -> T,
) -> (Result<(), Fault>, T) {
    let target = target("10.0.0.7", check);
    let address = format!("10.0.0.7:{}", target.probe.port());
    let network = Services::with(&[(&address, Service::Accepts)]);
    let prober = Prober::new(network.clone(), AllowedNetworks::default());
    let permitted = prober.permit(&target).unwrap();
    let served = async {
        let stream = network.accepted.lock().unwrap().pop().unwrap();
        server(stream).await
    };
    let both = tokio::join!(biased; permitted.probe(TIME), served);
    assert_eq!(network.attempts.lock().unwrap().len(), 1);
    both
}

async fn request(stream: &mut (impl AsyncRead + Unpin)) -> String {
    let mut request = Vec::new();
    while !request.ends_with(b"\r\n\r\n") {
        request.push(stream.read_u8().await.unwrap());
    }
    String::from_utf8(request).unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_tcp_probe_sends_nothing_and_closes_its_connection() {
    let server =
        async |mut stream: DuplexStream| stream.read_to_end(&mut Vec::new()).await.unwrap();
    assert_eq!(probed("tcp:5432", server).await, (Ok(()), 0));
}

#[tokio::test(start_paused = true)]
async fn a_port_that_refuses_and_a_silent_machine_are_different_faults() {
    for (service, fault, time) in [
        (Service::Refuses, Fault::Refused, Duration::ZERO),
        (Service::Silent, Fault::Timeout, TIME),
    ] {
        let network = Services::with(&[("[fd12::7]:22", service)]);
        let prober = Prober::new(network, AllowedNetworks::default());
        let permitted = prober.permit(&target("fd12::7", "tcp:22")).unwrap();
        let start = Instant::now();
        assert_eq!(permitted.probe(TIME).await, Err(fault));
        assert_eq!(start.elapsed(), time);
    }
}

#[tokio::test(start_paused = true)]
async fn the_request_has_the_path_and_the_name_and_no_secret() {
    for (check, path, host) in [
        ("http:80/", "/", "db.lan"),
        ("http:8008/primary?lag=1", "/primary?lag=1", "db.lan:8008"),
    ] {
        let (_, sent) = probed(check, async |mut stream| request(&mut stream).await).await;
        let expected = format!(
            "GET {path} HTTP/1.1\r\nHost: {host}\r\nUser-Agent: router-hosts\r\nAccept: */*\r\nConnection: close\r\n\r\n"
        );
        assert_eq!(sent, expected);
    }
}

#[tokio::test(start_paused = true)]
async fn codes_from_200_to_399_are_up_and_no_redirect_is_followed() {
    for (response, expected) in [
        ("HTTP/1.1 199 Early\r\n", Err(Fault::Closed)),
        (
            "HTTP/1.1 100\r\n\r\nHTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\nHTTP/1.1 200 ",
            Ok(()),
        ),
        (
            "HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 500 ",
            Err(Fault::Status),
        ),
        ("HTTP/1.0 200 OK\r\n\r\n", Ok(())),
        (
            "HTTP/1.1 302 Found\r\nLocation: http://10.0.0.8/\r\n\r\n",
            Ok(()),
        ),
        ("HTTP/1.1 399\r\n", Ok(())),
        ("HTTP/1.1 400 Bad Request\r\n", Err(Fault::Status)),
        ("HTTP/1.1 503 Service Unavailable\r\n", Err(Fault::Status)),
        ("SSH-2.0-OpenSSH_9.2\r\n", Err(Fault::NotHttp)),
        ("HTTP/1.1 2", Err(Fault::Closed)),
        ("", Err(Fault::Closed)),
    ] {
        let server = async |mut stream: DuplexStream| {
            request(&mut stream).await;
            stream.write_all(response.as_bytes()).await.unwrap();
        };
        assert_eq!(probed("http:80/", server).await.0, expected, "{response:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn endless_interim_responses_are_not_http() {
    for (start, repeated) in [
        ("", "HTTP/1.1 103 Early Hints\r\n\r\n"),
        ("HTTP/1.1 103 ", "Link: </a>\r\n"),
    ] {
        let server = async |mut stream: DuplexStream| {
            stream.write_all(start.as_bytes()).await.unwrap();
            while stream.write_all(repeated.as_bytes()).await.is_ok() {}
        };
        assert_eq!(probed("http:80/", server).await.0, Err(Fault::NotHttp));
    }
}

#[tokio::test(start_paused = true)]
async fn a_response_that_trickles_ends_at_the_timeout() {
    for (pause, expected) in [(50, Ok(())), (100, Err(Fault::Timeout))] {
        let server = async |mut stream: DuplexStream| {
            for byte in b"HTTP/1.1 200 " {
                sleep(Duration::from_millis(pause)).await;
                if stream.write_u8(*byte).await.is_err() {
                    break;
                }
            }
        };
        assert_eq!(probed("http:80/", server).await.0, expected);
    }
}

#[tokio::test(start_paused = true)]
async fn a_response_without_end_is_not_read() {
    for (check, piece, expected) in [
        ("http:80/", "HTTP/1.1 200 OK and more", Ok(())),
        ("http:80/", "\r\n\r\n", Err(Fault::NotHttp)),
        ("https:443/", "HTTP/1.1 200 OK\r\n", Err(Fault::Tls)),
    ] {
        let server = async |mut stream: DuplexStream| {
            let mut written = 0;
            while stream.write_all(piece.as_bytes()).await.is_ok() {
                written += piece.len();
            }
            written
        };
        let (result, written) = probed(check, server).await;
        assert_eq!(result, expected, "{piece:?}");
        assert!(written <= 2 * PIPE_BYTES, "{written} bytes of {piece:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_server_that_accepts_and_hangs_is_a_timeout() {
    for check in ["http:80/", "https:443/"] {
        let start = Instant::now();
        let (result, _open) = probed(check, async |stream| stream).await;
        assert_eq!((result, start.elapsed()), (Err(Fault::Timeout), TIME));
    }
}

/// The result of `check` for a server that sends `response` in pieces of 5 bytes, and then keeps the connection open.
async fn answered(check: &str, response: &str) -> Result<(), Fault> {
    let server = async |mut stream: DuplexStream| {
        request(&mut stream).await;
        for piece in response.as_bytes().chunks(5) {
            if stream.write_all(piece).await.is_err() {
                break;
            }
            tokio::task::yield_now().await;
        }
        stream
    };
    probed(check, server).await.0
}

#[tokio::test(start_paused = true)]
async fn only_the_listed_statuses_pass() {
    for (code, passes) in [
        (200, true),
        (299, true),
        (301, false),
        (401, true),
        (402, false),
    ] {
        let result = answered("http:80/ status=200-299,401", &format!("HTTP/1.1 {code} ")).await;
        assert_eq!(result, passes.then_some(()).ok_or(Fault::Status), "{code}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_text_must_be_in_the_first_16_kib_of_the_body() {
    let padded = |bytes| format!("200 OK\r\n\r\n{}is up", ".".repeat(bytes));
    let chunked = |chunks| format!("200 OK\r\nTransfer-Encoding: Chunked\r\n\r\n{chunks}");
    for (response, expected) in [
        (padded((16 << 10) - 5), Ok(())),
        (padded((16 << 10) - 4), Err(Fault::Content)),
        (chunked("4\r\nit i\r\n1;a=b\r\ns\r\n3\r\n up"), Ok(())),
        (chunked("2;is up\r\nis\r\n0\r\n"), Err(Fault::Content)),
        (chunked("is up\r\n"), Err(Fault::NotHttp)),
        (
            "100\r\n\r\nHTTP/1.1 200\r\nbad header\r\n\r\nis up".into(),
            Ok(()),
        ),
        (
            "200 is up\r\nContent-Length: 4\r\n\r\nis up".into(),
            Err(Fault::Content),
        ),
        ("204 No Content\r\n\r\n".into(), Err(Fault::Content)),
        ("503 Busy\r\n\r\nis up".into(), Err(Fault::Status)),
        ("200 OK\r\n\r\nis u".into(), Err(Fault::Timeout)),
    ] {
        let result = answered("http:80/ contains=is up", &format!("HTTP/1.1 {response}")).await;
        assert_eq!(result, expected, "{response:.80}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_check_with_a_text_asks_for_a_plain_body_and_reads_no_endless_one() {
    for (head, expected) in [("\r\n", Fault::Content), ("A: ", Fault::NotHttp)] {
        let server = async |mut stream: DuplexStream| {
            let sent = request(&mut stream).await;
            let head = format!("HTTP/1.1 200 OK\r\n{head}");
            stream.write_all(head.as_bytes()).await.unwrap();
            while stream.write_all(&[b'.'; 1000]).await.is_ok() {}
            sent
        };
        let (result, sent) = probed("http:80/ contains=ok", server).await;
        assert_eq!(result, Err(expected));
        assert!(sent.contains("\r\nAccept-Encoding: identity\r\n"), "{sent}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_script_may_answer_before_the_request_and_with_a_sloppy_head() {
    for (check, response) in [
        ("http:80/", "HTTP/1.1 200 OK\n"),
        ("http:80/ contains=up", "HTTP/1.0 200 OK\nA : b\n\nup"),
        (
            "http:80/ contains=up",
            "HTTP/1.0 200\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nu\r\n1\r\np",
        ),
    ] {
        let server = async |mut stream: DuplexStream| {
            stream.write_all(response.as_bytes()).await.unwrap();
            stream
        };
        assert_eq!(probed(check, server).await.0, Ok(()), "{response:?}");
    }
}

/// A server with these protocols for ALPN, in the order of its preference.
fn self_signed(version: &'static SupportedProtocolVersion, protocols: &[&str]) -> TlsAcceptor {
    let issued = rcgen::generate_simple_self_signed(["other.example".to_owned()]).unwrap();
    let key = PrivateKeyDer::Pkcs8(issued.signing_key.serialize_der().into());
    let config = ServerConfig::builder_with_provider(identity::tls::crypto_provider())
        .with_protocol_versions(&[version])
        .unwrap()
        .with_no_client_auth();
    let config = config.with_single_cert(vec![issued.cert.der().clone()], key);
    let mut config = config.unwrap();
    config.alpn_protocols = protocols.iter().map(|it| it.as_bytes().to_vec()).collect();
    TlsAcceptor::from(Arc::new(config))
}

#[tokio::test(start_paused = true)]
async fn https_sends_the_name_and_accepts_any_certificate() {
    for (version, code, expected) in [
        (&version::TLS13, 200, Ok(())),
        (&version::TLS12, 200, Ok(())),
        (&version::TLS13, 500, Err(Fault::Status)),
    ] {
        let server = async |stream| {
            let mut stream = self_signed(version, &[]).accept(stream).await.unwrap();
            assert_eq!(stream.get_ref().1.server_name(), Some(NAME));
            assert!(request(&mut stream).await.contains("Host: db.lan\r\n"));
            let response = format!("HTTP/1.1 {code} Done\r\n\r\n");
            stream.write_all(response.as_bytes()).await.unwrap();
            stream.flush().await.unwrap();
        };
        assert_eq!(probed("https:443/", server).await.0, expected);
    }
}

#[tokio::test(start_paused = true)]
async fn https_speaks_http1_with_a_server_that_has_no_other_version_or_for_a_path_that_is_no_url() {
    for (check, protocols) in [
        ("https:443/", &["http/1.1"][..]),
        ("https:443/", &["http/1.0"]),
        ("https:443/<a>", &["h2", "http/1.1"]),
    ] {
        let server = async |stream| {
            let mut stream = self_signed(&version::TLS13, protocols)
                .accept(stream)
                .await
                .unwrap();
            assert!(request(&mut stream).await.starts_with("GET /"));
            stream.write_all(b"HTTP/1.0 200 OK\r\n\r\n").await.unwrap();
            stream.flush().await.unwrap();
        };
        assert_eq!(probed(check, server).await.0, Ok(()), "{protocols:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_server_that_speaks_only_http2_is_judged_by_its_status_and_its_body() {
    let padded = |bytes| format!("{}is up", ".".repeat(bytes));
    let text = " contains=is up";
    for (options, status, body, expected) in [
        ("", 200, String::new(), Ok(())),
        ("", 503, String::new(), Err(Fault::Status)),
        (" status=200", 302, String::new(), Err(Fault::Status)),
        (text, 200, padded((16 << 10) - 5), Ok(())),
        (text, 200, padded((16 << 10) - 4), Err(Fault::Content)),
        (text, 200, "is down".into(), Err(Fault::Content)),
    ] {
        let server = async |stream| {
            let stream = self_signed(&version::TLS13, &["h2"]).accept(stream).await;
            let mut connection = h2::server::handshake(stream.unwrap()).await.unwrap();
            let (request, mut respond) = connection.accept().await.unwrap().unwrap();
            assert_eq!(request.uri(), "https://db.lan:8443/health?a=1");
            assert_eq!(request.headers()["user-agent"], "router-hosts");
            let head = |status: u16| Response::builder().status(status).body(()).unwrap();
            respond.send_informational(head(103)).unwrap();
            let mut data = respond.send_response(head(status), false).unwrap();
            data.send_data(body.clone().into(), true).unwrap();
            // Sends the frames, until the probe closes the connection.
            connection.accept().await;
        };
        let check = format!("https:8443/health?a=1{options}");
        assert_eq!(probed(&check, server).await.0, expected, "{check} {status}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_server_that_chooses_http2_and_does_not_speak_it_is_down() {
    for (response, closes, expected) in [
        ("HTTP/1.1 200 OK\r\n\r\n", false, Fault::NotHttp),
        ("", false, Fault::Timeout),
        ("", true, Fault::Closed),
    ] {
        let server = async |stream| {
            let stream = self_signed(&version::TLS13, &["h2"]).accept(stream).await;
            let mut stream = stream.unwrap();
            stream.write_all(response.as_bytes()).await.unwrap();
            stream.flush().await.unwrap();
            (!closes).then_some(stream)
        };
        assert_eq!(probed("https:443/", server).await.0, Err(expected));
    }
}

#[test]
fn metadata_services_are_not_permitted_even_if_all_networks_are_allowed() {
    let all = ["0.0.0.0/0", "::/0"].map(|network| network.parse().unwrap());
    let prober = Prober::new(Services::with(&[]), AllowedNetworks::new(all.into()));
    assert!(prober.permit(&target("192.0.2.1", "http:80/")).is_some());
    for address in [
        "169.254.169.254",
        "::ffff:169.254.169.254",
        "100.100.100.200",
        "168.63.129.16",
        "fd00:ec2::254",
        "fd20:ce::254",
    ] {
        let permitted = prober.permit(&target(address, "http:80/"));
        assert!(permitted.is_none(), "{address}");
    }
}

#[test]
fn the_code_is_read_with_and_without_a_reason() {
    for (text, expected) in [
        ("HTTP/1.1 200 OK\r\n", StatusLine::Code(200)),
        ("HTTP/1.0 503\r\n", StatusLine::Code(503)),
        ("HTTP/1.1 204\n", StatusLine::Code(204)),
        ("", StatusLine::Incomplete),
        ("HTTP/1.1 200", StatusLine::Incomplete),
        ("HTTP/1.1 2000 OK\r\n", StatusLine::Invalid),
        ("HTTP/1.1 20 OK\r\n", StatusLine::Invalid),
        ("HTTP/1.1 200$", StatusLine::Invalid),
        ("SSH", StatusLine::Invalid),
    ] {
        assert_eq!(status_line(text.as_bytes()), expected, "{text:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_tcp_probe_sends_its_text_and_judges_the_reply() {
    let long = format!("{}master", "-".repeat(16 << 10));
    // The parts of the reply, whether the server closes after its client, the result, and whether that takes the timeout.
    for (parts, closes, expected, is_late) in [
        (&["role:mas", "ter"][..], false, Ok(()), false),
        (&["role:slave"], true, Err(Fault::Content), false),
        (&["role:slave"], false, Err(Fault::Content), true),
        (&[&long], false, Err(Fault::Content), false),
        (&[], false, Err(Fault::Timeout), true),
    ] {
        let server = async |mut stream: DuplexStream| {
            let mut sent = [0; 6];
            stream.read_exact(&mut sent).await.unwrap();
            assert_eq!(&sent, b"ROLE\r\n");
            for part in parts {
                // The probe closes at its limit.
                drop(stream.write_all(part.as_bytes()).await);
                sleep(Duration::from_millis(5)).await;
            }
            if closes {
                assert_eq!(stream.read_to_end(&mut Vec::new()).await.unwrap(), 0);
                return None;
            }
            Some(stream)
        };
        let start = Instant::now();
        let (result, _open) = probed(r"tcp:6379 send=ROLE\r\n contains=master", server).await;
        assert_eq!(
            (result, start.elapsed() >= TIME),
            (expected, is_late),
            "{closes} {}",
            parts.len()
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_tcp_probe_finds_its_own_address_only_as_a_whole_line() {
    for (reply, expected) in [
        ("*2\r\n$8\r\n10.0.0.7\r\n$4\r\n6379\r\n", Ok(())),
        ("10.0.0.7\r\n", Ok(())),
        ("$9\r\n10.0.0.70\r\n", Err(Fault::Content)),
        ("$9\r\n110.0.0.7\r\n", Err(Fault::Content)),
        ("{address}\r\n", Err(Fault::Content)),
    ] {
        let server = async |mut stream: DuplexStream| {
            stream.write_all(reply.as_bytes()).await.unwrap();
        };
        let (result, ()) = probed("tcp:26379 contains={address}", server).await;
        assert_eq!(result, expected, "{reply}");
    }
}
