# Checks against the previous release, which is built from this repository's history, and the data of all releases.
# start_release_build and the checks use the functions of .ci/run and .ci/live.sh.

previous_release=1f541300
previous_program=
release_cache=${XDG_CACHE_HOME:-$HOME/.cache}/paxi/released/$previous_release
program_in_release=src/Paxi.Node/bin/Release/net11.0/paxi.dll

build_release() { # build_release FOLDER COMMIT: builds paxi there, unless it is built, and sets $released to it
  local folder=$1 commit=$2 log=$1.log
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
    -p:GenerateDocumentationFile=false -p:NuGetAudit=false -p:MinVerVersionOverride=0.0.0-commit) >"$log" 2>&1 ||
    { grep -m 5 error "$log"; return 1; }
  touch "$folder/built-$commit"
}

start_release_build() { # start_release_build [env SETTING...]
  in_background count_release "the previous release is built" "$@" \
    bash -uc 'source .ci/released.sh && build_release "$release_cache" $previous_release'
}

count_release() { # count_release NAME STATUS LOG
  count_step "$@"
  [ "$2" -ne 0 ] || previous_program=$release_cache/$program_in_release
}

await_release() { # fails if the build that start_release_build began has failed, which is counted once
  await_background "the previous release is built"
  [ -n "$previous_program" ]
}

check_released_data() { # check_released_data PAXI_DLL
  local samples=('*/paxos' '*/raft' '*/wpaxos*' '*/killed/*')
  [ -z "${PAXI_EXTENDED:-}" ] || samples=('*/*' '*/killed/*')
  step "released data opens" 15 env DOTNET_TieredPGO=0 .ci/opens "$1" "${samples[@]}"
}

check_previous_client() { # check_previous_client PAXI_DLL
  await_release && timed "a client of the previous release" serve_previous_client "$1"
}

check_upgrade() { # check_upgrade PAXI_DLL
  await_release && step "upgrade from the previous release under load" 18 \
    .ci/upgrade "$1" "${PAXI_EXTENDED:+paxos:listed,raft,wpaxos:listed,wpaxos:da70e9b6,}wpaxos" 4 "$previous_program"
}

serve_previous_client() { # serve_previous_client PAXI_DLL
  local present=$1 folder=$scratch/previous-client index before=$failed ports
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
  client_uses_revisions
  end "$up"
  show_if_failed "$before" "$folder/up.log" "$folder/errors"
}

# The functions below use the variables of serve_previous_client.

old_paxi() { # old_paxi COMMAND ARGUMENT...
  DOTNET_TieredPGO=0 timeout 60 dotnet "$previous_program" "$1" --config "$config" "${@:2}" \
    2>>"$folder/errors"
}

old_shell() { printf '%s\n' "$@" | old_paxi shell; } # old_shell LINE...

expect() { # expect NAME OUTPUT LINE...
  diff <(echo "$2") <(printf '%s\n' "${@:3}")
  count "previous client: $1" $?
}

client_reads_and_writes() {
  local output absent='{"key":"k","outcome":"done","error":null,"value":null,"encoding":null,'
  output=$(old_shell 'put k zero' 'put k one' 'get k' 'cas k one two' 'history k' 'delete k' 'get k --json' members |
    sed -E 's/"(slot|executed)":[0-9]+/"\1":N/g; s/"(ballot|leader)":"[0-9.]+"/"\1":"B"/g')
  expect "put, get, cas, history, delete, members" "$output" ok ok one ok '1  zero' '2  one' '3  two' ok \
    "$absent"'"slot":N,"ballot":"B","executed":N,"leader":"B"}' 'epoch 1: 1.1, 1.2, 1.3'
  expect "status" "$(old_paxi status | grep -o '[0-9]* of 3 replicas answer')" '3 of 3 replicas answer'
}

client_uses_revisions() {
  local output
  wait_for 30 old_paxi get s/ --prefix
  output=$(old_shell 'put s/a 1' 'put s/b 2' 'get s/ --prefix')
  expect "scan" "$output" ok ok $'s/a\t1' $'s/b\t2'

  # From the first revision, so that the watch misses nothing while it starts. It ends when the key has expired.
  output=$(old_shell 'put t/key brief --ttl 1' 'watch t/ --prefix --from 1 --limit 2' | cut -s -f 2-4)
  expect "TTL and watch" "$output" $'put\tt/key\tbrief' $'delete\tt/key'

  # The command runs under the lock, and there a second client must fail to acquire it.
  output=$(old_paxi lock job -- bash -c 'echo "${PAXI_LOCK_KEY%/*}"; "$@"; echo "second: $?"' - \
    dotnet "$previous_program" lock job --try --config "$config" -- true
    old_paxi lock job --try -- echo released)
  expect "lock" "$output" job 'second: 1' released

  output=$(old_paxi backup "$folder/backup" >/dev/null && old_shell 'delete s/ --prefix' 'get s/a' >/dev/null &&
    old_paxi restore "$folder/backup" >/dev/null && old_shell 'get s/ --prefix' 'put s/a changed' &&
    timeout 60 dotnet "$present" restore "$folder/backup" --overwrite --config "$config" >/dev/null &&
    curl_ -f "http://127.0.0.1:${ports[3]}/s/a")
  expect "backup, restored by that release and by the present program" "$output" $'s/a\t1' $'s/b\t2' ok 1
}
