//! The routes of the JSON API, and the role that each needs.
//!
//! The attribute of a handler has its method and path. The router and the OpenAPI document are both made from that.
#![allow(unused_qualifications, reason = "in the code that utoipa generates")]

pub(crate) mod alarms;
pub(crate) mod changes;
pub(crate) mod cluster;
pub(crate) mod edits;
pub(crate) mod events;
pub(crate) mod export;
pub(crate) mod failover;
pub(crate) mod followed;
pub(crate) mod hosts;
pub(crate) mod import;
pub(crate) mod leases;
pub(crate) mod logins;
pub(crate) mod members;
pub(crate) mod records;
pub(crate) mod routers;
pub(crate) mod sign_in;
pub(crate) mod snapshots;
pub(crate) mod undo;

use crate::App;
use crate::auth::guard;
use crate::error::{ApiError, Refusal};
use ::hosts::Role;
use axum::Router;
use axum::middleware::from_fn_with_state;
use axum::routing::{MethodFilter, MethodRouter, on};
use std::sync::Arc;
use tower_http::CompressionLevel;
use tower_http::compression::CompressionLayer;
use tower_http::compression::predicate::{NotForContentType, Predicate as _, SizeAbove};
use utoipa::Path;
use utoipa::openapi::HttpMethod;

/// The start of all paths.
pub(crate) const PREFIX: &str = "/api/v1";

/// Smaller bodies fit into a packet as they are.
const COMPRESSED_BYTES_MIN: u16 = 1024;

const PUBLIC: Option<Role> = None;
const VIEWER: Option<Role> = Some(Role::Viewer);
const EDITOR: Option<Role> = Some(Role::Editor);
const ADMIN: Option<Role> = Some(Role::Admin);

/// Defines `handlers`, and for the OpenAPI document `Described` and `roles`.
macro_rules! routes {
    ($($role:ident $module:ident::$handler:ident,)*) => { pastey::paste! {
        fn handlers() -> Vec<(String, Option<Role>, MethodRouter<Arc<App>>)> {
            vec![$((
                <$module::[<__path_ $handler>]>::path(),
                $role,
                on(filter(&<$module::[<__path_ $handler>]>::methods()), $module::$handler),
            ),)*]
        }

        #[cfg(test)]
        #[derive(utoipa::OpenApi)]
        #[openapi(paths($($module::$handler),*), components(schemas(crate::error::ErrorBody)))]
        pub(crate) struct Described;

        /// The least role of each operation, by its id.
        #[cfg(test)]
        pub(crate) fn roles() -> Vec<(&'static str, Option<Role>)> {
            vec![$((stringify!($handler), $role),)*]
        }
    }};
}

routes! {
    PUBLIC sign_in::login,
    PUBLIC sign_in::logout,
    PUBLIC sign_in::me,
    PUBLIC sign_in::openapi,
    VIEWER sign_in::qr_code,
    VIEWER events::events,
    VIEWER hosts::list_hosts,
    VIEWER hosts::get_host,
    VIEWER hosts::get_reservation,
    EDITOR hosts::add_host,
    EDITOR hosts::update_host,
    EDITOR hosts::delete_host,
    VIEWER records::list_records,
    EDITOR records::add_record,
    EDITOR records::update_record,
    EDITOR records::delete_record,
    VIEWER leases::list_leases,
    EDITOR leases::keep_lease,
    EDITOR edits::edit,
    VIEWER followed::foresee_move,
    EDITOR import::import,
    VIEWER export::export,
    VIEWER failover::explain,
    VIEWER failover::list_failover,
    VIEWER failover::get_failover,
    EDITOR failover::set_failover,
    EDITOR failover::preview_failover,
    EDITOR failover::delete_failover,
    EDITOR failover::return_failover,
    EDITOR failover::drain_address,
    EDITOR failover::resume_address,
    VIEWER changes::list_changes,
    EDITOR undo::undo_change,
    VIEWER changes::list_edit_sessions,
    ADMIN changes::break_edit_session,
    VIEWER snapshots::list_snapshots,
    VIEWER snapshots::diff_snapshot,
    EDITOR snapshots::create_snapshot,
    EDITOR snapshots::delete_snapshot,
    EDITOR snapshots::roll_back,
    ADMIN export::download_backup,
    VIEWER cluster::status,
    VIEWER cluster::doctor,
    ADMIN cluster::transfer_leader,
    ADMIN cluster::continue_alone,
    ADMIN cluster::remove_node,
    VIEWER alarms::list_destinations,
    ADMIN alarms::add_destination,
    ADMIN alarms::remove_destination,
    ADMIN alarms::test_destination,
    VIEWER routers::list_routers,
    ADMIN routers::add_router,
    ADMIN routers::remove_router,
    ADMIN members::list_invitations,
    ADMIN members::invite,
    ADMIN members::cancel_invitation,
    ADMIN members::list_certificates,
    ADMIN members::revoke,
    ADMIN logins::list_users,
    ADMIN logins::add_user,
    ADMIN logins::update_user,
    ADMIN logins::remove_user,
    ADMIN logins::reset_password,
    VIEWER logins::set_password,
    ADMIN logins::list_tokens,
    ADMIN logins::create_token,
    ADMIN logins::update_token,
    ADMIN logins::revoke_token,
    VIEWER logins::show_root,
    ADMIN logins::create_root,
    VIEWER logins::download_root,
}

pub(crate) fn router(app: &Arc<App>) -> Router<Arc<App>> {
    let mut router = Router::new();
    for (path, role, mut handler) in handlers() {
        if let Some(least) = role {
            handler = handler.route_layer(from_fn_with_state((Arc::clone(app), least), guard));
        }
        router = router.route(&format!("{PREFIX}{path}"), handler);
    }
    let wrong_method =
        || async { ApiError::of(Refusal::WRONG_METHOD, "this path does not have this method") };
    // Events must arrive at once, and a compressor would hold them back.
    let is_worth_it = SizeAbove::new(COMPRESSED_BYTES_MIN.into()).and(NotForContentType::SSE);
    let gzip = CompressionLayer::new().quality(CompressionLevel::Fastest);
    router
        .method_not_allowed_fallback(wrong_method)
        .layer(gzip.compress_when(is_worth_it))
}

fn filter(methods: &[HttpMethod]) -> MethodFilter {
    match methods {
        [HttpMethod::Post] => MethodFilter::POST,
        [HttpMethod::Put] => MethodFilter::PUT,
        [HttpMethod::Patch] => MethodFilter::PATCH,
        [HttpMethod::Delete] => MethodFilter::DELETE,
        _ => MethodFilter::GET,
    }
}
