// Asks once a second while the page is in sight, and keeps what the charts and the list of events show.
import { readState, Refusal } from "./api";
import { Events } from "./events";
import { look, sum, type View } from "./view";

const intervalMs = 1000;

/** Over a longer gap no rate is told. */
const pauseMs = 5000;

export const historySeconds = 300;

export interface Sample {
    /** In seconds since 1970. */
    at: number;
    commands?: number;
    failed?: number;
    rejected?: number;
    failedPerSecond?: number;
    refused?: number;
    medianMs?: number;
    slowMs?: number;
    /** By zone. */
    owned?: Map<number, number | undefined>;
}

export class Watch {
    view?: View;
    samples: Sample[] = [];
    readonly events = new Events();
    /** When the replica answered last. */
    seenAt = 0;
    /** When the last pause ended. Keys that move during a pause cause no event. */
    resumedAt = 0;
    /** Why a token is asked for. */
    denial?: string;
    /** Nothing is asked until there is another token. */
    isLockedOut = false;
    /** Counts the changes of the token, so that keys listed with an earlier one are dropped. */
    tokens = 0;
    private failures = 0;
    private timer?: number;
    private isAsking = false;

    constructor(private readonly changed: () => void) {
        document.addEventListener("visibilitychange", () => this.ask());
    }

    /** One failure may be a connection that the replica has just closed. */
    get isLost(): boolean {
        return this.failures > 1;
    }

    /** A request other than for the state has failed; if for want of a right, a token is asked for. */
    refused(error: unknown): void {
        if (error instanceof Refusal && error.lacksRight) {
            this.denial = error.message;
            this.changed();
        }
    }

    tokenChanged(): void {
        this.tokens++;
        [this.denial, this.isLockedOut] = [undefined, false];
        this.changed();
        void this.ask();
    }

    async ask(): Promise<void> {
        if (this.isAsking || this.isLockedOut || document.hidden) return;
        clearTimeout(this.timer);
        this.isAsking = true;
        const began = performance.now();
        try {
            const state = await readState();
            const hasPaused = Date.now() - this.seenAt > pauseMs;
            if (hasPaused && this.view) this.resumedAt = Date.now();
            this.take(look(state, hasPaused ? undefined : this.view));
        } catch (error) {
            if (error instanceof Refusal && error.lacksRight) {
                [this.denial, this.isLockedOut, this.view, this.failures] = [error.message, true, undefined, 0];
            } else if (++this.failures === 2 && this.view) {
                this.events.note(Date.now(), "wrong", `${this.view.state.self}, which serves this page, is not responding`);
            }
        }

        this.isAsking = false;
        this.timer = setTimeout(() => this.ask(), Math.max(0, intervalMs - (performance.now() - began)));
        this.changed();
    }

    private take(view: View): void {
        const now = Date.now();
        if (this.isLost) this.events.note(now, "good", `${view.state.self} is serving this page again`);
        if (this.view) this.events.compare(now, this.view, view);
        const kept = this.samples.filter(sample => sample.at > now / 1000 - historySeconds && sample.at < now / 1000);
        const gap = kept.length > 0 && now - this.seenAt > pauseMs ? [{ at: (now + this.seenAt) / 2000 }] : [];
        const owned = new Map(view.zones.map(zone => [zone, sum(view.replicas.map(replica => replica.zone === zone ? replica.owns : undefined))]));
        const { commandsPerSecond: commands, refusedPerSecond: refused, failed, rejected, failedPerSecond, medianMs, slowMs } = view;
        this.samples = [...kept, ...gap, { at: now / 1000, commands, refused, failed, rejected, failedPerSecond, medianMs, slowMs, owned }];
        [this.view, this.seenAt, this.failures] = [view, now, 0];
    }
}
