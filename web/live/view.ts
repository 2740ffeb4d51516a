// What one answer of the replica means, with rates against the answer before it. Nothing here knows a protocol by name.
import type { LinkReport, Report, State } from "./state";

/** Two questions without an answer. */
const silenceMs = 2000;

export interface Replica {
    id: string;
    zone: number;
    address: string | null;
    /** Null while it is silent. */
    report: Report | null;
    /** Why it fails its health check although it runs. */
    unready?: string;
    /** It runs, but is not connected to the largest group of voters. */
    isCutOff: boolean;
    /** "running", "crashed", "unreachable", "connecting" before its first answer, or what else it says. */
    state: string;
    role?: string;
    leads: boolean;
    ballot?: string;
    executed?: number;
    lag?: number;
    /** It lacks what another had a second ago. A lag alone may come from the moments at which they were asked. */
    isBehind: boolean;
    catchUp?: string;
    holds?: number;
    /** Missing while it is cut off. */
    owns?: number;
    /** It has a count of keys, but is cut off, so other replicas may have taken them without its knowledge. */
    isOwnershipUnknown?: boolean;
    /** `owns` may be too high. An owner that was cut off learns of a loss only when it next uses the key. */
    isOwnershipDisputed?: boolean;
    stealsPerMinute?: number;
    /** Objects since the answer before: by how many more it owns, and how many it took from others, and fetched. */
    gained: number;
    took: number;
    /** Without a count of steals, `took` is the growth of those of the last minute, and may be too small. */
    countsSteals: boolean;
    fetched: number;
    commandsPerSecond?: number;
    failedPerSecond?: number;
    refusedPerSecond?: number;
    /** Commands that failed and requests that were rejected since the previous answer. */
    failed?: number;
    rejected?: number;
    latenciesMs: number[];
}

/** Both directions between two replicas; `a` is the earlier in the list. */
export interface Link {
    name: string;
    a: string;
    b: string;
    /** Both ends run. */
    isUp: boolean;
    /** Null when the last probe was not answered. */
    roundTripMs?: number | null;
    messagesPerSecond?: number;
    droppedPerSecond?: number;
    /** In words; missing without one. */
    fault?: string;
    isCut: boolean;
}

export interface View {
    state: State;
    replicas: Replica[];
    links: Link[];
    zones: number[];
    /** Who decides: one replica for all keys, one for each group, one for each object, or nobody in particular. */
    order: "leader" | "groups" | "owners" | "equal";
    leader?: { id: string; ballot: string };
    /** The leader of each group, or null. */
    groups: (string | null)[];
    /** Where a group stands above those of the zones. */
    above?: { name: string; id: string | null };
    /** `takePart` where a protocol decides with all of those, as a chain does. */
    epoch?: { number: number; voters: string[]; takePart?: string[]; isJoint: boolean };
    deployments: number;
    commandsPerSecond?: number;
    failedPerSecond?: number;
    refusedPerSecond?: number;
    /** Commands that failed and requests that were rejected since the previous answer. */
    failed?: number;
    rejected?: number;
    medianMs?: number;
    slowMs?: number;
}

const numberOf = (text?: string) => text !== undefined && /^-?\d+$/.test(text) ? Number(text) : undefined;
const growth = (now?: number, before?: number) => now === undefined || before === undefined ? 0 : Math.max(0, now - before);

/** Of those that are known; nothing when none is. */
export function sum(values: (number | undefined)[]): number | undefined {
    return values.reduce((total, value) => value === undefined ? total : (total ?? 0) + value, undefined);
}

/** The value of that name of the first role that has one. */
function fact(report: Report | null | undefined, name: string): string | undefined {
    return Object.values(report?.roles ?? {}).find(role => role?.[name] !== undefined)?.[name];
}

function compareBallots(left: string, right: string): number {
    const [a, b] = [left, right].map(ballot => ballot.split(".").map(Number));
    return a.map((part, index) => part - b[index]).find(difference => difference !== 0) ?? 0;
}

/** Who has the highest ballot that anybody tells of, if it runs. */
function highest(claims: { id?: string; ballot?: string }[], replicas: Replica[]): { id: string; ballot: string } | undefined {
    const known = claims.flatMap(({ id, ballot }) => id && id !== "none" && ballot ? [{ id, ballot }] : []);
    const best = known.sort((a, b) => compareBallots(b.ballot, a.ballot))[0];
    return best && replicas.some(replica => replica.id === best.id && replica.state === "running") ? best : undefined;
}

function groupLeaders(replicas: Replica[], role: string): (string | null)[] {
    const words = replicas.map(({ report }) => ["leaders", "ballots"].map(name => report?.roles[role]?.[name]?.split(" ") ?? []));
    return Array.from({ length: Math.max(0, ...words.map(([leaders]) => leaders.length)) }, (_, group) =>
        highest(words.map(([leaders, ballots]) => ({ id: leaders[group], ballot: ballots[group] })), replicas)?.id ?? null);
}

function readReplica(entry: State["replicas"][number], isCutOff: boolean, before?: Replica): Replica {
    const report = entry.silent_ms > silenceMs ? null : entry.report;
    const state = !report ? (entry.silent_ms > silenceMs ? "unreachable" : "connecting")
        : report.reason.startsWith("crashed") ? "crashed" : report.reason.startsWith("disk stalled") ? "stalled" : report.state;
    const grown = (role: string, name: string) => growth(numberOf(report?.roles[role]?.[name]), numberOf(before?.report?.roles[role]?.[name]));
    const [ballot, catchUp, claimed] = [report?.roles.gateway?.ballot, fact(report, "catch_up"), numberOf(fact(report, "owned"))];
    const owns = isCutOff ? undefined : claimed;
    const countsSteals = fact(report, "steals") !== undefined;
    return {
        id: entry.id, zone: parseInt(entry.id), address: entry.http_address, report, state, leads: false, isBehind: false, isCutOff, owns,
        isOwnershipUnknown: isCutOff && claimed !== undefined,
        ballot: ballot && /[1-9]/.test(ballot) ? ballot : undefined,
        executed: numberOf(fact(report, "executed")),
        catchUp: catchUp === "none" ? undefined : catchUp,
        holds: numberOf((report?.roles.learner ?? report?.roles.registers ?? report?.roles.owners)?.objects),
        stealsPerMinute: numberOf(fact(report, "steals-per-minute")),
        gained: owns === undefined || before?.owns === undefined ? 0 : owns - before.owns,
        countsSteals,
        took: countsSteals ? grown("owners", "steals") : growth(numberOf(fact(report, "steals-per-minute")), before?.stealsPerMinute),
        fetched: grown("learner", "restored"),
        ...readClients(report, before),
    };
}

/** Whether the other replica claims more keys than this one attributes to it. */
function doubts({ report }: Replica, { id, owns }: Replica): boolean {
    const counts = new Map(fact(report, "owners")?.split(" ").map(pair => pair.split("=") as [string, string]));
    return (owns ?? 0) > (numberOf(counts.get(id)) ?? 0);
}

function readClients(report: Report | null, before?: Replica):
    Pick<Replica, "commandsPerSecond" | "failed" | "rejected" | "failedPerSecond" | "refusedPerSecond" | "latenciesMs"> {
    const [now, then] = [report?.clients, before?.report?.clients];
    if (!report || !before || !now || !then || now.since_ms !== then.since_ms) return { latenciesMs: [] };
    const seconds = (report.at_ms - before.report!.at_ms) / 1000;
    const { commandsPerSecond, failedPerSecond, refusedPerSecond, latenciesMs } = before;
    if (seconds <= 0) return { commandsPerSecond, failedPerSecond, refusedPerSecond, latenciesMs };
    const failed = growth(now.failed, then.failed);
    return {
        commandsPerSecond: (now.answered - then.answered - failed) / seconds,
        failed,
        rejected: now.refused - then.refused,
        failedPerSecond: failed / seconds,
        refusedPerSecond: (now.refused - then.refused) / seconds,
        latenciesMs: now.latencies_us.slice(Math.max(0, now.latencies_us.length - (now.timed - then.timed))).map(us => us / 1000),
    };
}

function faultOf(way?: LinkReport): string | undefined {
    if (!way) return undefined;
    const parts = [way.loss > 0 && `loses ${Math.round(way.loss * 100)} %`, way.delay_ms > 0 && `slowed by ${way.delay_ms} ms`];
    return way.loss >= 1 ? "cut" : parts.filter(Boolean).join(", ") || undefined;
}

function readLink(a: Replica, b: Replica, before?: View): Link {
    const name = `${a.id}–${b.id}`;
    const ways = [[a, b], [b, a]].map(([from, to]) => {
        const earlier = before?.replicas.find(replica => replica.id === from.id)?.report;
        const [now, then] = [from.report?.links?.[to.id], earlier?.links?.[to.id]];
        const seconds = now && then ? (from.report!.at_ms - earlier!.at_ms) / 1000 : 0;
        const rate = (of: "sent" | "dropped") => seconds > 0 && now![of] >= then![of] ? (now![of] - then![of]) / seconds : undefined;
        return { now, sent: rate("sent"), dropped: rate("dropped"), fault: faultOf(now), arrow: `${from.id}→${to.id}` };
    });
    // A replica that tells its status alone answers no probe either.
    const probes = a.report?.links && b.report?.links ? ways.flatMap(way => way.now?.probed_ms_ago === undefined ? [] : [way.now]) : [];
    const probe = probes.sort((left, right) => left.probed_ms_ago! - right.probed_ms_ago!)[0];
    const isCut = ways.some(way => way.fault === "cut");
    return {
        name, a: a.id, b: b.id, isCut, isUp: a.state === "running" && b.state === "running",
        roundTripMs: isCut || !probe ? undefined : probe.round_trip_us === undefined ? null : probe.round_trip_us / 1000,
        messagesPerSecond: sum(ways.map(way => way.sent)),
        droppedPerSecond: sum(ways.map(way => way.dropped)),
        fault: ways[0].fault === ways[1].fault || !ways[0].now || !ways[1].now ? ways[0].fault ?? ways[1].fault
            : ways.filter(way => way.fault).map(way => `${way.fault} ${way.arrow}`).join("; "),
    };
}

function roleOf(replica: Replica, view: View): string | undefined {
    const { report, id } = replica;
    if (replica.state !== "running") return undefined;
    if (view.epoch && !view.epoch.voters.includes(id)) return "non-voter";
    const led = view.groups.flatMap((leader, group) => leader === id ? [group] : []);
    return fact(report, "place")?.replace("left out", "out of sync") ?? {
        leader: view.leader?.id === id ? "leader" : report!.roles.gateway?.leader === id ? "ex-leader" : "follower",
        groups: led.length > 0 ? `leads ${led.join(" ")}` : "follower",
        owners: view.above?.id === id ? view.above.name : undefined,
        equal: undefined,
    }[view.order];
}

/** Each sample stands for as many commands as its replica answered for each that it timed. */
function quantile(replicas: Replica[], share: number): number | undefined {
    const samples = replicas.flatMap(({ latenciesMs, commandsPerSecond = 0 }) =>
        latenciesMs.map(ms => ({ ms, weight: commandsPerSecond / latenciesMs.length }))).sort((a, b) => a.ms - b.ms);
    let left = share * (sum(samples.map(sample => sample.weight)) ?? 0);
    return samples.find(sample => (left -= sample.weight) <= 0)?.ms;
}

function newestEpoch(replicas: Replica[]): View["epoch"] {
    const told = replicas.flatMap(({ report }) => report?.roles.epochs?.voters ? [report.roles.epochs] : []);
    const newest = told.sort((a, b) => Number(b.epoch) - Number(a.epoch))[0];
    return newest && {
        number: Number(newest.epoch), voters: newest.voters.split(" "), takePart: newest.take_part?.split(" "), isJoint: newest.joint === "yes",
    };
}

/** @param before The view of a moment ago; none after a pause. */
export function look(state: State, before?: View): View {
    const cutOff = state.verdict?.cut_off ?? [];
    const replicas = state.replicas.map((entry): Replica => ({
        ...readReplica(entry, cutOff.includes(entry.id), before?.replicas.find(replica => replica.id === entry.id)),
        unready: state.verdict?.unready?.[entry.id],
    }));
    const groups = groupLeaders(replicas, "groups");
    const aboveName = replicas.map(({ report }) => fact(report, "above")).find(Boolean);
    const order = replicas.some(replica => replica.owns !== undefined || replica.isOwnershipUnknown) || before?.order === "owners" ? "owners"
        : groups.length > 0 ? "groups" : state.leaderless ? "equal" : "leader";
    const claims = replicas.map(({ report }) => ({ id: report?.roles.gateway?.leader, ballot: report?.roles.gateway?.ballot }));
    const view: View = {
        state, replicas, order, groups,
        links: replicas.flatMap((a, index) => replicas.slice(index + 1).map(b => readLink(a, b, before))),
        zones: [...new Set(replicas.map(replica => replica.zone))],
        leader: order === "leader" ? highest(claims, replicas) : undefined,
        above: aboveName ? { name: aboveName, id: groupLeaders(replicas, "owners")[0] ?? null } : undefined,
        epoch: newestEpoch(replicas),
        deployments: new Set(replicas.map(({ report }) => report?.roles.epochs?.deployment).filter(id => id && id !== "none")).size,
        commandsPerSecond: sum(replicas.map(replica => replica.commandsPerSecond)),
        failed: sum(replicas.map(replica => replica.failed)),
        rejected: sum(replicas.map(replica => replica.rejected)),
        failedPerSecond: sum(replicas.map(replica => replica.failedPerSecond)),
        refusedPerSecond: sum(replicas.map(replica => replica.refusedPerSecond)),
        medianMs: quantile(replicas, 0.5),
        slowMs: quantile(replicas, 0.95),
    };
    const [most, mostBefore] = [replicas, before?.replicas ?? []].map(all => Math.max(...all.map(replica => replica.executed ?? -Infinity)));
    for (const replica of replicas) {
        replica.role = roleOf(replica, view);
        // Without a quorum here, the silent replicas may have one, and take keys.
        replica.isOwnershipDisputed = (state.verdict?.lacks_quorum && replica.owns !== undefined && replica.owns > 0)
            || replicas.some(other => other !== replica && doubts(replica, other) && doubts(other, replica));
        replica.leads = [view.leader?.id, view.above?.id, ...groups].includes(replica.id);
        if (replica.executed !== undefined) {
            replica.lag = most - replica.executed;
            // One that has just died repeats its last report.
            const isFresh = replica.report!.at_ms !== before?.replicas.find(({ id }) => id === replica.id)?.report?.at_ms;
            replica.isBehind = isFresh && replica.executed < mostBefore;
        }
    }

    return view;
}
