import { byId } from "./dom";
import { Drawing, drawLegend, drawOverview, picture, top, type View } from "./draw";
import { Film, Kind, lastUpTo } from "./film";
import { type Filter, writeFilter } from "./filter";
import { Panels } from "./panels";
import { CanvasPen } from "./pens";
import { Scene } from "./scene";

const [leastZoom, mostZoom] = [1 / 8, 2];

/** Pixels of the screen in a second. */
const pace = 110;

/** The current step, and what of the scene is in view. */
export class Player {
    scene: Scene;
    /** Of the current step, in the scene's steps. */
    index = 0;
    speed = 1;
    zoom = 1;
    private readonly canvas = byId<HTMLCanvasElement>("picture");
    private readonly panels: Panels;
    private left = 0;
    private place = 0;
    private gap = 0;
    private width = 0;
    /** While it plays: the time of the last frame, or 0 before the first. */
    private playedAt: number | undefined;
    private isFrameDue = false;
    private addressTimer = 0;

    constructor(readonly film: Film, filter: Filter) {
        this.panels = new Panels(film);
        this.scene = new Scene(film, filter);
        this.panels.showLanes(this.scene);
        this.resize();
    }

    get step(): number { return this.scene.steps[this.index] ?? 0; }

    private get span(): number { return this.canvas.clientWidth / this.zoom; }

    private get view(): View { return { left: this.left, zoom: this.zoom, width: this.canvas.clientWidth, gap: this.gap }; }

    setFilter(filter: Filter, step = this.step): void {
        this.scene = new Scene(this.film, filter);
        this.panels.showLanes(this.scene);
        this.resize();
        this.goTo(this.scene.indexOf(step));
    }

    resize(): void {
        this.gap = Math.round(Math.max(44, Math.min(92, (innerHeight - 350) / this.scene.lanes.length)));
        byId("stage").style.setProperty("--gap", `${this.gap}px`);
        const map = new CanvasPen(byId("map"));
        drawOverview(map, this.scene, map.width, map.height);
        const legend = new CanvasPen(byId("legend"));
        drawLegend(legend, this.film, this.scene.steps, 1, 13, legend.width);
        if (this.canvas.clientWidth < this.width && this.place > this.left + 0.8 * this.span) this.left = this.place - 0.5 * this.span;
        this.width = this.canvas.clientWidth;
        this.pan(0);
    }

    goTo(index: number): void {
        this.pause();
        this.index = Math.max(0, Math.min(index, this.scene.steps.length - 1));
        this.place = this.scene.places[this.index] ?? 0;
        if (this.place < this.left + 0.1 * this.span || this.place > this.left + 0.8 * this.span) this.left = this.place - 0.5 * this.span;
        this.pan(0);
        // Browsers allow a page few changes of its address in a second.
        clearTimeout(this.addressTimer);
        this.addressTimer = setTimeout(() => history.replaceState(null, "", `#step=${this.step}&${writeFilter(this.scene.filter)}`), 300);
    }

    /** To the answer that no order explains, where there is one; the check finds it only when the run is over. */
    goToViolation(): void {
        const { film, scene } = this;
        const step = film.reel.culprit >= 0 ? film.reel.culprit : film.violation >= 0 ? film.violation : film.length - 1;
        if (scene.steps[scene.indexOf(step)] === step) return this.goTo(scene.indexOf(step));
        this.setFilter({ ...scene.filter, key: "", slot: "", commands: "", hidden: new Set() }, step);
    }

    /** To the fault or command before or after. */
    goToFlag(direction: 1 | -1): void {
        const steps = this.scene.steps;
        let index = this.index + direction;
        while (index > 0 && index < steps.length && this.film.kind(steps[index]) < Kind.Down) index += direction;
        this.goTo(index);
    }

    goToLeaderChange(direction: 1 | -1): void {
        this.goTo(this.scene.leaderChangeFrom(this.index, direction) ?? this.index);
    }

    /** To the step that is nearest to a point of the picture. */
    pick(x: number, y: number): void {
        const { film, scene } = this;
        let [best, least] = [this.index, Infinity];
        for (let index = Math.max(0, lastUpTo(scene.places, this.left)); scene.places[index] <= this.left + this.span; index++) {
            const height = top + (scene.lanes.indexOf(film.lane(scene.steps[index])) + 0.5) * this.gap;
            const distance = Math.hypot((scene.places[index] - this.left) * this.zoom - x, Math.max(top / 2, height) - y);
            if (distance < least) [best, least] = [index, distance];
        }
        this.goTo(best);
    }

    pan(pixels: number): void {
        this.left = Math.max(0, Math.min(this.left + pixels / this.zoom, this.scene.width - this.span));
        this.redraw();
    }

    zoomBy(factor: number): void {
        const x = Math.max(0, Math.min(1, (this.place - this.left) / this.span));
        const fixed = this.left + x * this.span;
        this.zoom = Math.max(leastZoom, Math.min(mostZoom, this.zoom * factor));
        this.left = fixed - x * this.span;
        this.pan(0);
    }

    toggle(): void {
        if (this.playedAt !== undefined) return this.goTo(this.index);
        if (this.index >= this.scene.steps.length - 1) this.goTo(0);
        this.playedAt = 0;
        this.left = Math.min(this.left, this.place - 0.1 * this.span);
        byId("play").textContent = "Pause";
        byId("current").ariaLive = "off";
        this.pan(0);
    }

    picture(): string { return picture(this.scene, this.view); }

    private pause(): void {
        this.playedAt = undefined;
        byId("play").textContent = "Play";
        byId("current").ariaLive = "polite";
    }

    private redraw(): void {
        if (this.isFrameDue) return;
        this.isFrameDue = true;
        requestAnimationFrame(time => {
            this.isFrameDue = false;
            if (this.playedAt !== undefined) this.advance(time);
            new Drawing(new CanvasPen(this.canvas), this.scene, { ...this.view, now: { step: this.step, place: this.place } }).draw();
            this.panels.show(this.scene, this.index);
        });
    }

    private advance(time: number): void {
        const seconds = this.playedAt ? Math.min(0.1, (time - this.playedAt) / 1000) : 0;
        this.playedAt = time;
        this.place += seconds * pace * this.speed / this.zoom;
        this.index = Math.max(this.index, lastUpTo(this.scene.places, this.place));
        if (this.index >= this.scene.steps.length - 1) return this.goTo(this.index);
        this.left = Math.max(this.left, this.place - 0.7 * this.span);
        this.pan(0);
    }
}
