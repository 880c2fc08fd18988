#!/bin/sh
# Prints KEYSPACE TABLE BYTES PERCENT_REPAIRED IS_TWCS for each table. The arguments call nodetool.
# Its own output has over a kilobyte for each table, which is more than a plugin gets.
# C* impact: none
stats=$("$@" tablestats) || {
    printf '%s\n' "$stats" | tail -n 5
    exit 1
}
printf '%s\n' "$stats" | awk '
    function finish() { if (table != "") print keyspace, table, bytes, percent, twcs; table = "" }
    /^Keyspace ?: / { finish(); keyspace = $NF }
    /^\t\tTable \(index\): / { finish() }
    /^\t\tTable: / { finish(); table = $NF; bytes = "?"; percent = 0; twcs = 0 }
    /^\t\tSpace used \(live\): / { bytes = $NF }
    /^\t\tPercent repaired: / { percent = $NF }
    /^\t\tSSTables Time Window: / { twcs = 1 }
    END { finish() }
'
