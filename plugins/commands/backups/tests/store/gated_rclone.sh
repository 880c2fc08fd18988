#!/bin/sh
# Holds each rclone call of a test's job until the test answers: go, or how the job dies. The job's
# number is its bandwidth limit.
set -u
real() { PATH=${PATH#*:} rclone "$@"; }
# Only the calls of try_rclone reach the store.
case ${BANDWIDTH-off},$1 in off,* | *,[!-]*) real "$@"; exit ;; esac
echo "$*" >"$HOME/events"
read -r answer <"$HOME/answer-$BANDWIDTH"
case $answer,$3 in
go,*) real "$@"; exit ;;
after,*) real "$@" ;;
halfway,delete)
    if [ "$6" = --files-from-raw ]; then sed -i 'n;d' "$7"; fi
    real "$@"
    ;;
halfway,copy)
    # Before 1.63, rclone writes a local file in place.
    : >"$HOME/stamp"
    real "$@"
    file=$(find "$HOME/store" -type f -cnewer "$HOME/stamp" | head -n 1)
    [ -z "$file" ] || truncate -s $(($(wc -c <"$file") / 2)) "$file"
    ;;
esac
kill -KILL $PPID
exit 1
