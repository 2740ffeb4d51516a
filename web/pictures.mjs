// Makes docs/pictures anew: films a transcript for each, filters it as a reader would, and presses "Save picture".
// node web/pictures.mjs [NAME...], after a Release build and npm ci.
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { launch, open, paxiDll, root } from "./tests/browser.mjs";

// The transcript, the filter (film/filter.ts), and what is hidden beside what the transcript hides.
const scenes = {
    election: ["paxos/3-rival", "commands=4-9", ""],
    paxos: ["paxos/2-normal-case", "commands=2-7&key=k", ""],
    wpaxos: ["wpaxos/2-steal", "commands=7-9", "clients votes decisions"],
    paxos_groups: ["paxos_groups/1-groups", "commands=3-11", "clients votes executions Commit ForwardReplies"],
    abd: ["abd/2-write-back", "commands=3-14", "clients"],
    chain: ["chain/1-writes-and-reads", "commands=2-8&key=k", "decisions"],
    epaxos: ["epaxos/2-slow-path", "commands=5-12", "clients executions"],
    hpaxos: ["hpaxos/1-fast-path", "commands=2-7&key=k", ""],
    sdpaxos: ["sdpaxos/1-three-replicas", "commands=4-8", "decisions OAck"],
    vpaxos: ["vpaxos/1-first-touch-and-move", "commands=7-8&words", "clients decisions ForwardReplies"],
    wankeeper: ["wankeeper/1-down-and-back", "commands=6-8&words", "clients decisions ForwardReplies"],
    dynamo: ["dynamo/3-sloppy-quorum", "commands=3-8", ""],
    blockchain: ["blockchain/2-fork", "commands=3-8&words", "votes decisions"],
};

const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(scenes);
const folder = mkdtempSync(join(tmpdir(), "paxi-pictures-"));
const browser = await launch();
try {
    for (const name of names) {
        if (!scenes[name]) throw new Error(`there is no picture ${name}; there are ${Object.keys(scenes).join(", ")}`);
        const [transcript, filter, hidden] = scenes[name];
        const film = join(folder, `${name}.html`);
        const scenario = join(root, "tests/Paxi.Protocols.Tests/Transcripts", `${transcript}.txt`);
        execFileSync("dotnet", [paxiDll, "simulate", "--transcript", scenario, "--film", film]);
        const { page, errors } = await open(browser, `${pathToFileURL(film)}#${filter}`, { viewport: { width: 2400, height: 700 } });
        await page.waitForSelector("#current:not(:empty)");
        await page.$$eval("#menu input:checked", (boxes, list) => boxes.filter(box => list.includes(box.name)).forEach(box => box.click()),
            hidden.split(" ").filter(Boolean));
        const [download] = await Promise.all([page.waitForEvent("download"), page.click("#save")]);
        if (errors.length > 0) throw new Error(errors.join("; "));
        await download.saveAs(join(root, "docs/pictures", `${name}.svg`));
        await page.close();
    }
} finally {
    await browser.close();
    rmSync(folder, { recursive: true });
}
