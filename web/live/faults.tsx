// The buttons that inject and heal faults. Each result says what was done, and what was not.
import { useEffect, useState } from "preact/hooks";
import { explain, inject, readState, type Fault } from "./api";
import { clock, percent, plural, some, zoneName } from "./text";
import { look, type Link, type Replica, type View } from "./view";

const slowMs = 100;
const flakyShare = 0.2;

/** A fault ends when another of its kind, which lasts this many seconds, takes its place. */
const instant = 0.000001;

/** SurveyActor and ReporterActor together cache a report for this long. */
const reportAgeMs = 1300;

/** After this long, the page's view includes the effect of a request. */
const viewAgeMs = reportAgeMs + 1000;

/** How long a result stays, unless it is that of a fault, which stays as long as the fault. */
const resultSeconds = 15;

/** The requests of one button, and what to say once they have all succeeded. */
interface Plan {
    faults: Fault[];
    outcome: string;
    /** The replicas that it concerns, but that cannot be told. */
    silent: Replica[];
    /** Whether the outcome is still true, which another tab or the command line can change. */
    holds?(view: View): boolean;
}

interface Scope {
    /** Those whose crashes it includes. */
    replicas: Replica[];
    links: Link[];
}

/** @param selected The ID of a replica or the name of a link; missing for the whole cluster. */
function scopeOf({ replicas, links }: View, selected?: string): Scope {
    return selected === undefined ? { replicas, links } : {
        replicas: replicas.filter(({ id }) => id === selected),
        links: links.filter(({ name, a, b }) => [name, a, b].includes(selected)),
    };
}

/** Each direction is its sender's. */
function waysOf(view: View, links: Link[]) {
    return links.flatMap(({ a, b }) => [{ at: a, id: b }, { at: b, id: a }])
        .map(way => ({ way, report: view.replicas.find(({ id }) => id === way.at)!.report }));
}

function silentOf(view: View, { replicas, links }: Scope): Replica[] {
    return view.replicas.filter(replica => !replica.report
        && (replicas.includes(replica) || links.some(({ a, b }) => a === replica.id || b === replica.id)));
}

/** The part of a scope that has injected faults. */
function faultsOf({ replicas, links }: Scope): Scope {
    return { replicas: replicas.filter(({ state }) => state === "crashed"), links: links.filter(link => link.fault) };
}

/** As in "the crash of 1.1 and the faults of 2 links"; empty without any. */
function describe({ replicas, links }: Scope): string {
    return [
        replicas.length > 0
            && `the ${replicas.length === 1 ? "crash" : "crashes"} of ${some(replicas.map(({ id }) => id))}`,
        links.length > 0 && `the ${links.length === 1 ? "fault" : "faults"} of ${plural(links.length, "link")}`,
    ].filter(Boolean).join(" and ");
}

export function isContactBlocked(view: View): boolean {
    return view.replicas.some(({ state }) => state === "crashed") || view.links.some(link => link.isCut);
}

/** False only if the replica reports that the fault has ended. */
function mayLast(view: View, { at, kind, id, ids }: Fault): boolean {
    const replica = view.replicas.find(replica => replica.id === at);
    const links = replica?.report?.links;
    if (!links) return true;
    if (kind === "crash") return replica.state === "crashed";
    const side = ids?.split(",") ?? [];
    const peers = id ? [id] : Object.keys(links).filter(peer => side.includes(peer) !== side.includes(at));
    return peers.some(peer => (links[peer]?.[kind === "slow" ? "delay_ms" : "loss"] ?? 0) > 0);
}

function injections(view: View, selected: string, t: number): Record<string, () => Plan> {
    const scope = scopeOf(view, selected);
    const plan = (faults: Fault[], silent: Replica[] = []): Plan => faults.length === 0
        ? { faults, silent, outcome: "nothing was injected" }
        : {
            faults, silent, outcome: `injected at ${clock(Date.now())} for ${t} s`,
            holds: later => faults.some(fault => mayLast(later, fault)),
        };
    const onLinks = (fault: Omit<Fault, "at">) => () =>
        plan(waysOf(view, scope.links).filter(({ report }) => report).map(({ way }) => ({ ...way, ...fault, t })), silentOf(view, scope));
    const [replica] = scope.replicas;
    const ids = view.replicas.filter(({ zone }) => zone === replica?.zone).map(({ id }) => id).join();
    return {
        ...replica && { "Crash": () => plan([{ at: replica.id, kind: "crash", t }]) },
        "Cut": onLinks({ kind: "drop" }),
        [`Slow by ${slowMs} ms`]: onLinks({ kind: "slow", ms: slowMs }),
        [`Lose ${percent(flakyShare)}`]: onLinks({ kind: "flaky", p: flakyShare }),
        ...replica && view.zones.length > 1 && {
            [`Cut off ${zoneName(replica.zone, view.state.regions)}`]: () => plan(
                view.replicas.filter(({ report }) => report).map(({ id }) => ({ at: id, kind: "partition", ids, t })), silentOf(view, scopeOf(view))),
        },
    };
}

/** Ends the faults that a new report shows. The page's view may be older than the last fault. */
async function healing(selected?: string): Promise<Plan> {
    await new Promise(resolve => setTimeout(resolve, reportAgeMs));
    const view = look(await readState());
    const scope = scopeOf(view, selected);
    const healed = faultsOf(scope);
    const ways = waysOf(view, healed.links).filter(({ report }) => report).map(({ way }) => way);
    const ended = describe(healed);
    const others = describe(faultsOf({
        replicas: view.replicas.filter(replica => !scope.replicas.includes(replica)),
        links: view.links.filter(link => !scope.links.includes(link)),
    }));
    const outcome = ended ? `ended ${ended}`
        : `nothing was healed, because no injected fault was found${others && " here"}`;
    return {
        faults: [
            ...healed.replicas.map(({ id: at }): Fault => ({ at, kind: "crash", t: instant })),
            ...selected === undefined ? [...new Set(ways.map(({ at }) => at))].map((at): Fault => ({ at, kind: "partition", heal: "all" }))
                : ways.flatMap((way): Fault[] =>
                    [{ ...way, kind: "drop", t: instant }, { ...way, kind: "slow", ms: 0, t: instant }, { ...way, kind: "flaky", p: 0, t: instant }]),
        ],
        outcome: others ? `${outcome}. Select Heal all to end ${others} elsewhere` : outcome,
        silent: silentOf(view, scope),
        holds: others ? later => describe(faultsOf(later)) !== "" : undefined,
    };
}

interface Result {
    /** The selection for which it is shown. */
    selected?: string;
    text: string;
    tone: "soft" | "fault" | "wrong";
    /** Missing while the requests run. */
    seconds?: number;
    isOutdated?(view: View): boolean;
}

interface Props {
    view: View;
    refused(error: unknown): void;
}

/** The result of the last button, and the function that runs a button's plan. */
function useActions({ view, refused }: Props, selected?: string) {
    const [result, setResult] = useState<Result>();
    useEffect(() => {
        const timer = result?.seconds && setTimeout(() => setResult(undefined), 1000 * result.seconds);
        return () => clearTimeout(timer);
    }, [result]);
    useEffect(() => setResult(shown => shown?.isOutdated?.(view) ? undefined : shown), [view]);

    async function act(name: string, prepare: () => Plan | Promise<Plan>, lasts = resultSeconds) {
        const pending: Result = { selected, text: `${name}…`, tone: "soft" };
        function end(tone: Result["tone"], text: string, holds?: Plan["holds"]) {
            const visibleAt = Date.now() + viewAgeMs;
            const isOutdated = holds && ((later: View) => Date.now() > visibleAt && !holds(later));
            const ended = { selected, text: `${name}: ${text}`, tone, seconds: lasts, isOutdated };
            setResult(shown => shown === pending ? ended : shown);
        }

        setResult(pending);
        let plan: Plan;
        try {
            plan = await prepare();
        } catch (error) {
            refused(error);
            return end("wrong", "nothing was done, because the state of the cluster cannot be read");
        }

        const { faults, outcome, silent, holds } = plan;
        const errors = (await Promise.allSettled(faults.map(inject))).flatMap(one => one.status === "rejected" ? [one.reason] : []);
        errors.forEach(refused);
        const unreached = `No response from ${some(silent.map(({ id }) => id))}; this page cannot start a process`;
        if (errors.length > 0) end("wrong", explain(errors[0]) + (errors.length < faults.length ? ` (${errors.length} of ${faults.length})` : ""));
        else if (silent.length > 0) end("fault", `${outcome}. ${unreached}`, holds);
        else end(faults.length > 0 ? "soft" : "fault", outcome, holds);
    }

    return { result, act };
}

/** The line of the verdict that names the injected faults, whoever has injected them. */
export function InjectedFaults(props: Props) {
    const faults = describe(faultsOf(props.view));
    const { result, act } = useActions(props);
    return faults && <span class="injected">
        <strong>Injected and still active: {faults}.</strong>
        {props.view.state.faults
            && <button class="good" onClick={() => act("Heal all", () => healing())}>Heal all</button>}
        {result && (result.tone !== "soft" || !result.seconds) && <span class={result.tone}>{result.text}</span>}
    </span>;
}

export function Faults({ selected, subject, ...props }: Props & { selected: string; subject: string }) {
    const [seconds, setSeconds] = useState(15);
    const { result, act } = useActions(props, selected);
    return <div class="faults" role="group" aria-label={`Faults of ${subject}`}>
        {Object.entries(injections(props.view, selected, seconds)).map(([name, prepare]) =>
            <button key={name} class="fault" onClick={() => act(name, prepare, seconds)}>{name}</button>)}
        <label>for <select value={seconds} onChange={event => setSeconds(Number(event.currentTarget.value))}>
            {[5, 15, 60, 300].map(time => <option key={time} value={time}>{time} s</option>)}
        </select></label>
        <button class="good" onClick={() => act("Heal", () => healing(selected))}>Heal</button>
        <button class="good" onClick={() => act("Heal all", () => healing())}>Heal all</button>
        <span role="status" class={result?.tone}>{result?.selected === selected && result.text}</span>
    </div>;
}
