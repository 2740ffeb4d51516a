# Backs up the running samples/Sharding with paxi, and restores it before a new application of one node starts.

check_sharding_backup() { # check_sharding_backup FOLDER PAXI ADDRESS URL: the last two are those of a running node
  local before=$failed copy=$1/restored own=($(free_ports 2)) group=
  local sample=$1/Sharding/bin/Debug/net11.0/Sharding.dll program=$2 new=http://127.0.0.1:${own[1]}
  local paxi=(timeout 180 "${brief[@]}" "$2")
  mkdir -p "$copy"
  saves_carts "$3" "$4" && restores_before_start && has_carts
  count "paxi backs up the running sharded application, and restores its carts into a new one" $?
  if [ -n "${PAXI_EXTENDED:-}" ]; then
    saves_carts "127.0.0.1:${own[0]}" "$new" && end "$group"
    restores_before_start && wait_for 120 gets "${own[1]}" running 6 && has_carts
    count "remembered entities start without a request after a restore" $?
  fi
  [ -z "$group" ] || end "$group"
  show_if_failed "$before" "$copy"/*.log
}

saves_carts() { # saves_carts ADDRESS URL
  local cart
  rm -f "$copy/keys"
  for cart in {a..f}; do
    wait_for 60 curl_ -f -o "$copy/$cart" "$2/carts/$cart" && grep -q '"first"' "$copy/$cart" || return 1
  done
  "${paxi[@]}" backup "$copy/keys" --at "$1" --timeout 60
}

restores_before_start() { # the procedure in docs/guides/embedded.md
  [ -f "$copy/keys" ] || return 1
  rm -rf "$copy/data"
  echo "paxi { algorithm = paxos, address.\"1.1\" = \"akka.tcp://paxi@127.0.0.1:${own[0]}\" }" >"$copy/restore.hocon"
  start "$copy/up.log" env -C "$copy" "${brief[@]}" "$program" up --config restore.hocon --data data
  wait_for 90 grep -q '^ready' "$copy/up.log" &&
    "${paxi[@]}" restore "$copy/keys" --config "$copy/restore.hocon" --timeout 60 || return 1
  kill -INT -- "-$group" && wait "$group"
  start "$copy/shop.log" env -C "$copy" "${brief[@]}" dotnet "$sample" --nodes "127.0.0.1:${own[0]}" --urls "$new" \
    --remember true
}

has_carts() {
  local cart
  for cart in {a..f}; do
    wait_for 180 curl_ -f -o "$copy/cart" "$new/carts/$cart" && diff "$copy/$cart" "$copy/cart" || return 1
  done
  wait_for 60 curl_ -f -X PUT "$new/carts/a/restored"
}
