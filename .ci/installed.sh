# Every way to install, as docs/getting-started/install.md has them, in empty folders outside of the checkout; then the samples run.

installed() { # installed FOLDER [env SETTING...]
  local folder=$1 before=$failed ports index way
  # Packages of Paxi get a version that no cache has, and go into none that stays.
  local version=0.9.0-ci.$EPOCHSECONDS
  local cache=${NUGET_PACKAGES:-$HOME/.nuget/packages}
  local elsewhere=("${@:2}" "NUGET_PACKAGES=$folder/cache" "NUGET_FALLBACK_PACKAGES=$cache" timeout 300)
  local log=$folder/log checkout=$PWD
  mkdir -p "$folder"
  cp global.json "$folder"
  echo "<configuration><packageSources><add key=\"paxi\" value=\"feed\" /></packageSources></configuration>" >"$folder/nuget.config"

  selected extended && in_background check_archive "the archive is built" \
    "${building_in_background[@]}" deploy/build-archive "$folder/archive"
  timeout 300 dotnet pack -c Release --no-build -warnaserror "-p:MinVerVersionOverride=$version" -o "$folder/feed" >"$log" 2>&1
  count "dotnet pack" $?
  # Packing paxi-bench asks for the first target, which can happen before paxi itself is packed.
  timeout 120 dotnet msbuild src/Paxi.Node '-t:GetCopyToPublishDirectoryItems;ResolveReferences' \
    -p:Configuration=Release -p:BuildProjectReferences=false -getItem:ReferenceCopyLocalPaths | grep Paxi.Remoting.dll >/dev/null
  count "the tool paxi has its libraries if paxi-bench is packed first" $?
  (cd "$folder" && tool paxi && tool paxi-bench) >>"$log" 2>&1
  count "the tools are installed" $?
  first_run "$folder/empty"

  ports=($(free_ports 5))
  for index in 1 2 3; do
    echo "paxi.address.\"1.$index\" = \"akka.tcp://paxi@127.0.0.1:${ports[$index]}\""
  done >"$folder/cluster.hocon"
  # A machine that is busy with so many starts is no failure.
  echo "paxi.client.timeout = 60s" >>"$folder/cluster.hocon"
  start "$folder/up.log" "${brief[@]}" "$folder/tools/paxi" up --config "$folder/cluster.hocon" --data "$folder/data"
  local up=$group

  # What is committed, as a stranger gets it.
  git clone -q . "$folder/clone"
  for way in package ${PAXI_EXTENDED:+reference}; do
    (cd "$folder" && samples "$way") >>"$log" 2>&1
    count "the samples are built, by $way" $?
    run_samples "$folder/$way" "${ports[4]}" >>"$log" 2>&1
    count "the samples run, by $way" $?
  done
  end "$up"
  selected extended && run_sharding "$folder/package"

  (cd "$folder" && "${elsewhere[@]}" tools/paxi-bench local --clients 2 --seconds 1 --warm-up 0 --check \
    --out bench && ls bench/charts/*.png) >>"$log" 2>&1
  count "the tool paxi-bench starts replicas, measures and draws charts" $?
  (cd "$folder" && tutorial) >>"$log" 2>&1
  count "the tutorial creates, tests, simulates, films and benchmarks a protocol" $?
  (cd "$folder" && build_user_suite) >>"$log" 2>&1
  count "a user's tests are built" $?
  run_user_suite "a user's tests"
  show_if_failed "$before" "$log" "$folder/up.log"
}

first_run() { # first_run EMPTY-FOLDER: the installed tool without a file, then with the one that it writes
  local before=$failed empty=$1 here=(env -C "$1" -u PAXI_AT "${brief[@]}") program=$folder/tools/paxi
  mkdir "$empty"
  serves_put_and_get sample && grep -q 'built-in sample' "$empty.sample.log"
  count "the tool paxi serves a put and a get in an empty folder" $?
  # The folder now has the journals of another protocol.
  "${here[@]}" timeout 60 "$program" init >"$empty.init.log" 2>&1 && serves_put_and_get written &&
    grep -q 'paxos, 3 replicas' "$empty.written.log"
  count "the configuration of paxi init runs in the same folder" $?
  show_if_failed "$before" "$empty".*.log
}

check_archive() { # check_archive NAME STATUS LOG: runs when the build has ended, with the protocol of the tutorial
  count_step "$@"
  local before=$failed empty=$scratch/installed/archive
  # With this DOTNET_ROOT, a program that needs an installed runtime finds a host without one, and does not start.
  local here=(env -i -C "$empty" "DOTNET_ROOT=$empty/no-runtime") program=$empty/paxi/paxi
  mkdir -p "$empty/no-runtime/host/fxr/11.0.0"
  tar -xzf "$empty"/paxi-*.tar.gz -C "$empty" && [ -s "$program.r2r.dll" ] &&
    grep -q '^akka ' "$empty/paxi/THIRD-PARTY-NOTICES.txt" && [ -s "$empty/paxi/licenses/leveldb.txt" ] &&
    [ -s "$empty/paxi/docs/operations/security.md" ] &&
    "${here[@]}" timeout 60 "$program" init >"$empty.init.log" 2>&1 && serves_put_and_get built-in
  count "the archive serves a put and a get without an installed .NET" $?
  serves_put_and_get outside --protocol ../MyLog/bin/Release/net11.0/MyLog.dll --data outside
  count "the archive runs a protocol from a file" $?
  refuses_unlicensed_package "$empty/unlicensed"
  count "a package without a license text fails the archive's build" $?
  show_if_failed "$before" "$empty".*.log
}

refuses_unlicensed_package() { # refuses_unlicensed_package FOLDER
  mkdir -p "$1/example/1.0.0"
  echo '"path": "example/1.0.0"' >"$1/paxi.deps.json"
  echo '<license type="expression">MIT</license>' >"$1/example/1.0.0/example.nuspec"
  ! deploy/collect-licenses "$1" "$1" 2>"$1/errors" && grep -q 'no license text: example' "$1/errors"
}

serves_put_and_get() { # serves_put_and_get NAME [OPTION...]: starts paxi up with its caller's variables, and ends it
  local output=$empty.$1.log status
  start "$output" "${here[@]}" "$program" up "${@:2}"
  wait_for 90 grep -q '^ready' "$output" &&
    "${here[@]}" timeout 90 "$program" put greeting "$1" --timeout 60 >>"$empty.client.log" 2>&1 &&
    [ "$("${here[@]}" timeout 90 "$program" get greeting --timeout 60 2>>"$empty.client.log")" = "$1" ]
  status=$?
  end "$group"
  return $status
}

tool() { "${elsewhere[@]}" dotnet tool install "$1" --prerelease --source "$folder/feed" --tool-path tools; }

pinned() { sed -nE "s/.*<PackageVersion Include=\"$1\" Version=\"([0-9.]+)\".*/\1/p; s/.*<$1>(.*)<.*/\1/p" "$checkout/Directory.Packages.props"; }

sample() { # sample WAY NAME SDK PAXI-LIBRARY... [PACKAGE VERSION]...
  local way=$1 name=$2 sdk=$3; shift 3
  mkdir -p "$way/$name"
  find "$checkout/samples/$name" -maxdepth 1 \( -name '*.cs' -o -name '*.json' \) -exec cp -t "$way/$name" {} +
  {
    echo "<Project Sdk=\"$sdk\"><PropertyGroup><OutputType>Exe</OutputType><TargetFramework>net11.0</TargetFramework>"
    echo "<ImplicitUsings>enable</ImplicitUsings><Nullable>enable</Nullable></PropertyGroup><ItemGroup>"
    while [ $# -gt 0 ]; do
      case $way,$1 in
        package,Paxi.*) echo "<PackageReference Include=\"$1\" Version=\"$version\" />" ;;
        reference,Paxi.*) echo "<ProjectReference Include=\"../../clone/src/$1/$1.csproj\" />" ;;
        *) echo "<PackageReference Include=\"$1\" Version=\"$2\" />"; shift ;;
      esac
      shift
    done
    echo "</ItemGroup></Project>"
  } >"$way/$name/$name.csproj"
  echo "<Project Path=\"$name/$name.csproj\" />"
}

samples() { # samples package|reference
  mkdir -p "$1"
  {
    echo "<Solution>"
    sample "$1" Client Microsoft.NET.Sdk Paxi.Client
    sample "$1" Ask Microsoft.NET.Sdk Paxi.Actors Microsoft.Extensions.Hosting "$(pinned Microsoft.Extensions.Hosting)"
    sample "$1" Web Microsoft.NET.Sdk.Web Paxi.Client
    sample "$1" Bank Microsoft.NET.Sdk Paxi.Protocols Paxi.TestKit
    sample "$1" Replica Microsoft.NET.Sdk Paxi.Protocols \
      Akka.Remote.Hosting "$(pinned AkkaVersion)" Microsoft.Extensions.Hosting "$(pinned Microsoft.Extensions.Hosting)"
    [ "$1" = reference ] ||
      sample "$1" Integrations Microsoft.NET.Sdk Paxi.Caching Paxi.Configuration Paxi.Coordination Paxi.DistributedLock \
        Akka.Cluster.Hosting "$(pinned AkkaVersion)" \
        $(for name in Microsoft.Extensions.Hosting LightningDB; do echo "$name $(pinned $name)"; done)
    [ "$1" = reference ] ||
      sample "$1" Sharding Microsoft.NET.Sdk.Web Paxi.Persistence Paxi.Protocols \
        Akka.Cluster.Hosting "$(pinned AkkaVersion)" LightningDB "$(pinned LightningDB)"
    echo "</Solution>"
  } >"$1/Samples.slnx"
  # The analyzers have seen these sources in the checkout.
  "${elsewhere[@]}" dotnet build "$1" -p:RunAnalyzers=false -warnaserror -v quiet
}

program() { "${brief[@]}" timeout 120 dotnet "$1/$2/bin/Debug/net11.0/$2.dll" "${@:3}"; } # program FOLDER NAME ARGUMENT...

run_samples() { # run_samples FOLDER WEB-PORT
  local node first started=() web=http://127.0.0.1:$2 seat=${1##*/} status
  [ "$(program "$1" Client "localhost:${ports[1]}" | tee -a "$log" | grep -cxE 'True world|Done|again')" = 3 ] || return 1
  program "$1" Ask --at "localhost:${ports[1]}" | tee -a "$log" | grep -x hello || return 1
  [ "$(program "$1" Bank | tee -a "$log" | grep -cE '^ann has 70$|: passed$')" = 7 ] || return 1
  if [ -d "$1/Integrations" ]; then
    program "$1" Integrations "--ConnectionStrings:paxi=localhost:${ports[1]}" | tee -a "$log" | grep -E '^sent by mail-.* under fence' || return 1
  fi

  start "$1/web.log" env -C "$1/Web" "${brief[@]}" dotnet bin/Debug/net11.0/Web.dll --urls "$web" \
    "--ConnectionStrings:paxi=localhost:${ports[1]},127.0.0.1:${ports[2]}"
  started+=("$group")
  first=$(free_ports 3 | sed -n 1p)
  for node in 1 2 3; do
    start "$1/$node.log" env -C "$1" "${brief[@]}" dotnet Replica/bin/Debug/net11.0/Replica.dll --node $node --first-port "$first" \
      --bootstrap true
    started+=("$group")
  done
  wait_for 60 curl_ -f "$web/ready" &&
    [ "$(curl_ -X POST "$web/seats/$seat/ann")" = yours ] && [ "$(curl_ -X POST "$web/seats/$seat/bob")" = "taken by ann" ] &&
    wait_for 90 agree "$1"/[123].log
  status=$?
  for group in "${started[@]}"; do end "$group"; done
  [ $status -eq 0 ] || tail -n 8 "$1"/*.log
  return $status
}

agree() { grep -h '^the first was' "$@" | uniq -c | grep -q '^ *3 '; }

tutorial() { # The commands of docs/guides/new-protocol.md, with few seeds and a short benchmark; then the bug that the page plants.
  local hive="--debug:custom-hive $folder/hive" broken=broken/MyLog.dll
  dotnet new install feed/Paxi.Templates.*.nupkg $hive || return 1
  sed -n '/^```sh$/,/^```$/{/^```/!p}' "$checkout/docs/guides/new-protocol.md" |
    sed "s|^dotnet new .*|& $hive|; s|--seeds 1..1000|--seeds 1..10|
      s|^paxi-bench compare .*|& --turns 1 --clients 2 --seconds 1 --warm-up 0|" >tutorial.sh
  PATH=$folder/tools:$PATH "${elsewhere[@]}" bash -ex tutorial.sh && [ -s failover.html ] &&
    sed -i 's/ && isUpToDate//' MyLog/MyLogReplica.cs &&
    "${elsewhere[@]}" dotnet build MyLog -c Release --no-restore -o broken || return 1
  "${elsewhere[@]}" tools/paxi simulate --protocol $broken --zones 1 --seeds 1..10 --ops 300
  [ $? -eq 1 ]
}
