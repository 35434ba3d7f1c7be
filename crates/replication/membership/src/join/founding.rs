//! Adds the first authorities to the trust table, with the first invitation of a cluster.

use super::{EnrolError, Enrolment};
use cluster::forward::WriteError;
use hosts::Rejection;
use hosts::trust::{AuthorityCertificate, TrustCommand, TrustRejection};
use identity::issue::Authority;
use identity::pem_files::read_certificates;
use raft_store::blocking::run_blocking;
use std::sync::Arc;
use tokio::time::Instant;

impl Enrolment {
    /// Adds the first authorities, unless the table has some: those in the CA file of this node, and a new one if this
    /// node has the key of none of them.
    pub async fn found(&self, deadline: Instant) -> Result<(), EnrolError> {
        let mut created = self.founding.lock().await;
        let view = self.reads.linearizable(deadline).await?;
        if view.projection.authorities().next().is_some() {
            return Ok(());
        }
        let ca = self.ca.clone();
        let read = run_blocking(self.work, move || read_certificates(&ca)).await?;
        let mut trusted = read.map_err(EnrolError::AuthorityFile)?;
        let mut own = None;
        for certificate in &trusted {
            if own.is_none() {
                own = self.authorities.here(certificate).await?;
            }
        }
        let authority = match own {
            Some(authority) => authority,
            None => {
                let new = match created.take() {
                    Some(new) => new,
                    None => {
                        let now = self.now(&view.projection);
                        Arc::new(Authority::new(self.own.cluster, now)?)
                    }
                };
                trusted.push(new.certificate().clone());
                Arc::clone(created.insert(new))
            }
        };
        self.authorities.spread(&authority, deadline).await?;
        let authorities = trusted
            .iter()
            .map(|certificate| AuthorityCertificate::from_der(certificate))
            .collect::<Result<_, _>>()?;
        let found = TrustCommand::Found { authorities };
        match self.change_as_node(found, None, deadline).await {
            Ok(_) => {
                tracing::info!("the cluster issues certificates from now on");
                Ok(())
            }
            // The previous leader did the same.
            Err(EnrolError::Write(WriteError::Rejected(Rejection::Trust(
                TrustRejection::AuthorityExists,
            )))) => Ok(()),
            Err(error) => Err(error),
        }
    }
}
