//! `vip check` against resolvers that answer wrongly.

use std::net::{SocketAddr, UdpSocket};
use std::thread;
use std::time::Duration;

use crate::support::{LIMIT, binary, output_within};

/// The exit status and the standard error of a check.
fn check(address: SocketAddr, flags: &[&str]) -> (i32, String) {
    let mut command = binary(["vip", "check", &address.to_string()]);
    // keepalived's user may have no readable configuration.
    command.args(flags).env("ROUTER_HOSTS_CONFIG", "/missing");
    let output = output_within(&mut command, LIMIT);
    let errors = String::from_utf8(output.stderr).unwrap();
    (output.status.code().unwrap(), errors)
}

/// The exit status of a check of a resolver that changes each query into its reply, and sends that if `reply` says so.
fn check_mock(is_from_other_address: bool, mut reply: impl FnMut(&mut [u8]) -> bool) -> i32 {
    let [resolver, other] = [(); 2].map(|()| UdpSocket::bind("127.0.0.1:0").unwrap());
    resolver
        .set_read_timeout(Some(Duration::from_millis(20)))
        .unwrap();
    let address = resolver.local_addr().unwrap();
    let from = if is_from_other_address {
        &other
    } else {
        &resolver
    };
    let checked = thread::spawn(move || check(address, &[]));
    let mut message = [0; 512];
    while !checked.is_finished() {
        if let Ok((length, client)) = resolver.recv_from(&mut message)
            && reply(&mut message[..length])
        {
            from.send_to(&message[..length], client).unwrap();
        }
    }
    checked.join().unwrap().0
}

#[test]
fn any_response_from_the_asked_address_but_refused_counts_and_a_miss_is_repeated() {
    let respond = |message: &mut [u8], code: u8| {
        (message[2], message[3]) = (0x81, code);
        true
    };
    assert_eq!(check_mock(false, |it| respond(it, 2)), 0, "SERVFAIL");
    assert_eq!(check_mock(false, |it| respond(it, 5)), 5, "REFUSED");
    assert_eq!(check_mock(true, |it| respond(it, 0)), 5, "another address");
    assert_eq!(check_mock(false, |_| true), 5, "an echo");
    for questions in [0, 1] {
        let status = check_mock(false, |it| it[5] == questions && respond(it, 1));
        assert_eq!(status, 0, "only the query with {questions} questions");
    }
    let mut queries = 0;
    let late = |it: &mut [u8]| {
        queries += 1;
        queries > 3 && respond(it, 0)
    };
    assert_eq!(check_mock(false, late), 0, "the third attempt");
}
