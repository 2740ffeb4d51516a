import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { launch, open } from "./browser.mjs";
import { configure } from "./live-cluster.mjs";

test("an EventSource resumes after a shutdown and a loss of the quorum", { timeout: 300_000 }, async t => {
    const cluster = await configure(["1.1", "1.2"], "algorithm = paxos");
    t.after(() => cluster.stop());
    const start = id => cluster.start(["server", "--id", id, "--config", "cluster.hocon"]);
    const [browser, first, second] = await Promise.all([launch(), start("1.1"), start("1.2"), cluster.bootstrap()]);
    t.after(() => browser.close());
    const { page } = await open(browser, `${cluster.http["1.1"]}/health`);
    await page.evaluate(() => {
        const [seen, source] = [window.seen, window.source] = [[], new EventSource("/v1/watch/config?state=true")];
        source.onopen = () => seen.push("open");
        for (const type of ["reset", "ready", "put", "error"]) {
            // The browser's own error events have no data.
            source.addEventListener(type, ({ data }) => data && seen.push(JSON.parse(data).value ?? type));
        }
    });
    const until = async ending => {
        await page.waitForFunction(text => seen.join().endsWith(text) || source.readyState === source.CLOSED, ending);
        assert.ok(await page.evaluate(() => source.readyState !== source.CLOSED), `it gave up before ${ending}`);
    };
    const put = async body => {
        const answer = await fetch(`${cluster.http["1.2"]}/v1/kv/config`, { method: "PUT", body });
        assert.equal(answer.status, 204, await answer.text());
        await until(body);
    };
    await until("ready");
    await put("before");

    first.kill("SIGTERM");
    await Promise.all([until("error"), once(first, "exit")]);
    await cluster.kill(second);
    const alone = start("1.1");
    await until("open,error");
    await Promise.all([alone, start("1.2")]);
    await put("after");

    // A second reset would mean that a stream with only an error has made the browser forget its last ID.
    const changes = (await page.evaluate(() => seen)).filter(one => !["open", "ready", "error"].includes(one));
    assert.deepEqual(changes, ["reset", "before", "after"]);
});
