# Completes the commands of weir. `weir completion bash` prints the tables before this script.

# Prints the names that a command lists: those at the start of its JSON lines. The options say whom to ask.
_weir_listed() {
  local -a asked=()
  local i
  for ((i = 2; i < ${#typed[@]}; i++)); do
    case ${typed[i - 1]} in
      --server | --token-file | --ca) asked+=("${typed[i - 1]}" "${typed[i]}") ;;
    esac
  done
  # shellcheck disable=SC2086  # the command that lists is more than one word
  weir $1 --output ndjson --timeout 1 "${asked[@]}" 2>/dev/null </dev/null | sed -n 's/^{"[a-z]*":"\([^"\\]*\)".*/\1/p'
}

# Offers the lines in $1 that continue $2. Bash replaces only $3, the part of $2 after a quote or one of : = @.
_weir_offer() {
  local begun=${2#[\'\"]} name
  local kept=${begun%"$3"}
  local -a names
  # Clients choose the names of groups, and bash inserts a name as it is. Within quotes, some cannot be made safe.
  # shellcheck disable=SC2016  # these are patterns for sed
  local edit='/[!"$'\''`]/d'
  [[ $begun == "$2" ]] && edit='s/[][ !"#$&'\''()*;<>?^`{|}]/\\&/g; s/^~/\\~/'
  IFS=$'\n' read -rd '' -a names < <(LC_ALL=C sed "$edit" <<<"$1")
  COMPREPLY=()
  for name in "${names[@]}"; do
    [[ $name == "$begun"* ]] && COMPREPLY+=("${name#"$kept"}")
  done
  return 0
}

_weir() {
  # Not COMP_WORDS: they are cut at the colon of an address.
  local line=${COMP_LINE:0:COMP_POINT}
  local -a typed
  read -ra typed <<<"$line"
  [[ $line == *[[:blank:]] ]] && typed+=('')
  local last=$((${#typed[@]} - 1)) command=weir arguments=0 offered='' listed='' i
  local word=${typed[last]} before=${typed[last - 1]}
  for ((i = 1; i < last; i++)); do
    if [[ " ${_weir_words[$command]-} " == *" ${typed[i]} "* ]]; then
      command+=" ${typed[i]}"
    elif [[ ${typed[i]} != -* && ${typed[i - 1]} != -* ]]; then
      arguments=$((arguments + 1))
    fi
  done
  if [[ -n ${_weir_choices["$command $before"]-} ]]; then
    offered=${_weir_choices["$command $before"]}
  elif [[ $word == -* ]]; then
    offered=${_weir_options[$command]-}
  elif [[ -n ${_weir_words[$command]-} ]]; then
    offered=${_weir_words[$command]}
  elif [[ $before != -* && $arguments == 0 && -n ${_weir_listings[$command]-} ]]; then
    listed=$(_weir_listed "${_weir_listings[$command]}")
  fi
  _weir_offer "${offered// /$'\n'}$listed" "$word" "${2-$word}"
}
# Where nothing is known, the names of files.
complete -o default -F _weir weir
