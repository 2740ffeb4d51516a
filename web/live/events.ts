// What happened, from the differences between one view and the next.
import { count, plural, some, tones, zoneName } from "./text";
import { sum, type Replica, type View } from "./view";

export interface Event {
    number: number;
    at: number;
    tone: "good" | "fault" | "wrong" | "plain" | "move";
    text: string;
}

const maxEvents = 200;

/** Objects move all the time under load; what moves within this is one event. */
const tallyMs = 10_000;

/** So many moves within `tallyMs` get an event each. */
const maxSingleMoves = 5;

/** Objects by replica. */
type Tally = Map<string, number>;

/** An event that more may be added to. */
interface Growing {
    event: Event;
    grewAt: number;
}

/** A key, its previous owner and its new one. */
interface Move {
    key: string;
    from: string;
    to: string;
}

const total = (tally: Tally) => sum([...tally.values()]) ?? 0;

function add(tally: Tally, replicas: Replica[], of: "took" | "fetched"): void {
    for (const replica of replicas.filter(replica => replica[of] > 0)) tally.set(replica.id, (tally.get(replica.id) ?? 0) + replica[of]);
}

function ranked(tally: Tally, name = (id: string) => id): string {
    return some([...tally].sort((a, b) => b[1] - a[1]).map(([id]) => name(id)));
}

function changeOf(before: Replica | undefined, { state, report }: Replica): Pick<Event, "tone" | "text"> | undefined {
    if (!before || state === before.state || state === "connecting") return undefined;
    if (state === "running") {
        return before.state === "connecting" ? undefined : { tone: "good", text: `is ${before.state === "unreachable" ? "responding" : "running"} again` };
    }

    if (state === "unreachable") return { tone: "wrong", text: "is not responding" };
    if (state === "crashed") return { tone: "wrong", text: "has crashed" };
    return { tone: state === "failed" ? "wrong" : "fault", text: `is ${state}${report?.reason ? `: ${report.reason}` : ""}` };
}

export class Events {
    /** The newest first. */
    list: Event[] = [];
    /** When an event was last added or extended. */
    changedAt = 0;
    private numbered = 0;
    private now = 0;
    /** Those that were away or behind, with the last slot that they had then. */
    private readonly returning = new Map<string, number>();
    private before = 0;
    private moves?: Growing & { took: Tally; first?: Move };
    private singleMovesAt: number[] = [];
    private fetches?: Growing & { fetched: Tally };

    note(at: number, tone: Event["tone"], text: string): Event {
        const event = { number: ++this.numbered, at, tone, text };
        this.changedAt = at;
        this.list = [event, ...this.list.slice(0, maxEvents - 1)];
        return event;
    }

    compare(at: number, before: View, view: View): void {
        [this.before, this.now] = [this.now, at];
        this.compareLinks(before, view);
        this.compareStates(before, view);
        for (const replica of view.replicas) {
            const earlier = before.replicas.find(({ id }) => id === replica.id);
            if (!earlier) {
                this.tell("plain", `${replica.id} was added`);
            } else if (earlier.state !== "connecting" || replica.state !== "running") {
                this.compareProgress(earlier, replica);
            }
        }

        for (const { id } of before.replicas.filter(({ id }) => !view.replicas.some(replica => replica.id === id))) {
            this.returning.delete(id);
            this.tell("plain", `${id} was removed`);
        }

        // Until all have had their say, a leader that is found is no news.
        if (!before.replicas.some(replica => replica.state === "connecting")) this.compareLeaders(before, view);

        // Each sweep of deleted keys begins an epoch too, with the same members.
        const members = ({ epoch }: View) => JSON.stringify([epoch?.isJoint, epoch?.voters, epoch?.takePart]);
        if (view.epoch && before.epoch && view.epoch.number > before.epoch.number
            && members(view) !== members(before)) {
            const { number, isJoint, voters, takePart } = view.epoch;
            const who = takePart ? `in-sync replicas: ${some(takePart, 9)}` : `voters: ${some(voters, 9)}`;
            this.tell("plain", `Membership epoch ${number}${isJoint ? " (joint)" : ""} has begun; ${who}`);
        }

        const [verdict, earlier] = [view.state.verdict, before.state.verdict];
        if (verdict && earlier && verdict.title !== earlier.title) this.tell(tones[verdict.severity], verdict.title);
        this.tellMoves(view);
        this.tallyFetches(view);
    }

    private tell(tone: Event["tone"], text: string): Event {
        return this.note(this.now, tone, text);
    }

    private compareLinks(before: View, view: View): void {
        const faults = new Map(before.links.map(link => [link.name, link.fault]));
        const isTold = (id: string) => view.replicas.some(replica => replica.id === id && replica.report?.links);
        const changed = view.links.filter(link => link.fault !== faults.get(link.name) && (isTold(link.a) || isTold(link.b)));
        for (const fault of new Set(changed.map(link => link.fault))) {
            const names = changed.filter(link => link.fault === fault).map(link => link.name);
            this.tell(fault ? "fault" : "good", `${some(names)}: ${fault ?? "the fault has ended"}`);
        }
    }

    /** Replicas to which the same has happened share one event. */
    private compareStates(before: View, view: View): void {
        const alike = new Map<string, { tone: Event["tone"]; ids: string[] }>();
        for (const replica of view.replicas) {
            const change = changeOf(before.replicas.find(({ id }) => id === replica.id), replica);
            if (change) alike.set(change.text, { tone: change.tone, ids: [...alike.get(change.text)?.ids ?? [], replica.id] });
        }

        for (const [text, { tone, ids }] of alike) {
            this.tell(tone, `${some(ids)} ${ids.length === 1 ? text : text.replace(/^is/, "are").replace(/^has/, "have")}`);
        }
    }

    private compareProgress(before: Replica, { id, executed, isBehind, lag, catchUp }: Replica): void {
        const from = this.returning.get(id);
        if (executed === undefined || isBehind) {
            const last = executed ?? before.executed;
            if (from === undefined && last !== undefined) this.returning.set(id, last);
            if (isBehind && (from === undefined || before.executed === undefined)) {
                this.tell("fault", `${id} is ${plural(lag!, "slot")} behind${catchUp ? `; catching up: ${catchUp}` : ""}`);
            }
        } else if (from !== undefined && executed > from) {
            this.returning.delete(id);
            this.tell("good", `${id} has caught up, from slot ${count(from)} to ${count(executed)}`);
        } else if (lag === 0) {
            this.returning.delete(id);
        }
    }

    private compareLeaders(before: View, view: View): void {
        if (view.leader && (view.leader.id !== before.leader?.id || view.leader.ballot !== before.leader.ballot)) {
            this.tell("good", `${view.leader.id} leads with ballot ${view.leader.ballot}`);
        } else if (before.leader && !view.leader) {
            this.tell("fault", "There is no leader");
        }

        for (const leader of new Set(view.groups)) {
            const groups = view.groups.flatMap((id, group) => id === leader && before.groups[group] !== leader ? [`${group}`] : []);
            const led = `${groups.length === 1 ? "group" : "groups"} ${some(groups)}`;
            if (groups.length > 0) this.tell(leader ? "good" : "fault", `${leader ?? "No replica"} leads ${led}`);
        }

        if (view.above && before.above && view.above.id !== before.above.id) {
            this.tell(view.above.id ? "good" : "fault", `${view.above.id ?? "No replica"} is the ${view.above.name}`);
        }

        for (const { id, role } of view.replicas.filter(replica => /^(tail|out of sync)$/.test(replica.role ?? ""))) {
            if (role !== before.replicas.find(replica => replica.id === id)?.role) this.tell("plain", `${id} is ${role === "tail" ? "the tail" : role}`);
        }
    }

    /** While it is the newest. Moves and catch-ups that go on side by side do not end each other. */
    private isOpen(growing?: Growing): boolean {
        if (!growing || this.now - growing.event.at >= tallyMs) return false;
        const later = this.list.filter(event => event.number > growing.event.number);
        return later.length === 0 || (growing.grewAt >= this.before && later.every(event => event.tone === "move"));
    }

    /** A replica reports only its last move, so several moves at once can only be counted. */
    private tellMoves({ replicas, state }: View): void {
        const takers = replicas.filter(replica => replica.took > 0);
        if (takers.length === 0) return;
        const place = (id: string) => `${zoneName(parseInt(id), state.regions)} (${id})`;
        const named = takers.flatMap(({ id, report }): Move[] =>
            report?.last_move ? [{ ...report.last_move, to: id }] : []);
        const isCounting = this.isOpen(this.moves) && this.moves!.grewAt >= this.before;
        this.singleMovesAt = this.singleMovesAt.filter(at => this.now - at < tallyMs);
        const areAllNamed = named.length === sum(takers.map(taker => taker.took));
        if (!isCounting && areAllNamed && this.singleMovesAt.length + named.length <= maxSingleMoves) {
            for (const { key, from, to } of named) {
                this.singleMovesAt.push(this.now);
                this.tell("move", `"${key}" moved from ${place(from)} to ${place(to)}`);
            }

            return;
        }

        if (!isCounting) this.moves = { event: this.tell("move", ""), grewAt: 0, took: new Map() };
        const moves = this.moves!;
        this.changedAt = moves.grewAt = this.now;
        add(moves.took, takers, "took");
        const first = moves.first ??= named.at(0);
        const least = replicas.some(replica => replica.countsSteals) ? "" : "At least ";
        const example = first ? `, including "${first.key}" from ${place(first.from)}` : "";
        moves.event.text =
            `${least}${plural(total(moves.took), "key")} moved to ${ranked(moves.took, place)}${example}`;
    }

    private tallyFetches({ replicas }: View): void {
        if (replicas.some(replica => replica.fetched > 0)) {
            if (!this.isOpen(this.fetches)) this.fetches = { event: this.tell("move", ""), grewAt: 0, fetched: new Map() };
            this.fetches!.grewAt = this.now;
            const { event, fetched } = this.fetches!;
            add(fetched, replicas, "fetched");
            event.text = `${ranked(fetched)} caught up on ${plural(total(fetched), "key")}`;
        }
    }
}
