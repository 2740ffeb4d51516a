# Ports for the shell checks, which run one after the other. What runs beside them has other ports:
#   below 10000      the fixed ports of the README and the samples, which only shell checks use
#   10000 to 11499   free_ports
#   11500 to 11999   the browser tests (web/tests/live-cluster.mjs)
#   12000 to 31999   FreePorts, which gives each .NET process its own blocks
#   from 32768       outgoing connections, and servers that bind port 0

is_free() { ! (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }

# An earlier port may not be bound yet, so each call continues after the last one. The caller must have set $scratch.
free_ports() { # free_ports COUNT: prints consecutive ports
  local first=10000 size=1500 offset=$RANDOM found=0 tries port
  [ ! -f "$scratch/port-offset" ] || offset=$(<"$scratch/port-offset")
  for ((tries = 0; tries < size; tries++)); do
    port=$((first + offset++ % size))
    [ $port -ne $first ] || found=0
    is_free $port && found=$((found + 1)) || found=0
    if [ $found -eq "$1" ]; then
      echo $offset >"$scratch/port-offset"
      seq $((port - found + 1)) $port
      return
    fi
  done
  echo "There are no $1 consecutive free ports from $first to $((first + size - 1)). Stop what listens there." >&2
  return 1
}
