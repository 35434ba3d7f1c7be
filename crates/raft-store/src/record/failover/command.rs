//! Failover commands that a follower forwards to the leader.

use hosts::Absent;
use hosts::failover::{ExpectedList, FailoverCommand, ListVersion, Machine, SetFailover, Site};

use super::{CheckShape, ModeShape, valid};
use crate::record::stored::{Stored, load, within};
use crate::record::wire::{FieldError, required};

oneof! {
    FailoverCommandShape { kind: Kind } for FailoverCommand {
        1 Set(_) as "set": message(SetShape),
        2 Delete as "": DeleteShape {
            1 name as "delete.name": string,
            // Empty for all.
            2 site: string,
        },
        3 Drain { address } as "drain": bytes,
        4 Resume { address } as "resume": bytes,
        5 Return { name } as "return": string,
        // A leader of version 0.4 cannot read these two, and so rejects them. Their events need no new format.
        6 DrainAll as "drain_all": DrainAllShape {
            1 machines: repeated string,
        },
        7 ResumeAll as "resume_all": ResumeAllShape {
            1 machines: repeated string,
        },
        // Nor can a leader of version 0.10.0 read the following ones.
        8 ReturnList as "return_list": ReturnListShape {
            1 name: string,
            // Empty for the list without a site.
            2 site: string,
        },
        9 DrainName as "drain_name": DrainNameShape {
            1 name: string,
            2 machines: repeated string,
        },
        10 ResumeName as "resume_name": ResumeNameShape {
            1 name: string,
            2 machines: repeated string,
        },
    }
}

impl Stored<Option<u64>> for ExpectedList {
    fn store(&self) -> Option<u64> {
        match self {
            Self::Absent => None,
            Self::Version(ListVersion(hash)) => Some(*hash),
        }
    }

    fn load(_: &'static str, hash: Option<u64>) -> Result<Self, FieldError> {
        Ok(hash.map(ListVersion).map_or(Self::Absent, Self::Version))
    }
}

impl Stored<String> for Machine {
    fn store(&self) -> String {
        self.to_string()
    }

    fn load(field: &'static str, text: String) -> Result<Self, FieldError> {
        text.parse()
            .map_err(|cause: hosts::failover::InvalidMachine| FieldError::new(field, cause))
    }
}

message! {
    SetShape {
        1 name: string,
        // Empty for none.
        2 site: string,
        3 pools: repeated message(PoolShape),
        4 check: optional message(CheckShape),
        5 mode: message(ModeShape),
        // The options that the name keeps. Versions before format 14 have none, and ignore the field.
        6 kept: uint32,
    }
}

message! {
    PoolShape {
        1 addresses: repeated bytes,
    }
}

impl Stored<SetShape> for SetFailover {
    fn store(&self) -> SetShape {
        let pools = self.pools().iter().map(|pool| PoolShape {
            addresses: pool.store(),
        });
        SetShape {
            name: self.name().store(),
            site: Site::text_of(self.site()),
            pools: pools.collect(),
            check: self.check().map(Stored::store),
            mode: Some(self.mode().store()),
            kept: self.kept().0.into(),
        }
    }

    fn load(field: &'static str, wire: SetShape) -> Result<Self, FieldError> {
        let SetShape {
            name,
            site,
            pools,
            check,
            mode,
            kept,
        } = wire;
        let [low, high, ..] = kept.to_le_bytes();
        let kept = Absent(u16::from_le_bytes([low, high]));
        let pools = pools.into_iter().map(|pool| load("pools", pool.addresses));
        within(field, || {
            let set = Self::new(
                load("name", name)?,
                load("site", site)?,
                pools.collect::<Result<_, _>>()?,
                load("check", check)?,
                load("mode", required("mode", mode)?)?,
            );
            valid("pools", set).map(|set| set.keeping(kept))
        })
    }
}
