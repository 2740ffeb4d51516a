// What happened, from the differences between one view and the next.
import { count, plural, some, tones } from "./text";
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

/** Objects by replica. */
type Tally = Map<string, number>;

/** An event that more may be added to. */
interface Growing {
    event: Event;
    grewAt: number;
}

const total = (tally: Tally) => sum([...tally.values()]) ?? 0;

function add(tally: Tally, replicas: Replica[], of: "took" | "lost" | "fetched"): void {
    for (const replica of replicas.filter(replica => replica[of] > 0)) tally.set(replica.id, (tally.get(replica.id) ?? 0) + replica[of]);
}

function ranked(tally: Tally): string {
    return some([...tally].sort((a, b) => b[1] - a[1]).map(([id]) => id));
}

export class Events {
    /** The newest first. */
    list: Event[] = [];
    private numbered = 0;
    private now = 0;
    /** Those that were away or behind, with the last slot that they had then. */
    private readonly returning = new Map<string, number>();
    private before = 0;
    private moves?: Growing & { took: Tally; lost: Tally };
    private fetches?: Growing & { fetched: Tally };

    note(at: number, tone: Event["tone"], text: string): Event {
        const event = { number: ++this.numbered, at, tone, text };
        this.list = [event, ...this.list.slice(0, maxEvents - 1)];
        return event;
    }

    compare(at: number, before: View, view: View): void {
        [this.before, this.now] = [this.now, at];
        this.compareLinks(before, view);
        for (const replica of view.replicas) {
            const earlier = before.replicas.find(({ id }) => id === replica.id);
            if (!earlier) {
                this.tell("plain", `${replica.id} was added`);
            } else if (earlier.state !== "connecting" || replica.state !== "running") {
                this.compareState(earlier, replica);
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
        this.tallyObjects(view);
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

    private compareState(before: Replica, { id, state, report }: Replica): void {
        if (state === before.state || state === "connecting") return;
        if (state === "running") this.tell("good", `${id} ${before.state === "unreachable" ? "is responding" : "is running"} again`);
        else if (state === "unreachable") this.tell("wrong", `${id} is not responding`);
        else if (state === "crashed") this.tell("wrong", `${id} has crashed`);
        else this.tell(state === "failed" ? "wrong" : "fault", `${id} is ${state}${report?.reason ? `: ${report.reason}` : ""}`);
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
            if (groups.length > 0) this.tell(leader ? "good" : "fault", `${leader ?? "No replica"} leads group ${some(groups)}`);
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

    private tallyObjects({ replicas }: View): void {
        if (replicas.some(replica => replica.took > 0)) {
            if (!this.isOpen(this.moves)) this.moves = { event: this.tell("move", ""), grewAt: 0, took: new Map(), lost: new Map() };
            this.moves!.grewAt = this.now;
        }

        if (this.moves && this.isOpen(this.moves)) {
            const { event, took, lost } = this.moves;
            add(took, replicas, "took");
            add(lost, replicas, "lost");
            // They need not be the same objects: an owner that was away learns of its losses when it is back.
            const losses = lost.size > 0 ? `. Meanwhile ${ranked(lost)} gave up ${count(total(lost))}` : "";
            const least = replicas.some(replica => replica.countsSteals) ? "" : "At least ";
            event.text = `${least}${plural(total(took), "key")} moved to ${ranked(took)}${losses}`;
        }

        if (replicas.some(replica => replica.fetched > 0)) {
            if (!this.isOpen(this.fetches)) this.fetches = { event: this.tell("move", ""), grewAt: 0, fetched: new Map() };
            this.fetches!.grewAt = this.now;
            const { event, fetched } = this.fetches!;
            add(fetched, replicas, "fetched");
            event.text = `${ranked(fetched)} caught up on ${plural(total(fetched), "key")}`;
        }
    }
}
