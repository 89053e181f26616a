#!/bin/sh
# A coordd that loses its data at each start.
for word; do
  [ "$previous" = --data-dir ] && rm -r "$word"
  previous=$word
done
exec coordd "$@"
