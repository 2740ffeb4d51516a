// The live page. It asks the replica that served it, and no other.
import { render } from "preact";
import { useState } from "preact/hooks";
import "../shared/colours.css";
import { hasToken, setToken } from "./api";
import { KeyBrowser } from "./browser";
import { Chart } from "./chart";
import { Details } from "./details";
import type { Event } from "./events";
import { Keys } from "./keys";
import { Lost, TokenForm } from "./notices";
import { Replicas } from "./replicas";
import { Ring } from "./ring";
import { Summary, Verdict } from "./summary";
import { clock, count, duration, zoneColour, zoneName } from "./text";
import type { View } from "./view";
import { Watch, type Sample } from "./watch";
import "./live.css";

function EventList({ events }: { events: Event[] }) {
    // Moves of objects are not read out: under load they never end.
    const news = events.filter(event => event.tone !== "move");
    return <section class="events" aria-labelledby="events">
        <h2 id="events">Events</h2>
        {events.length === 0 && <p class="soft">Elections, faults, key moves and catch-ups appear here as they happen.</p>}
        <ol tabIndex={events.length > 0 ? 0 : undefined} aria-labelledby="events">{events.map(event =>
            <li key={event.number} data-tone={event.tone}><time>{clock(event.at)}</time><span>{event.text}</span></li>)}
        </ol>
        <p class="unseen" role="status">{news.filter(event => event.at === news[0].at).map(event => event.text).reverse().join(". ")}</p>
    </section>;
}

function Charts({ view, samples }: { view: View; samples: Sample[] }) {
    return <div class="charts">
        <Chart title="Operations per second" samples={samples} format={count} lines={[
            { name: "succeeded", colour: "accent", of: sample => sample.commands },
            ...samples.some(sample => sample.failedPerSecond) ? [{ name: "failed", colour: "wrong", of: (sample: Sample) => sample.failedPerSecond }] : [],
            ...samples.some(sample => sample.refused) ? [{ name: "rejected", colour: "series-3", of: (sample: Sample) => sample.refused }] : [],
        ]} />
        <Chart title="Latency" samples={samples} format={duration} lines={[
            { name: "median", colour: "accent", of: sample => sample.medianMs },
            { name: "p95", colour: "series-3", of: sample => sample.slowMs },
        ]} />
        {view.order === "owners" && <Chart title="Owned keys" samples={samples} format={count}
            lines={view.zones.map(zone => ({ name: zoneName(zone, view.state.regions), colour: zoneColour(zone), of: sample => sample.owned?.get(zone) }))} />}
    </div>;
}

function Deployment({ watch, view }: { watch: Watch; view: View }) {
    const [chosen, select] = useState("");
    const isThere = view.replicas.some(({ id }) => id === chosen) || view.links.some(({ name }) => name === chosen);
    const selected = isThere ? chosen : view.state.self;
    const refused = (error: unknown) => watch.refused(error);
    return <div class={`deployment ${watch.isLost ? "stale" : ""}`}>
        {view.deployments > 1 && <p class="notice lost" role="alert">
            Cluster ID mismatch: these replicas belong to {view.deployments} clusters, which share no data.
        </p>}
        {!watch.isLost && <Verdict view={view} refused={refused} />}
        <Summary view={view} samples={watch.samples} />
        <section class="map" aria-labelledby="map">
            <h2 id="map">Cluster</h2>
            <Ring view={view} selected={selected} select={select} />
            <p class="soft">Select a replica or a link. Thicker links are busier.</p>
        </section>
        <Replicas view={view} />
        <Details view={view} selected={selected} select={select} refused={refused} />
        <Charts view={view} samples={watch.samples} />
        <EventList events={watch.events.list} />
        <KeyBrowser key={watch.tokens} regions={view.state.regions}
            changedAt={watch.events.changedAt} resumedAt={watch.resumedAt} />
        <Keys hasOwners={view.order === "owners" || view.order === "groups"} readsLocally={view.state.local_reads} refused={refused} />
    </div>;
}

function Page({ watch }: { watch: Watch }) {
    const { view } = watch;
    function forget() {
        setToken("");
        watch.tokenChanged();
    }

    return <>
        <header>
            <h1>Paxi {view && <span>{view.state.algorithm}</span>}</h1>
            {view && <p class={watch.isLost ? "wrong" : "soft"}><i class="pulse" />{watch.isLost ? "disconnected from" : "live from"} {view.state.self}</p>}
            {hasToken() && <button onClick={forget}>Forget the token</button>}
        </header>
        <main>
            {watch.denial !== undefined && <TokenForm watch={watch} />}
            {watch.isLost && <Lost watch={watch} />}
            {view ? <Deployment watch={watch} view={view} /> : !watch.isLockedOut && !watch.isLost && <p class="soft">Contacting the replicas…</p>}
            {watch.isLockedOut && hasToken() && <KeyBrowser />}
        </main>
    </>;
}

const watch = new Watch(draw);

function draw(): void {
    document.title = watch.view ? `${watch.isLost ? "Disconnected: " : ""}${watch.view.state.algorithm} at ${watch.view.state.self} · Paxi` : "Paxi";
    render(<Page watch={watch} />, document.getElementById("page")!);
}

draw();
void watch.ask();
