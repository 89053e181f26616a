#!/bin/sh
# A correct worker. Its arguments are flags of "coordd lock".
while :; do
  # shellcheck disable=SC2016 # the inner shell expands the token
  coordd lock job --endpoints "$LOCK_SERVERS" --ttl 6s "$@" -- \
    sh -c 'echo begin $COORDD_FENCING_TOKEN; read a; sleep 0.4; echo end; read a' || sleep 0.3
done
