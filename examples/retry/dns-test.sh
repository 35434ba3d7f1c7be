# dns-test.sh
set -eu

keeps_running=false
if [ "$1" = --keeps-running ]; then keeps_running=true; shift; fi

runs() { kill -0 "$app" 2>/dev/null; }
fail() { cat app.log; echo "the application $1"; exit 1; }

# Waits up to 30 s for a line with this regular expression in the log of the application.
see() {
    for _ in $(seq 300); do
        if grep -qE "$1" app.log || ! runs; then break; fi
        sleep 0.1
    done
    grep -m1 -E "$1" app.log || fail "has not printed: $1"
}

echo '127.0.0.9 db.lan' | router-hosts host import - --wait -f table
: >app.log

router-hosts chaos dns db.lan --servfail -f table   # 1. Break the name.
"$@" >>app.log 2>&1 &
app=$!
see 'cannot resolve db.lan'                         # 2. See the error.
router-hosts chaos heal -f table                    # 3. Heal.
see '^127.0.0.9( +db.lan)?$'                        # 4. See it recover.
router-hosts assert queried db.lan --type A --answered --since fault --junit report.xml -f table

if $keeps_running; then                             # 5. See that it does not crash.
    sleep 5
    runs || fail 'has ended, but should keep running'
else
    echo 'waiting for the application to end; a server needs --keeps-running'
    wait "$app" || fail "has ended with status $?"
fi
