# with_progress VERB TOTAL_BYTES METER COMMAND...: runs the command in this shell, and reports its
# progress to quorate every five seconds. The function METER prints the bytes that are done.
# shellcheck disable=SC2094 # The pipe loses its name once both ends are open.
with_progress() {
    if [ -n "${NO_PROGRESS-}" ] || [ "$2" = 0 ]; then
        shift 3
        "$@"
        return
    fi
    progress_pipe=$(mktemp -u) && mkfifo -m 600 "$progress_pipe" || exit
    # The reporter ends with the pipe, so also if this shell is killed.
    report_progress "$1" "$2" "$3" <"$progress_pipe" >/dev/null &
    progress_pid=$!
    shift 3
    {
        rm -f "$progress_pipe"
        "$@" 9>&-
        progress_status=$?
    } 9>"$progress_pipe"
    wait "$progress_pid" || :
    return "$progress_status"
}

# The rate leaves out what was there at the start. If $progress_next is the verb of a transfer of
# the same bytes that follows, the report is about that one, and includes its time at BANDWIDTH.
report_progress() {
    set +e
    began=$(date +%s) first=$("$3" 2>/dev/null </dev/null)
    while timeout --foreground 5 cat; [ $? = 124 ]; do
        awk -v verb="$1" -v total="$2" -v bytes="$("$3" 2>/dev/null </dev/null)" -v first="$first" \
            -v seconds=$(($(date +%s) - began)) -v later="${progress_next-}" 'BEGIN {
            bytes = bytes + 0 < total + 0 ? bytes + 0 : total + 0
            left = bytes - first > 0 ? (total - bytes) * seconds / (bytes - first) : -1
            if (later) {
                rate = ENVIRON["BANDWIDTH"]
                rate *= rate ~ /G/ ? 2 ^ 30 : rate ~ /M/ ? 2 ^ 20 : 2 ^ 10
                left = rate && left >= 0 ? left + total / rate : -1
                verb = sprintf("%s %d %%, %s", verb, 100 * bytes / total, later)
                bytes = 0
            }
            left = left > 0 && left < 2 ^ 30 ? int(left + 1) : "-"
            printf "quorate-progress: %.0f %.0f %s %s\n", bytes, total, left, verb
        }' >&2
    done
}

# Prints the sum of a column of a file.
sum_column() { awk -v at="$1" '{ sum += $at } END { printf "%.0f\n", sum }' "$2"; }
