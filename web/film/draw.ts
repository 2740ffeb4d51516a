import { seriesCount } from "../shared/colours";
import { Film, Kind, lastUpTo } from "./film";
import { Labels } from "./labels";
import { type Pen, SvgPen } from "./pens";
import { type Arrow, inset, letter, markWidth, Scene, stub } from "./scene";
import { time } from "./words";

/** The heights of the strip of flags above the lanes and of the times below them; style.css has the same. */
export const [top, bottom] = [26, 22];

/** The part of a scene that is drawn. */
export interface View {
    /** The place in the scene at the left edge. */
    left: number;
    zoom: number;
    width: number;
    /** Between two lanes. */
    gap: number;
    /** The current step and the place of the line that marks it; without them nothing is pale for being still to come. */
    now?: { step: number; place: number };
}

interface Look { fill: string; edge?: string; ink: string; radius: number }

const faulty: Look = { fill: "fault-ground", edge: "fault", ink: "fault", radius: 3 };
const plain: Look = { fill: "panel", edge: "soft", ink: "ink", radius: 3 };
const looks: Partial<Record<Kind, Look>> = {
    [Kind.Promise]: { fill: "page", edge: "accent", ink: "accent", radius: 3 },
    [Kind.Lead]: { fill: "accent", ink: "page", radius: 3 },
    [Kind.Vote]: { fill: "page", edge: "good", ink: "good", radius: 9 },
    [Kind.Decide]: { fill: "good", ink: "page", radius: 9 },
    [Kind.Execute]: { fill: "ink", ink: "page", radius: 2 },
    [Kind.Restore]: plain, [Kind.Epoch]: plain, [Kind.Answer]: plain,
    [Kind.Down]: faulty, [Kind.Pause]: faulty, [Kind.Fault]: faulty,
    [Kind.Command]: { fill: "panel", edge: "line", ink: "ink", radius: 3 },
    [Kind.Violation]: { fill: "wrong", ink: "page", radius: 3 },
};

/** The widest mark, which may reach into the view from the left. */
const widestMark = 400;

const stubHeight = 16;

const inks = new WeakMap<Film, Map<string, string>>();

/** The colour of a type of message; frequent ones that are shown at first get one of their own. */
export function inkOf(film: Film, type: string): string {
    if (!inks.has(film)) {
        const weight = (name: string) => film.reel.hidden.includes(name) ? 0 : film.types.get(name)!;
        const types = [...film.types.keys()].filter(name => !name.startsWith("Client")).sort((one, other) => weight(other) - weight(one));
        inks.set(film, new Map(types.map((name, index) => [name, `series-${index % seriesCount}`])));
    }
    return inks.get(film)!.get(type) ?? "soft";
}

/** Draws what of a scene is in a view, and looks at little else. */
export class Drawing {
    private readonly film: Film;
    private readonly right: number;
    private readonly floor: number;
    private readonly isClose: boolean;
    private readonly heights: number[] = [];

    /** `margin` pixels at the left are not the scene's. */
    constructor(private readonly pen: Pen, private readonly scene: Scene, private readonly view: View, private readonly margin = 0) {
        this.film = scene.film;
        this.right = view.left + view.width / view.zoom;
        this.floor = top + scene.lanes.length * view.gap;
        this.isClose = view.zoom >= 1;
        scene.lanes.forEach((lane, row) => this.heights[lane] = top + (row + 0.5) * view.gap);
    }

    draw(): void {
        const { pen, scene, view } = this;
        this.spans();
        for (const lane of scene.lanes) pen.line(this.margin, this.y(lane), this.margin + view.width, this.y(lane), "line", { width: 2 });
        this.times();
        if (view.now) pen.line(this.x(view.now.place), top - 4, this.x(view.now.place), this.floor, "accent", { width: 1.5 });
        for (const arrow of scene.arrowsWithin(view.left, this.right)) this.arrow(arrow);
        if (this.isClose) this.labels();
        const last = lastUpTo(scene.places, this.right + inset);
        for (let index = lastUpTo(scene.places, view.left - widestMark) + 1; index <= last; index++) this.mark(scene.steps[index], scene.places[index]);
        pen.opacity = 1;
    }

    private x(place: number): number { return this.margin + (place - this.view.left) * this.view.zoom; }

    private y(lane: number): number { return this.heights[lane] ?? top / 2; }

    private fade(step: number): void { this.pen.opacity = step > (this.view.now?.step ?? Infinity) ? 0.45 : 1; }

    private spans(): void {
        const { pen, view } = this;
        for (const span of this.scene.spans) {
            if (span.to <= view.left || span.from >= this.right) continue;
            const x = this.x(Math.max(span.from, view.left));
            const width = this.x(Math.min(span.to, this.right)) - x;
            if (span.kind === Kind.Cut) {
                pen.box(x, top - 2, width, 3, 0, "fault");
                pen.opacity = 0.3;
                pen.box(x, top, width, this.floor - top, 0, "fault-ground");
                pen.opacity = 1;
                const text = `cut: ${this.film.text(span.step)}`;
                if (text.length * letter < width) pen.text(text, x + width - text.length * letter - 4, top / 2 - 1, "fault");
            } else {
                const half = span.kind === Kind.Lead ? 6 : 11;
                pen.box(x, this.y(span.lane) - half, width, 2 * half, 0, span.kind === Kind.Lead ? "accent-ground" : "fault-ground");
            }
        }
    }

    private times(): void {
        const { pen, scene, view } = this;
        const every = 130 / view.zoom;
        let before = "";
        for (let place = Math.ceil(view.left / every) * every; place < Math.min(this.right, scene.width - 70 / view.zoom); place += every) {
            const step = scene.steps[Math.max(0, lastUpTo(scene.places, place))];
            const text = step === undefined ? "" : time(this.film.ticks(step));
            if (text === before) continue;
            pen.line(this.x(place) + 1, this.floor + 3, this.x(place) + 1, this.floor + 17, "line");
            pen.text(before = text, this.x(place) + 5, this.floor + 10, "soft");
        }
    }

    private isCurrent(arrow: Arrow): boolean { return this.view.now?.step === arrow.send || this.view.now?.step === arrow.end; }

    private isStubs(arrow: Arrow): boolean {
        return arrow.end < 0 || (arrow.to - arrow.from) * this.view.zoom > this.scene.longest && !this.isCurrent(arrow);
    }

    private isInView(x: number): boolean { return x > this.margin - 150 && x < this.margin + this.view.width + 150; }

    /** A message that is lost stops short of its receiver. */
    private course(arrow: Arrow) {
        const film = this.film;
        const fate = arrow.end < 0 ? Kind.Send : film.kind(arrow.end);
        const [x1, y1, x2, target] = [this.x(arrow.from), this.y(film.lane(arrow.send)), this.x(arrow.to), this.y(film.to(arrow.send))];
        const slope = Math.sign(target - y1);
        const y2 = fate === Kind.Arrive ? target : target - slope * (this.isStubs(arrow) ? 5 : 16);
        return { fate, x1, y1, x2, y2, slope, ink: fate === Kind.Lose ? "wrong" : inkOf(film, film.name(arrow.send)) };
    }

    private arrow(arrow: Arrow): void {
        if (this.isStubs(arrow)) return this.stubs(arrow);
        const { pen, view } = this;
        const { fate, x1, y1, x2, y2, ink } = this.course(arrow);
        const height = (x: number) => y1 + (y2 - y1) * (x - x1) / (x2 - x1);
        // Cut to the view: the dashes of a line that is a million pixels long take their time, seen or not.
        const [from, to] = [Math.max(x1, this.margin), Math.min(x2, this.margin + view.width)];
        this.fade(arrow.send);
        const width = this.isCurrent(arrow) ? 3 : this.isClose ? 1.3 : 1;
        pen.line(from, height(from), to, height(to), ink, { width, dashed: fate !== Kind.Arrive && view.zoom >= 0.5 });
        if (view.zoom < 0.5) return;
        this.tip(fate, x1, y1, x2, y2, ink);
        if (view.now && view.now.step >= arrow.send && view.now.step < arrow.end) {
            const x = Math.min(x2, this.x(view.now.place));
            pen.box(x - 3.5, height(x) - 3.5, 7, 7, 3.5, ink);
        }
    }

    private stubs(arrow: Arrow): void {
        if (this.view.zoom < 0.5 || !this.isInView(this.x(arrow.from)) && !this.isInView(this.x(arrow.to))) return;
        const { fate, x1, y1, x2, y2, slope, ink } = this.course(arrow);
        const rise = slope * stubHeight;
        if (this.isInView(x1)) {
            this.fade(arrow.send);
            this.pen.line(x1, y1, x1 + stub - 3, y1 + rise, ink, { width: this.isCurrent(arrow) ? 3 : 1.3 });
        }
        if (this.isInView(x2) && fate !== Kind.Send) {
            const y = this.y(this.film.to(arrow.send)) - rise;
            this.fade(arrow.end);
            this.pen.line(x2 - stub + 3, y, x2, y2, ink, { width: 1.3 });
            this.tip(fate, x2 - stub + 3, y, x2, y2, ink);
        }
    }

    private tip(fate: Kind, x1: number, y1: number, x2: number, y2: number, ink: string): void {
        if (fate === Kind.Lose) {
            this.pen.line(x2 - 4, y2 - 4, x2 + 4, y2 + 4, ink, { width: 2 });
            this.pen.line(x2 - 4, y2 + 4, x2 + 4, y2 - 4, ink, { width: 2 });
        } else if (fate === Kind.Arrive) {
            const length = Math.hypot(x2 - x1, y2 - y1);
            const [dx, dy] = [(x2 - x1) / length, (y2 - y1) / length];
            this.pen.polygon([x2, y2, x2 - 9 * dx + 3.5 * dy, y2 - 9 * dy - 3.5 * dx, x2 - 9 * dx - 3.5 * dy, y2 - 9 * dy + 3.5 * dx], ink);
        }
    }

    /** What is just out of view takes its room too, or labels would jump as the view moves. */
    private labels(): void {
        const { film, scene } = this;
        const [left, right] = [this.view.left - widestMark, this.right + widestMark];
        const near = [...scene.arrowsWithin(left, right)];
        const whole = near.filter(arrow => !this.isStubs(arrow));
        const labels = new Labels(whole.map(arrow => this.course(arrow)));
        for (let index = lastUpTo(scene.places, left) + 1; scene.places[index] <= right; index++) {
            const step = scene.steps[index];
            if (looks[film.kind(step)]) labels.addMark(scene.label(step), this.x(scene.places[index]) - inset, this.y(film.lane(step)));
        }
        for (const arrow of near) if (this.isStubs(arrow)) this.stubLabels(arrow, labels);
        const broadcasts = new Map<Arrow, Arrow[]>();
        for (const arrow of whole) {
            const first = arrow.twins.find(twin => !this.isStubs(twin)) ?? arrow;
            broadcasts.set(first, [...broadcasts.get(first) ?? [], arrow]);
        }
        for (const arrows of broadcasts.values()) {
            const [text, courses] = [scene.label(arrows[0].send), arrows.map(arrow => this.course(arrow))];
            const place = labels.place(text, courses.filter(course => course.ink === courses[0].ink));
            if (!place || !this.isInView(place.x)) continue;
            this.fade(arrows[0].send);
            this.pen.text(text, place.x, place.y, courses[0].ink, { centred: true, angle: place.angle, halo: true });
        }
    }

    private stubLabels(arrow: Arrow, labels: Labels): void {
        if (!arrow.hasRoomAtSender && !arrow.hasRoomAtReceiver) return;
        const { x1, y1, x2, slope, ink } = this.course(arrow);
        const [text, rise] = [this.scene.label(arrow.send), slope * stubHeight];
        const write = (step: number, x: number, y: number) => {
            labels.addLabel(text, x, y);
            this.fade(step);
            if (this.isInView(x)) this.pen.text(text, x, y, ink, { halo: true });
        };
        if (arrow.hasRoomAtSender) write(arrow.send, x1 + stub, y1 + rise);
        if (arrow.hasRoomAtReceiver) write(arrow.end, x2 - stub - text.length * letter, this.y(this.film.to(arrow.send)) - rise);
    }

    private mark(step: number, place: number): void {
        const { pen, film } = this;
        const kind = film.kind(step);
        const look = looks[kind];
        if (!look) return;
        const [x, y, text] = [this.x(place), this.y(film.lane(step)), this.scene.label(step)];
        if (kind === Kind.Command && !text) return;
        this.fade(kind === Kind.Violation ? -1 : step);
        if (kind === Kind.Violation) pen.line(x, top - 4, x, this.floor, "wrong", { width: 2 });
        else if (film.lane(step) < 0) pen.line(x, top - 4, x, this.floor, kind === Kind.Fault ? "fault" : "line", { dashed: true });
        if (!this.isClose && kind < Kind.Down) return pen.box(x - 1.5, y - 4, 3, 8, 0, look.edge ?? look.fill);
        if (step === this.view.now?.step) pen.box(x - inset - 3, y - 12, markWidth(text) + 6, 24, look.radius + 3, "accent-ground", "accent");
        chip(pen, look, text, x - inset, y);
    }
}

function chip(pen: Pen, look: Look, text: string, x: number, y: number): void {
    const width = markWidth(text);
    const opacity = pen.opacity;
    pen.opacity = 1;
    if (opacity < 1) pen.box(x, y - 9, width, 18, look.radius, "page");
    pen.opacity = opacity;
    pen.box(x, y - 9, width, 18, look.radius, look.fill, look.edge);
    if (look.ink === "page") pen.opacity = 1;
    if (text) pen.text(text, x + width / 2, y, look.ink, { centred: true });
}

/** Says what the marks are, of those kinds that there are among the steps; in rows of 26 pixels. */
export function drawLegend(pen: Pen, film: Film, steps: number[], left: number, y: number, right: number): void {
    const first = new Map<Kind, number>();
    for (const step of steps) if (!first.has(film.kind(step))) first.set(film.kind(step), step);
    const mark = first.get(Kind.Vote) ?? first.get(Kind.Execute);
    const hasVersions = mark !== undefined && film.name(mark).startsWith("v");
    const entries: [Kind, string][] = hasVersions
        ? [[Kind.Vote, "has the version"], [Kind.Decide, "forgets it"], [Kind.Execute, "answers by it"]]
        : [[Kind.Promise, "promises"], [Kind.Lead, "leads"], [Kind.Vote, "votes"], [Kind.Decide, "decided"], [Kind.Execute, "executes"]];
    let x = left;
    for (const [kind, text] of [...entries, [Kind.Lose, "lost"] as const].filter(([kind]) => first.has(kind))) {
        const width = 24 + text.length * letter;
        if (x + width > right) [x, y] = [left, y + 26];
        if (kind === Kind.Lose) pen.text("-×", x + 4, y, "wrong");
        else chip(pen, looks[kind]!, "", x, y);
        pen.text(text, x + 24, y, "soft");
        x += width + 16;
    }
}

/** The whole scene in a strip: where replicas execute, the faults, the violation. */
export function drawOverview(pen: Pen, scene: Scene, width: number, height: number): void {
    const { film, steps } = scene;
    const at = (index: number) => 4 + (width - 8) * index / Math.max(1, steps.length - 1);
    const executed = new Uint32Array(Math.ceil(width / 3) + 1);
    steps.forEach((step, index) => { if (film.kind(step) === Kind.Execute) executed[Math.floor(at(index) / 3)]++; });
    const most = Math.max(1, ...executed);
    pen.opacity = 0.35;
    executed.forEach((count, bar) => pen.box(bar * 3, height - 20 * count / most, 2, 20 * count / most, 0, "good"));
    pen.opacity = 1;
    steps.forEach((step, index) => {
        const kind = film.kind(step);
        if (kind === Kind.Violation) pen.box(at(index) - 2, 0, 4, height, 0, "wrong");
        else if (kind === Kind.Lead) pen.box(at(index) - 1, 10, 2, 5, 0, "accent");
        else if (kind >= Kind.Down) pen.box(at(index) - 1, 0, 2, 9, 0, kind === Kind.Command ? "soft" : "fault");
    });
}

/** What is in view as an SVG file, with the names of the lanes and a legend. */
export function picture(scene: Scene, { left, zoom, width }: View): string {
    const [margin, gap] = [62, scene.lanes.length > 4 ? 64 : 78];
    const view = { left, zoom, gap, width: Math.ceil(Math.min(width, (scene.width - left) * zoom)) };
    const floor = top + scene.lanes.length * gap + bottom;
    const pen = new SvgPen(margin + view.width, floor + 28, scene.film.reel.title);
    new Drawing(pen, scene, view, margin).draw();
    pen.box(0, 0, margin, floor, 0, "page");
    scene.lanes.forEach((lane, row) => pen.text(scene.film.reel.lanes[lane], 8, top + (row + 0.5) * gap, "ink"));
    const inView = scene.steps.slice(lastUpTo(scene.places, left) + 1, lastUpTo(scene.places, left + view.width / zoom) + 1);
    drawLegend(pen, scene.film, inView, margin, floor + 12, Infinity);
    return pen.finish();
}
