import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { paxiDll } from "./browser.mjs";

// No other check uses this range (.ci/ports.sh).
const [firstPort, portCount] = [11500, 500];
let tried = Math.floor(Math.random() * portCount);

async function freePort() {
    for (let left = portCount; left > 0; left--) {
        const port = firstPort + tried++ % portCount;
        const server = createServer().listen(port, "127.0.0.1");
        if (await once(server, "listening").then(() => true, () => false)) {
            await once(server.close(), "close");
            return port;
        }
    }

    throw new Error(`no free port from ${firstPort} on`);
}

/** A configuration for these replicas on loopback, in a directory of its own; `settings` go into the section paxi. */
export async function configure(ids, settings) {
    const folder = mkdtempSync(join(tmpdir(), "paxi-page-"));
    const [http, lines, running] = [{}, ["client.timeout = 60s", settings], new Set()];
    for (const id of ids) {
        http[id] = `http://127.0.0.1:${await freePort()}`;
        lines.push(`address."${id}" = "akka.tcp://paxi@127.0.0.1:${await freePort()}"`, `http-address."${id}" = "${http[id]}"`);
    }

    writeFileSync(join(folder, "cluster.hocon"), `paxi {\n${lines.join("\n")}\n}\n`);
    const kill = child => running.has(child) && child.kill("SIGKILL") && once(child, "exit");
    return {
        folder,
        http,
        kill,
        /** Starts paxi with these arguments; resolves to its process once its output matches `ready`. */
        start(words, { ready = /\bready\b/, env } = {}) {
            const child = spawn("dotnet", [paxiDll, ...words], { cwd: folder, env: { ...process.env, ...env }, stdio: ["ignore", "pipe", "pipe"] });
            running.add(child);
            let said = "";
            return new Promise((resolve, reject) => {
                for (const stream of [child.stdout, child.stderr]) stream.on("data", text => ready.test(said += text) && resolve(child));
                child.on("exit", () => {
                    running.delete(child);
                    reject(new Error(`paxi ${words.join(" ")} has ended:\n${said}`));
                });
            });
        },
        /** Creates the cluster as soon as all its servers run. None of them is ready before that. */
        bootstrap: () => promisify(execFile)("dotnet", [paxiDll, "bootstrap", "--timeout", "120"], { cwd: folder }),
        async stop() {
            await Promise.all([...running].map(kill));
            rmSync(folder, { recursive: true });
        },
    };
}
