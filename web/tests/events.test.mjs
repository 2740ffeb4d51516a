import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { buildSync } from "esbuild";

const entryPoints = [fileURLToPath(new URL("../live/events.ts", import.meta.url))];
const [{ text }] = buildSync({ entryPoints, bundle: true, format: "esm", write: false }).outputFiles;
const { Events } = await import(`data:text/javascript,${encodeURIComponent(text)}`);

/** The events, oldest first, of seconds in which replicas differ so from running ones that do nothing. */
function told(...seconds) {
    const views = [{}, ...seconds].map(second => ({
        state: { regions: ["California", "Ohio"] }, links: [], groups: [],
        replicas: ["1.1", "2.1"].map(id => ({ id, state: "running", took: 0, fetched: 0, countsSteals: true, ...second[id] })),
    }));
    const events = new Events();
    seconds.forEach((_, index) => events.compare(1000 * (index + 1), views[index], views[index + 1]));
    return events.list.map(event => `${event.at / 1000} ${event.text}`).reverse();
}

test("a catch-up after a crash is not added to one before it", () => assert.deepEqual(
    told({ "1.1": { fetched: 2 } }, { "1.1": { fetched: 3 } }, { "2.1": { state: "crashed" } }, { "2.1": { fetched: 7 } }),
    ["1 1.1 caught up on 5 keys", "3 2.1 has crashed", "4 2.1 is running again", "4 2.1 caught up on 7 keys"]));

test("moves and catch-ups side by side are one event each, until one of them pauses", () => {
    const both = { "1.1": { took: 1 }, "2.1": { fetched: 2 } };

    assert.deepEqual(told(both, both, {}, { "1.1": { took: 3 } }),
        ["1 2 keys moved to California (1.1)", "1 2.1 caught up on 4 keys", "4 3 keys moved to California (1.1)"]);
});

test("replicas that fail and return together are one event each time", () => assert.deepEqual(
    told({ "1.1": { state: "unreachable" }, "2.1": { state: "unreachable" } }, {}),
    ["1 1.1, 2.1 are not responding", "2 1.1, 2.1 are responding again"]));

const move = (key, took = 1) => ({ "1.1": { took, report: { last_move: { key, from: "2.1" } } } });
const moved = (at, key) => `${at} "${key}" moved from Ohio (2.1) to California (1.1)`;

test("each of a few moves names its key and both regions, however close they are", () => {
    assert.deepEqual(told(move("a"), move("b")), [moved(1, "a"), moved(2, "b")]);
    assert.deepEqual(told(move("a"), ...Array(6).fill({}), move("b")), [moved(1, "a"), moved(8, "b")]);
});

test("many moves are counted, and keep the first name", () => {
    const counted = (at, count, key) =>
        `${at} ${count} keys moved to California (1.1), including "${key}" from Ohio (2.1)`;

    assert.deepEqual(told(move("a", 2), move("b"), {}, move("c")), [counted(1, 3, "a"), moved(4, "c")]);
    assert.deepEqual(told(...[..."abcdefg"].map(key => move(key))).slice(4), [moved(5, "e"), counted(6, 2, "f")]);
});
