import { byId, element, setText } from "./dom";
import { Film, Kind } from "./film";
import { Scene } from "./scene";
import { States } from "./states";
import { count, plural, tell, time } from "./words";

const [linesBefore, lines] = [3, 9];

export function showHeading(film: Film): void {
    const { title, note, verdict, dropped } = film.reel;
    const messages = [...film.types.values()].reduce((sum, number) => sum + number, 0);
    const hasFailed = verdict !== "" && !/^(passed|undecided)/.test(verdict);
    document.title = byId("title").textContent = title;
    byId("note").textContent = [
        note, hasFailed ? "" : verdict, plural(messages, "message"),
        dropped ? `the film omits the first ${plural(dropped, "step")} of the run` : "",
    ].filter(Boolean).join(" · ");
    byId("verdict").hidden = !hasFailed;
    byId("failure").textContent = hasFailed ? verdict : "";
}

/** All that the page says in words of the current step. */
export class Panels {
    private readonly states: States;

    constructor(private readonly film: Film) {
        this.states = new States(film);
        byId("around").replaceChildren(...Array.from({ length: lines }, () => element("li")));
    }

    showLanes(scene: Scene): void {
        byId("states").replaceChildren(...scene.lanes.map(lane => element("tr", {},
            element("th", { scope: "row" }, element("b", {}, this.film.reel.lanes[lane]), " ", element("span")),
            element("td"), element("td"), element("td"))));
    }

    show(scene: Scene, index: number): void {
        const film = this.film;
        const step = scene.steps[index];
        const line = (at: number) => `${time(film.ticks(at))}  ${tell(film, at)}`;
        const current = step === undefined ? "No step matches the filter." : line(step);
        setText(byId("current"), current);
        byId("current").classList.toggle("wrong", step === film.violation || step === film.reel.culprit);
        const rest = scene.steps.length < film.length ? ` shown, of ${count(film.length)}` : "";
        setText(byId("count"), `step ${count(step === undefined ? 0 : index + 1)} of ${count(scene.steps.length)}${rest}`);
        const position = byId<HTMLInputElement>("position");
        position.max = `${scene.steps.length - 1}`;
        position.value = `${index}`;
        position.ariaValueText = `${index + 1} of ${scene.steps.length}`;
        byId<HTMLButtonElement>("previous-leader").disabled = scene.leaderChangeFrom(index, -1) === undefined;
        byId<HTMLButtonElement>("next-leader").disabled = scene.leaderChangeFrom(index, 1) === undefined;
        const prose = this.states.proseAt(step ?? -1);
        byId("prose").hidden = !prose;
        setText(byId("prose"), prose);
        [...byId("around").children].forEach((item, row) => {
            const at = Math.max(0, Math.min(index - linesBefore, scene.steps.length - lines)) + row;
            (item as HTMLElement).hidden = at >= scene.steps.length;
            setText(item, at < scene.steps.length ? line(scene.steps[at]) : "");
            item.setAttribute("data-index", `${at}`);
            item.ariaCurrent = at === index ? "step" : null;
        });
        this.showStates(scene, step ?? -1);
    }

    private showStates(scene: Scene, step: number): void {
        const film = this.film;
        const log = film.logs.has(scene.filter.key) ? scene.filter.key : this.states.logAt(step);
        setText(byId("log"), log ? `of ${log}` : "replica");
        scene.lanes.forEach((lane, index) => {
            const row = byId<HTMLTableSectionElement>("states").rows[index];
            row.classList.toggle("active", film.lane(step) === lane && film.kind(step) !== Kind.Lose);
            if (lane === film.clients) return;
            const { role, ballot, voted, executed } = this.states.at(step, lane, log);
            const badge = row.cells[0].lastElementChild!;
            setText(badge, role);
            badge.className = role === "leads" ? "leads" : "faulty";
            [ballot, voted, executed].forEach((text, column) => setText(row.cells[column + 1], text));
        });
    }
}
