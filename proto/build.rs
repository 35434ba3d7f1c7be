//! Compiles the `.proto` files without a `protoc` on the machine.

use prost::Message as _;
use std::error::Error;
use std::path::Path;
use std::{env, fs};

const FILES: [&str; 11] = [
    "router_hosts/v1/hosts.proto",
    "router_hosts/history/v1/history.proto",
    "router_hosts/failover/v1/failover.proto",
    "router_hosts/records/v1/records.proto",
    "router_hosts/leases/v1/leases.proto",
    "router_hosts/session/v1/session.proto",
    "router_hosts/cluster/v1/cluster.proto",
    "router_hosts/certificates/v1/certificates.proto",
    "router_hosts/access/v1/access.proto",
    "router_hosts/peer/v1/peer.proto",
    "router_hosts/join/v1/join.proto",
];

fn main() -> Result<(), Box<dyn Error>> {
    for file in FILES {
        println!("cargo::rerun-if-changed={file}");
    }
    let descriptors = protox::compile(FILES, ["."])?;
    let out = env::var("OUT_DIR")?;
    fs::write(
        Path::new(&out).join("descriptors.bin"),
        descriptors.encode_to_vec(),
    )?;
    tonic_prost_build::configure()
        .bytes(".router_hosts")
        .compile_fds(descriptors)?;
    for file in FILES {
        let (package, _) = file.rsplit_once('/').ok_or(file)?;
        let path = Path::new(&out).join(package.replace('/', ".") + ".rs");
        let code = erase_types(&fs::read_to_string(&path)?)?;
        fs::write(&path, without_async_trait(&code)?)?;
    }
    Ok(())
}

/// Lets the generated calls with a single request use `src/erased.rs`.
fn erase_types(generated: &str) -> Result<String, &'static str> {
    // Each call makes its codec, and then uses it once.
    let mut calls = generated.split(CODEC);
    let mut code = calls.next().unwrap_or_default().to_owned();
    for call in calls {
        code += &match ERASED.iter().find(|(typed, _)| call.contains(typed)) {
            Some((typed, erased)) => format!("crate::erased::Codec{}", call.replace(typed, erased)),
            None => format!("{CODEC}{call}"),
        };
    }
    match code.contains("crate::erased") {
        true => Ok(code),
        false => Err("tonic generates other code than `erase_types` expects"),
    }
}

/// Lets the traits of the services return `impl Future`. The bounds that `async_trait` adds to a method keep the compiler from
/// caching its proofs of `Send`, which doubles the time of checking `node`.
fn without_async_trait(generated: &str) -> Result<String, &'static str> {
    const UNEXPECTED: &str = "tonic generates other code than `without_async_trait` expects";
    let mut services = generated.split("#[async_trait]");
    let mut code = services.next().unwrap_or_default().to_owned();
    for service in services {
        let (methods, rest) = service.split_once("\n    }\n").ok_or(UNEXPECTED)?;
        let mut methods = methods.split(" async fn ");
        code += methods.next().unwrap_or_default();
        for method in methods {
            let (head, after) = method.split_once(") -> ").ok_or(UNEXPECTED)?;
            let (output, next) = after.split_once(';').ok_or(UNEXPECTED)?;
            code += &format!(" fn {head}) -> impl Future<Output = {output}> + Send;{next}");
        }
        code += &format!("\n    }}\n{rest}");
    }
    Ok(code)
}

const CODEC: &str = "tonic_prost::ProstCodec::default()";

const ERASED: [(&str, &str); 3] = [
    (
        "grpc.unary(method,",
        "grpc.unary(crate::erased::unary(method),",
    ),
    (
        "grpc.server_streaming(method,",
        "grpc.server_streaming(crate::erased::streaming(method),",
    ),
    (
        "inner.unary(req, path, codec).await",
        "inner.unary(req.map(crate::erased::boxed), path, codec).await.and_then(crate::erased::decoded)",
    ),
];
