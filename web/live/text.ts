// How figures are written. What is not known is a dash, never a zero.
import { seriesCount } from "../shared/colours";

export const none = "–";

/** The color of each severity. */
export const tones = { healthy: "good", warning: "fault", critical: "wrong" } as const;

const whole = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const brief = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });
const twoDigits = new Intl.NumberFormat("en", { maximumSignificantDigits: 2 });

export const count = (value?: number | null) => value == null ? none : whole.format(value);
export const atMost = (text: string, isBound?: boolean) => isBound ? `≤ ${text}` : text;
export const short = (value: number) => brief.format(value);
export const plural = (value: number, what: string) => `${count(value)} ${what}${value === 1 ? "" : "s"}`;
export const percent = (share: number) => `${count(share * 100)} %`;
export const clock = (ms: number) => new Date(ms).toTimeString().slice(0, 8);

/** Quotes show the spaces around a key. A key that has its own quotes gets them too, so that no two look alike. */
export const keyText = (key: string) => /^\s|\s$|^".*"$/s.test(key) ? `"${key}"` : key;

export function duration(ms?: number | null): string {
    return ms == null ? none : ms >= 1000 ? `${twoDigits.format(ms / 1000)} s` : `${(ms >= 10 ? whole : twoDigits).format(ms)} ms`;
}

/** The first few of a list, and how many more. */
export function some(items: string[], most = 4): string {
    return items.length <= most ? items.join(", ") : `${items.slice(0, most - 1).join(", ")} and ${items.length - most + 1} more`;
}

export const zoneName = (zone: number, regions?: string[]) => regions?.[zone - 1] ?? `zone ${zone}`;

/** The name of a zone's colour. Green comes late, since it marks leaders. */
export const zoneColour = (zone: number) => `series-${[1, 0, 2, 5, 4, 3, 7, 6][zone % seriesCount]}`;
