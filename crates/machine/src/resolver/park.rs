//! Runs `dns park`: does for a killed node what a node does before its DNS port closes.

use super::config::node_file::load;
use crate::args::dns::Park;
use crate::output::Parked;
use client::output::Output;
use node::{ParkError, Parking, Seams};
use reports::failure::{Failure, reasons};

pub(super) async fn run(arguments: &Park, output: &Output) -> Result<(), Failure> {
    let parking = Parking::of(&load(&arguments.config)?, &Seams::real());
    let changed = match &parking {
        Some(parking) => parking.park(None).await.map_err(|error| match error {
            ParkError::NodeRuns => Failure::of(reasons::NODE_RUNS, error),
            ParkError::File(_) => Failure::of(reasons::RESOLVER_SETUP, error),
            ParkError::Hook(_) => {
                Failure::of(reasons::RESOLVER_SETUP, error).hint("reload the resolver")
            }
        })?,
        None => false,
    };
    let servers_file = parking.map(|parking| parking.path);
    output.report(&Parked {
        servers_file,
        changed,
    })
}
