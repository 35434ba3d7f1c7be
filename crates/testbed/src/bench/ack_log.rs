//! File of acknowledged writes, one per line.
//!
//! A writer appends a line with one system call after each acknowledgement and before its next write. However the
//! program ends, every line in the file is an acknowledged write. The file is not flushed: tests cut the power of the
//! cluster, not of this machine.

use client::Answer;
use hosts::{Address, HostFields, HostId, Hostname, RequestId, Revision};
use reports::failure::{Failure, reasons};
use std::fmt;
use std::fs::{File, OpenOptions};
use std::io::{self, BufReader, Write as _};
use std::path::{Path, PathBuf};
use std::str::FromStr;

/// One acknowledged write.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AckedWrite {
    pub(crate) request: RequestId,
    pub(crate) id: HostId,
    pub(crate) hostname: Hostname,
    pub(crate) address: Address,
    pub(crate) revision: Revision,
}

impl fmt::Display for AckedWrite {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            request,
            id,
            hostname,
            address,
            revision,
        } = self;
        let request = request.as_str();
        write!(out, "{request} {id} {hostname} {address} {revision}")
    }
}

impl FromStr for AckedWrite {
    /// The expected format of a line.
    type Err = &'static str;

    fn from_str(line: &str) -> Result<Self, Self::Err> {
        const SHAPE: &str = "a request id, a host id, a name, an address and a revision";
        let fields: Vec<&str> = line.split(' ').collect();
        let [request, id, hostname, address, revision] = fields.as_slice() else {
            return Err(SHAPE);
        };
        Ok(Self {
            request: request.parse().map_err(|_| SHAPE)?,
            id: id.parse().map_err(|_| SHAPE)?,
            hostname: Hostname::parse(hostname).map_err(|_| SHAPE)?,
            address: address.parse().map_err(|_| SHAPE)?,
            revision: revision.parse().map_err(|_| SHAPE)?,
        })
    }
}

/// The file, opened for appending.
pub(crate) struct AckLog {
    path: PathBuf,
    file: File,
}

impl AckLog {
    pub(crate) fn open(path: &Path) -> Result<Self, Failure> {
        let file = OpenOptions::new().append(true).create(true).open(path);
        Ok(Self {
            path: path.to_owned(),
            file: file.map_err(|cause| {
                Failure::usage(format!("cannot open {}: {cause}", path.display()))
            })?,
        })
    }

    /// Appends one line. Lines of concurrent writers do not mix: each is a single write to a file opened for appending.
    pub(crate) fn append(
        &self,
        request: &RequestId,
        host: &HostFields,
        answer: &Answer<HostId>,
    ) -> Result<(), Failure> {
        let address = host
            .address()
            .ok_or_else(|| Failure::usage("a record has no address"))?;
        let acked = AckedWrite {
            request: request.clone(),
            id: answer.value,
            hostname: host.hostname.clone(),
            address,
            revision: client::required(answer.revision)?,
        };
        (&self.file)
            .write_all(format!("{acked}\n").as_bytes())
            .map_err(|cause| {
                Failure::of(
                    reasons::ACKED,
                    format!("cannot write to {}: {cause}", self.path.display()),
                )
            })
    }
}

/// Reads a file of acknowledged writes. A last line without its end is ignored.
pub(crate) fn read(path: &Path) -> Result<Vec<AckedWrite>, Failure> {
    let file = File::open(path).map_err(|cause| unreadable(path, &cause))?;
    parse(BufReader::new(file)).map_err(|error| match error {
        ReadError::Io(cause) => unreadable(path, &cause),
        ReadError::Line(number, shape) => Failure::usage(format!(
            "{}, line {number}, is invalid: expected {shape}",
            path.display()
        )),
    })
}

enum ReadError {
    Io(io::Error),
    Line(usize, &'static str),
}

fn parse(mut file: impl io::BufRead) -> Result<Vec<AckedWrite>, ReadError> {
    let mut all = Vec::new();
    let mut line = String::new();
    for number in 1.. {
        line.clear();
        file.read_line(&mut line).map_err(ReadError::Io)?;
        // The program was killed while it wrote this line.
        let Some(whole) = line.strip_suffix('\n') else {
            break;
        };
        let acked = whole
            .parse()
            .map_err(|shape| ReadError::Line(number, shape))?;
        all.push(acked);
    }
    Ok(all)
}

fn unreadable(path: &Path, cause: &io::Error) -> Failure {
    Failure::usage(format!("cannot read {}: {cause}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bench::names::Names;
    use reports::failure::Exit;

    fn ack_log(path: &Path, numbers: std::ops::Range<u64>) -> Vec<String> {
        let names = Names::draw("bench".parse().unwrap(), 0).unwrap();
        let ack_log = AckLog::open(path).unwrap();
        numbers
            .map(|number| {
                let (host, request) = (names.host(number).unwrap(), names.request(number).unwrap());
                let answer = Answer {
                    value: HostId::from_u128(number.into()),
                    revision: Some(Revision::new(number + 40)),
                };
                ack_log.append(&request, &host, &answer).unwrap();
                host.hostname.to_string()
            })
            .collect()
    }

    #[test]
    fn a_second_run_appends_to_the_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("acked");
        let mut names = ack_log(&path, 0..3);
        names.extend(ack_log(&path, 3..5));
        let all = read(&path).unwrap();
        let read: Vec<_> = all.iter().map(|acked| acked.hostname.to_string()).collect();
        assert_eq!(read, names);
        assert_eq!(all[4].revision, Revision::new(44));
        let line = "r-1 00000000000000000000000004 a.test 198.18.0.4 44";
        assert_eq!(line.parse::<AckedWrite>().unwrap().to_string(), line);
    }

    #[test]
    fn an_incomplete_last_line_is_ignored_and_invalid_lines_are_rejected() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("acked");
        ack_log(&path, 0..2);
        let whole = std::fs::read(&path).unwrap();
        std::fs::write(&path, &whole[..whole.len() - 3]).unwrap();
        assert_eq!(read(&path).unwrap().len(), 1);
        std::fs::write(&path, [b"half a line\n", whole.as_slice()].concat()).unwrap();
        let failure = read(&path).unwrap_err();
        assert_eq!(failure.exit, Exit::Usage);
        assert!(failure.message.contains("line 1,"), "{}", failure.message);
    }
}
