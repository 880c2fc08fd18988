# The part of the awk program that copies a plain cassandra.yaml without its secrets, which saves a
# remote command. yaml_copy.rs has the rules, and sets $amount_endings, $word_keys and $member_keys.
# shellcheck shell=sh disable=SC2016,SC2034 # options.sh runs the program.
yaml_copy='
  function is_listed(list, word) { return index(" " list " ", " " word " ") }
  function copy(text) { yaml_lines = yaml_lines "yaml-line " FNR " " text "\n" }
  # Sets `token` to a value without its comment, and `bare` to it without quotes. Fails unless the
  # value certainly ends in this line.
  function split_value(text,   quote, end) {
    sub(/^ +/, "", text)
    quote = substr(text, 1, 1)
    if (quote != "" && index(quotes, quote)) {
      end = index(substr(text, 2), quote)
      token = substr(text, 1, end + 1); bare = substr(text, 2, end - 1)
      return end && !index(bare, "\\") && substr(text, end + 2) ~ /^( +(#.*)?)?$/
    }
    sub(/(^| )#.*/, "", text); sub(/ +$/, "", text)
    token = bare = text
    return text == "" || text ~ /^([A-Za-z0-9_.\/~]|-[0-9])/ && text !~ /:( |$)/
  }
  function is_word() { return bare ~ /^[A-Za-z0-9_ .,:\/-]+$/ && bare !~ /:\/\// }
  function copy_line(   head, key, ending) {
    if (/[^ -~]/) return 0
    if (top_key == "data_file_directories" && match($0, /^ *- /)) {
      head = substr($0, 1, RLENGTH)
      if (!split_value(substr($0, RLENGTH + 1)) || !is_word()) return 0
      copy(head token)
      return 1
    }
    if (!match($0, /^ *(- +)?[a-z][a-z0-9_]*:( |$)/)) return 0
    head = substr($0, 1, RLENGTH)
    if (!split_value(substr($0, RLENGTH + 1))) return 0
    key = head; gsub(/[ :-]/, "", key)
    ending = key; sub(/.*_/, "", ending)
    if (/^[a-z]/) top_key = key
    if (bare ~ /^(true|false|null|~)?$/) copy(head token)
    else if (!/^[a-z]/ && !is_listed(member_keys, key)) copy(head "hidden")
    else if (!/^[a-z]/ || is_listed(word_keys, key)) { if (!is_word()) return 0; copy(head token) }
    else if (is_listed(amount_endings, ending) && bare ~ /^-?[0-9.]+([mnu]?s|[mhd]|([KMG]i)?B(\/s)?)?$/) copy(head token)
    else return 0
    return 1
  }
  FILENAME == ENVIRON["YAML"] {
    sub(/\r$/, "")
    if (/\r/ || !/^ *(#|$)/ && !copy_line()) is_unusual = 1
    next
  }
  END { if (ENVIRON["YAML"] != "" && !is_unusual) printf "%syaml-copy yes\n", yaml_lines }
'
