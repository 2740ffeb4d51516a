import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { launch, open } from "./browser.mjs";
import { configure } from "./live-cluster.mjs";
import { canHangDisks, hangingDisks } from "./live-disk.mjs";

const options = { timeout: 300_000 };
const laptop = { viewport: { width: 1366, height: 768 } };
let browser;
before(async () => browser = await launch());
after(() => browser.close());

const button = (within, name) => within.getByRole("button", { name, exact: true });
const replica = (page, id, says = "") => page.getByRole("button", { name: new RegExp(`^Replica ${id}, ${says}`) });
const event = (page, text) => page.locator(".events li", { hasText: text }).first().waitFor();
const verdict = (page, text) => page.locator(".verdict", { hasText: text }).waitFor();
const tile = (page, title, value) => page.locator(".tiles > div", { hasText: title }).locator("dt + dd", { hasText: value });
const result = (page, text) => page.locator(".faults [role=status]", { hasText: text }).waitFor();
const row = (page, text) => page.locator(".browser tbody tr", { hasText: text });

async function list(page, prefix, what = "keys") {
    await page.getByLabel("Prefix").fill(prefix);
    await button(page, `List ${what}`).click();
}

/** Repeats a step that a slow machine can make too early or too late. */
async function eventually(step) {
    for (const deadline = Date.now() + 90_000; ; await setTimeout(200)) {
        try {
            return await step();
        } catch (error) {
            if (Date.now() > deadline) throw error;
        }
    }
}

const put = (address, body, headers) => eventually(async () => {
    const answer = await fetch(address, { method: "PUT", body, headers });
    assert.ok(answer.ok, await answer.text());
});

const lock = (cluster, name, holder) =>
    cluster.start(["lock", name, "--value", holder, "--ttl", "600s", "--timeout", "600s"], { ready: /./ });

/** Saves a screenshot if PAXI_PAGES names a directory. */
const picture = (page, name) => process.env.PAXI_PAGES && page.screenshot({ path: `${process.env.PAXI_PAGES}/${name}.png`, fullPage: true });

describe("three processes of paxos", options, () => {
    const ids = ["1.1", "1.2", "1.3"];
    const foreign = [];
    let cluster, disks, processes, page, errors, leader, own, other;

    before(async () => {
        cluster = await configure(ids, "algorithm = paxos, admin = on, store.quota = 1m");
        disks = canHangDisks ? hangingDisks(cluster.folder) : undefined;
        const start = id => cluster.start(["server", "--id", id], { env: disks?.env(id) });
        const started = Promise.all(ids.map(async id => [id, await start(id)]));
        await Promise.all([started, cluster.bootstrap()]);
        processes = Object.fromEntries(await started);
        await put(`${cluster.http["1.1"]}/first`, "write");
    await eventually(async () => {
      ({ leader } = await (await fetch(`${cluster.http["1.1"]}/status`)).json());
      assert.ok(leader);
    });
        [own, other] = ids.filter(id => id !== leader);
        ({ page, errors } = await open(browser, cluster.http[own], laptop));
        page.on("request", request => request.url().startsWith(cluster.http[own]) || foreign.push(request.url()));
    }, options);
    after(() => cluster.stop());

    test("markup in a key and its value stays text", async () => {
        const markup = `<img src=x onerror="document.title='run'"><script>document.title='run'</script>&amp; ü`;
        await page.getByLabel("Key", { exact: true }).fill(markup);
        await page.getByLabel("Value", { exact: true }).fill(markup);
        await page.getByLabel("Value", { exact: true }).press("Enter");
        await page.getByText("set at").waitFor();
        await button(page, "Read").click();
        await page.getByText("read at").waitFor();

        assert.equal(await page.locator(".keys pre").textContent(), markup);
        assert.equal(await page.locator(".keys img, .keys script").count(), 0);
        assert.equal(await (await fetch(`${cluster.http[other]}/${encodeURIComponent(markup)}`)).text(), markup);
    });

    test("it says which failures the cluster survives, and how many keys it stores", async () => {
        await verdict(page, "Fault tolerance: any 1 voter, but not a whole zone.");
        await tile(page, "Stored keys", /^2$/).waitFor();
    });

    test("an empty value is written only after a question, and differs from an absent one", async () => {
        const stored = async () => (await fetch(`${cluster.http[own]}/first`)).text();
        await page.getByLabel("Key", { exact: true }).fill("first");
        await page.getByLabel("Value", { exact: true }).fill("");
        await page.getByLabel("Value", { exact: true }).press("Enter");
        await page.getByRole("alertdialog").waitFor();
        await page.keyboard.press("Enter");
        await page.getByRole("alertdialog").waitFor({ state: "detached" });
        assert.equal(await stored(), "write");

        await button(page, "Set").click();
        await button(page, "Write an empty value").click();
        await page.getByText(/set at .* the value is empty/).waitFor();
        await button(page, "Read").click();
        await page.getByText(/read at .* the value is empty/).waitFor();
        await page.getByLabel("Key", { exact: true }).fill("never");
        await button(page, "Read").click();
        await page.getByText(/read at .* the key does not exist/).waitFor();
    });

    test("a shortened value ends with a whole character", async () => {
        // The escapes make the text longer than its bytes, so the cut falls inside the last character.
        await put(`${cluster.http[own]}/shortened`, `${"\n".repeat(31)}x😀`);
        await list(page, "shortened");

        await row(page, "\\nx… (36 bytes)").waitFor();
    });

    test("keys that differ only in spaces or quotes look different", async () => {
        const keys = ["trail", "trail ", '"trail "'];
        for (const key of keys) await put(`${cluster.http[own]}/${encodeURIComponent(key)}`, "spaces");
        await list(page, "");
        await row(page, "spaces").first().waitFor();

        assert.deepEqual(await row(page, "spaces").locator("th").allTextContents(),
            ['""trail ""', "trail", '"trail "']);
    });

    test("a list that was read before the tab was hidden gets a notice", async () => {
        const hide = value => page.evaluate(value => {
            Object.defineProperty(document, "hidden", { value, configurable: true });
            document.dispatchEvent(new Event("visibilitychange"));
        }, value);
        const notice = page.locator(".browser > p", { hasText: "List the keys again" });
        await eventually(async () => {
            await list(page, "trail");
            await page.getByText("Page 1: 2 keys").waitFor();
            assert.equal(await notice.count(), 0);
        });

        await hide(true);
        // Longer than the pause after which the page no longer compares two states.
        await setTimeout(7000);
        await hide(false);

        await notice.waitFor();
    });

    test("a full store shows in the verdict, the quota and the failed requests until a key is deleted", async () => {
        const write = async key => (await fetch(`${cluster.http[own]}/${key}`, { method: "PUT", body: "x".repeat(900_000) })).text();
        await verdict(page, "Healthy: 3 of 3 voters");
        await write("large");
        await tile(page, "Storage quota", /^[89]\d %$/).waitFor();

        // The page counts only between two polls that are close together, so one failure may be missed.
        await eventually(async () => {
            assert.match(await write("excess"), /the store is full/);
            await tile(page, "Failed requests", /^[1-9]/).waitFor({ timeout: 2000 });
        });

        await verdict(page, /Store full: .* of 1 MiB.* paxi quota SIZE/);
        await picture(page, "full");
        // A replica that has not applied the large write yet admits the excess one.
    for (const key of ["large", "excess"]) await fetch(`${cluster.http[own]}/${key}`, { method: "DELETE" });
        await verdict(page, "Healthy");
    });

    test("keys are listed in pages, as text, and a page may end with a binary key", async () => {
        const keys = Array.from({ length: 19 }, (_, index) => `<img src=x>${10 + index}`);
        await Promise.all([...keys, "%FE", "%FF?ttl=900s"].map(key => put(`${cluster.http[own]}/list/${key}`, "<b>a</b>\n")));
        await list(page, "list/");
        await page.getByText("Page 1: 20 keys").waitFor();

        assert.deepEqual(await row(page, "<b>a</b>\\n").locator("th").allTextContents(), [...keys, "\\udcfe"].map(key => `list/${key}`));
        await button(page, "Next").click();
        await row(page, /udcff.* of 900 s left/).waitFor();
        assert.equal(await row(page).count(), 1);
        assert.ok(await button(page, "Next").isDisabled());
        await button(page, "Previous").click();
        await page.getByText("Page 1: 20 keys").waitFor();
    });

    test("a lock shows its holder and who waits", async () => {
        const holder = await lock(cluster, "nightly", "<i>ada</i>");
        // It never gets the lock, and ends with the cluster.
        lock(cluster, "nightly", "bob").catch(() => {});
        await eventually(async () => {
            await list(page, "", "locks");
            await page.getByText(/Page 1:|Cannot list/).waitFor();
            assert.equal(await row(page, "bob is waiting").count(), 1);
        });

        await row(page, "held by <i>ada</i>").waitFor();
        assert.equal(await row(page).count(), 2);
        await cluster.kill(holder);
    });

    test("a disk that hangs is named until it responds", { skip: !canHangDisks && "needs Linux and cc" }, async () => {
        disks.hang(other);
        try {
            await put(`${cluster.http[own]}/unsynced`, "write");
            await verdict(page, new RegExp(`Disk stalled: .* Check the stalled disk of ${other}`));
            await replica(page, other, "stalled").waitFor();
            await picture(page, "disk");
        } finally {
            disks.resume(other);
        }

        await verdict(page, "Healthy");
    });

    test("a click slows a link, and its round trip shows it", async () => {
        const name = [own, other].sort().join("–");
        await page.locator(`[data-link="${name}"]`).click({ force: true });
        await button(page, "Slow by 100 ms").click();

        await event(page, `${name}: slowed by 100 ms`);
        await page.locator(".details dd", { hasText: /^[2-9]\d\d ms$/ }).waitFor();
        await button(page, "Heal").click();
        await event(page, `${name}: the fault has ended`);
    });

    test("another replica is crashed by keyboard, and catches up", async () => {
        await replica(page, other).press("Enter");
        await button(page, "Crash").press("Enter");
        await replica(page, other, "crashed").waitFor();
        await fetch(`${cluster.http[own]}/meanwhile`, { method: "PUT", body: "write" });
        await button(page, "Heal").press("Enter");

        await event(page, `${other} has caught up`);
    });

    test("Heal ends a crash that the page does not show yet, and says when there is nothing to heal", async () => {
        await page.locator(".faults select").selectOption("300");
        await button(page, "Crash").click();
        await result(page, "Crash: injected");
        await button(page, "Heal").click();
        await result(page, `Heal: ended the crash of ${other}`);
        await replica(page, other, "running").waitFor();
        await verdict(page, "Healthy");

        await button(page, "Heal").click();
        await result(page, "Heal: nothing was healed");
    });

    test("the result of a fault disappears when the fault ends", async () => {
        await page.locator(".faults select").selectOption("5");
        await button(page, "Slow by 100 ms").click();
        await result(page, "for 5 s");

        await page.locator(".faults [role=status]:empty").waitFor({ state: "attached" });
    });

    test("the result of a fault disappears when somebody else heals it", async () => {
        await page.locator(".faults select").selectOption("300");
        await button(page, "Slow by 100 ms").click();
        await result(page, "for 300 s");
        await verdict(page, "Injected and still active: the faults of 2 links.");

        await Promise.all(ids.map(id => fetch(`${cluster.http[id]}/partition?heal=all`, { method: "POST" })));

        await page.locator(".faults [role=status]:empty").waitFor({ state: "attached" });
        await page.locator(".injected").waitFor({ state: "detached" });
    });

    test("after a SIGKILL of the leader the page shows the new one", async () => {
        // On a busy machine, there may have been an election since the start.
        await eventually(async () => {
            const status = await (await fetch(`${cluster.http[own]}/status`)).json();
            if (status.leader !== leader) await fetch(`${cluster.http[status.leader]}/members?leader=${leader}`, { method: "POST" });
            assert.equal(status.leader, leader);
        });
        await replica(page, leader, "running, leader").waitFor();
        await cluster.kill(processes[leader]);

        await replica(page, leader, "unreachable").waitFor();
        await replica(page, `(${own}|${other})`, "running, leader").waitFor();
        await event(page, new RegExp(`(${own}|${other}) leads with ballot`));
        await verdict(page, new RegExp(`No fault tolerance left: 2 of 3 .* missing: ${leader}`));
        await picture(page, "no-tolerance");
        await replica(page, leader).click();
        await button(page, "Heal").click();
        await result(page, new RegExp(`nothing was healed.* No response from ${leader}`));
        assert.deepEqual({ errors, foreign }, { errors: [], foreign: [] });
    });

    test("with two replicas down there is no quorum", async () => {
        await cluster.kill(processes[other]);

        await verdict(page, /No quorum: 1 of 3 voters is running .* Restart/);
        await list(page, "list/");
        await row(page, "may be out of date").first().waitFor();
        await picture(page, "no-quorum");
    });

    test("nothing is wider than a phone", async () => {
        await page.setViewportSize({ width: 390, height: 800 });

        await page.waitForFunction(() => document.documentElement.scrollWidth <= 390);
        const sizes = await page.$$eval(".ring .node *", labels => labels.map(label => parseFloat(getComputedStyle(label).fontSize)));
        assert.ok(Math.min(...sizes) >= 11, `${sizes}`);
        await picture(page, "phone");
    });

    test("a page whose own replica dies says so", async () => {
        await cluster.kill(processes[own]);

        await page.getByRole("alert").getByText(`Replica ${own}, which serves this page, is not responding`).waitFor();
        assert.equal(await page.locator(".verdict").count(), 0);
    });
});

test("before the bootstrap, the page says how to create the cluster", options, async context => {
    const cluster = await configure(["1.1"], "algorithm = wpaxos");
    context.after(() => cluster.stop());
    // It is not ready before the bootstrap.
    cluster.start(["server", "--id", "1.1"]).catch(() => {});
    await eventually(() => fetch(`${cluster.http["1.1"]}/status`));
    const { page } = await open(browser, cluster.http["1.1"], laptop);
    context.after(() => page.close());

    await verdict(page, /Waiting for a cluster: 1\.1 has no data\. .* run paxi bootstrap once/);
    await page.getByText("no replica is running").waitFor();
    await picture(page, "bootstrap");
    await cluster.bootstrap();
    await verdict(page, "Healthy: 1 of 1 voter is running");
});

test("with access control it asks for a token, keeps it for the tab, and gets no more than its rights", options, async context => {
    const cluster = await configure(["1.1", "1.2"], `algorithm = paxos, admin = on, journal = memory, access.token = of-replicas
        access.users { replicas { token = of-replicas, may = [replicate] }, monitor { token = of-monitor, may = [read] }
            tenant { token = of-tenant, keys = [{ prefix = "a/", may = [read, write] }] } }`);
    context.after(() => cluster.stop());
    await cluster.start(["up"]);
    const { page } = await open(browser, cluster.http["1.1"]);

    await page.getByLabel("Token").fill("of-monitor");
    await page.getByLabel("Token").press("Enter");
    await page.locator(".details td", { hasText: / ms$/ }).waitFor();
    await page.reload();
    await button(page, "Crash").click();
    await page.getByText("Crash: monitor lacks the permission faults").waitFor();
    await button(page, "Forget the token").click();
    await replica(page, "1.1").waitFor({ state: "detached" });

    await put(`${cluster.http["1.1"]}/a/k`, "own", { Authorization: "Bearer of-tenant" });
    await page.getByLabel("Token").fill("of-tenant");
    await page.getByLabel("Token").press("Enter");
    await list(page, "a/");
    await row(page, "a/k").waitFor();
    await picture(page, "tenant");
    await list(page, "");
    await page.getByText("Cannot list the keys: tenant lacks the permission read").waitFor();
    assert.equal(await row(page).count(), 0);
});

test("a region that is cut off shows no stale owner, and both sides list the keys", options, async context => {
    const cluster = await configure(["1.1", "2.1", "3.1"],
        `algorithm = wpaxos, journal = memory, admin = on, placement = [{ prefix = "m/", zones = [1], fz = 0 }]`);
    context.after(() => cluster.stop());
    await cluster.start(["up", "--regions", "C,O,V"]);
    for (const key of ["account", "m/local", "zebra"]) await put(`${cluster.http["1.1"]}/${key}`, "100");
    const [{ page: inside }, { page: outside }] = await Promise.all(["1.1", "3.1"].map(id => open(browser, cluster.http[id], laptop)));
    context.after(() => Promise.all([inside.close(), outside.close()]));
    await verdict(inside, "Healthy");
    await inside.locator(".faults select").selectOption("300");
    await button(inside, "Cut off California").click();
    await verdict(inside, /Network partition: 1\.1 is running, but cut off from other voters\. 2 of 3 voters are running and connected; keys/);
    await verdict(inside, /Injected and still active: the faults of 2 links.*Remaining fault tolerance: none/);
    assert.doesNotMatch(await inside.locator(".verdict").textContent(), /Check the network/);
    await put(`${cluster.http["3.1"]}/account`, "90");

    await event(inside, /"account" moved from California \(1\.1\) to/);
    await inside.locator(".replicas tr", { hasText: /1\.1.*unknown/ }).waitFor();
    await tile(inside, "Owned keys", /^1$/).waitFor();
    await list(inside, "");
    await row(inside, /account100may be out of dateunknown/).waitFor();
    await row(inside, /m\/local100California/).waitFor();
    await list(outside, "");
    await row(outside, /account90(Ohio|Virginia)/).waitFor();
    assert.deepEqual(await row(outside, "may be out of date").locator("th").allTextContents(), ["m/local"]);
    assert.equal(await row(outside).count(), 3);

    await inside.locator('[data-link="1.1–2.1"]').dispatchEvent("click");
    await button(inside, "Heal").click();
    await result(inside, "Heal: ended the fault of 1 link. Select Heal all to end the fault of 1 link elsewhere");
    await button(inside.locator(".verdict"), "Heal all").click();
    await verdict(inside, "Healthy");
    await inside.locator(".faults [role=status]:empty").waitFor({ state: "attached" });
    await outside.getByText("The cluster has changed since this list was read").waitFor();

    // The old owner may not have heard of its loss yet, and then the sum is only an upper bound.
    await tile(inside, "Owned keys", /^(3|≤ 4)$/).waitFor();
    assert.equal(await (await fetch(`${cluster.http["1.1"]}/account`)).text(), "90");
    await tile(inside, "Owned keys", /^3$/).waitFor();

    // Seen from 1.1, a real partition looks like a failure of the others.
    await Promise.all(["2.1", "3.1"].map(id => fetch(`${cluster.http[id]}/crash?t=300`, { method: "POST" })));
    await tile(inside, "Owned keys", /^≤ [23]$/).waitFor();
});

test("with wpaxos it lists owners, rules and locks, and a table of nine replicas fits a laptop", options, async context => {
    const cluster = await configure(["1.1", "2.1", "3.1"],
        `algorithm = wpaxos, journal = memory, admin = on, grid.fz = 1
        placement = [{ prefix = "east/", zones = [2], fz = 0 }]`);
    context.after(() => cluster.stop());
    await cluster.start(["up"]);
    await put(`${cluster.http["2.1"]}/east/session?ttl=900s`, "open");
    await lock(cluster, "nightly", "ada");
    const { page } = await open(browser, cluster.http["1.1"], laptop);
    await verdict(page, /Healthy: .* A failure of 2.1 would/);
    await list(page, "");

    await row(page, /east\/session.*zone 2.*east\/ \(zones = \[2\], fz = 0\)900 s granted/).waitFor();
    await row(page, /nightly.*default .*600 s.*held by ada/).waitFor();
    await picture(page, "wpaxos");

    // The page must not ask its own replica, whose knowledge of an owner can be out of date.
    await page.route("**/owner?*", route => route.fulfill({ json: { owner: "1.1" } }));
    await page.getByLabel("Key", { exact: true }).fill("east/session");
    await button(page, "Read").click();
    await page.getByText(/read at .* 4 bytes$/).waitFor();
    await page.getByLabel("Value", { exact: true }).fill("closed");
    await button(page, "Set").click();
    await page.getByText(/set at .* decided by 2\.1$/).waitFor();

    const drop = (to, seconds) => fetch(`${cluster.http["3.1"]}/drop?id=${to}&t=${seconds}`, { method: "POST" });
    await drop("1.1", 600);
    await verdict(page, "Degraded: 1.1 receives no messages from 3.1");
    await drop("2.1", 600);
    await verdict(page, "Network partition: 3.1 is running, but cut off");
    await page.locator(".replicas tr", { hasText: /3\.1.*not ready/ }).waitFor();
    await picture(page, "partition");
    await Promise.all([drop("1.1", 0.001), drop("2.1", 0.001)]);
    await verdict(page, "Healthy");

    // Nine real replicas would take much longer to start.
    const state = await (await fetch(`${cluster.http["1.1"]}/_paxi/state`)).json();
    state.replicas = state.replicas.flatMap(one => [1, 2, 3].map(node => ({ ...one, id: `${parseInt(one.id)}.${node}` })));
    await page.route("**/_paxi/state", route => route.fulfill({ json: state }));
    await replica(page, "3.3").waitFor();
    const bottom = await page.locator(".replicas table").evaluate(table => table.getBoundingClientRect().bottom + scrollY);
    assert.ok(bottom < 640, `the table ends at ${bottom}, and a browser's toolbars leave 640 of 768 pixels`);
});
