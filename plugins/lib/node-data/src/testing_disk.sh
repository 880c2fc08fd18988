#!/bin/sh
# Plays cp and ln on a node whose directory `disk` is a file system of its own.
PATH=${PATH#*:}
case ${0##*/}:$1 in
ln:-s*) ;;
ln:* | cp:-[Ra]l*)
    sides=
    for word; do
        case $word in -*) continue ;; esac
        case $(realpath -m --relative-to "$HOME" "$word") in
        disk/*) sides=${sides}1 ;;
        *) sides=${sides}0 ;;
        esac
    done
    case $sides in *01* | *10*) echo "${0##*/}: Invalid cross-device link" >&2 && exit 1 ;; esac
    ;;
esac
exec "${0##*/}" "$@"
