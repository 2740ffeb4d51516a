# Backs up the running samples/Sharding with the paxi command, and restores it into a new application of one node.

check_sharding_backup() { # check_sharding_backup FOLDER PAXI ADDRESS URL: the last two are those of a running node
  local before=$failed copy=$1/restored own=($(free_ports 2)) group
  mkdir -p "$copy"
  start "$copy/shop.log" env -C "$copy" "${brief[@]}" dotnet "$1/Sharding/bin/Debug/net10.0/Sharding.dll" \
    --nodes "127.0.0.1:${own[0]}" --urls "http://127.0.0.1:${own[1]}"
  restores_carts "${@:2}"
  count "paxi backs up the running sharded application, and restores its carts into a new one" $?
  end "$group"
  show_if_failed "$before" "$copy/shop.log"
}

restores_carts() { # restores_carts PAXI ADDRESS URL: the steps of check_sharding_backup
  local paxi=(timeout 180 "${brief[@]}" "$1") new=http://127.0.0.1:${own[1]} cart
  for cart in {a..f}; do
    wait_for 60 curl_ -f -o "$copy/$cart" "$3/carts/$cart" && grep -q '"first"' "$copy/$cart" || return 1
  done
  "${paxi[@]}" backup "$copy/keys" --at "$2" --timeout 60 && wait_for 180 curl_ -f "$new/health" &&
    "${paxi[@]}" restore "$copy/keys" --at "127.0.0.1:${own[0]}" --timeout 60 || return 1
  for cart in {a..f}; do
    wait_for 120 curl_ -f -o "$copy/cart" "$new/carts/$cart" && diff "$copy/$cart" "$copy/cart" || return 1
  done
  wait_for 60 curl_ -f -X PUT "$new/carts/a/restored"
}
