// Requests to the replica that served the page. Addresses are relative, so a proxy may put the page below a path.
import type { KeyPage, State } from "./state";

/** The replica has answered with an error; the message is its line. */
export class Refusal extends Error {
    constructor(readonly status: number, line: string, readonly lacksRight: boolean) {
        super(line);
    }
}

const tokenName = "paxi-token";
let token = stored();

// A browser that forbids storage throws; then the token lasts as long as the page.
function stored(): string {
    try {
        return sessionStorage.getItem(tokenName) ?? "";
    } catch {
        return "";
    }
}

export const hasToken = () => token !== "";

export function setToken(value: string): void {
    token = value;
    try {
        if (value) sessionStorage.setItem(tokenName, value);
        else sessionStorage.removeItem(tokenName);
    } catch {
        // See stored.
    }
}

async function ask(address: string, patienceMs: number, init: RequestInit = {}): Promise<Response> {
    const headers = new Headers(init.headers);
    if (token) headers.set("Authorization", `Bearer ${token}`);
    const answer = await fetch(address, { ...init, headers, cache: "no-store", signal: AbortSignal.timeout(patienceMs) });
    if (!answer.ok) throw new Refusal(answer.status, (await answer.text()).trim(), answer.headers.has("WWW-Authenticate"));
    return answer;
}

export async function readState(): Promise<State> {
    return (await ask("_paxi/state", 3500)).json();
}

/** @param after The `next` of the previous page, which is already percent-encoded. */
export async function readKeys(prefix: string, onlyLocks: boolean, after?: string): Promise<KeyPage> {
    const query = `prefix=${encodeURIComponent(prefix)}${after ? `&after=${after}` : ""}${onlyLocks ? "&only=locks" : ""}`;
    return (await ask(`_paxi/browse?${query}`, 30_000)).json();
}

export interface Fault {
    at: string;
    kind: "crash" | "drop" | "slow" | "flaky" | "partition";
    t?: number;
    id?: string;
    ids?: string;
    heal?: "all";
    ms?: number;
    p?: number;
}

export async function inject(fault: Fault): Promise<void> {
    const query = new URLSearchParams(Object.entries(fault).map(([name, value]) => [name, String(value)]));
    await ask(`_paxi/fault?${query}`, 10_000, { method: "POST" });
}

export interface Reply {
    /** The value that was read or replaced; null if the key was absent. */
    value: Uint8Array | null;
    /** The replica that proposed a write. The ballot of a read may be that of an earlier owner, or of another key. */
    decidedBy?: string;
}

/** A ballot is COUNTER.ZONE.NODE, or all zeros for none. */
const ownerOf = (ballot: string | null) => /^\d+\.([1-9]\d*\.\d+)$/.exec(ballot ?? "")?.[1];

/** Reads, or with a value writes. As JSON, since not every key can be a path. */
export async function command(key: string, value?: string): Promise<Reply> {
    const base64 = value === undefined ? null : btoa(Array.from(new TextEncoder().encode(value), byte => String.fromCharCode(byte)).join(""));
    const body = JSON.stringify({ Key: key, Value: base64 });
    const answer = await ask("./", 60_000, { method: "POST", headers: { "Content-Type": "application/json" }, body });
    return {
        value: answer.headers.get("Paxi-Value") === "absent" ? null : new Uint8Array(await answer.arrayBuffer()),
        decidedBy: value === undefined ? undefined : ownerOf(answer.headers.get("Ballot")),
    };
}

/** One line for a change that did not end well. Without an answer nobody knows whether it took effect. */
export function explain(error: unknown): string {
    return error instanceof Refusal ? error.message : "no answer; it may or may not have taken effect";
}
