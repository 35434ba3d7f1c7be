#!/bin/sh
# Runs the ACME server pebble at https://127.0.0.1:14000/dir, with the resolver in $1, as IP:PORT. Its clients trust
# pebble.pem in the working directory. Only for a network namespace of the test.
set -eu

openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout pebble.key -out pebble.pem \
    -subj /CN=pebble -addext subjectAltName=IP:127.0.0.1
echo '{"pebble": {"listenAddress": "127.0.0.1:14000", "certificate": "pebble.pem", "privateKey": "pebble.key"}}' >pebble.json
# Without its random delays, rejections and reused authorizations.
PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=0 PEBBLE_AUTHZREUSE=0 exec pebble -config pebble.json -dnsserver "$1"
