#!/bin/sh
# C* description: Delete old snapshots
# C* strategy: all
# C* cluster-parallel: true
# C* dc-parallel: true
# C* nodetool: true
# C* roles: irreversible
# C* group: data
# C* position: 70
# C* example: -c prod --older-than 30d --dry-run
# C* example: -c prod --older-than 30d
# C* argument: {"option": "--days", "shown-as": "--older-than", "name": "DAYS", "value-name": "TIME", "description": "Delete snapshots older than this; a plain number means days", "default": "7d", "roles": ["identifier"]}
# C* argument: {"option": "--keep-tags", "name": "KEEP_TAGS", "value-name": "PATTERNS", "description": "Keep snapshots whose name matches, such as 'pre-*,yearly'", "roles": ["identifier"]}
# C* argument: {"option": "--dry-run", "name": "DRY_RUN", "description": "Only list the snapshots that would be deleted", "default": "no", "roles": ["only-reads"]}
# C* argument: {"option": "--conf-dir", "name": "CONF_DIR", "description": "Directory of cassandra.yaml (default: detected)", "roles": ["conf-dir"]}

. ./shared/common.sh
. ./shared/data.sh

newline='
'

# Prints old/PATH or new/PATH for each snapshot of a table.
ages() {
  [ -d "$1snapshots" ] || return 0
  find "$1snapshots/" -mindepth 1 -maxdepth 1 -type d ! -name "*$newline*" \( \
    -mmin "+$minutes" -exec printf 'old%s\n' {} + -o -exec printf 'new%s\n' {} + \)
}

# Prints the names that are old in every table: nodetool clears a name in all tables at once.
old_tags() {
  # find returns to the directory that it started in, which an account of sudo may not be able to.
  all=$({ [ -r . ] && [ -x . ] || cd /; } && each_table ages) || exit
  printf '%s\n' "$all" | awk -F / '
    $1 == "old" { old[$NF] = 1 }
    $1 == "new" { new[$NF] = 1 }
    END { for (tag in old) if (!(tag in new)) print tag }' | sort
}

# From 5.0 on, nodetool does not look behind links.
clear_behind_link() {
  [ -L "${1%/*/}" ] || [ -L "${1%/}" ] || [ -L "$1snapshots" ] || return 0
  printf '%s\n' "$left" | while IFS= read -r tag; do
    case $newline$tags$newline in *"$newline$tag$newline"*) ;; *) continue ;; esac
    is_kept "$tag" || ! is_plain_tag "$tag" || rm -rf "$1snapshots/$tag" ||
      fail "cannot remove $1snapshots/$tag, which nodetool does not find behind a link; use --sudo"
  done
}

is_kept() (
  set -f
  IFS=', '
  for pattern in $KEEP_TAGS; do
    case $1 in $pattern) return 0 ;; esac
  done
  return 1
)

case $DAYS in *[0-9]) age=${DAYS}d ;; *) age=$DAYS ;; esac
minutes=$(minutes_of --older-than "$age")
[ "$minutes" = 0 ] || [ "$minutes" -ge 60 ] ||
  fail "--older-than must be 0 or at least 1h: m means minutes, so write months as days, such as 90d"
check_choice --dry-run "$DRY_RUN"
tags=$(old_tags)
if [ -z "$tags" ]; then
  echo "no snapshot is older than $age"
  exit
fi
printf '%s\n' "$tags" | while IFS= read -r tag; do
  if is_kept "$tag"; then
    printf 'keeping %s\n' "$tag"
  elif ! is_plain_tag "$tag"; then
    printf "skipping '%s': nodetool cannot handle this name safely\n" "$tag"
  elif [ "$DRY_RUN" = yes ]; then
    echo "would clear $tag"
  else
    echo "clearing $tag"
    tool clearsnapshot -t "$tag" >/dev/null
  fi
done
[ "$DRY_RUN" = no ] || exit 0

# nodetool also ends well where it has cleared nothing.
left=$(old_tags)
[ -n "$left" ] || exit 0
each_table clear_behind_link
left=$(old_tags)
printf '%s\n' "$tags" | while IFS= read -r tag; do
  case $newline$left$newline in *"$newline$tag$newline"*)
    is_kept "$tag" || fail "the snapshot '$tag' is still there; remove its directories by hand, or add it to --keep-tags"
    ;;
  esac
done
