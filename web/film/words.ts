import { Film, Kind, type Takeover } from "./film";

export function time(ticks: number): string {
    return `${(ticks / 10_000).toFixed(ticks % 10_000 ? 2 : 0)} ms`;
}

export function count(number: number): string {
    return number.toLocaleString("en");
}

export function plural(number: number, what: string): string {
    return `${count(number)} ${what}${number === 1 ? "" : "s"}`;
}

function shorten(text: string, most: number): string {
    const characters = [...text];
    return characters.length <= most ? text : `${characters.slice(0, most - 1).join("")}…`;
}

/** A version that is made of a clock is long; its end tells it from the others. */
function brief(name: string): string {
    return name.length > 9 && name.startsWith("v") ? `v…${name.slice(-3)}` : name;
}

/** Only what the film shows of the previous leader. The reasons of a protocol are not recorded. */
function circumstance(film: Film, { hasHandedOver, outage, hasReturned, isUnheard }: Takeover): string {
    if (hasHandedOver) return ", which asked it to take over";
    if (outage !== undefined && !hasReturned) return `, which is ${film.name(outage)}`;
    if (isUnheard) return ", whose last message to it was lost";
    return outage === undefined ? "" : `, which was ${film.name(outage)} for a time`;
}

/** A step in a sentence. */
export function tell(film: Film, step: number): string {
    const [text, subject] = [film.text(step), film.subject(step)];
    const [from, to] = film.text(film.origin(step)).split(" -> ");
    const who = film.reel.lanes[film.lane(step)];
    switch (film.kind(step)) {
        case Kind.Send: return `${from} sends to ${to}: ${subject}`;
        case Kind.Arrive: return `${to} receives from ${from}: ${subject}`;
        case Kind.Lose: return `lost from ${from} to ${to}, ${text}: ${subject}`;
        case Kind.Lead: {
            const takeover = film.takeover(step);
            if (!takeover) return text;
            return `${text}, replacing ${film.reel.lanes[takeover.from]}${circumstance(film, takeover)}`;
        }
        case Kind.Up: case Kind.Down: case Kind.Pause: return `${who} ${text}`;
        case Kind.Cut: return text ? `links cut: ${text}` : "all links are restored";
        case Kind.Fault: return who ? `fault: ${who} ${text}` : `fault: ${text}`;
        case Kind.Command: return `> ${film.name(step)}`;
        case Kind.Violation: return `violation of ${film.name(step)}: ${text}`;
        default: return subject ? `${text}: ${subject}` : text;
    }
}

/** What the picture writes on an arrow, a mark or a flag; with `commands` what is asked for or executed as well. */
export function label(film: Film, step: number, commands: boolean): string {
    const name = film.name(step);
    switch (film.kind(step)) {
        case Kind.Send: {
            const isRequest = name === "ClientRequests";
            const command = isRequest || commands ? /\[([^[\]{}]+)\]$/.exec(film.subject(step))?.[1] : undefined;
            if (command) return shorten(isRequest || name === "Steps" ? command : `${name} ${command}`, commands ? 26 : 16);
            const slots = film.slots(step);
            return name === "ClientReplies" ? "reply" : slots.length === 1 ? `${name} ${slots[0]}` : name;
        }
        case Kind.Execute: return commands && film.subject(step) ? shorten(film.subject(step), 22) : brief(name);
        case Kind.Vote: case Kind.Decide: return brief(name);
        case Kind.Command: return /^(deliver|drop|state)\b/.test(name) ? "" : shorten(name, 28);
        case Kind.Violation: return `✗ ${name}`;
        case Kind.Up: case Kind.Cut: return "";
        default: return name;
    }
}
