import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { launch, open } from "./browser.mjs";
import { configure } from "./live-cluster.mjs";

const options = { timeout: 300_000 };
const laptop = { viewport: { width: 1366, height: 768 } };
let browser;
before(async () => browser = await launch());
after(() => browser.close());

const button = (page, name) => page.getByRole("button", { name, exact: true });
const replica = (page, id, says = "") => page.getByRole("button", { name: new RegExp(`^Replica ${id}, ${says}`) });
const event = (page, text) => page.locator(".events li", { hasText: text }).first().waitFor();
const verdict = (page, text) => page.locator(".verdict", { hasText: text }).waitFor();
const tile = (page, title, value) => page.locator(".tiles > div", { hasText: title }).locator("dt + dd", { hasText: value });

/** Saves a screenshot if PAXI_PAGES names a directory. */
const picture = (page, name) => process.env.PAXI_PAGES && page.screenshot({ path: `${process.env.PAXI_PAGES}/${name}.png`, fullPage: true });

describe("three processes of paxos", options, () => {
    const ids = ["1.1", "1.2", "1.3"];
    const foreign = [];
    let cluster, processes, page, errors, leader, own, other;

    before(async () => {
        cluster = await configure(ids, "algorithm = paxos, admin = on, store.quota = 1m");
        processes = Object.fromEntries(await Promise.all(ids.map(async id => [id, await cluster.start(["server", "--id", id])])));
        await fetch(`${cluster.http["1.1"]}/first`, { method: "PUT", body: "write" });
        ({ leader } = await (await fetch(`${cluster.http["1.1"]}/status`)).json());
        [own, other] = ids.filter(id => id !== leader);
        ({ page, errors } = await open(browser, cluster.http[own], laptop));
        page.on("request", request => request.url().startsWith(cluster.http[own]) || foreign.push(request.url()));
    }, options);
    after(() => cluster.stop());

    test("markup in a key and its value stays text", async () => {
        const markup = `<img src=x onerror="document.title='run'"><script>document.title='run'</script>&amp; ü`;
        await page.getByLabel("Key", { exact: true }).fill(markup);
        await page.getByLabel("Value").fill(markup);
        await page.getByLabel("Value").press("Enter");
        await page.getByText("set at").waitFor();
        await button(page, "Read").click();
        await page.getByText("read at").waitFor();

        assert.equal(await page.locator(".keys pre").textContent(), markup);
        assert.equal(await page.locator(".keys img, .keys script").count(), 0);
        assert.equal(await (await fetch(`${cluster.http[other]}/${encodeURIComponent(markup)}`)).text(), markup);
    });

    test("a full store shows in the verdict, the quota and the failed requests until a key is deleted", async () => {
        const write = async key => (await fetch(`${cluster.http[own]}/${key}`, { method: "PUT", body: "x".repeat(900_000) })).text();
        await verdict(page, "Healthy: 3 of 3 voters");
        await write("large");
        await tile(page, "Storage quota", /^[89]\d %$/).waitFor();

        // The page counts only between two polls that are close together, so one failure may be missed.
        for (let left = 30; ; left--) {
            assert.match(await write("excess"), /the store is full/);
            if (await tile(page, "Failed requests", /^[1-9]/).waitFor({ timeout: 2000 }).then(() => true, () => false)) break;
            assert.ok(left > 0, "the page counts no failed request");
        }

        await verdict(page, /Store full: .* of 1 MiB.* paxi quota SIZE/);
        await picture(page, "full");
        await fetch(`${cluster.http[own]}/large`, { method: "DELETE" });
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

    test("after a SIGKILL of the leader the page shows the new one", async () => {
        await replica(page, leader, "running, leader").waitFor();
        await cluster.kill(processes[leader]);

        await replica(page, leader, "unreachable").waitFor();
        await replica(page, `(${own}|${other})`, "running, leader").waitFor();
        await event(page, new RegExp(`(${own}|${other}) leads with ballot`));
        await verdict(page, new RegExp(`No fault tolerance left: 2 of 3 .* missing: ${leader}`));
        await picture(page, "no-tolerance");
        assert.deepEqual({ errors, foreign }, { errors: [], foreign: [] });
    });

    test("with two replicas down there is no quorum", async () => {
        await cluster.kill(processes[other]);

        await verdict(page, /No quorum: 1 of 3 .* Restart/);
        await picture(page, "no-quorum");
    });

    test("nothing is wider than a phone", async () => {
        await page.setViewportSize({ width: 390, height: 800 });

        await page.waitForFunction(() => document.documentElement.scrollWidth <= 390);
        await picture(page, "phone");
    });

    test("a page whose own replica dies says so", async () => {
        await cluster.kill(processes[own]);

        await page.getByRole("alert").getByText(`Replica ${own}, which serves this page, is not responding`).waitFor();
        assert.equal(await page.locator(".verdict").count(), 0);
    });
});

test("with access control it asks for a token, keeps it for the tab, and gets no more than its rights", options, async context => {
    const cluster = await configure(["1.1", "1.2"], `algorithm = paxos, admin = on, journal = memory, access.token = of-replicas
        access.users { replicas { token = of-replicas, may = [replicate] }, monitor { token = of-monitor, may = [read] } }`);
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
});
