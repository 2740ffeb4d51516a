/** What a step is; FilmStep.cs has the same, in the same order. */
export enum Kind {
    Send, Arrive, Lose, Promise, Lead, Vote, Decide, Execute, Restore, Epoch, Answer, Up, Down, Pause, Cut, Fault, Command, Violation,
}

/** What FilmReel.cs writes: a column for each field of the steps. Texts and lists are indexes into their tables. */
interface Reel {
    title: string; note: string; verdict: string; dropped: number; culprit: number; hidden: string[]; lanes: string[];
    violatedSlot: string; violatedKey: string;
    kind: Kind[]; lane: number[]; to: number[]; ticks: number[]; sent: number[]; periodic: number[];
    name: number[]; text: number[]; log: number[]; ballot: number[]; subject: number[]; keys: number[]; slots: number[];
    lists: string[]; texts: string[];
}

/** What is known of the previous leader or owner when another one leads. */
export interface Takeover {
    /** The lane of the previous one. */
    from: number;
    /** Whether it has asked the new one to take over. */
    hasHandedOver: boolean;
    /** The step in which the previous one last crashed or was paused, if that was during its time as the leader. */
    outage?: number;
    hasReturned: boolean;
    /** Whether its last message to the new one was lost. */
    isUnheard: boolean;
}

/** A run. Its steps are numbered from 0; one in which a message arrives or is lost has the name, keys and slots of the sending. */
export class Film {
    readonly length: number;
    readonly clients: number;
    readonly isTranscript: boolean;
    /** The step of the violation, or -1. */
    readonly violation: number;
    /** How many messages there are of each type. */
    readonly types = new Map<string, number>();
    readonly logs = new Set<string>();
    /** The steps in which a log gets another leader or owner. The first owner of a key is no change. */
    readonly leaderChanges = new Set<number>();
    /** For each of those steps but a first election, the last step in which the previous one led. */
    private readonly previousLeads = new Map<number, number>();
    private readonly lists: string[][];

    constructor(readonly reel: Reel) {
        this.length = reel.kind.length;
        this.clients = reel.lanes.length - 1;
        this.isTranscript = reel.kind.includes(Kind.Command);
        this.violation = reel.kind.indexOf(Kind.Violation);
        this.lists = reel.lists.map(list => list ? list.split(",").map(index => reel.texts[+index]) : []);
        const leads = new Map<string, number>();
        for (let step = 0; step < this.length; step++) {
            reel.ticks[step] += reel.ticks[step - 1] ?? 0;
            const kind = reel.kind[step];
            if (kind === Kind.Send) this.types.set(this.name(step), (this.types.get(this.name(step)) ?? 0) + 1);
            else if (kind >= Kind.Promise && kind <= Kind.Restore) this.logs.add(this.log(step));
            if (kind !== Kind.Lead) continue;
            const previous = leads.get(this.log(step));
            leads.set(this.log(step), step);
            if (previous === undefined ? this.log(step) !== "" : this.lane(previous) === this.lane(step)) continue;
            this.leaderChanges.add(step);
            if (previous !== undefined) this.previousLeads.set(step, previous);
        }
    }

    static async read(base64: string): Promise<Film> {
        const text = atob(base64);
        const bytes = new Uint8Array(text.length);
        for (let index = 0; index < bytes.length; index++) bytes[index] = text.charCodeAt(index);
        return new Film(await new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"))).json());
    }

    kind(step: number): Kind { return this.reel.kind[step]; }
    /** -1 for a step of the whole world. */
    lane(step: number): number { return this.reel.lane[step]; }
    /** The step in which this one's message was sent; else the step itself. */
    origin(step: number): number { return step - this.reel.sent[step]; }
    to(step: number): number { return this.reel.to[this.origin(step)]; }
    ticks(step: number): number { return this.reel.ticks[step]; }
    name(step: number): string { return this.reel.texts[this.reel.name[this.origin(step)]]; }
    text(step: number): string { return this.reel.texts[this.reel.text[step]]; }
    log(step: number): string { return this.reel.texts[this.reel.log[step]]; }
    ballot(step: number): string { return this.reel.texts[this.reel.ballot[step]]; }
    subject(step: number): string { return this.reel.texts[this.reel.subject[this.origin(step)]]; }
    keys(step: number): string[] { return this.lists[this.reel.keys[this.origin(step)]]; }
    slots(step: number): string[] { return this.lists[this.reel.slots[this.origin(step)]]; }

    isPeriodic(step: number): boolean { return this.reel.periodic[this.origin(step)] === 1; }

    /** Nothing unless this step replaces a leader or an owner. */
    takeover(step: number): Takeover | undefined {
        const previous = this.previousLeads.get(step);
        if (previous === undefined) return undefined;
        const takeover: Takeover = {
            from: this.lane(previous), hasHandedOver: false, hasReturned: false, isUnheard: false,
        };
        for (let at = previous + 1; at < step; at++) {
            const kind = this.kind(at);
            if (kind >= Kind.Up && kind <= Kind.Pause && this.lane(at) === takeover.from) {
                takeover.hasReturned = kind === Kind.Up;
                if (kind !== Kind.Up) takeover.outage = at;
            } else if ((kind === Kind.Arrive || kind === Kind.Lose) && this.to(at) === this.lane(step)
                && this.lane(this.origin(at)) === takeover.from) {
                takeover.isUnheard = kind === Kind.Lose;
                takeover.hasHandedOver ||= kind === Kind.Arrive && this.isHandover(at, this.log(step));
            }
        }
        return takeover;
    }

    /** An owner hands over one key. A leader resigns to all voters, and names its successor. */
    private isHandover(step: number, log: string): boolean {
        if (this.name(step) === "Handover") return this.keys(step).includes(log);
        return this.name(step) === "HandoverNote"
            && this.subject(step).split(" ").includes(`successor=${this.reel.lanes[this.to(step)]}`);
    }

    /** The step in which a client sends the first command of a run. A transcript is read from its beginning. */
    firstCommand(): number {
        const isRequest = (kind: Kind, step: number) => kind === Kind.Send && this.name(step) === "ClientRequests";
        return this.isTranscript ? 0 : Math.max(0, this.reel.kind.findIndex(isRequest));
    }

    isOfClients(step: number): boolean {
        return this.lane(this.origin(step)) === this.clients || (this.kind(step) <= Kind.Lose && this.to(step) === this.clients);
    }

    allKeys(): string[] {
        const keys = new Set([...new Set(this.reel.keys)].flatMap(list => this.lists[list]));
        return [...keys].sort(new Intl.Collator("en", { numeric: true }).compare);
    }
}

/** The index of the last of these ascending numbers that is at most the value, or -1. */
export function lastUpTo(sorted: ArrayLike<number>, value: number): number {
    let [low, high] = [0, sorted.length];
    while (low < high) {
        const middle = (low + high) >>> 1;
        if (sorted[middle] <= value) low = middle + 1;
        else high = middle;
    }
    return low - 1;
}
