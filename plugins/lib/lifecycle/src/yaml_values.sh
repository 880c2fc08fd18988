# shellcheck shell=sh

# yaml_values FILE KEY. Prints each value of a top-level key, which may be a list. The last
# occurrence counts. Fails without output if the file is unreadable, or has the key in a form that
# needs a YAML parser, such as an alias.
yaml_values() {
  [ -r "$1" ] || return 1
  # Cassandra also takes a lone CR for the end of a line.
  tr '\r' '\n' <"$1" | tr -d '\000' | LC_ALL=C awk -v key="$2" -v quotes="\"'" '
    function add(text) {
      gsub(/^[ \t]+|[ \t]+$/, "", text)
      if (text == "" || text == "~" || text == "null") return
      if (text ~ "^[" quotes "].*[" quotes "]$") text = substr(text, 2, length(text) - 2)
      if (text ~ /^[*&!|>{[]|\\/ || text ~ "[" quotes "]") is_unknown = 1
      values = values text "\n"
    }
    NR == 1 { sub(/^[^\t -~]+/, "") }
    { sub(/(^|[ \t])#.*/, "") }
    !NF { next }
    form != "flow" && /^[^ \t-]/ { form = "" }
    sub("^[" quotes "]?" key "[" quotes "]?[ \t]*:", "") { form = "open"; values = "" }
    $0 ~ "(^|[^a-z_])" key "([^a-z_]|$)" { is_unknown = 1 }
    form == "" || !NF { next }
    form == "open" && sub(/^[ \t]*\[/, "") { form = "flow" }
    form == "flow" {
      if (sub(/\][ \t]*$/, "")) form = ""
      count = split($0, items, ",")
      for (number = 1; number <= count; number++) add(items[number])
      next
    }
    sub(/^[ \t]*-[ \t]/, "") || form == "open" { add($0); form = "block"; next }
    { is_unknown = 1 }
    END {
      if (is_unknown || form == "flow") exit 1
      printf "%s", values
    }'
}
