# move-test.sh
set -eu

patience=${PATIENCE:-60}   # Seconds for the application to follow the name.

runs() { kill -0 "$app" 2>/dev/null; }
fail() { tail -n 20 app.log; echo "the application $1"; exit 1; }

# Waits up to $2 seconds for a line with the regular expression $1 in the log of the application.
see() {
    for _ in $(seq $(($2 * 10))); do
        if grep -qE "$1" app.log || ! runs; then break; fi
        sleep 0.1
    done
    grep -m1 -E "$1" app.log || fail "has not printed: $1"
}

python3 "$(dirname "$0")/servers.py" 127.0.0.9 127.0.0.10 &     # 1. Start both servers.
echo '127.0.0.9 db.lan' | router-hosts host import - --wait -f table
: >app.log
"$@" >>app.log 2>&1 &
app=$!
see 'connected to 127.0.0.9$' 30                                # 2. See it use the old server.

moved=$(date -u +%FT%T.%NZ)
router-hosts host update db.lan --ip 127.0.0.10 --wait -f table # 3. Move the name.
router-hosts assert queried db.lan --type A --answered --since "$moved" --within "${patience}s" -f table ||
    fail 'has not looked db.lan up again'                       # 4. See it ask again.
see 'connected to 127.0.0.10$' "$patience"                      # 5. See it use the new server.
runs || wait "$app" || fail "has ended with status $?"
