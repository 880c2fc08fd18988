# Plays nodetool and the service for the node in the current directory.
set -eu
echo "$*" >>calls
[ ! -f "before-$1" ] || . "./before-$1"
case $1 in
info) [ -f up ] && cat info ;;
version) echo "ReleaseVersion: $(cat release)" ;;
describecluster) printf '\t\td8210030-20a4-3f05-b2ef-ea154a6d8ef6: [192.0.2.1]\n' ;;
clearsnapshot)
    for table in d?/*/*; do
        # 5.0 does not look behind links.
        if { [ -L "$table" ] || [ -L "${table%/*}" ]; } && grep -q ^5 release; then continue; fi
        rm -rf "$table/snapshots/$3"
    done
    ;;
snapshot)
    until [ "$1" = -t ]; do shift; done
    for table in d?/*/*; do
        [ ! -f "$table/dropped" ] || continue
        mkdir -p "$table/snapshots/$2"
        find "$table/" -mindepth 1 -maxdepth 1 ! -name snapshots \
            -exec cp -alt "$table/snapshots/$2" {} +
    done
    # One manifest for each table names its Data.db files in all directories.
    for table in d?/*/*; do
        [ -d "$table/snapshots/$2" ] || continue
        set -- "$1" "$2" d?/"${table#d?/}/snapshots/$2"
        find d?/"${table#d?/}/snapshots/$2" -name '*-Data.db' -printf '"%P",' |
            sed 's|/|\\/|g; s/,$//' | { echo "{\"files\":[$(cat)]}"; } >"$3/manifest.json"
    done
    ;;
import) mkdir -p "loaded/$3.$4" && mv "$5"/* "loaded/$3.$4" ;;
refresh) mkdir -p "loaded/$2.$3" && mv d1/"$2/$3"-*/*-??????-big-* "loaded/$2.$3" ;;
drain | disablebinary | healthy) [ -f up ] ;;
stop) command -p rm -f up ;;
service-controllable) ;;
stopped) [ ! -f up ] ;;
start) ! grep -q ^quorate cassandra.yaml && : >up ;;
*) exit 64 ;;
esac
