# A join's record is in the home of its SSH account. Until the join is checked, the empty directory
# $join_markers,JOB,ADDRESS shows it to all other accounts.
join_markers=${QUORATE_TEST_VAR_TMP:-${QUORATE_TEST_PROC:-/var/tmp}}/.quorate-join

# join_checks [ADDRESS]: prints the lines `checked yes` and `checked no` of this host's newest join,
# for this address or for any. The last line counts.
join_checks() {
  join_records=${HOME:-}/.quorate-join
  if [ $# -gt 0 ]; then
    set -- "$join_records"/*,"$1" "$join_markers",*,"$1"
  else
    set -- "$join_records"/*,* "$join_markers",*
  fi
  newest_join=$(stat -c '%Y %n' "$@" 2>/dev/null | sort -n | tail -n 1)
  case ${newest_join#* } in
  '') ;;
  "$join_markers",*) echo 'checked no' ;;
  *) grep '^checked ' "${newest_join#* }" ;;
  esac
}
