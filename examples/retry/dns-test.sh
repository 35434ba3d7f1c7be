# dns-test.sh
set -eu

# Waits up to 30 s for this text in the log of the application.
see() {
    for _ in $(seq 300); do
        if grep -qF "$1" app.log || ! kill -0 "$app" 2>/dev/null; then break; fi
        sleep 0.1
    done
    grep -m1 -F "$1" app.log || { cat app.log; echo "the application has not printed: $1"; exit 1; }
}

echo '127.0.0.9 db.lan' | router-hosts host import - --wait -f table
: >app.log

router-hosts chaos dns db.lan --servfail -f table   # 1. Break the name.
"$@" >>app.log 2>&1 &
app=$!
see 'cannot resolve db.lan'                         # 2. See the error.
router-hosts chaos heal -f table                    # 3. Heal.
see '127.0.0.9'                                     # 4. See it recover.
router-hosts assert queried db.lan --type A --answered --since fault --junit report.xml -f table
