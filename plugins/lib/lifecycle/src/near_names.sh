# shellcheck shell=sh
# near_names NAME: reads lines KEYSPACE.TABLE, and prints the end of an error message, with the
# names that are nearest to this keyspace or table.
near_names() {
    awk -F . -v name="$1" '
        function distance(a, b,    i, j, cost, d) {
            for (i = 0; i <= length(a); i++) for (j = 0; j <= length(b); j++) {
                if (!i || !j) { d[i, j] = i + j; continue }
                cost = d[i - 1, j - 1] + (substr(a, i, 1) != substr(b, j, 1))
                if (d[i - 1, j] < cost) cost = d[i - 1, j] + 1
                d[i, j] = d[i, j - 1] < cost ? d[i, j - 1] + 1 : cost
            }
            return d[length(a), length(b)]
        }
        NF {
            other = index(name, ".") || $2 == name ? $0 : $1
            if (seen[other]++) next
            rank = $2 == name ? 0 : distance(tolower(name), tolower(other))
            if (!count || rank < best) { best = rank; near = other; count = 1 }
            else if (rank == best && count++ < 5) near = near " or " other
        }
        END { if (count) print "; did you mean " near "?" }'
}
