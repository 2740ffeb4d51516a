# What released versions promised: their programs, built from this repository's history, and what they stored.

released_version=a502d1f

build_released() { # build_released FOLDER [COMMIT [env SETTING...]]: builds paxi of that commit; the program is in $released afterwards
  local folder=$1 commit=${2:-$released_version} log=$1.log
  if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
    echo "commit $commit is not in this clone; 'git fetch --unshallow' brings it"
    return 1
  fi
  mkdir -p "$folder"
  git archive "$commit" | tar x -C "$folder" || return 1
  # From there, so that the global.json and the properties of that commit hold.
  (cd "$folder" && "${@:3}" dotnet build src/Paxi.Node -c Release -p:RunAnalyzers=false) >"$log" 2>&1 ||
    { grep -m 5 error "$log"; return 1; }
  released=$folder/src/Paxi.Node/bin/Release/net10.0/paxi.dll
}

is_free() { ! (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }

free_ports() { # free_ports COUNT: below those that the kernel gives to outgoing connections
  local port
  declare -A taken=()
  while [ ${#taken[@]} -lt "$1" ]; do
    port=$((15000 + RANDOM % 17000))
    [ -n "${taken[$port]:-}" ] && continue
    is_free "$port" && { taken[$port]=1; echo "$port"; }
  done
}

live_released_client() { # live_released_client PAXI_DLL: a client of the released version works with replicas of the present one
  local index before=$failed config=$scratch/released.hocon
  local ports
  ports=($(free_ports 6))
  echo "----- a client of $released_version"
  for index in 0 1 2; do
    echo "paxi.address.\"1.$((index + 1))\" = \"akka.tcp://paxi@127.0.0.1:${ports[$index]}\""
    echo "paxi.http-address.\"1.$((index + 1))\" = \"http://127.0.0.1:${ports[$((index + 3))]}\""
  done >"$config"
  start "$scratch/released-up.log" dotnet "$1" up --algorithm paxos --config "$config" --data "$scratch/released-up"
  local up=$group
  wait_for 60 put_and_get "${ports[3]}" "${ports[5]}" k zero
  printf '%s\n' 'put k one' 'get k' 'cas k one two' 'history k' 'delete k' 'get k --json' 'members' |
    timeout 60 dotnet "$released" shell --config "$config" >"$scratch/said" 2>&1
  sed -E 's/"(slot|executed)":[0-9]+/"\1":N/g; s/"(ballot|leader)":"[0-9.]+"/"\1":"B"/g' "$scratch/said" | diff - <(
    printf '%s\n' ok one ok '1  zero' '2  one' '3  two' ok
    echo '{"key":"k","outcome":"done","error":null,"value":null,"encoding":null,"slot":N,"ballot":"B","executed":N,"leader":"B"}'
    echo 'epoch 1: 1.1, 1.2, 1.3'
  )
  count "put, get, cas, history, delete, members" $?
  timeout 30 dotnet "$released" status --config "$config" | tee "$scratch/said" | grep -q '3 of 3 replicas answer'
  count "status" $?
  [ "$failed" -eq "$before" ] || cat "$scratch/said"
  end "$up"
  show_if_failed "$before" "$scratch/released-up.log"
}
