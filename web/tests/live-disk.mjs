import { execFileSync, spawnSync } from "node:child_process";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "./browser.mjs";

export const canHangDisks = process.platform === "linux" && spawnSync("cc", ["--version"]).status === 0;

/** Compiles the library with which the robustness test blocks the syncs of a process. */
export function hangingDisks(folder) {
    const input = readFileSync(join(root, "tests/Paxi.Processes.Tests/Robustness/Cluster/Disk.cs"), "utf8").split('"""')[1];
    const [library, marker] = [join(folder, "disk.so"), id => join(folder, `${id}.hung`)];
    execFileSync("cc", ["-shared", "-fPIC", "-o", library, "-x", "c", "-"], { input });
    return {
        env: id => ({ LD_PRELOAD: library, DISK_HUNG: marker(id), DISK_BLOCKED: join(folder, "blocked") }),
        hang: id => writeFileSync(marker(id), ""),
        resume: id => rmSync(marker(id)),
    };
}
