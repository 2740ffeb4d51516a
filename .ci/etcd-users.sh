# The programs for the tests of the category etcd-users: etcd, Kubernetes, and Patroni with PostgreSQL.
# Source this file and call install_etcd_users, or install_etcd for etcd and etcdctl alone. They install what is
# missing, and add the programs to PATH.

etcd_version=3.5.16
patroni_version=4.0.7
# The release of Debian that has these versions. Its packages are only unpacked, and also run on Debian 12.
debian_suite=trixie
unpacked_folder=${XDG_CACHE_HOME:-$HOME/.cache}/paxi
# Under root, Patroni runs as the user postgres, who cannot read root's home.
[ "$EUID" -ne 0 ] || unpacked_folder=/var/cache/paxi
kubernetes_version=1.34.3
kubernetes_folder=${XDG_CACHE_HOME:-$HOME/.cache}/paxi/kubernetes-$kubernetes_version

install_etcd_users() { # fails if a program is still missing; the tests that need it are then skipped
  local program status=0
  add_etcd_users_to_path
  install_debian_etcd_users || status=1
  install_etcd || status=1
  install_patroni || status=1
  install_kubernetes || status=1
  add_etcd_users_to_path
  for program in etcd etcdctl kube-apiserver kube-controller-manager patroni pg_ctl psql; do
    command -v "$program" >/dev/null || { echo "$program is not installed."; status=1; }
  done
  return $status
}

add_etcd_users_to_path() { # Debian keeps the server programs of PostgreSQL off the PATH
  local folder
  for folder in "$kubernetes_folder/bin" /usr/lib/postgresql/*/bin; do
    [[ ! -d $folder || :$PATH: == *":$folder:"* ]] || export PATH=$PATH:$folder
  done
}

install_etcd() {
  local folder=$unpacked_folder/etcd-$etcd_version
  has_version "$etcd_version" etcd --version && has_version "$etcd_version" etcdctl version && return
  uses_installed etcdctl "$etcd_version" && return
  unpack_debian "$folder" "$etcd_version" etcd-server etcd-client || return 1
  export PATH=$folder/usr/bin:$PATH
  has_version "$etcd_version" etcd --version
}

install_patroni() {
  local folder=$unpacked_folder/patroni-$patroni_version
  has_version "$patroni_version" patroni --version && return
  uses_installed patroni "$patroni_version" && return
  unpack_debian "$folder" "$patroni_version" patroni || return 1
  install -D /dev/stdin "$folder/bin/patroni" <<END || return 1
#!/bin/sh
PYTHONPATH="$folder/usr/lib/python3/dist-packages" exec "$folder/usr/bin/patroni" "\$@"
END
  export PATH=$folder/bin:$PATH
  has_version "$patroni_version" patroni --version
}

uses_installed() { # uses_installed PROGRAM VERSION: only Debian can fetch that version, so other systems keep theirs
  ! grep -qsx ID=debian /etc/os-release && command -v "$1" >/dev/null &&
    echo "Warning: using the installed $1, although the tests are written for version $2."
}

has_version() { "${@:2}" 2>/dev/null | grep -qwF "$1"; } # has_version VERSION COMMAND...

# APT uses the system's mirror with a temporary source list and index, so the system's own remain as they are.
# It verifies the signature of the index, and the checksums of the packages.
unpack_debian() ( # unpack_debian FOLDER VERSION PACKAGE...
  folder=$1 version=$2 packages=("${@:3}") keyring=/usr/share/keyrings/debian-archive-keyring.gpg
  [ ! -d "$folder" ] || return 0
  source /etc/os-release
  mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' \
    "Release: ${VERSION_CODENAME:-}" "Component: main" 2>/dev/null | head -1)
  if [[ ${ID:-} != debian || -z $mirror ]]; then
    echo "APT has no Debian mirror. Put the programs of ${packages[*]} $version on the PATH."
    return 1
  fi

  umask 022
  mkdir -p "${folder%/*}" && work=$(mktemp -d "$folder.XXXXXX") || return 1
  trap 'rm -rf "$work"' EXIT
  cd "$work" && mkdir -p lists/partial sources.d || return 1
  # Under root, APT downloads as this user.
  [ "$EUID" -ne 0 ] || chown _apt .
  echo "deb [signed-by=$keyring target=Packages] $mirror $debian_suite main" >sources.list
  apt=(timeout 3m apt-get -q -o Acquire::Retries=3 -o "Dir::Etc::SourceList=$work/sources.list"
    -o "Dir::Etc::SourceParts=$work/sources.d" -o "Dir::State::Lists=$work/lists" -o "Dir::Cache=$work")
  "${apt[@]}" update --error-on=any && "${apt[@]}" download "${packages[@]/%/=$version-*}" || return 1
  for package in ./*.deb; do dpkg -x "$package" files || return 1; done
  mv -T files "$folder"
)

install_kubernetes() {
  command -v kube-apiserver >/dev/null && command -v kube-controller-manager >/dev/null && return
  if ! command -v micromamba >/dev/null; then
    echo "Install micromamba, or put kube-apiserver and kube-controller-manager $kubernetes_version on the PATH."
    return 1
  fi
  timeout 5m micromamba create -q -y -p "$kubernetes_folder" --override-channels -c conda-forge \
    "kubernetes-server=$kubernetes_version"
}

install_debian_etcd_users() (
  local packages=() policy=/usr/sbin/policy-rc.d
  command -v pg_ctl >/dev/null || packages+=(postgresql)
  if ! has_version "$patroni_version" patroni --version && ! uses_installed patroni "$patroni_version" >/dev/null; then
    for package in python3-{click,dateutil,dnspython,etcd,prettytable,psutil,psycopg2,urllib3,yaml}; do
      [ "$(dpkg-query -Wf '${db:Status-Status}' "$package" 2>/dev/null)" = installed ] || packages+=("$package")
    done
  fi
  [ ${#packages[@]} -gt 0 ] || return 0
  if [ "$EUID" -ne 0 ] || ! command -v apt-get >/dev/null; then
    echo "On Debian, run: sudo apt-get install ${packages[*]}"
    return 1
  fi

  # Debian starts the service of a new package unless this file forbids it. The tests start their own servers.
  if [ ! -e $policy ]; then
    trap "rm -f $policy" EXIT
    printf '#!/bin/sh\nexit 101\n' >$policy && chmod +x $policy || return 1
  fi
  timeout 2m apt-get update -q &&
    DEBIAN_FRONTEND=noninteractive timeout 5m apt-get install -q -y --no-install-recommends "${packages[@]}" || return 1

  # Nor may that service start at the next boot.
  command -v systemctl >/dev/null || return 0
  [ "${packages[0]}" != postgresql ] || systemctl disable -q postgresql
  return 0
)
