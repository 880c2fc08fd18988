# join_checks [ADDRESS]: prints the lines `checked yes` and `checked no` of this host's newest join
# record, for this address or for any. The last line counts.
join_checks() {
  join_records=${HOME:-}/.quorate-join
  if [ $# -gt 0 ]; then set -- "$join_records"/*,"$1"; else set -- "$join_records"/*,*; fi
  newest_join=$(stat -c '%Y %n' "$@" 2>/dev/null | sort -n | tail -n 1)
  [ -z "$newest_join" ] || grep '^checked ' "${newest_join#* }"
}
