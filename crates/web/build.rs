//! Compresses the OpenAPI document, and has the crate compiled again if a file of the page is added or removed.

use flate2::Compression;
use flate2::write::DeflateEncoder;
use std::fs::File;
use std::path::Path;
use std::{env, io};

const DOCUMENT: &str = "../../docs/openapi.json";

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=page");
    println!("cargo::rerun-if-changed={DOCUMENT}");
    let directory = env::var_os("OUT_DIR").ok_or(io::ErrorKind::NotFound)?;
    let packed = File::create(Path::new(&directory).join("openapi.deflate"))?;
    let mut encoder = DeflateEncoder::new(packed, Compression::best());
    io::copy(&mut File::open(DOCUMENT)?, &mut encoder)?;
    encoder.finish().map(drop)
}
