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
    private readonly lists: string[][];

    constructor(readonly reel: Reel) {
        this.length = reel.kind.length;
        this.clients = reel.lanes.length - 1;
        this.isTranscript = reel.kind.includes(Kind.Command);
        this.violation = reel.kind.indexOf(Kind.Violation);
        this.lists = reel.lists.map(list => list ? list.split(",").map(index => reel.texts[+index]) : []);
        const leaders = new Map([["", -1]]);
        for (let step = 0; step < this.length; step++) {
            reel.ticks[step] += reel.ticks[step - 1] ?? 0;
            const kind = reel.kind[step];
            if (kind === Kind.Send) this.types.set(this.name(step), (this.types.get(this.name(step)) ?? 0) + 1);
            else if (kind >= Kind.Promise && kind <= Kind.Restore) this.logs.add(this.log(step));
            if (kind !== Kind.Lead) continue;
            if ((leaders.get(this.log(step)) ?? this.lane(step)) !== this.lane(step)) this.leaderChanges.add(step);
            leaders.set(this.log(step), this.lane(step));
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
