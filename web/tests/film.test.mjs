import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { launch, open, paxiDll, root } from "./browser.mjs";

const folder = mkdtempSync(join(tmpdir(), "paxi-film-"));
const dotnet = (...words) => promisify(execFile)("dotnet", words, { env: { ...process.env, PAXI_FILMS: folder } });
const simulate = (...words) => dotnet(paxiDll, "simulate", ...words);
const hostile = "</script><script>reportError(1)</script><img/src/id/*film*/>&amp;\u0001";
const scenario = [
    "start paxos zones=1 nodes=3", "hide Heartbeat HeartbeatAck Poll PollAnswer", "run 300ms", "put a 1", "run 10ms",
    `# <b>${hostile}</b>\nput ${hostile} <i>v</i>`, "drop 1.1 -> 1.3 Accept", "deliver", "crash 1.3",
];
let browser;

before(async () => {
    writeFileSync(join(folder, "scenario.txt"), `# ${hostile}\n\n${scenario.map(command => `${command}\n----\n\n`).join("")}`);
    const tests = join(root, "tests/Paxi.Protocols.Tests/bin/Release/net11.0/Paxi.Protocols.Tests.dll");
    browser = await launch();
    await Promise.all([
        dotnet("test", tests, "--filter", "FullyQualifiedName~FilmExportTests.A_run_that_fails"),
        simulate("--transcript", join(folder, "scenario.txt"), "--film", join(folder, "scenario.html")),
        simulate("--transcript", join(root, "tests/Paxi.Protocols.Tests/Transcripts/wpaxos/2-steal.txt"), "--film", join(folder, "steal.html")),
        simulate("--transcript", join(root, "tests/Paxi.Protocols.Tests/Transcripts/paxos/3-rival.txt"),
            "--film", join(folder, "rival.html")),
        simulate("--algorithm", "paxos", "--ops", "300", "--seed", "1", "--faults", "transfer",
            "--film", join(folder, "transfer.html")),
        simulate("--algorithm", "wpaxos", "--ops", "300", "--faults", "none", "--film", join(folder, "seed.html")),
    ]);
});

after(async () => {
    await browser?.close();
    rmSync(folder, { recursive: true });
});

/** Opens a film for one test, which fails if the page reports an error. */
async function show(context, name, address = "", options = {}) {
    const { page, errors } = await open(browser, `${pathToFileURL(join(folder, `${name}.html`))}#${address}`, options);
    context.after(async () => {
        await page.close();
        assert.deepEqual(errors, []);
    });
    await page.waitForSelector("#current:not(:empty)");
    return page;
}

/** The current step in words, once the page has drawn it. */
function current(page) {
    return page.evaluate(() => new Promise(requestAnimationFrame).then(() => document.getElementById("current").textContent));
}

/** All steps that are shown, in words and without their times. */
function told(page) {
    return page.evaluate(async () => {
        const [position, lines] = [document.getElementById("position"), []];
        await new Promise(requestAnimationFrame);
        for (let index = 0; index <= +position.max + 8; index += 8) {
            position.value = index;
            position.dispatchEvent(new Event("input"));
            await new Promise(requestAnimationFrame);
            for (const item of document.querySelectorAll("#around li:not([hidden])")) lines[item.dataset.index] = item.textContent.split(" ms  ")[1];
        }
        return lines;
    });
}

test("the film of a planted bug jumps to the violation, whatever is filtered", async context => {
    const page = await show(context, "agreement", "key=none");
    const [, slot] = /^agreement at .*?: slot (\d+)/.exec(await page.textContent("#failure"));
    await page.click("#violation");
    assert.match(await current(page), new RegExp(`violation of agreement: slot ${slot} `));
    await page.fill("#key", "");
    await page.fill("#slot", slot);
    const decisions = (await told(page)).filter(line => / to be decided/.test(line));
    assert.ok(decisions.length > 1 && decisions.every(line => line.includes(` slot ${slot} `)), `${decisions}`);
});

test("without an address, the film of a failed run opens at the violation, filtered to its slot", async context => {
    const page = await show(context, "agreement");
    const [, slot] = /^agreement at .*?: slot (\d+)/.exec(await page.textContent("#failure"));
    assert.equal(await page.inputValue("#slot"), slot);
    assert.match(await current(page), new RegExp(`violation of agreement: slot ${slot} `));
});

test("a run opens at its first command, and shows periodic messages only on request", async context => {
    const page = await show(context, "seed");
    const steps = () => current(page).then(async () => +await page.getAttribute("#position", "max") + 1);
    const first = await current(page);
    assert.match(first, / sends to .*: ClientRequests/);
    const shown = await steps();
    await page.check("#periodic");
    assert.equal(await current(page), first);
    const all = await steps();
    assert.ok(shown < all, `${shown} of ${all} steps`);
    assert.doesNotMatch(await page.textContent("#count"), /shown/);
    await page.waitForURL(/periodic=1/);
    await page.reload();
    await page.waitForSelector("#current:not(:empty)");
    assert.deepEqual([await steps(), await page.isChecked("#periodic")], [all, true]);
});

test("it jumps between the changes of a key's owner", async context => {
    const page = await show(context, "steal");
    await page.click("#next-leader");
    const change = await current(page);
    assert.match(change, /ms  3\.1 leads in 2\.3\.1 of k, replacing 1\.1, which asked it to take over$/);
    assert.ok(await page.isDisabled("#previous-leader"));
    await page.keyboard.press("ArrowRight");
    await page.keyboard.press("Shift+L");
    assert.equal(await current(page), change);
    await page.keyboard.press("End");
    await current(page);
    assert.ok(await page.isDisabled("#next-leader"));
});

test("a new leader is told with the previous one and what has happened to it", async context => {
    const page = await show(context, "rival");

    assert.deepEqual((await told(page)).filter(line => / leads in /.test(line)),
        ["1.1 leads in 1.1.1", "1.3 leads in 2.1.3, replacing 1.1, which is paused"]);
});

test("a leader that resigns is told as the cause of the change", async context => {
    const page = await show(context, "transfer");
    const changes = [await current(page)];
    while (await page.isEnabled("#next-leader")) {
        await page.click("#next-leader");
        changes.push(await current(page));
    }

    assert.match(changes.join("\n"), /, replacing \d\.\d, which asked it to take over$/m);
});

test("where a history is not linearizable it jumps to the answer that is impossible", async context => {
    const page = await show(context, "linearizability", "hide=answers");
    const [, keys] = /: key (\S+):/.exec(await page.textContent("#failure"));
    await page.keyboard.press("v");
    assert.match(await current(page), new RegExp(`ms  client \\d+: .*\\b(${keys.replaceAll(",", "|")})\\b`));
    assert.ok(await page.$("#current.wrong"));
});

test("it filters by key, slot and type, and keeps the filter in its address", async context => {
    const page = await show(context, "scenario");
    const messages = async () => (await told(page)).filter(line => / sends to /.test(line)).map(line => /: (\w+)/.exec(line)[1]);
    assert.ok(!(await messages()).includes("Heartbeat"));
    await page.fill("#key", "a");
    assert.deepEqual((await messages()).filter(type => type !== "Commit").sort(),
        ["Accept", "Accept", "Accepted", "Accepted", "ClientReplies", "ClientRequests"]);
    await page.fill("#key", "");
    await page.fill("#slot", "3");
    assert.ok((await told(page)).some(line => /^lost from 1\.1 to 1\.3, the link drops it: Accept .*slot=3/.test(line)));
    assert.ok((await told(page)).every(line => !/slot[ =][12]\b/.test(line)));
    await page.click("#shown");
    await page.click("#none");
    await page.check("input[name=Accepted]");
    assert.deepEqual(await messages(), ["Accepted"]);
    await page.waitForURL(address => /slot=3/.test(address.hash) && /Accept%2C/.test(address.hash) && !/Accepted/.test(address.hash));
    await page.reload();
    await page.waitForSelector("#current:not(:empty)");
    assert.deepEqual(await messages(), ["Accepted"]);
});

test("what users stored stays text, in the page and in its picture", async context => {
    const page = await show(context, "scenario", `words&key=${encodeURIComponent(hostile)}`);
    assert.ok((await told(page)).includes(`1.1 executes slot 3: set ${hostile} "<i>v</i>"`));
    assert.equal(await page.textContent("#title"), `paxos: ${hostile}`);
    assert.equal(await page.textContent("#prose"), `<b>${hostile}</b>`);
    assert.deepEqual([await page.locator("script").count(), await page.locator("img, i, #prose b").count()], [2, 0]);
    const [download] = await Promise.all([page.waitForEvent("download"), page.click("#save")]);
    const svg = readFileSync(await download.path(), "utf8");
    assert.match(svg, /set &lt;\/script&gt;/);
    assert.doesNotMatch(svg, /<script|<img|\u0001/);
});

/** The pairs of texts in an SVG file that lie on each other, by the browser's measure. */
function overlaps(page, svg) {
    return page.evaluate(source => {
        const picture = document.body.appendChild(new DOMParser().parseFromString(source, "image/svg+xml").documentElement);
        // The names of the lanes stand on a ground of their own.
        const texts = [...picture.querySelectorAll("text:not([x='8'])")]
            .map(text => ({ words: text.textContent, box: text.getBBox(), turn: text.getCTM() }));
        picture.remove();
        const covers = (one, { box, turn }) => Array.from(one.words, (_, index) =>
            new DOMPoint(one.box.x + one.box.width * (index + 0.5) / one.words.length, one.box.y + one.box.height / 2)
                .matrixTransform(one.turn).matrixTransform(turn.inverse()))
            .some(({ x, y }) => x > box.x && x < box.x + box.width && y > box.y && y < box.y + box.height);
        return texts.flatMap((one, index) => texts.slice(0, index).filter(other => covers(one, other)).map(other => `${one.words} / ${other.words}`));
    }, svg);
}

test("no label lies on another, in a crowded run and in the pictures of the docs", async context => {
    const page = await show(context, "seed", "step=3000");
    const [download] = await Promise.all([page.waitForEvent("download"), page.click("#save")]);
    const pictures = join(root, "docs/pictures");
    const found = [];
    for (const file of [await download.path(), ...readdirSync(pictures).map(name => join(pictures, name))]) {
        found.push(...(await overlaps(page, readFileSync(file, "utf8"))).map(pair => `${file}: ${pair}`));
    }
    assert.deepEqual(found, []);
});

test("on a phone in the dark it fits, steps and plays by the keyboard, and tells the states", async context => {
    const page = await show(context, "scenario", "", { viewport: { width: 390, height: 800 }, colorScheme: "dark" });
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 390);
    await page.keyboard.press("ArrowRight");
    assert.match(await current(page), /1\.2 starts/);
    await page.keyboard.press("End");
    assert.match(await current(page), /1\.3 crashes/);
    const rows = await page.$$eval("#states tr", all => all.map(row => [...row.cells].map(cell => cell.textContent.trim()).join("|")));
    assert.equal(rows[1], "1.1 leads|1.1.1|3|3");
    assert.match(rows[3], /^1\.3 down\|1\.1\.1\|/);
    await page.selectOption("#speed", "16");
    await page.focus("#picture");
    await page.keyboard.press("Space");
    assert.doesNotMatch(await current(page), /crashes/);
    await page.waitForSelector("#play:text('Play')");
    assert.match(await current(page), /1\.3 crashes/);
});

test("a frame draws what is in view and not the run", async context => {
    const page = await show(context, "seed", "step=3000");
    const messages = +/([\d,]+) messages/.exec(await page.textContent("#note"))[1].replaceAll(",", "");
    const lines = await page.evaluate(async () => {
        let count = 0;
        CanvasRenderingContext2D.prototype.stroke = () => count++;
        document.getElementById("next").click();
        await new Promise(requestAnimationFrame);
        return count;
    });
    assert.ok(lines > 10 && lines < messages / 4, `${lines} lines for ${messages} messages`);
});

test("what cannot be filmed is wrong usage, in one line", async () => {
    const [wrong, film] = [join(folder, "wrong.txt"), join(folder, "wrong.html")];
    writeFileSync(wrong, "start paxos\n----\n\nfly\n----\n");
    for (const [words, stderr] of [
        [["--transcript", wrong, "--film", film], /wrong\.txt, line 4: 'fly' is not a command.*\n$/],
        [["--transcript", wrong, "--film", film, "--seed", "1"], /--transcript needs --film and takes no other options.*\n$/],
        [["--algorithm", "paxos", "--film", join(folder, "no/film.html")], /--film must be a file that can be written.*no such directory.*\n$/],
    ]) {
        await assert.rejects(simulate(...words), { code: 2, stdout: "", stderr });
    }
});
