# The README's run command and its seed, member and joining nodes, then one process for each replica with a SIGKILL of the leader.

paxi=src/Paxi.Node/bin/Release/net11.0/paxi.dll

curl_() { curl -sS --max-time 5 "$@"; }

start() { # start LOG COMMAND...: in a process group of its own, which gets Ctrl-C as a terminal would send it; its id is in $group
  local log=$1; shift
  # The child opens the log later, so a caller could still read the output of an earlier command.
  : >"$log"
  set -m
  # Whoever started this script in the background may have let it ignore Ctrl-C, and what it starts inherits that.
  env --default-signal=INT "$@" >"$log" 2>&1 &
  group=$!
  set +m
  groups+=("$group")
}

wait_for() { # wait_for SECONDS COMMAND...
  local end=$((SECONDS + $1)); shift
  until "$@" >/dev/null 2>&1; do
    [ $SECONDS -lt $end ] || return 1
    sleep 0.2
  done
}

put() { curl_ -f -X PUT --data "$3" "http://127.0.0.1:$1/$2" >/dev/null; } # put PORT KEY VALUE

gets() { [ "$(curl_ -f "http://127.0.0.1:$1/$2")" = "$3" ]; } # gets PORT KEY VALUE

put_and_get() { put "$1" "$3" "$4" && gets "$2" "$3" "$4"; } # put_and_get PUT-PORT GET-PORT KEY VALUE

ended() { ! kill -0 -- "-$1" 2>/dev/null; }

show_if_failed() { # show_if_failed FAILED-BEFORE LOG...
  [ "$failed" -eq "$1" ] && return
  shift
  tail -n 30 "$@"
}

readme_tour() { # runs the shell blocks of the section "Try it"
  local commands
  commands=$(sed -n '/^## Try it/,/^## Use/p' README.md | sed -n '/^```sh/,/^```$/{/^```/!p}')
  timeout 240 bash -ec "$commands" 2>&1 | tee "$scratch/tour.log"
  # The commands of paxi see the value that curl wrote only if /v1 is served without a header.
  grep -q '^100 in ' "$scratch/tour.log" && grep -qx 100 "$scratch/tour.log" &&
    [ "$(tail -n 1 "$scratch/tour.log")" = 90 ]
}

read_at_owner() { # read_at_owner PORT ZONE KEY VALUE: reads the key, and succeeds if that zone owns it
  gets "$1" "v1/kv/$3" "$4" && curl_ -f "http://127.0.0.1:$1/owner?key=$3" | grep -q "\"owner\": *\"$2\."
}

# The number of reads before a key moves depends on the machine's load, so this reads until it has moved.
key_follows_reader() {
  wait_for 60 put 8086 v1/kv/moving here && wait_for 60 read_at_owner 8086 3 moving here &&
    wait_for 60 read_at_owner 8080 1 moving here
}

live_up() {
  local run before=$failed
  run=$(readme 'dotnet run .* -- up')
  echo "$run"
  start "$scratch/up.log" $run --data "$scratch/up"
  local up=$group
  wait_for 60 put_and_get 8080 8087 42 hello
  count "up: a put to 1.1, a get from 3.2" $?
  [ "$(timeout 30 dotnet $paxi get 42)" = hello ]
  count "paxi get" $?
  timeout 30 dotnet $paxi owner 42
  count "paxi owner" $?
  timeout 30 dotnet $paxi consensus 42
  count "paxi consensus" $?
  timeout 30 dotnet $paxi status
  count "paxi status" $?
  key_follows_reader
  count "a key moves from Virginia to its reader in California" $?
  readme_tour
  count "the README's tour" $?
  kill -INT -- "-$up"
  wait_for 20 ended "$up"
  count "up: ends on Ctrl-C" $?
  show_if_failed "$before" "$scratch/up.log"
}

live_seed_and_join() { # live_seed_and_join PAXI_DLL
  local program folder=$scratch/hosts line zone server servers=() before=$failed
  program=$(realpath "$1")
  mkdir "$folder" && cp -r hocon "$folder"
  for zone in 1 2 3; do start_readme_server $zone; done
  line=$(readme 'paxi bootstrap')
  env -C "$folder" timeout 90 dotnet "$program" ${line#paxi}
  count "paxi bootstrap creates the cluster of the seed nodes" $?
  wait_for 90 grep -q '2.1 votes' "$folder/2.log" && wait_for 90 grep -q '3.1 votes' "$folder/3.log" &&
    wait_for 30 put_and_get 8081 8083 42 hello
  count "seed and member nodes: a put and a get" $?
  start_readme_server 4
  wait_for 90 grep -q '4.1 votes' "$folder/4.log" && wait_for 30 gets 8084 42 hello
  count "zone 4 joins, votes and serves" $?
  for server in "${servers[@]}"; do end "$server"; done
  show_if_failed "$before" "$folder"/*.log
}

start_readme_server() { # start_readme_server ZONE: uses the variables of live_seed_and_join
  local line
  line=$(readme "ZONE=$1 paxi server --config hocon/node.hocon")
  line=${line% &}
  start "$folder/$1.log" env -C "$folder" "ZONE=$1" dotnet "$program" ${line#* paxi}
  servers+=("$group")
}

live_kill_leader() {
  local id leader other before=$failed
  declare -A server=() port=([1.1]=8181 [1.2]=8182 [1.3]=8183)
  for id in 1.1 1.2 1.3; do
    start "$scratch/$id.log" dotnet $paxi server --id $id --config hocon/three.hocon --data "$scratch/three"
    server[$id]=$group
  done
  timeout 90 dotnet $paxi bootstrap --config hocon/three.hocon && wait_for 60 put_and_get 8181 8183 before kept
  count "three servers: a put and a get" $?
  leader=$(timeout 30 dotnet $paxi owner before --config hocon/three.hocon)
  [ -n "${server[${leader:-none}]:-}" ] && end "${server[$leader]}"
  ended "${server[${leader:-1.1}]}"
  count "the leader, ${leader:-unknown}, is killed" $?
  other=1.1; [ "$leader" = 1.1 ] && other=1.2
  wait_for 10 put_and_get "${port[$other]}" "${port[$other]}" after "written without $leader"
  count "writes go on" $?
  gets "${port[$other]}" before kept
  count "the acknowledged write is there" $?
  if [ -n "$leader" ]; then
    start "$scratch/$leader-again.log" dotnet $paxi server --id "$leader" --config hocon/three.hocon --data "$scratch/three"
    server[$leader]=$group
    wait_for 60 gets "${port[$leader]}" after "written without $leader"
    count "the killed one comes back and serves" $?
  fi
  for id in "${!server[@]}"; do end "${server[$id]}"; done
  show_if_failed "$before" "$scratch"/1.*.log
}
