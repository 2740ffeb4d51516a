// The replica or link that is selected, and what may be done to it.
import { useEffect, useRef, useState } from "preact/hooks";
import { explain, inject, type Fault } from "./api";
import { roundTripOf, toneOf } from "./ring";
import { count, duration, none, percent } from "./text";
import type { Link, Replica, View } from "./view";

const slowMs = 100;
const flakyShare = 0.2;

/** A fault ends when another of its kind, which lasts this many seconds, takes its place. */
const instant = 0.000001;

interface Props {
    view: View;
    selected: string;
    select(name: string): void;
    refused(error: unknown): void;
}

type Actions = Record<string, (seconds: number) => Fault[]>;

/** Each direction is its sender's; one that is silent cannot be told. */
function linkActions(links: Link[], view: View): Actions {
    const ways = links.flatMap(({ a, b }) => [{ at: a, id: b }, { at: b, id: a }])
        .map(way => ({ way, report: view.replicas.find(({ id }) => id === way.at)?.report })).filter(({ report }) => report);
    const each = (fault: Omit<Fault, "at">) => ways.map(({ way }) => ({ ...way, ...fault }));
    return {
        "Cut": t => each({ kind: "drop", t }),
        [`Slow by ${slowMs} ms`]: t => each({ kind: "slow", ms: slowMs, t }),
        [`Lose ${percent(flakyShare)}`]: t => each({ kind: "flaky", p: flakyShare, t }),
        "Heal": () => [...each({ kind: "drop", t: instant }), ...each({ kind: "slow", ms: 0, t: instant }), ...each({ kind: "flaky", p: 0, t: instant })],
    };
}

function replicaActions({ id, state }: Replica, links: Link[], view: View): Actions {
    const actions = linkActions(links, view);
    return {
        "Crash": t => [{ at: id, kind: "crash", t }],
        ...actions,
        "Heal": t => [...state === "crashed" ? [{ at: id, kind: "crash", t: instant } as const] : [], ...actions.Heal(t)],
    };
}

function Faults({ actions, subject, refused }: { actions: Actions; subject: string; refused(error: unknown): void }) {
    const [seconds, setSeconds] = useState(15);
    const [result, setResult] = useState({ subject, text: "", isWrong: false });
    async function act(name: string) {
        const faults = actions[name](seconds);
        setResult({ subject, text: `${name}…`, isWrong: false });
        const errors = (await Promise.allSettled(faults.map(inject))).flatMap(end => end.status === "rejected" ? [end.reason] : []);
        errors.forEach(refused);
        const part = errors.length < faults.length ? ` (${errors.length} of ${faults.length})` : "";
        const text = faults.length === 0 ? "neither replica responds" : errors.length > 0 ? explain(errors[0]) + part : "done";
        setResult({ subject, text: `${name}: ${text}`, isWrong: text !== "done" });
    }

    return <div class="faults" role="group" aria-label={`Faults of ${subject}`}>
        {Object.keys(actions).filter(name => name !== "Heal").map(name => <button key={name} class="fault" onClick={() => act(name)}>{name}</button>)}
        <label>for <select value={seconds} onChange={event => setSeconds(Number(event.currentTarget.value))}>
            {[5, 15, 60, 300].map(time => <option key={time} value={time}>{time} s</option>)}
        </select></label>
        <button class="good" onClick={() => act("Heal")}>Heal</button>
        <span role="status" class={result.isWrong ? "wrong" : "soft"}>{result.subject === subject && result.text}</span>
    </div>;
}

function Links({ links, from, select }: { links: Link[]; from: string; select(name: string): void }) {
    return <table>
        <thead><tr><th>Link to</th><th class="figure">Round trip</th><th class="figure">Messages/s</th><th class="figure">Lost/s</th></tr></thead>
        <tbody>{links.map(link => <tr key={link.name} class={link.isCut ? "wrong" : link.fault ? "fault" : link.isUp ? "" : "soft"}>
            <th scope="row"><button class="plain" aria-label={`Link ${link.name} ${link.fault ?? ""}`} onClick={() => select(link.name)}>
                {link.a === from ? link.b : link.a}
            </button></th>
            <td class="figure">{roundTripOf(link)}</td>
            <td class="figure">{count(link.messagesPerSecond)}</td>
            <td class="figure">{count(link.droppedPerSecond)}</td>
        </tr>)}</tbody>
    </table>;
}

const Facts = ({ facts }: { facts: Record<string, string> }) =>
    <dl class="facts">{Object.entries(facts).map(([name, value]) => <div key={name}><dt>{name}</dt><dd>{value || none}</dd></div>)}</dl>;

function Roles({ replica: { report } }: { replica: Replica }) {
    const [isOpen, setOpen] = useState(false);
    return report && <details onToggle={event => setOpen(event.currentTarget.open)}>
        <summary>Status by role</summary>
        {isOpen && <div class="roles" tabIndex={0}>
            {Object.entries(report.roles).map(([role, facts]) => <div key={role}><h3>{role}</h3><Facts facts={facts ?? {}} /></div>)}
        </div>}
    </details>;
}

export function Details({ view, selected, select, refused }: Props) {
    const [replica, link] = [view.replicas.find(({ id }) => id === selected), view.links.find(({ name }) => name === selected)];
    const links = view.links.filter(({ a, b }) => a === selected || b === selected);
    const heading = useRef<HTMLHeadingElement>(null);
    const hasGone = useRef(false);
    useEffect(() => {
        if (hasGone.current) heading.current?.focus();
        hasGone.current = false;
    }, [selected]);
    // The button that was pressed goes with the selection, and would take the focus with it.
    const go = (name: string) => {
        hasGone.current = true;
        select(name);
    };
    const subject = `${link ? "Link" : "Replica"} ${selected}`;
    return <section class="details" aria-labelledby="details">
        <h2 id="details" ref={heading} tabIndex={-1}>
            {subject} {replica && <span class={`tag ${toneOf(replica) || (replica.leads ? "good" : "")}`}>{replica.role ?? replica.state}</span>}
        </h2>
        {view.state.faults ? <Faults subject={subject} refused={refused} actions={link ? linkActions([link], view) : replicaActions(replica!, links, view)} />
            : <p class="soft">Fault injection is disabled. Set <code>paxi.admin = on</code> to enable it.</p>}
        {link && <>
            <Facts facts={{
                "Round trip": roundTripOf(link), "Fault": link.fault ?? "none",
                "Messages per second": count(link.messagesPerSecond), "Lost per second": count(link.droppedPerSecond),
            }} />
            <p class="ends">{[link.a, link.b].map(id => <button key={id} onClick={() => go(id)}>Replica {id}</button>)}</p>
        </>}
        {replica && <>
            {(replica.unready || replica.report?.reason)
                && <p class={toneOf(replica)}>{replica.unready ?? replica.report?.reason}</p>}
            {replica.state === "unreachable" &&
                <p class="wrong">No response for {duration(view.state.replicas.find(({ id }) => id === selected)!.silent_ms)}.</p>}
            {replica.catchUp && <p class="fault">Catching up: {replica.catchUp}</p>}
            {replica.report && !replica.report.links &&
                <p class="soft">This replica reports only its status. It runs an older version or is embedded in an application.</p>}
            {links.length > 0 && <Links links={links} from={selected} select={go} />}
            <Roles replica={replica} />
        </>}
    </section>;
}
