import { Film, Kind } from "./film";

/** What is shown. It stands in the address behind #, so that a view can be passed on. */
export interface Filter {
    key: string;
    slot: string;
    /** Types of messages, and names of `marks`. */
    hidden: Set<string>;
    /** Whether periodic messages, such as heartbeats, are shown. */
    periodic: boolean;
    /** Whether the picture spells out commands. */
    words: boolean;
    /** Of a transcript, `3-7`: only what comes of its third to seventh command after `start`, not counting `hide`. */
    commands: string;
}

/** What can be hidden beside messages. */
export const marks = new Map<Kind, string>([
    [Kind.Promise, "promises"], [Kind.Vote, "votes"], [Kind.Decide, "decisions"], [Kind.Execute, "executions"], [Kind.Answer, "answers"],
]);

export function readFilter(film: Film, address: URLSearchParams): Filter {
    return {
        key: address.get("key") ?? "",
        slot: address.get("slot") ?? "",
        hidden: new Set(address.get("hide")?.split(",").filter(Boolean) ?? film.reel.hidden),
        periodic: address.has("periodic"),
        words: address.has("words"),
        commands: address.get("commands") ?? "",
    };
}

export function writeFilter(filter: Filter): URLSearchParams {
    const { key, slot, commands } = filter;
    const [words, periodic] = [filter.words, filter.periodic].map(isOn => isOn ? "1" : "");
    const given = Object.entries({ key, slot, commands, words, periodic }).filter(([, value]) => value);
    return new URLSearchParams([...given, ["hide", [...filter.hidden].join(",")]]);
}

/** The steps that pass, ascending. Faults, commands and the violation pass any key, slot and type. */
export function select(film: Film, filter: Filter): number[] {
    const [first, last] = filter.commands ? filter.commands.split("-").map(Number) : [0, Infinity];
    const steps: number[] = [];
    let command = 0;
    for (let step = 0; step < film.length; step++) {
        if (film.kind(step) === Kind.Command) command++;
        if (command >= first && command <= last && film.origin(step) >= (steps[0] ?? step) && passes(film, filter, step)) steps.push(step);
    }
    return steps;
}

function passes(film: Film, { key, slot, hidden, periodic }: Filter, step: number): boolean {
    const kind = film.kind(step);
    if (kind >= Kind.Up || kind === Kind.Epoch) return true;
    if (hidden.has(kind <= Kind.Lose ? film.name(step) : marks.get(kind) ?? "")) return false;
    if (!periodic && film.isPeriodic(step)) return false;
    if (hidden.has("clients") && film.isOfClients(step)) return false;
    // Who leads a log matters to all its slots, and to all keys unless the log is another key's.
    if (kind === Kind.Promise || kind === Kind.Lead) return !key || !film.logs.has(key) || film.log(step) === key;
    return (!key || film.keys(step).includes(key) || film.log(step) === key) && (!slot || film.slots(step).includes(slot));
}
