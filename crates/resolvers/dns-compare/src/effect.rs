//! Judges what a changed answer means for a device. A change is harmless only if a rule here says why.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::answer::{Answer, NOERROR, NXDOMAIN, RecordType};
use crate::words::OWN_NAME_ADDRESS;

/// The harm of a changed answer, the worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Effect {
    /// The resolver no longer replies.
    NoReply,
    /// Local data is gone or has changed.
    Lost,
    /// A public answer is no longer relayed.
    Public,
    /// NXDOMAIN for a name with an address. musl then takes the whole name as missing.
    Denied,
    /// A new SERVFAIL or REFUSED.
    Failed,
    /// A question without data now gets a public answer.
    Leaked,
    /// A question without data now gets local data.
    Added,
}

/// A kind of changed answer that harms no device.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HarmlessChange {
    /// A CNAME has become an alias with the same address.
    CnameFlattened,
    /// A local address hides the public IPv6 address of its name.
    PublicIpv6Hidden,
    /// An address has gained a reverse name.
    ReverseNameAdded,
    /// The machine's own name has lost 127.0.1.1.
    LoopbackReplaced,
    /// An answer without data has another response code or CNAME.
    EmptyAnswer,
    /// Connecting has brought a name that the cluster already had.
    ClusterNameAdded,
    /// Connecting has given the DHCP devices a domain.
    DhcpDomainAdded,
    /// The line that had 127.0.1.1 now gives the machine's address its reverse name, without a domain.
    OwnReverseNameShortened,
    /// `_acme-challenge` had no data, and has its public TXT record, which no wildcard of the cluster hides.
    ChallengeForwarded,
    /// An answer that had only a CNAME now has the local data of its target.
    CnameCompleted,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Same,
    Harmless(HarmlessChange),
    /// The name of a static lease has begun to resolve to its reserved address.
    OfflineLease,
    /// A reply is missing, and the other one shows no harm.
    Unknown,
    Differs(Effect),
}

/// `addresses` are the present answers for A and AAAA of the same name.
pub(crate) fn judge(
    record_type: RecordType,
    before: &Answer,
    after: &Answer,
    addresses: &[&Answer],
) -> Outcome {
    if after.code.is_none() && !before.is_failure() {
        return Outcome::Differs(Effect::NoReply);
    }
    if after.code.is_none() || (before.code.is_none() && !after.has_data()) {
        return Outcome::Unknown;
    }
    let has_same_form = before.code == after.code && before.alias == after.alias;
    let is_equal = before.data == after.data && (before.has_data() || has_same_form);
    if is_equal || (before.is_relayed && after.is_relayed) {
        return Outcome::Same;
    }

    let has_address = addresses.iter().any(|answer| answer.has_data());
    let has_local_address = addresses.iter().any(|answer| answer.is_local());
    if before.is_local() {
        let is_empty = !after.has_data() && !after.is_failure();
        let alias_became_address =
            record_type == RecordType::CNAME && is_empty && has_local_address;
        if alias_became_address {
            return Outcome::Harmless(HarmlessChange::CnameFlattened);
        }
        return harmless_if(
            is_own_name_corrected(before, after),
            HarmlessChange::LoopbackReplaced,
            Effect::Lost,
        );
    }
    if after.is_failure() {
        return harmless_if(
            before.is_failure(),
            HarmlessChange::EmptyAnswer,
            Effect::Failed,
        );
    }
    if after.code == Some(NXDOMAIN) && before.code != after.code && has_address {
        return Outcome::Differs(Effect::Denied);
    }
    if before.is_relayed {
        // With the public IPv6 address, devices would bypass the local address.
        let hides_ipv6 =
            record_type == RecordType::AAAA && after.code == Some(NOERROR) && !after.has_data();
        return harmless_if(
            hides_ipv6 && has_local_address,
            HarmlessChange::PublicIpv6Hidden,
            Effect::Public,
        );
    }
    if after.is_relayed {
        return Outcome::Differs(Effect::Leaked);
    }
    if after.has_data() {
        return harmless_if(
            record_type == RecordType::PTR,
            HarmlessChange::ReverseNameAdded,
            Effect::Added,
        );
    }

    // Neither answer has data. A device can still follow a CNAME by itself.
    let has_lost_alias = before.alias.is_some() && after.alias.is_none() && !has_address;
    harmless_if(!has_lost_alias, HarmlessChange::EmptyAnswer, Effect::Lost)
}

/// Whether this effect only lets the renewal of a certificate see its own public record.
pub(crate) fn is_forwarded_challenge(name: &str, record_type: RecordType, effect: Effect) -> bool {
    effect == Effect::Leaked
        && record_type == RecordType::TXT
        && name.starts_with("_acme-challenge.")
}

/// Whether `after` has exactly the data that a device got by following the CNAME in `before`. `answer_for` gives the
/// present answer of the same type for another name.
pub(crate) fn is_cname_completed<'a>(
    before: &Answer,
    after: &Answer,
    answer_for: impl Fn(&str) -> Option<&'a Answer>,
) -> bool {
    let of_target = before.alias.as_deref().and_then(answer_for);
    !before.has_data()
        && after.is_local()
        && of_target.is_some_and(|target| target.data == after.data)
}

const fn harmless_if(is_harmless: bool, change: HarmlessChange, otherwise: Effect) -> Outcome {
    if is_harmless {
        Outcome::Harmless(change)
    } else {
        Outcome::Differs(otherwise)
    }
}

/// Whether the machine's own name has lost only 127.0.1.1, which `dns connect` replaces because no device can use it.
fn is_own_name_corrected(before: &Answer, after: &Answer) -> bool {
    let lost = before.data.difference(&after.data);
    after.is_local() && lost.eq([&OWN_NAME_ADDRESS.to_string()])
}

impl fmt::Display for HarmlessChange {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match self {
            Self::CnameFlattened => "CNAMEs are now answered with the address of their target",
            Self::PublicIpv6Hidden => "Local names no longer get their public IPv6 address",
            Self::ReverseNameAdded => "Addresses now have a reverse name",
            Self::LoopbackReplaced => "The name of the machine no longer gets 127.0.1.1",
            Self::ChallengeForwarded => "ACME challenges now get their public TXT record",
            Self::CnameCompleted => {
                "CNAMEs that were answered alone now get the data of their target"
            }
            Self::EmptyAnswer => "Empty answers have another response code or CNAME",
            Self::ClusterNameAdded => "Connecting has added the existing names of the cluster",
            Self::DhcpDomainAdded => "Connecting has added a domain to the names of DHCP devices",
            Self::OwnReverseNameShortened => {
                "Connecting has made the short name of the machine its reverse name"
            }
        })
    }
}

impl fmt::Display for Effect {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match self {
            Self::NoReply => "the resolver does not reply",
            Self::Lost => "local data is gone or changed",
            Self::Public => "a public answer is hidden",
            Self::Denied => "a name with an address gets NXDOMAIN",
            Self::Failed => "the query fails",
            Self::Leaked => "the query now gets a public answer",
            Self::Added => "the query now gets local data",
        })
    }
}
