//! The faults, by topic. Each file has the variants with their data, and one `describe` with their words.
//!
//! `describe` gets the name of the subject. Where a topic has several kinds of subjects, a variant says which it has.

pub mod announced;
pub mod clients;
pub mod delay;
pub mod failover;
pub mod files;
pub mod following;
pub mod lan;
pub mod links;
pub mod machine;
pub mod members;
pub mod outage;
pub mod pair;
pub mod reservations;
pub mod resolver;
pub mod routers;
pub mod settings;
pub mod shared_list;
pub mod sites;
pub mod third_vote;
pub mod vip;
pub mod vip_machine;

use crate::Description;

/// Defines [`Fault`] with one variant for each topic.
macro_rules! topics {
    ($($variant:ident $topic:path,)*) => {
        /// What is wrong, with the data that its sentence and its remedy need.
        #[derive(Clone, Debug, PartialEq)]
        pub enum Fault {
            $(#[doc = concat!("See [`", stringify!($topic), "`].")] $variant($topic),)*
        }

        impl Fault {
            pub(crate) fn describe(&self, subject: &str) -> Description {
                match self {
                    $(Self::$variant(fault) => fault.describe(subject),)*
                }
            }
        }

        $(impl From<$topic> for Fault {
            fn from(fault: $topic) -> Self {
                Self::$variant(fault)
            }
        })*
    };
}

topics! {
    Member members::MemberFault,
    Link links::LinkCut,
    Pair pair::Alone,
    ThirdVote third_vote::VoteFault,
    File files::FileFault,
    Resolver resolver::ResolverFault,
    SharedList shared_list::SharedListFault,
    Following following::FollowingFault,
    Lan lan::LanFault,
    Announced announced::AnnouncedFault,
    Outage outage::OutageFault,
    Machine machine::MachineFault,
    Vip vip::VipFault,
    VipMachine vip_machine::VipMachineFault,
    Site sites::SiteFault,
    Setting settings::SettingFault,
    Client clients::ClientFault,
    Router routers::RouterFault,
    Reservation reservations::ReservationFault,
    Failover failover::FailoverFault,
}
