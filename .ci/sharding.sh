# Runs samples/Sharding on three processes. installed.sh has built it from the packages.

# Node 1 is killed by default. As the oldest, it also runs the shard coordinator.
run_sharding() { # run_sharding FOLDER [NODE]: kills that node of samples/Sharding while another one takes writes
  local before=$failed victim=${2:-1} ports=(- $(free_ports 6)) started=() node
  local web=http://127.0.0.1:${ports[4 + victim % 3]} acknowledged=$1/acknowledged
  for node in 1 2 3; do
    start "$1/shop$node.log" env -C "$1/Sharding" "${brief[@]}" dotnet bin/Debug/net10.0/Sharding.dll --node $node \
      --nodes "127.0.0.1:${ports[1]},127.0.0.1:${ports[2]},127.0.0.1:${ports[3]}" \
      --urls "http://127.0.0.1:${ports[node + 3]}"
    started[node]=$group
  done
  survives_kill "$1"
  count "sharded persistent actors lose no acknowledged event when a process is killed" $?
  for group in "${started[@]}"; do end "$group"; done
  show_if_failed "$before" "$1"/shop{1,2,3}.log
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
  wait_for 180 grep -q 'SBR acquired lease' "$1"/shop{1,2,3}.log && wait_for 180 fills_carts last || return 1
  end "${started[0]}"
  for cart in {a..f}; do
    wait_for 60 curl_ -f -o "$1/cart" "$web/carts/$cart" || return 1
    { echo first; echo last; sed -n "s|^200 .*/$cart/||p" "$acknowledged"; } |
      grep -vxFf <(tr '"' '\n' <"$1/cart") | sed "s/^/Cart $cart has lost /" | grep . && return 1
  done
  grep -q '^200 ' "$acknowledged" && wait_for 60 gets "${web##*:}" banner open && wait_for 60 curl_ -f "$web/events/a"
}

fills_carts() { curl_ -f --fail-early -X PUT "$web/carts/[a-f]/$1"; } # fills_carts ITEM
