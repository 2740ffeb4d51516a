# Checks against the releases: their programs, built from this repository's history, and their stored data.
# start_release_builds and the checks use the functions of .ci/run and .ci/live.sh.

declare -gA release_commit=(
  [0.1.0]=a502d1f [0.2.0]=679b48a [0.3.0]=ac8a013 [0.4.0]=7a57e6f [0.5.0]=928c061 [0.6.0]=e1b52a0 [0.7.0]=fd62a5c
  [0.8.0]=9290af3
)
releases=($(printf '%s\n' "${!release_commit[@]}" | sort -V))
# The newest release stands for the others, so that a default run builds only one.
[ -n "${PAXI_EXTENDED:-}" ] || releases=("${releases[-1]}")
declare -gA release_program=()
release_cache=${XDG_CACHE_HOME:-$HOME/.cache}/paxi/released
program_in_release=src/Paxi.Node/bin/Release/net10.0/paxi.dll

build_release() { # build_release FOLDER NUMBER|COMMIT: builds paxi there and sets $released to it
  local folder=$1 commit=${release_commit[$2]:-$2} version=0.0.0-commit log=$1.log
  [ "$commit" = "$2" ] || version=$2
  released=$folder/$program_in_release
  [ -f "$folder/built-$commit" ] && return
  if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
    echo "Commit $commit is not in this clone. Run 'git fetch --unshallow'."
    return 1
  fi
  mkdir -p "$folder"
  git archive "$commit" | tar x -C "$folder" || return 1
  # In that folder, so that the release's own global.json applies. A later advisory must not fail its restore.
  (cd "$folder" && timeout --foreground 60m dotnet build src/Paxi.Node -c Release -p:RunAnalyzers=false \
    -p:GenerateDocumentationFile=false -p:NuGetAudit=false "-p:MinVerVersionOverride=$version") >"$log" 2>&1 ||
    { grep -m 5 error "$log"; return 1; }
  touch "$folder/built-$commit"
}

build_releases() { # a release that is already in the cache is reused
  local number
  for number in "${releases[@]}"; do build_release "$release_cache/$number" "$number"; done
}

start_release_builds() { # start_release_builds [env SETTING...]
  in_background count_releases "releases" "$@" bash -uc 'source .ci/released.sh && build_releases'
}

count_releases() { # count_releases NAME STATUS LOG
  local number
  cat "$3"
  for number in "${releases[@]}"; do
    [ -f "$release_cache/$number/built-${release_commit[$number]}" ] &&
      release_program[$number]=$release_cache/$number/$program_in_release
    count "release $number is built" $?
  done
}

check_released_data() { # check_released_data PAXI_DLL
  local samples=('*/paxos' '*/raft' '*/wpaxos*')
  [ -z "${PAXI_EXTENDED:-}" ] || samples=('*/*')
  step "released data opens" 15 env DOTNET_TieredPGO=0 .ci/opens "$1" "${samples[@]}"
}

check_released_clients() { # check_released_clients PAXI_DLL: call start_release_builds first
  local number
  await_background "releases"
  for number in "${releases[@]}"; do
    [ -n "${release_program[$number]:-}" ] || { count "release $number was built before its checks" 1; continue; }
    timed "a client of $number" check_released_client "$1" "$number"
  done
}

check_upgrades() { # check_upgrades PAXI_DLL: call start_release_builds first
  local number rollback
  await_background "releases"
  # The part "extended" adds the oldest release, and 0.4.0, because a replica that is rolled back to 0.4.0 must block
  # "paxi upgrade finish". It adds 0.5.0, whose envelopes do not name their sender, 0.6.0, which lacks level 5,
  # and 0.7.0, which does not say where its settings come from.
  for number in ${PAXI_EXTENDED:+0.1.0 0.4.0 0.5.0 0.6.0 0.7.0} "${releases[-1]}"; do
    [ -n "${release_program[$number]:-}" ] || { count "release $number was built before its upgrade" 1; continue; }
    [ "$number" = 0.1.0 ] && rollback= || rollback=rollback
    step "upgrade from $number under load" 12 \
      .ci/upgrade "$1" "${PAXI_EXTENDED:+paxos,}wpaxos" 4 "${release_program[$number]}" $rollback
  done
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

check_released_client() { # check_released_client PAXI_DLL NUMBER: that release's client works with present replicas
  local present=$1 number=$2 folder=$scratch/client-$2 index before=$failed ports
  local config=$folder/cluster.hocon
  ports=($(free_ports 6))
  mkdir -p "$folder"
  for index in 0 1 2; do
    echo "paxi.address.\"1.$((index + 1))\" = \"akka.tcp://paxi@127.0.0.1:${ports[$index]}\""
    echo "paxi.http-address.\"1.$((index + 1))\" = \"http://127.0.0.1:${ports[$((index + 3))]}\""
  done >"$config"
  start "$folder/up.log" dotnet "$present" up --algorithm paxos --config "$config" --data "$folder/data"
  local up=$group
  # A read, because a write that timed out and was repeated could appear twice in the key's history.
  wait_for 60 curl_ -f "http://127.0.0.1:${ports[3]}/k"
  wait_for 60 curl_ -f "http://127.0.0.1:${ports[5]}/health"
  client_reads_and_writes
  [ "$number" = 0.1.0 ] || client_uses_revisions
  end "$up"
  show_if_failed "$before" "$folder/up.log" "$folder/errors"
}

# The functions below use the variables of check_released_client.

old_paxi() { # old_paxi COMMAND ARGUMENT...
  DOTNET_TieredPGO=0 timeout 60 dotnet "${release_program[$number]}" "$1" --config "$config" "${@:2}" \
    2>>"$folder/errors"
}

old_shell() { printf '%s\n' "$@" | old_paxi shell; } # old_shell LINE...

expect() { # expect NAME OUTPUT LINE...
  diff <(echo "$2") <(printf '%s\n' "${@:3}")
  count "client of $number: $1" $?
}

client_reads_and_writes() {
  local output absent='{"key":"k","outcome":"done","error":null,"value":null,"encoding":null,'
  output=$(old_shell 'put k zero' 'put k one' 'get k' 'cas k one two' 'history k' 'delete k' 'get k --json' members |
    sed -E 's/"(slot|executed)":[0-9]+/"\1":N/g; s/"(ballot|leader)":"[0-9.]+"/"\1":"B"/g')
  expect "put, get, cas, history, delete, members" "$output" ok ok one ok '1  zero' '2  one' '3  two' ok \
    "$absent"'"slot":N,"ballot":"B","executed":N,"leader":"B"}' 'epoch 1: 1.1, 1.2, 1.3'
  expect "status" "$(old_paxi status | grep -o '[0-9]* of 3 replicas answer')" '3 of 3 replicas answer'
}

client_uses_revisions() { # what 0.2.0 added
  local output
  wait_for 30 old_paxi get s/ --prefix
  output=$(old_shell 'put s/a 1' 'put s/b 2' 'get s/ --prefix')
  expect "scan" "$output" ok ok $'s/a\t1' $'s/b\t2'

  # From the first revision, so that the watch misses nothing while it starts. It ends when the key has expired.
  output=$(old_shell 'put t/key brief --ttl 1' 'watch t/ --prefix --from 1 --limit 2' | cut -s -f 2-4)
  expect "TTL and watch" "$output" $'put\tt/key\tbrief' $'delete\tt/key'

  # The command runs under the lock, and there a second client must fail to acquire it.
  output=$(old_paxi lock job -- bash -c 'echo "${PAXI_LOCK_KEY%/*}"; "$@"; echo "second: $?"' - \
    dotnet "${release_program[$number]}" lock job --try --config "$config" -- true
    old_paxi lock job --try -- echo released)
  expect "lock" "$output" job 'second: 1' released

  output=$(old_paxi backup "$folder/backup" >/dev/null && old_shell 'delete s/ --prefix' 'get s/a' >/dev/null &&
    old_paxi restore "$folder/backup" >/dev/null && old_shell 'get s/ --prefix' 'put s/a changed' &&
    timeout 60 dotnet "$present" restore "$folder/backup" --overwrite --config "$config" >/dev/null &&
    curl_ -f "http://127.0.0.1:${ports[3]}/s/a")
  expect "backup, restored by that release and by the present program" "$output" $'s/a\t1' $'s/b\t2' ok 1
}
