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

/** How long a result stays, unless it is that of a fault, which stays as long as the fault. */
const resultSeconds = 15;

/** The requests of one button, and what to say once they have all succeeded. */
interface Plan {
    faults: Fault[];
    outcome: string;
    /** The replicas that it concerns, but that cannot be told. */
    silent: Replica[];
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

function injections(view: View, selected: string, t: number): Record<string, () => Plan> {
    const scope = scopeOf(view, selected);
    const plan = (faults: Fault[], silent: Replica[] = []): Plan =>
        ({ faults, silent, outcome: faults.length > 0 ? `injected at ${clock(Date.now())} for ${t} s` : "nothing was injected" });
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
    const crashed = scope.replicas.filter(({ state }) => state === "crashed").map(({ id }) => id);
    const links = scope.links.filter(link => link.fault);
    const ways = waysOf(view, links).filter(({ report }) => report).map(({ way }) => way);
    const ended = [crashed.length > 0 && `the crash of ${some(crashed)}`, links.length > 0 && `the faults of ${plural(links.length, "link")}`].filter(Boolean);
    return {
        faults: [
            ...crashed.map((at): Fault => ({ at, kind: "crash", t: instant })),
            ...selected === undefined ? [...new Set(ways.map(({ at }) => at))].map((at): Fault => ({ at, kind: "partition", heal: "all" }))
                : ways.flatMap((way): Fault[] =>
                    [{ ...way, kind: "drop", t: instant }, { ...way, kind: "slow", ms: 0, t: instant }, { ...way, kind: "flaky", p: 0, t: instant }]),
        ],
        outcome: ended.length > 0 ? `ended ${ended.join(" and ")}` : "nothing was healed, because no injected fault was found",
        silent: silentOf(view, scope),
    };
}

interface Result {
    /** The selection for which it is shown. */
    selected: string;
    text: string;
    tone: "soft" | "fault" | "wrong";
    /** Missing while the requests run. */
    seconds?: number;
}

export function Faults({ view, selected, subject, refused }: { view: View; selected: string; subject: string; refused(error: unknown): void }) {
    const [seconds, setSeconds] = useState(15);
    const [result, setResult] = useState<Result>();
    useEffect(() => {
        const timer = result?.seconds && setTimeout(() => setResult(undefined), 1000 * result.seconds);
        return () => clearTimeout(timer);
    }, [result]);

    async function act(name: string, prepare: () => Plan | Promise<Plan>, lasts = resultSeconds) {
        const pending: Result = { selected, text: `${name}…`, tone: "soft" };
        const end = (tone: Result["tone"], text: string) =>
            setResult(shown => shown === pending ? { selected, text: `${name}: ${text}`, tone, seconds: lasts } : shown);
        setResult(pending);
        let plan: Plan;
        try {
            plan = await prepare();
        } catch (error) {
            refused(error);
            return end("wrong", "nothing was done, because the state of the cluster cannot be read");
        }

        const { faults, outcome, silent } = plan;
        const errors = (await Promise.allSettled(faults.map(inject))).flatMap(one => one.status === "rejected" ? [one.reason] : []);
        errors.forEach(refused);
        if (errors.length > 0) end("wrong", explain(errors[0]) + (errors.length < faults.length ? ` (${errors.length} of ${faults.length})` : ""));
        else if (silent.length > 0) end("fault", `${outcome}. No response from ${some(silent.map(({ id }) => id))}; this page cannot start a process`);
        else end(faults.length > 0 ? "soft" : "fault", outcome);
    }

    return <div class="faults" role="group" aria-label={`Faults of ${subject}`}>
        {Object.entries(injections(view, selected, seconds)).map(([name, prepare]) =>
            <button key={name} class="fault" onClick={() => act(name, prepare, seconds)}>{name}</button>)}
        <label>for <select value={seconds} onChange={event => setSeconds(Number(event.currentTarget.value))}>
            {[5, 15, 60, 300].map(time => <option key={time} value={time}>{time} s</option>)}
        </select></label>
        <button class="good" onClick={() => act("Heal", () => healing(selected))}>Heal</button>
        <button class="good" onClick={() => act("Heal all", () => healing())}>Heal all</button>
        <span role="status" class={result?.tone}>{result?.selected === selected && result.text}</span>
    </div>;
}
