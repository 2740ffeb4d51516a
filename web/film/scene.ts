import { Film, Kind, lastUpTo } from "./film";
import { type Filter, select } from "./filter";
import { label } from "./words";

/** Of a character in the picture, in pixels. */
export const letter = 6.7;

/** From the left edge of a mark to the point of its step. */
export const inset = 9;

/** How far to the side a stub reaches. */
export const stub = 14;

const block = 128;

export function markWidth(text: string): number {
    return Math.max(2 * inset, text.length * letter + 9);
}

/** A stretch in which a replica is down, is paused or leads, or in which links are cut. */
export interface Span { step: number; kind: Kind; lane: number; from: number; to: number }

/** A message. `end` is the step in which it arrives or is lost, or -1 when it is still under way at the end. */
export interface Arrow {
    send: number; end: number; from: number; to: number;
    /** The earlier ones of its broadcast that leave in the same direction; one label does for all. */
    twins: Arrow[];
    /** Of one that is drawn as two stubs: whether there is room for a label at each. */
    hasRoomAtSender?: boolean; hasRoomAtReceiver?: boolean;
}

/**
 * The steps that pass a filter, from left to right in their order and as close together as they stay legible. Time is not to
 * scale: a message takes a thousandth of an election's time-out, and in a transcript none at all.
 */
export class Scene {
    readonly steps: number[];
    /** Of each of `steps`, in pixels at zoom 1; never descending. */
    readonly places: Float64Array;
    readonly spans: Span[] = [];
    /** The indexes in `steps` at which a leader or an owner changes. */
    readonly leaderChanges: number[];
    /** The lanes from top to bottom. */
    readonly lanes: number[];
    /** A longer arrow, in pixels, is drawn as a stub at each end: many that are nearly level would hide the lanes. */
    readonly longest: number;
    width = 0;
    private readonly arrows: Arrow[] = [];
    /** How far the arrows of each block reach, so that a frame looks at few blocks. */
    private readonly reach: number[] = [];

    constructor(readonly film: Film, readonly filter: Filter) {
        this.steps = select(film, filter);
        this.leaderChanges = [...this.steps.keys()].filter(index => film.leaderChanges.has(this.steps[index]));
        this.places = new Float64Array(this.steps.length);
        const used = new Set(film.reel.lane);
        const replicas = [...film.reel.lanes.keys()].filter(lane => lane !== film.clients && used.has(lane));
        this.lanes = filter.hidden.has("clients") ? replicas : [film.clients, ...replicas];
        this.longest = film.isTranscript ? 1_000 : 360;
        this.place();
        this.findSpans();
        this.labelStubs();
        this.arrows.forEach((arrow, index) => {
            const at = Math.floor(index / block);
            this.reach[at] = Math.max(this.reach[at] ?? 0, arrow.to);
        });
    }

    label(step: number): string { return label(this.film, step, this.filter.words); }

    /** The index in `steps` of this step, or of the last one before it. */
    indexOf(step: number): number { return Math.max(0, lastUpTo(this.steps, step)); }

    /** The index of the nearest change of a leader or an owner before or after this one, if there is any. */
    leaderChangeFrom(index: number, direction: 1 | -1): number | undefined {
        return this.leaderChanges[direction > 0 ? lastUpTo(this.leaderChanges, index) + 1 : lastUpTo(this.leaderChanges, index - 1)];
    }

    /** 1 for a message to a lane below its sender's, -1 for one above. */
    slope(send: number): number { return Math.sign(this.lanes.indexOf(this.film.to(send)) - this.lanes.indexOf(this.film.lane(send))); }

    *arrowsWithin(left: number, right: number): Generator<Arrow> {
        for (let at = 0; at < this.reach.length && this.arrows[at * block].from <= right; at++) {
            if (this.reach[at] < left) continue;
            for (const arrow of this.arrows.slice(at * block, (at + 1) * block)) {
                if (arrow.to >= left && arrow.from <= right) yield arrow;
            }
        }
    }

    private place(): void {
        const film = this.film;
        // By lane + 1, the first is the strip of flags: from where on there is room, and the sendings that leave from one point.
        const free = new Float64Array(film.reel.lanes.length + 1);
        const fans: Arrow[][] = Array.from(free, () => []);
        // Where each lane's last mark ends, which would hide the head of an arrow right behind it.
        const marked = new Float64Array(free.length);
        const sent = new Map<number, Arrow>();
        const flight = film.isTranscript ? 84 : 52;
        let now = 24;
        this.steps.forEach((step, index) => {
            const [kind, lane] = [film.kind(step), film.lane(step) + 1];
            if (film.isTranscript && index > 0 && film.ticks(step) > film.ticks(this.steps[index - 1])) now += 28;
            if (kind === Kind.Send) {
                const fan = fans[lane];
                if (!this.joins(fan, step, now)) {
                    now = Math.max(now, free[lane], (fan[0]?.from ?? 0) + 20);
                    fan.length = 0;
                }
                const twins = fan.filter(other => this.slope(other.send) === this.slope(step));
                const arrow = { send: step, end: -1, from: now, to: now, twins };
                fan.push(arrow);
                sent.set(step, arrow);
                this.arrows.push(arrow);
                free[lane] = now + 4;
            } else if (kind <= Kind.Lose) {
                let arrow = sent.get(film.origin(step))!;
                if (arrow.end >= 0) arrow = this.duplicate(arrow);
                const length = this.label(arrow.send).length * letter + 26;
                const soonest = arrow.from + Math.max(flight, Math.sqrt(Math.max(0, length ** 2 - 70 ** 2)));
                if (kind === Kind.Arrive) {
                    now = Math.max(now, free[lane], marked[lane] + 12, soonest);
                    free[lane] = now + 6;
                }
                arrow.end = step;
                arrow.to = Math.max(now, soonest);
                this.width = Math.max(this.width, arrow.to);
            } else {
                const text = this.label(step);
                if (text || kind >= Kind.Vote && kind <= Kind.Execute) {
                    now = Math.max(now + (lane ? 0 : 8), free[lane] + inset);
                    if (kind === Kind.Command) now = Math.max(now, ...free.map(place => place + inset));
                    free[lane] = marked[lane] = now - inset + markWidth(text) + (lane ? 3 : 10);
                    fans[lane].length = 0;
                } else if (kind !== Kind.Command) {
                    now = Math.max(now + 2, free[lane]);
                }
            }
            this.places[index] = now;
        });
        for (const arrow of this.arrows.filter(arrow => arrow.end < 0)) {
            arrow.to = arrow.from + stub + this.label(arrow.send).length * letter;
            this.width = Math.max(this.width, arrow.to);
        }
        this.width = Math.max(this.width, now, ...free) + 24;
        this.arrows.sort((one, other) => one.from - other.from);
    }

    /** Labels stand in a row above and a row below each lane, left of a stub that arrives and right of one that leaves. */
    private labelStubs(): void {
        const stubs = this.arrows.filter(arrow => arrow.end < 0 || arrow.to - arrow.from > this.longest).flatMap(arrow => {
            const [width, slope] = [this.label(arrow.send).length * letter, this.slope(arrow.send)];
            const leaving = { arrow, leaves: true, row: 4 * this.film.lane(arrow.send) + slope, left: arrow.from + stub, width };
            const arriving = { arrow, leaves: false, row: 4 * this.film.to(arrow.send) - slope, left: arrow.to - stub - width, width };
            return arrow.end < 0 ? [leaving] : [leaving, arriving];
        });
        const free = new Map<number, number>();
        for (const { arrow, leaves, row, left, width } of stubs.sort((one, other) => one.left - other.left)) {
            if (left < (free.get(row) ?? 0)) continue;
            free.set(row, left + width + 24);
            arrow[leaves ? "hasRoomAtSender" : "hasRoomAtReceiver"] = true;
        }
    }

    /** Whether a sending is one more of a broadcast. */
    private joins(fan: Arrow[], step: number, now: number): boolean {
        const film = this.film;
        return fan.length > 0 && fan[0].from === now && film.name(fan[0].send) === film.name(step)
            && film.slots(fan[0].send) === film.slots(step) && fan.every(other => film.to(other.send) !== film.to(step));
    }

    private duplicate(arrow: Arrow): Arrow {
        const copy = { ...arrow };
        this.arrows.push(copy);
        return copy;
    }

    /** Goes through all steps, shown or not: a hidden promise ends a lead too. */
    private findSpans(): void {
        const film = this.film;
        const log = film.logs.has(this.filter.key) ? this.filter.key : film.logs.size === 1 ? [...film.logs][0] : undefined;
        const open = new Map<number, Span>();
        const leads = new Map<number, Span & { ballot: string }>();
        const end = (spans: Map<number, Span>, lane: number, at: number) => {
            const span = spans.get(lane);
            if (span) span.to = at;
            spans.delete(lane);
        };
        let index = -1;
        for (let step = 0; step <= (this.steps.at(-1) ?? -1); step++) {
            if (this.steps[index + 1] === step) index++;
            const [kind, lane, from] = [film.kind(step), film.lane(step), this.places[index] ?? 0];
            const ballot = kind >= Kind.Promise && kind <= Kind.Vote && film.log(step) === log ? film.ballot(step) : "";
            if (kind === Kind.Down || kind === Kind.Epoch || ballot && ballot !== leads.get(lane)?.ballot) end(leads, lane, from);
            if (kind === Kind.Lead && ballot && !leads.has(lane)) {
                leads.set(lane, { step, kind, lane, from, to: this.width, ballot });
                this.spans.push(leads.get(lane)!);
            } else if (kind >= Kind.Up && kind <= Kind.Cut) {
                end(open, lane, from);
                if (kind === Kind.Up || kind === Kind.Cut && !film.text(step)) continue;
                open.set(lane, { step, kind, lane, from, to: this.width });
                this.spans.push(open.get(lane)!);
            }
        }
    }
}
