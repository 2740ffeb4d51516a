# Runs samples/Sharding on three processes. installed.sh has built it from the packages.

# Node 1 is killed by default. As the oldest, it also runs the shard coordinator.
run_sharding() { # run_sharding FOLDER [NODE]: kills that node of samples/Sharding while another one takes writes
  local before=$failed victim=${2:-1} ports=(- $(free_ports 6)) started=() began=$SECONDS
  local web=http://127.0.0.1:${ports[4 + victim % 3]} acknowledged=$1/acknowledged
  start_shops "$1" --bootstrap true
  survives_kill "$1"
  count "sharded persistent actors lose no acknowledged event when a process is killed" $?
  reports_dead_voter "$1/shop$((1 + victim % 3)).log"
  count "a dead voter makes the application Degraded, and does not flood its log" $?
  check_sharding_backup "$1" "$folder/tools/paxi" "127.0.0.1:${ports[1 + victim % 3]}" "$web"
  for group in "${started[@]}"; do end "$group"; done
  show_if_failed "$before" "$1"/shop{1,2,3}.log
  before=$failed
  survives_full_store_and_tls "$1"
  count "sharded persistent actors recover after a restart with a full store and with TLS turned on" $?
  for group in "${started[@]}"; do end "$group"; done
  show_if_failed "$before" "$1"/shop{1,2,3}.log
}

start_shops() { # start_shops FOLDER [OPTION...]
  local node
  started=()
  for node in 1 2 3; do
    start "$1/shop$node.log" env -C "$1/Sharding" "${brief[@]}" dotnet bin/Debug/net11.0/Sharding.dll --node $node \
      --nodes "127.0.0.1:${ports[1]},127.0.0.1:${ports[2]},127.0.0.1:${ports[3]}" \
      --urls "http://127.0.0.1:${ports[node + 3]}" "${@:2}"
    started[node]=$group
  done
}

survives_kill() { # survives_kill FOLDER: the steps of run_sharding
  local node cart
  for node in 1 2 3; do
    wait_for 180 grep -q "moving node .*:${ports[node]}. to .Up" "$1"/shop{1,2,3}.log || return 1
  done
  wait_for 120 curl_ -f -X PUT "$web/banner/open" && wait_for 120 fills_carts first || return 1
  start "$acknowledged" bash -c 'for item in {1..5000}; do
    curl -s --max-time 5 -X PUT -o /dev/null -w "%{http_code} %{url}\n" "$1/carts/[a-f]/item$item"; done' - "$web"
  started[0]=$group
  # By then, each cart has a snapshot and has deleted events.
  wait_for 120 grep -q '/f/item14$' "$acknowledged" || return 1
  end "${started[victim]}"
  wait_for 180 grep -q 'SBR took decision' "$1"/shop{1,2,3}.log && wait_for 180 fills_carts last || return 1
  end "${started[0]}"
  for cart in {a..f}; do
    wait_for 60 curl_ -f -o "$1/cart" "$web/carts/$cart" || return 1
    { echo first; echo last; sed -n "s|^200 .*/$cart/||p" "$acknowledged"; } |
      grep -vxFf <(tr '"' '\n' <"$1/cart") | sed "s/^/Cart $cart has lost /" | grep . && return 1
  done
  grep -q '^200 ' "$acknowledged" && wait_for 60 gets "${web##*:}" banner open && wait_for 60 curl_ -f "$web/events/a"
}

reports_dead_voter() { # reports_dead_voter LOG: the logger allows one connection failure a minute for each cause
  wait_for 60 gets "${web##*:}" health Degraded && grep -q '^info: Paxi\.' "$1" &&
    [ "$(grep -cE "(AssociationError|Quarantined address|receive buffers).*:${ports[victim]}\]" "$1")" -le $((3 + (SECONDS - began) / 30)) ]
}

survives_full_store_and_tls() { # survives_full_store_and_tls FOLDER
  local cart new=(env -C "$1/Sharding" openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2)
  "${new[@]}" -subj /CN=ca -keyout ca.key -out ca.pem 2>"$1/shop1.log" &&
    "${new[@]}" -subj /CN=shop -keyout own.key -out own.pem -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE \
      -addext subjectAltName=IP:127.0.0.1 -addext extendedKeyUsage=serverAuth,clientAuth 2>"$1/shop1.log" || return 1
  start_shops "$1" --joins true --quota 1k --tls:certificate own.pem --tls:key own.key --tls:authority ca.pem
  for cart in {a..f}; do
    wait_for 180 curl_ -f -o "$1/cart" "$web/carts/$cart" && grep -q '"last"' "$1/cart" || return 1
  done
  wait_for 60 refuses_writes && wait_for 60 reports_full_store "$1/shop$((1 + victim % 3)).log"
}

reports_full_store() { # reports_full_store LOG: ASP.NET Core logs the description of a degraded check
  gets "${web##*:}" health Degraded && grep -q 'Health check .*Degraded.*the store is full' "$1"
}

refuses_writes() { curl_ -X PUT "$web/banner/a-longer-text" | grep -q 'the store is full'; }

fills_carts() { curl_ -f --fail-early -X PUT "$web/carts/[a-f]/$1"; } # fills_carts ITEM
