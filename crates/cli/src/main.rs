//! The program: the library with the allocator and the name lookup of this target.

#[cfg(jemalloc)]
mod allocator;
#[cfg(all(target_os = "linux", target_env = "gnu"))]
mod name_lookup;

fn main() -> std::process::ExitCode {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    if cfg!(target_feature = "crt-static") {
        name_lookup::use_built_in_sources();
    }
    router_hosts::run(&std::env::args_os().collect::<Vec<_>>())
}
