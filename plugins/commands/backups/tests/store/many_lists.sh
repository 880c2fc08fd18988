# Fills a store with the finished backups b-1 to b-20. Backup N has the objects N and N + 1, and no
# list names the objects 98 and 99. rclone notes each read of lists, and obeys the file `fault`.
part=token_-5
mkdir -p store/test/index store/test/lists/$part store/test/data/$part
entries() { for number; do printf '%064d 0 shop/carts/nb-%d %016d\n' "$number" "$number" 7; done; }
for number in $(seq 21) 98 99; do : >"store/test/data/$part/$(printf '%064d.%016d' "$number" 7)"; done
for backup in $(seq 20); do
    : >"store/test/index/b-$backup.started.json"
    : >"store/test/index/b-$backup.finished.json"
    entries "$backup" $((backup + 1)) >"store/test/lists/$part/b-$backup.txt"
done
: >store/test/lists/$part/b-20.json
for number in 97 98 99; do entries $number >entry-$number; done
: >fault
cat >bin/rclone <<'END'
#!/bin/sh
real() { PATH=${PATH#*:} rclone "$@"; }
for word; do
    [ "$3 $previous" != 'cat --files-from-raw' ] || echo "$4 $5 $(wc -l <"$word")" >>"$HOME/reads"
    previous=$word
done
. "$HOME/fault"
real "$@"
END
chmod +x bin/rclone
