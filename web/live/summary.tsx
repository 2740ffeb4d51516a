// The few figures at the top.
import { InjectedFaults, isContactBlocked } from "./faults";
import { atMost, count, duration, none, percent, plural, tones } from "./text";
import { sum, type View } from "./view";
import type { Sample } from "./watch";

type Tile = [title: string, value: string, note: string, tone?: string];

function orderOf({ order, leader, groups, replicas, above, state }: View): Tile {
    switch (order) {
        case "leader":
            // Only a running replica shows whether the protocol has a leader at all.
            if (!replicas.some(replica => replica.state === "running")) {
                return ["Leader", none, "no replica is running"];
            }

            return leader ? ["Leader", leader.id, `ballot ${leader.ballot}`] : ["Leader", "none", "writes need a leader", "wrong"];
        case "groups": {
            const led = groups.filter(Boolean).length;
            return ["Groups", `${led} of ${groups.length}`, `${led === 1 ? "has" : "have"} a leader`,
                led < groups.length ? "wrong" : ""];
        }
        case "owners": {
            const owned = sum(replicas.map(replica => replica.owns));
            const isDisputed = replicas.some(replica => replica.isOwnershipDisputed);
            const note = replicas.some(replica => replica.isOwnershipUnknown) ? "on the connected side"
                : isDisputed ? "some may have moved"
                : owned === 0 && state.stored_keys ? "until a key is used"
                : `${plural(sum(replicas.map(replica => replica.stealsPerMinute)) ?? 0, "move")} per minute`;
            return ["Owned keys", atMost(count(owned), isDisputed), above ? `${note}; ${above.name} ${above.id ?? "none"}` : note];
        }
        case "equal":
            return ["Leader", "not needed", "any replica accepts requests"];
    }
}

const withCode = (text: string) => text.split("`").map((part, index) => index % 2 ? <code>{part}</code> : part);

export function Verdict({ view, refused }: { view: View; refused(error: unknown): void }) {
    const { verdict } = view.state;
    const isInjected = verdict?.advises_reconnecting && isContactBlocked(view);
    return <p class="verdict" role="status" data-tone={verdict && tones[verdict.severity]}>
        {verdict ? <>
            <b class={tones[verdict.severity]}>{verdict.title}:</b> {verdict.cause}.{" "}
            {!isInjected && <strong>{withCode(verdict.advice)}</strong>}
            <InjectedFaults view={view} refused={refused} />
            {verdict.tolerance.map(line => <span key={line} class="tolerance">{withCode(line)}</span>)}
        </> : "Checking the replicas…"}
    </p>;
}

export function Summary({ view, samples }: { view: View; samples: Sample[] }) {
    const { replicas, zones, epoch, state: { quota, stored_keys } } = view;
    const minute = samples.filter(({ at }) => at > samples.at(-1)!.at - 60);
    const [failed, rejected] = [sum(minute.map(sample => sample.failed)), sum(minute.map(sample => sample.rejected))];
    const running = replicas.filter(replica => replica.state === "running").length;
    const untold = replicas.filter(({ report }) => report && !report.links).length;
    const tiles: Tile[] = [
        ["Running", `${running} of ${replicas.length}`, `in ${plural(zones.length, "zone")}`, running < replicas.length ? "fault" : ""],
        ["Stored keys", count(stored_keys), "on the fullest replica"],
        orderOf(view),
        ["Operations", count(view.commandsPerSecond), untold > 0 ? `per second, excluding ${plural(untold, "replica")}` : "per second"],
        ["Failed requests", count(failed), rejected ? `last minute; ${count(rejected)} rejected` : "in the last minute", failed ? "wrong" : ""],
        ["Latency", duration(view.medianMs), view.slowMs === undefined ? "median" : `median; p95 ${duration(view.slowMs)}`],
        // The share is rounded down, as in `paxi status`.
        quota ? ["Storage quota", percent(Math.floor(quota.share * 100) / 100), quota.usage,
            quota.share > 0.95 ? "wrong" : quota.share > 0.8 ? "fault" : ""]
            : ["Storage quota", none, "unknown"],
        ["Voters", count(epoch?.voters.length), !epoch ? "unknown" : epoch.isJoint ? "membership is changing" : `in epoch ${epoch.number}`],
    ];
    return <dl class="tiles">{tiles.map(([title, value, note, tone]) =>
        <div key={title}><dt>{title}</dt><dd class={tone}>{value}</dd><dd class="soft">{note}</dd></div>)}
    </dl>;
}
