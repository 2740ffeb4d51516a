// Keys to read and set. What users stored is only ever the text of an element.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { command, explain, Refusal } from "./api";
import { clock, duration, keyText, plural } from "./text";

const maxRows = 8;
const maxShown = 2000;

interface Row {
    key: string;
    /** Missing after an error. */
    value?: string;
    note: string;
}

function show(bytes: Uint8Array | null): { value: string; note: string } {
    if (!bytes) return { value: "", note: "the key does not exist" };
    const size = bytes.length > 0 ? plural(bytes.length, "byte") : "the value is empty";
    const [head, more] = [bytes.subarray(0, maxShown), bytes.length > maxShown ? "…" : ""];
    try {
        // As a stream, so that a character which the cut divides is no error.
        return { value: new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(head, { stream: more !== "" }) + more, note: size };
    } catch {
        return { value: Array.from(head, byte => byte.toString(16).padStart(2, "0")).join(" ") + more, note: `${size}, in hex` };
    }
}

/** Cancel has the focus, so that a second Enter overwrites nothing. */
function EmptyValueQuestion({ name, answer }: { name: string; answer(isConfirmed: boolean): void }) {
    const cancel = useRef<HTMLButtonElement>(null);
    useLayoutEffect(() => cancel.current!.focus(), []);
    return <div class="question" role="alertdialog" aria-labelledby="question" onKeyDown={event => event.key === "Escape" && answer(false)}>
        <p id="question">The Value field is empty. If <b><bdi>{name}</bdi></b> has a value, this overwrites it with an empty one.</p>
        <button class="fault" onClick={() => answer(true)}>Write an empty value</button>
        <button ref={cancel} onClick={() => answer(false)}>Cancel</button>
    </div>;
}

export function Keys({ hasOwners, readsLocally, refused }: { hasOwners: boolean; readsLocally?: boolean; refused(error: unknown): void }) {
    const [key, setKey] = useState("");
    const [value, setValue] = useState("");
    const [rows, setRows] = useState<Row[]>([]);
    const [waiting, setWaiting] = useState(0);
    const [isAsking, setAsking] = useState(false);
    const valueField = useRef<HTMLInputElement>(null);

    async function run(written?: string): Promise<Row> {
        const began = performance.now();
        try {
            const reply = await command(key, written);
            const took = duration(performance.now() - began);
            const shown = show(written === undefined ? reply.value : new TextEncoder().encode(written));
            const notes = [
                `${written === undefined ? "read" : "set"} at ${clock(Date.now())} in ${took}`, shown.note,
                hasOwners && reply.decidedBy && `decided by ${reply.decidedBy}`,
                written === undefined && readsLocally && "may be out of date, because paxi.read = any",
            ];
            return { key, value: shown.value, note: notes.filter(Boolean).join(" · ") };
        } catch (error) {
            refused(error);
            return { key, note: written === undefined && !(error instanceof Refusal) ? "no answer" : explain(error) };
        }
    }

    function submit(event: SubmitEvent) {
        event.preventDefault();
        const written = (event.submitter as HTMLButtonElement | null)?.value === "set" ? value : undefined;
        setAsking(written === "");
        if (written !== "") void send(written);
    }

    function answer(isConfirmed: boolean) {
        setAsking(false);
        valueField.current!.focus();
        if (isConfirmed) void send("");
    }

    async function send(written?: string) {
        setWaiting(open => open + 1);
        const row = await run(written);
        setWaiting(open => open - 1);
        setRows(before => [row, ...before.filter(other => other.key !== row.key)].slice(0, maxRows));
    }

    // Enter reads in the first field and sets in the second.
    function setOnEnter(event: KeyboardEvent) {
        const { form } = event.currentTarget as HTMLInputElement;
        if (event.key !== "Enter" || event.isComposing) return;
        event.preventDefault();
        form!.requestSubmit(form!.querySelector<HTMLButtonElement>("[value=set]"));
    }

    const plain = { autocomplete: "off", autocapitalize: "off", spellcheck: false } as const;
    return <section class="keys" aria-labelledby="keys">
        <h2 id="keys">Read or write a key {waiting > 0 && <span class="tag">waiting…</span>}</h2>
        <form onSubmit={submit} onInput={() => setAsking(false)}>
            <label for="key">Key</label>
            <input id="key" required {...plain} value={key} onInput={event => setKey(event.currentTarget.value)} />
            <button value="read">Read</button>
            <label for="value">Value</label>
            <input id="value" ref={valueField} {...plain} value={value} onInput={event => setValue(event.currentTarget.value)} onKeyDown={setOnEnter} />
            <button value="set">Set</button>
        </form>
        {isAsking && <EmptyValueQuestion name={key} answer={answer} />}
        <ul aria-live="polite">{rows.map(row => <li key={row.key}>
            <button class="plain" onClick={() => setKey(row.key)}><bdi>{keyText(row.key)}</bdi></button>
            {row.value && <pre tabIndex={0}>{row.value}</pre>}
            <small class={row.value === undefined ? "wrong" : "soft"}>{row.note}</small>
        </li>)}</ul>
    </section>;
}
