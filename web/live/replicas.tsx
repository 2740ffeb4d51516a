import type { ComponentChild } from "preact";
import { toneOf } from "./ring";
import { atMost, count, none, zoneColour } from "./text";
import type { Replica, View } from "./view";

interface Column {
    title: string;
    isFigure?: boolean;
    /** Undefined where a replica tells nothing of the kind. */
    cell(replica: Replica): ComponentChild;
}

const figure = (title: string, of: (replica: Replica) => number | undefined): Column =>
    ({ title, isFigure: true, cell: replica => of(replica) === undefined ? undefined : count(of(replica)) });

/** A row for each replica, with those columns of which this protocol tells. */
export function Replicas({ view }: { view: View }) {
    const most = Math.max(1, ...view.replicas.map(replica => replica.owns ?? 0));
    const columns: Column[] = [
        { title: "State", cell: replica => <span class={toneOf(replica)} title={replica.unready}>
            {replica.state !== "running" ? replica.state : replica.unready ? "not ready" : replica.isCutOff ? "cut off" : "running"}
        </span> },
        { title: "Role", cell: ({ role, leads }) => role && <span class={leads ? "good" : ""}>{role}</span> },
        { title: "Ballot", cell: replica => replica.ballot },
        figure("Applied", replica => replica.executed),
        figure("Lag", replica => replica.lag),
        {
            title: "Owned keys", cell: ({ owns, zone, isOwnershipUnknown, isOwnershipDisputed }) => isOwnershipUnknown ? <span class="fault">unknown</span>
                : owns === undefined ? undefined : <span class="share">
                    <i style={{ width: `${3 * owns / most}em`, background: `var(--${zoneColour(zone)})` }} />{atMost(count(owns), isOwnershipDisputed)}
                </span>,
        },
        figure("Moves/min", replica => replica.stealsPerMinute),
        figure("Stored", replica => replica.holds),
        figure("Ops/s", replica => replica.commandsPerSecond),
        figure("Failed/s", replica => replica.failedPerSecond),
    ];
    const shown = columns.filter(column => view.replicas.some(replica => column.cell(replica) !== undefined));
    return <section class="replicas" aria-labelledby="replicas">
        <h2 id="replicas">Replicas</h2>
        <div class="wide" tabIndex={0} role="group" aria-labelledby="replicas"><table>
            <thead><tr><th>ID</th>{shown.map(({ title, isFigure }) => <th key={title} class={isFigure ? "figure" : ""}>{title}</th>)}</tr></thead>
            <tbody>{view.replicas.map(replica => <tr key={replica.id}>
                <th scope="row" style={{ color: `var(--${zoneColour(replica.zone)})` }}>{replica.id}</th>
                {shown.map(({ title, isFigure, cell }) => <td key={title} class={isFigure ? "figure" : ""}>{cell(replica) ?? none}</td>)}
            </tr>)}</tbody>
        </table></div>
    </section>;
}
