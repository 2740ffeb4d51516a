import { Film, Kind, lastUpTo } from "./film";

/** What a replica last reported of a log. */
export interface State {
    /** "down", "paused", "leads", and so on; empty for a replica that merely runs. */
    role: string;
    ballot: string;
    voted: string;
    executed: string;
}

/** The state of any replica at any step, without going through the steps before it. */
export class States {
    private readonly tracks = new Map<string, number[]>();

    constructor(private readonly film: Film) {
        for (let step = 0; step < film.length; step++) {
            const kind = film.kind(step);
            if (kind >= Kind.Up && kind <= Kind.Pause) this.add(`machine ${film.lane(step)}`, step);
            if (kind === Kind.Down) this.add(`down ${film.lane(step)}`, step);
            if (kind === Kind.Epoch) this.add(`epoch ${film.lane(step)}`, step);
            if (kind === Kind.Command && film.text(step)) this.add("prose", step);
            if (kind < Kind.Promise || kind > Kind.Restore) continue;
            const where = `${film.lane(step)} ${film.log(step)}`;
            this.add("log", step);
            if (film.ballot(step)) this.add(`ballot ${where}`, step);
            if (kind === Kind.Lead) this.add(`lead ${where}`, step);
            if (kind === Kind.Vote && film.slots(step).length) this.add(`vote ${where}`, step);
            if (kind >= Kind.Execute && film.slots(step).length) this.add(`execute ${where}`, step);
        }
    }

    /** The log that was last spoken of. */
    logAt(step: number): string {
        const last = this.last("log", step);
        return last < 0 ? "" : this.film.log(last);
    }

    /** What a transcript last told its reader. */
    proseAt(step: number): string {
        const last = this.last("prose", step);
        return last < 0 ? "" : this.film.text(last);
    }

    at(step: number, lane: number, log: string): State {
        const film = this.film;
        const [ballot, lead, vote, execute] = ["ballot", "lead", "vote", "execute"].map(track => this.last(`${track} ${lane} ${log}`, step));
        const [machine, down, epoch] = ["machine", "down", "epoch"].map(track => this.last(`${track} ${lane}`, step));
        const leads = lead > down && lead > epoch && film.ballot(lead) === film.ballot(ballot);
        return {
            role: machine < 0 ? "off" : film.name(machine) || (leads ? "leads" : ""),
            ballot: ballot < 0 ? "" : film.ballot(ballot),
            voted: vote < 0 ? "" : film.slots(vote)[0],
            executed: execute <= down ? "" : film.slots(execute)[0],
        };
    }

    private add(track: string, step: number): void {
        this.tracks.get(track)?.push(step) ?? this.tracks.set(track, [step]);
    }

    private last(track: string, step: number): number {
        const steps = this.tracks.get(track) ?? [];
        return steps[lastUpTo(steps, step)] ?? -1;
    }
}
