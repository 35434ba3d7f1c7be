//! Finds out whether a member is the node of this machine. A copy has all files of the original, and runs for some seconds
//! before the cluster refuses it, so only the instances of the processes tell them apart (ADR 30).

use crate::setup::machine::refused;
use client::client_files::ClientFiles;
use membership::setup::LeavingNode;
use reports::failure::Failure;
use reports::status::NodeStatus;
use std::net::{Ipv4Addr, SocketAddr, TcpStream, UdpSocket};
use std::time::Duration;

/// The process that the cluster calls under the id of this machine's node.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Process {
    Own,
    Other,
    Unknown,
}

impl Process {
    /// `member` is the node as the other members see it.
    pub(super) async fn of(
        member: &NodeStatus,
        node: &LeavingNode,
        files: &ClientFiles,
    ) -> Result<Self, Failure> {
        let is_running = || node.is_running().map_err(refused);
        let mut own = Some(0);
        if member.reachable {
            if is_running()? {
                own = own_instance(member, &node.config.listen, files).await;
            }
            // A copy may have ended meanwhile.
            if !is_running()? {
                return Ok(Self::Other);
            }
        }
        Ok(Self::compare(own, member.instance, &member.address))
    }

    /// Without both instances, as with a silent member or one of an earlier version, the member's `address` decides.
    fn compare(own: Option<u64>, member: u64, address: &str) -> Self {
        match (own, member) {
            (Some(own @ 1..), 1..) if own == member => Self::Own,
            (Some(1..), 1..) => Self::Other,
            (Some(_), _) if is_of_this_machine(address) => Self::Own,
            _ => Self::Unknown,
        }
    }
}

/// The instance of the process on this machine; 0 if it does not tell, and `None` if it does not answer.
async fn own_instance(member: &NodeStatus, listen: &str, files: &ClientFiles) -> Option<u64> {
    let Ok(mut socket) = listen.parse::<SocketAddr>() else {
        return Some(0);
    };
    if socket.ip().is_unspecified() {
        socket.set_ip(Ipv4Addr::LOCALHOST.into());
    } else if !is_of_this_machine(listen) {
        return None;
    }
    TcpStream::connect_timeout(&socket, Duration::from_secs(1)).ok()?;
    let status = files.status_at(socket, &member.address).await.ok()?;
    // A suspended node passes the call on.
    let is_own = |it: &&NodeStatus| it.id == member.id && status.answered_by == member.id;
    Some(status.nodes.iter().find(is_own).map_or(0, |it| it.instance))
}

fn is_of_this_machine(address: &str) -> bool {
    let host = address.rsplit_once(':').map_or("", |(host, _)| host);
    UdpSocket::bind(format!("{host}:0")).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_instances_decide_and_without_them_the_address() {
        let (here, away) = ("127.0.0.1:1", "192.0.2.77:1");
        for (own, member, address, expected) in [
            (Some(7), 7, away, Process::Own),
            (Some(7), 8, here, Process::Other),
            (Some(7), 0, here, Process::Own),
            (Some(0), 7, here, Process::Own),
            (Some(7), 0, away, Process::Unknown),
            (Some(0), 0, away, Process::Unknown),
            (None, 7, here, Process::Unknown),
        ] {
            let found = Process::compare(own, member, address);
            assert_eq!(found, expected, "{own:?} {member} {address}");
        }
    }
}
