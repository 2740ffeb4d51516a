// The replica or link that is selected, and what may be done to it.
import { useEffect, useRef, useState } from "preact/hooks";
import { Faults } from "./faults";
import { roundTripOf, toneOf } from "./ring";
import { count, duration, none } from "./text";
import type { Link, Replica, View } from "./view";

interface Props {
    view: View;
    selected: string;
    select(name: string): void;
    refused(error: unknown): void;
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
            {subject} {replica && <span class={`tag ${toneOf(replica) || (replica.leads ? "good" : "")}`}>{replica.isCutOff ? "cut off" : replica.role ?? replica.state}</span>}
        </h2>
        {view.state.faults ? <Faults view={view} selected={selected} subject={subject} refused={refused} />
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
