#!/bin/sh
# FILE PASS NOW: prints the time at which the pass first began, and records NOW if it is new.
# A line that a full disk has cut short lacks its last word, and does not count.
# KEY: forgets the passes of all jobs on the node.
# C* impact: none
set -eu
[ $# = 3 ] || exec rm -f "$HOME"/.quorate-repair/*,"$1"
file=$HOME/.quorate-repair/$1
if [ -e "$file" ]; then
    while read -r pass time end; do
        if [ "$pass $end" = "$2 ms" ]; then
            echo "$time"
            exit
        fi
    done <"$file"
fi
mkdir -p "${file%/*}"
printf '\n%s %s ms\n' "$2" "$3" >>"$file"
echo "$3"
