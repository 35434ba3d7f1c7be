#!/bin/sh
# Checks the direction of dependencies between crates, as ARCHITECTURE.md draws them, and code that only one file may have.
set -eu

# uses_not CRATE OTHER [cargo options]: fails when CRATE depends on OTHER.
uses_not() {
    crate=$1
    other=$2
    shift 2
    if [ "${listed:-}" != "$crate $*" ]; then
        listed="$crate $*"
        tree=$(cargo tree --offline -e normal -p "$crate" "$@" --prefix none --format '{p}')
    fi
    if echo "$tree" | grep -q "^$other "; then
        echo "$crate must not depend on $other" >&2
        exit 1
    fi
}

for other in hosts-formats identity raft-store proto node client testbed router-hosts tokio; do uses_not hosts "$other"; done
for other in identity raft-store proto node client testbed router-hosts tokio; do uses_not hosts-formats "$other"; done
for other in identity raft-store proto node client testbed router-hosts tokio; do uses_not importers "$other"; done
uses_not entries importers
for other in identity raft-store proto node client testbed router-hosts tokio; do uses_not dns "$other"; done
for other in entries proto client tokio; do uses_not resolver-export "$other"; done
for other in entries proto client tokio; do uses_not declared "$other"; done
for other in proto publish tokio; do uses_not following "$other"; done
for other in dns leases findings tokio; do uses_not dnsmasq "$other"; done
for other in hosts entries tokio; do uses_not pihole "$other"; done
for other in hosts tokio; do uses_not adguard "$other"; done
for other in adguard pihole proto tokio; do uses_not shared-list "$other"; done
for other in hosts dnsmasq entries pihole; do uses_not dns-compare "$other"; done # it judges what they read
for other in hosts tokio; do uses_not http-reply "$other"; done
for other in dns identity raft-store proto node client tokio; do uses_not findings "$other"; done
for other in identity raft-store cluster monitoring reports client; do uses_not diagnosis "$other"; done
for other in cluster monitoring node-config reports client; do uses_not vip "$other"; done
for other in entries dns identity raft-store proto node client testbed router-hosts tokio; do uses_not leases "$other"; done
for other in raft-store proto node client testbed router-hosts tokio; do uses_not identity "$other" --all-features; done
for other in identity proto publish cluster node client testbed router-hosts tonic; do uses_not raft-store "$other"; done
for other in identity raft-store node client testbed router-hosts openraft sled; do uses_not proto "$other"; done
for other in hosts identity raft-store proto publish cluster node client openraft tokio; do uses_not third-vote "$other"; done
for other in proto cluster node client testbed router-hosts tonic; do uses_not publish "$other"; done
for other in entries publish monitoring node client testbed router-hosts; do uses_not cluster "$other"; done
for other in entries membership node client testbed router-hosts; do uses_not monitoring "$other"; done
for other in entries monitoring membership probes resolving vip node client; do uses_not node-config "$other"; done
for other in entries probes resolving node client; do uses_not membership "$other"; done
for other in entries membership resolving node client; do uses_not probes "$other"; done
for other in probes node client; do uses_not resolving "$other"; done
for other in entries resolving probes node client; do uses_not dns-server "$other"; done
for other in client testbed router-hosts; do uses_not node "$other"; done
uses_not node entries --depth 1 # only `resolving` may bring it
uses_not node importers # without its feature `web`
for other in web reports; do uses_not node "$other"; done # without its feature `web`
for other in machine testbed router-hosts; do uses_not node "$other" --features web; done
for other in raft-store cluster monitoring node machine testbed router-hosts; do uses_not web "$other"; done
for other in identity raft-store cluster node client clap indicatif terminal_size; do uses_not reports "$other"; done
for other in cluster node-config client machine clap indicatif; do uses_not resolver-control "$other"; done
for other in proto entries importers; do uses_not resolver-control "$other" --depth 1; done # only `reports` may bring them
for other in raft-store monitoring node web testbed router-hosts openraft sled; do uses_not client "$other"; done
for other in raft-store node router-hosts openraft sled; do uses_not testbed "$other" --all-features; done
for other in node probes web testbed router-hosts; do uses_not machine "$other"; done
uses_not machine clap --depth 1 # only `client` may bring it
for other in machine node node-config raft-store openraft sled; do uses_not router-hosts "$other" --no-default-features; done
uses_not router-hosts testbed --no-default-features --features web
uses_not router-hosts web --no-default-features --features node
uses_not router-hosts test-support --all-features
for provider in aws-lc-rs openssl-sys; do uses_not router-hosts "$provider"; done

# Running and testing share one build only if both give each dependency the same features.
features() {
    cargo tree --offline --all-features --prefix none --format '{p} {f}' "$@" | sed 's/ (\*)$//' | LC_ALL=C sort -u
}
of_tests=$(features --workspace -e normal,dev,no-proc-macro)
if features -p router-hosts -e normal,no-proc-macro | grep -vxF "$of_tests"; then
    echo "the tests add features to these crates: add them to \`like-tests\` in crates/cli/Cargo.toml" >&2
    exit 1
fi

# only CODE FILE...: fails unless CODE is in these files, given in sorted order, and in no other file of the server.
only() {
    code=$1
    shift
    found=$(grep -rlF --include='*.rs' "$code" crates/replication/cluster/src crates/replication/membership/src crates/health/monitoring/src \
        crates/resolvers/dns-server/src crates/node/src crates/replication/node-config/src crates/health/probes/src crates/resolvers/publish/src crates/raft-store/src crates/resolvers/resolving/src |
        LC_ALL=C sort | xargs)
    if [ "$found" != "$*" ]; then
        echo "only $* may have \`$code\`; found in: $found" >&2
        exit 1
    fi
}

only 'EncodedProposal::of_change(' crates/replication/cluster/src/leader.rs
# The second file changes a copy, which a node saves before it gives up its log.
only 'projection.apply(' crates/raft-store/src/state_machine/applier.rs crates/raft-store/src/state_machine/log_tail.rs
only 'append_membership(' crates/replication/membership/src/members.rs

if grep -rnE 'Output|to_stderr|std(in|out|err)\(\)' crates/machine/src; then
    echo "machine must ask and print through its trait \`User\`" >&2
    exit 1
fi

# The diagram in crates/machine/src/lib.rs.
modules=$(sed -nE 's/^(pub )?mod ([a-z_]+);$/\2/p' crates/machine/src/lib.rs)
for module in $modules; do
    case $module in
    system | user) below= ;;
    backup | lan | resolver) below='system' ;;
    machine_names | sharing) below='resolver system' ;;
    following | job) below='sharing resolver system' ;;
    root_service) below='job resolver system' ;;
    config) below='machine_names resolver system' ;;
    vip) below='lan machine_names resolver system' ;;
    setup) below=$(echo "$modules" | xargs) ;;
    *)
        echo "add the module $module to the diagram of machine, and to this check" >&2
        exit 1
        ;;
    esac
    # In the first file of a module, `super` is the crate.
    paths=$({
        sed 's/super::/crate::/g' "crates/machine/src/$module.rs"
        find crates/machine/src -path "crates/machine/src/$module/*.rs" -exec cat {} +
    } | tr -d ' \n' | grep -oE 'crate::(\{[^;]*|[a-z_]+)' || true)
    for other in $modules; do
        case " $module $below " in *" $other "*) continue ;; esac
        if echo "$paths" | grep -qE "(^crate::|[{,])$other\\b"; then
            echo "machine::$module must not use machine::$other" >&2
            exit 1
        fi
    done
done

if grep -rnE '(resolver|super)::(kinds|plan|facts|executor|control)' crates/machine/src/resolver/editors; then
    echo "these imports lead upwards" >&2
    exit 1
fi

# The lint `missing_docs` cannot leave out fields, whose names often say everything.
find crates/*/src crates/*/*/src proto/src -name '*.rs' -print0 | xargs -0 awk '
    /^ *pub (const |async )*(fn|struct|enum|trait|type|const|static) / && !documented { print FILENAME ":" FNR ": " $0; missing = 1 }
    /^ *(\/\/\/|#\[doc|\$\(#\[)/ { documented = 1; next }
    /[;{}]$/ { documented = 0 }
    END { exit missing }' || {
    echo "each public item needs a doc comment" >&2
    exit 1
}

if grep -rnE 'Client::new|client::(command|flags|output|settings|signals)' crates/web/src; then
    echo "web runs in a node: it must not use the settings, signals or output of \`client\`" >&2
    exit 1
fi

if grep -rnE --include='*.rs' '\.replication\b' crates | grep -v '^crates/replication/cluster/src/alone/stand_in.rs:'; then
    echo "these metrics have the answers of the stand-in: use \`StandIn::confirmed\`" >&2
    exit 1
fi

# Without this configuration, proptest draws a new seed for each run.
if grep -rn -A1 --include='*.rs' 'proptest! {' crates proto | grep -E '^[^:]+\.rs-[0-9]+-' | grep -v 'test_support::cases('; then
    echo "each \`proptest!\` must begin with \`#![proptest_config(test_support::cases(N))]\`" >&2
    exit 1
fi
echo "the dependencies of all crates are as ARCHITECTURE.md draws them"
