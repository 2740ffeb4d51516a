// node web/tests/live-cost.mjs: the processor time that one viewer costs replicas which have nothing else to do. Linux only.
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { configure } from "./live-cluster.mjs";

// The runtime compiles a method again after 30 calls, which is half a minute of looking.
const [warmUpSeconds, seconds] = [36, 12];

/** In hundredths of a second. */
function ticks({ pid }) {
    const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1].split(" ");
    return Number(fields[11]) + Number(fields[12]);
}

async function percentOfCore(processes, seconds, address) {
    const before = processes.map(ticks);
    for (let second = 0; second < seconds; second++) {
        await Promise.all([sleep(1000), address && fetch(`${address}/_paxi/state`).then(answer => answer.json())]);
    }

    return processes.map((child, index) => ((ticks(child) - before[index]) / seconds).toFixed(2)).join(" ");
}

async function measure(name, ids, algorithm, starts) {
    const cluster = await configure(ids, `algorithm = ${algorithm}`);
    try {
        const started = Promise.all(starts.map(words => cluster.start(words)));
        const [processes] = await Promise.all([started, cluster.bootstrap()]);
        await percentOfCore(processes, warmUpSeconds, cluster.http[ids[0]]);
        const watched = await percentOfCore(processes, seconds, cluster.http[ids[0]]);
        console.log(`${name}, % of a core by process: ${watched} with a viewer, ${await percentOfCore(processes, seconds)} without`);
    } finally {
        await cluster.stop();
    }
}

const three = ["1.1", "1.2", "1.3"];
await Promise.all([
    measure("paxos, 3 processes", three, "paxos", three.map(id => ["server", "--id", id])),
    measure("wpaxos, 9 in one process", [1, 2, 3].flatMap(zone => [1, 2, 3].map(node => `${zone}.${node}`)), "wpaxos", [["up"]]),
]);
