//! A client that signs updates itself, for tests that need the bytes or many updates.

use std::net::SocketAddr;
use std::time::{SystemTime, UNIX_EPOCH};

use data_encoding::BASE64;
use hosts::{Data, RecordType};
use ring::hmac;

use crate::support::{Cli, wire};

/// A key for HMAC-SHA256.
pub(crate) struct Key {
    pub(crate) name: String,
    /// Base64.
    pub(crate) secret: String,
}

impl Key {
    /// Creates the key `test.lan`.
    pub(crate) fn create(admin: &Cli) -> Self {
        let key = admin
            .run(&["dns", "key", "create", "test", "--domain", "lan"])
            .json();
        assert_eq!(key["algorithm"], "hmac-sha256");
        let [name, secret] =
            ["name", "secret"].map(|field| key[field].as_str().unwrap().to_owned());
        Self { name, secret }
    }

    /// A signed update of the zone `lan`. A step is `VERB NAME TYPE [DATA]`, with the verb `exists`, `absent`, `has`,
    /// `clear` or `delete`, or with a TTL to add a record.
    pub(crate) fn update(&self, id: u16, steps: &[impl AsRef<str>]) -> Vec<u8> {
        let mut sections = [Vec::new(), Vec::new()];
        for step in steps {
            let words: Vec<_> = step.as_ref().splitn(4, ' ').collect();
            let (section, class, ttl): (usize, u16, u32) = match words[0] {
                "exists" => (0, 255, 0),
                "absent" => (0, 254, 0),
                "has" => (0, 1, 0),
                "clear" => (1, 255, 0),
                "delete" => (1, 254, 0),
                ttl => (1, 1, ttl.parse().unwrap()),
            };
            let kind: u16 = match words[2] {
                "NS" => 2,
                "SOA" => 6,
                "ANY" => 255,
                kind => kind.parse::<RecordType>().unwrap().number(),
            };
            let data = words
                .get(3)
                .map(|text| Data::parse(words[2].parse().unwrap(), false, text));
            let data = data.map(|data| data.unwrap().rdata()).unwrap_or_default();
            sections[section].push(record(words[1], kind, class, ttl, &data));
        }
        let counts = sections
            .each_ref()
            .map(|records| u16::try_from(records.len()).unwrap());
        let header = [id, 5 << 11, 1, counts[0], counts[1], 0].map(u16::to_be_bytes);
        let records = sections.concat().concat();
        self.signed([header.concat(), name("lan"), vec![0, 6, 0, 1], records].concat())
    }

    fn signed(&self, mut message: Vec<u8>) -> Vec<u8> {
        let now = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .unwrap()
            .as_secs();
        let timed = [&name("hmac-sha256")[..], &now.to_be_bytes()[2..], &[1, 44]].concat();
        let covered = [
            &message[..],
            &name(&self.name),
            &[0, 255, 0, 0, 0, 0],
            &timed,
            &[0; 4],
        ];
        let secret = BASE64.decode(self.secret.as_bytes()).unwrap();
        let mac = hmac::sign(
            &hmac::Key::new(hmac::HMAC_SHA256, &secret),
            &covered.concat(),
        );
        let data = [&timed[..], &[0, 32], mac.as_ref(), &message[..2], &[0; 4]].concat();
        message[11] = 1;
        [message, record(&self.name, 250, 255, 0, &data)].concat()
    }
}

/// Sends a message over TCP, and returns the code of its answer.
pub(crate) fn send(server: SocketAddr, message: &[u8]) -> u8 {
    wire::tcp(server, message)[3] & 0xf
}

fn record(owner: &str, kind: u16, class: u16, ttl: u32, data: &[u8]) -> Vec<u8> {
    let len = u16::try_from(data.len()).unwrap().to_be_bytes();
    let (kind, class, ttl) = (kind.to_be_bytes(), class.to_be_bytes(), ttl.to_be_bytes());
    [&name(owner)[..], &kind, &class, &ttl, &len, data].concat()
}

fn name(text: &str) -> Vec<u8> {
    let counted = |label: &str| [&[u8::try_from(label.len()).unwrap()], label.as_bytes()].concat();
    text.split('.').chain([""]).flat_map(counted).collect()
}

pub(crate) const NOERROR: u8 = 0;

pub(crate) const SERVFAIL: u8 = 2;

pub(crate) const YXDOMAIN: u8 = 6;

pub(crate) const NOTAUTH: u8 = 9;
