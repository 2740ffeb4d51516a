// Lists keys by prefix. It scans only on request, because a scan is a command of the store. Stored data is only ever text.
import { useRef, useState } from "preact/hooks";
import { readKeys, Refusal } from "./api";
import type { KeyPage, KeyRow } from "./state";
import { clock, count, keyText, none, plural, zoneColour, zoneName } from "./text";

interface Query {
    prefix: string;
    onlyLocks: boolean;
    /** The `next` of each earlier page. */
    cursors: string[];
}

function timeToLive({ ttl }: KeyRow): string {
    return !ttl ? none : ttl.granted === null ? "unknown"
        : ttl.remaining === null ? `${count(ttl.granted)} s granted`
        : `${count(ttl.remaining)} of ${count(ttl.granted)} s left`;
}

function Lock({ row: { lock } }: { row: KeyRow }) {
    return lock?.state === "held" ? <b class="good">held by <bdi>{lock.holder}</bdi></b>
        : lock?.state === "waiting" ? <><bdi>{lock.holder}</bdi> is waiting</> : <>{lock?.state ?? none}</>;
}

function Rows({ rows, regions }: { rows: KeyRow[]; regions?: string[] }) {
    const hasRules = rows.some(row => row.rule);
    const hasOwners = hasRules || rows.some(row => row.owner);
    return <div class="wide" tabIndex={0} role="group" aria-labelledby="browser"><table>
        <thead><tr>
            <th>Key</th><th>Value</th>{hasOwners && <th>Last known owner</th>}{hasRules && <th>Placement rule</th>}<th>Time to live</th><th>Lock</th>
        </tr></thead>
        <tbody>{rows.map(row => <tr>
            <th scope="row" class="stored"><bdi>{keyText(row.key)}</bdi></th>
            <td class="stored"><bdi>{row.value}</bdi>{row.isStale && <small class="fault">may be out of date</small>}</td>
            {hasOwners && <td>{row.zone === null ? "unknown" : <span style={{ color: `var(--${zoneColour(row.zone)})` }}>
                {zoneName(row.zone, regions)}{row.owner && ` (${row.owner})`}
            </span>}</td>}
            {hasRules && <td>{row.rule}</td>}
            <td>{timeToLive(row)}</td>
            <td><Lock row={row} /></td>
        </tr>)}</tbody>
    </table></div>;
}

interface Props {
    regions?: string[];
    /** When the newest event happened. */
    changedAt?: number;
    /** When the last pause ended, during which events were missed. */
    resumedAt?: number;
}

export function KeyBrowser({ regions, changedAt = 0, resumedAt = 0 }: Props) {
    const [prefix, setPrefix] = useState("");
    const [shown, setShown] = useState<{ query: Query; page: KeyPage; at: number }>();
    const [status, setStatus] = useState({ text: "", tone: "soft" });
    const newest = useRef<Query | null>(null);

    async function load(query: Query) {
        newest.current = query;
        setStatus({ text: "Reading…", tone: "soft" });
        const page = await readKeys(query.prefix, query.onlyLocks, query.cursors.at(-1))
            .catch(error => error instanceof Refusal ? error.message : "the replica is not responding");
        if (newest.current !== query) return;
        if (typeof page === "string") {
            setShown(undefined);
            setStatus({ text: `Cannot list the keys: ${page}`, tone: "wrong" });
        } else {
            const more = page.next && page.keys.length === 0 ? ". Select Next to continue the search" : "";
            setShown({ query, page, at: Date.now() });
            setStatus({ text: `Page ${query.cursors.length + 1}: ${plural(page.keys.length, "key")} at ${clock(Date.now())}${more}`, tone: "soft" });
        }
    }

    function submit(event: SubmitEvent) {
        event.preventDefault();
        void load({ prefix, onlyLocks: (event.submitter as HTMLButtonElement | null)?.value === "locks", cursors: [] });
    }

    const cursors = shown?.query.cursors ?? [];
    const turn = (to: string[]) => load({ ...shown!.query, cursors: to });
    const doubt = !shown ? undefined
        : changedAt > shown.at ? "The cluster has changed since this list was read."
        : resumedAt > shown.at ? "This page was paused after the list was read, and may have missed changes."
        : undefined;
    return <section class="browser" aria-labelledby="browser">
        <h2 id="browser">Browse keys</h2>
        <form onSubmit={submit}>
            <label for="prefix">Prefix</label>
            <input id="prefix" placeholder="all keys" autocomplete="off" autocapitalize="off" spellcheck={false}
                value={prefix} onInput={event => setPrefix(event.currentTarget.value)} />
            <button>List keys</button>
            <button value="locks">List locks</button>
            <span role="status" class={status.tone}>{status.text}</span>
            <button type="button" disabled={cursors.length === 0} onClick={() => turn(cursors.slice(0, -1))}>Previous</button>
            <button type="button" disabled={!shown?.page.next} onClick={() => turn([...cursors, shown!.page.next!])}>Next</button>
        </form>
        {shown?.page.isStale && <p class="fault">
            This replica had no quorum for a part of the prefix, and listed its own copy of that part. Newer keys may be missing there.
        </p>}
        {doubt && <p class="fault">{doubt} List the keys again.</p>}
        {shown && shown.page.keys.length > 0 && <Rows rows={shown.page.keys} regions={regions} />}
    </section>;
}
