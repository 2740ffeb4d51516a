// The deployment as a ring: no link passes through a third replica. Lengths are hundredths of the picture's width.
import { atMost, duration, none, plural, short, zoneColour } from "./text";
import type { Link, Replica, View } from "./view";

const radius = 35;

/** Between zones, in places of replicas. */
const gap = 0.7;

interface Point {
    x: number;
    y: number;
}

interface Props {
    view: View;
    /** The id of a replica, or the name of a link. */
    selected: string;
    select(name: string): void;
}

const point = (angle: number, out = radius): Point => ({ x: 50 + out * Math.sin(angle), y: 50 - out * Math.cos(angle) });
const distance = (a: Point, b: Point) => Math.hypot(a.x - b.x, a.y - b.y);
const between = (a: Point, b: Point, share: number): Point => ({ x: a.x + (b.x - a.x) * share, y: a.y + (b.y - a.y) * share });

/** A short link bows to the middle, or it would lie below the replicas. */
function bow(from: Point, to: Point): { path: string; along(share: number): Point } {
    const pull = between(between(from, to, 0.5), { x: 50, y: 50 }, Math.min(0.62, Math.max(0, (61 - distance(from, to)) / 30)));
    return {
        path: `M${from.x} ${from.y}Q${pull.x} ${pull.y} ${to.x} ${to.y}`,
        along: share => between(between(from, pull, share), between(pull, to, share), share),
    };
}

export function toneOf({ state, isBehind, isCutOff, role, unready }: Replica): string {
    return ["unreachable", "crashed", "failed"].includes(state) ? "wrong"
        : state !== "running" || unready || isBehind || isCutOff || role === "ex-leader" || role === "out of sync" ? "fault" : "";
}

export function roundTripOf(link: Link): string {
    return link.isCut ? "cut" : !link.isUp ? none : link.roundTripMs === null ? "no reply" : duration(link.roundTripMs);
}

function Zone({ zone, region, from, to, size }: { zone: number; region?: string; from: number; to: number; size: number }) {
    const [start, end, middle] = [point(from), point(to + 0.001), (from + to) / 2];
    const { x, y } = point(middle, radius + size / 2 + 4.4);
    const turn = middle * 180 / Math.PI + (Math.cos(middle) < -0.01 ? 180 : 0);
    return <g class="zone" style={{ color: `var(--${zoneColour(zone)})` }}>
        <path d={`M${start.x} ${start.y}A${radius} ${radius} 0 ${to - from > Math.PI ? 1 : 0} 1 ${end.x} ${end.y}`} stroke-width={size + 3.6} />
        <text transform={`translate(${x} ${y}) rotate(${turn})`}>zone {zone}{region && ` · ${region}`}</text>
    </g>;
}

function Node({ replica, view, selected, select, angle }: Props & { replica: Replica; angle: number }) {
    const { id, state, role, owns, gained, isBehind, isCutOff, isOwnershipDisputed, lag } = replica;
    const { x, y } = point(angle);
    const word = state === "unreachable" ? "no reply" : state !== "running" ? state : isCutOff ? "cut off"
        : isBehind ? `lag ${short(lag!)}` : owns !== undefined ? `owns ${atMost(short(owns), isOwnershipDisputed)}` : role;
    const told = [`Replica ${id}`, state, role, isCutOff && "cut off", owns !== undefined && `owns ${atMost(plural(owns, "key"), isOwnershipDisputed)}`, id === view.state.self && "serves this page"];
    return <button class={`node ${toneOf(replica)} ${replica.leads ? "leads" : ""}`} aria-pressed={id === selected}
        aria-label={told.filter(Boolean).join(", ")} onClick={() => select(id)}
        style={{ left: `${x}%`, top: `${y}%`, "--zone": `var(--${zoneColour(replica.zone)})` }}>
        <b>{id}</b>
        {word && <small>{word}</small>}
        {gained !== 0 && <span class={`gained ${gained > 0 ? "good" : "fault"}`}>{gained > 0 ? "+" : "−"}{short(Math.abs(gained))}</span>}
    </button>;
}

export function Ring(props: Props) {
    const { view: { replicas, links, zones, state }, selected, select } = props;
    const step = 2 * Math.PI / (replicas.length + (zones.length > 1 ? zones.length * gap : 0));
    const first = zones.length > 1 ? (replicas.filter(({ zone }) => zone === zones[0]).length - 1) / 2 : 0;
    const angles = new Map(replicas.map(({ id, zone }, index) => [id, (index + zones.indexOf(zone) * gap - first) * step]));
    const size = Math.min(zones.length > 1 ? 17 : 22, 0.84 * radius * step);
    const anglesOf = (zone: number) => replicas.filter(replica => replica.zone === zone).map(({ id }) => angles.get(id)!);
    const busiest = Math.max(100, ...links.map(link => link.messagesPerSecond ?? 0));
    const places = [...angles.values()].map(angle => point(angle));
    const labels: Point[] = [];
    const isFree = (at: Point) => places.every(place => distance(at, place) > size / 2 + 6)
        && labels.every(label => Math.abs(at.x - label.x) > 16 || Math.abs(at.y - label.y) > 5.5);
    const drawn = links.map(link => {
        const [near, far] = (link.b === selected ? [link.b, link.a] : [link.a, link.b]).map(id => point(angles.get(id)!));
        const { path, along } = bow(near, far);
        const isShown = [link.name, link.a, link.b].includes(selected);
        const shares = links.length <= 3 || link.name === selected ? [0.5] : isShown ? [0.76, 0.68, 0.6, 0.5, 0.4] : [];
        const label = link.isUp ? shares.map(along).find(isFree) : undefined;
        if (label) labels.push(label);
        const tone = link.isCut || (link.isUp && link.roundTripMs === null) ? "wrong" : link.fault ? "fault" : !link.isUp ? "down" : isShown ? "shown" : "";
        return { link, path, tone, label: label && { left: `${label.x}%`, top: `${label.y}%` } };
    });
    // The links are reached by keyboard in the table of a replica's links.
    return <div class={`ring ${size < 13 ? "dense" : ""} ${zones.length > 1 ? "" : "single"}`} style={{ "--size": `${size}cqw` }}>
        <svg viewBox="0 0 100 100" aria-hidden="true">
            {zones.length > 1 && zones.map(zone => <Zone key={zone} zone={zone} region={state.regions?.[zone - 1]}
                from={anglesOf(zone)[0]} to={anglesOf(zone).at(-1)!} size={size} />)}
            {drawn.map(({ link, path, tone }) =>
                <g key={link.name} class={`link ${tone} ${link.name === selected ? "selected" : ""}`} data-link={link.name} onClick={() => select(link.name)}>
                    <title>{link.name}: {link.fault ?? roundTripOf(link)}</title>
                    <path d={path} class="target" />
                    <path d={path} stroke-width={(link.fault ? 0.4 : 0.18) + 0.9 * Math.sqrt((link.messagesPerSecond ?? 0) / busiest)} />
                </g>)}
        </svg>
        {drawn.map(({ link, label, tone }) => label && <span key={link.name} class={`label ${tone}`} style={label} aria-hidden="true">{roundTripOf(link)}</span>)}
        {replicas.map(replica => <Node key={replica.id} {...props} replica={replica} angle={angles.get(replica.id)!} />)}
    </div>;
}
