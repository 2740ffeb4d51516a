import { colour, onSchemeChange } from "../shared/colours";

export interface Stroke { width?: number; dashed?: boolean }
export interface Lettering { centred?: boolean; angle?: number; halo?: boolean }

/** Draws on the screen or into a file. Colours are names of colours.css. */
export interface Pen {
    opacity: number;
    line(x1: number, y1: number, x2: number, y2: number, ink: string, stroke?: Stroke): void;
    polygon(points: number[], fill: string): void;
    box(x: number, y: number, width: number, height: number, radius: number, fill: string, edge?: string): void;
    /** Its middle is at the height y. */
    text(text: string, x: number, y: number, ink: string, lettering?: Lettering): void;
}

const colours = new Map<string, string>();
onSchemeChange(() => colours.clear());

function resolve(name: string): string {
    if (!colours.has(name)) colours.set(name, colour(name));
    return colours.get(name)!;
}

/** Clears a canvas, and draws on it in the pixels of the page. */
export class CanvasPen implements Pen {
    readonly width: number;
    readonly height: number;
    private readonly context: CanvasRenderingContext2D;

    constructor(canvas: HTMLCanvasElement) {
        [this.width, this.height] = [canvas.clientWidth, canvas.clientHeight];
        const [width, height] = [Math.round(this.width * devicePixelRatio), Math.round(this.height * devicePixelRatio)];
        if (canvas.width !== width || canvas.height !== height) [canvas.width, canvas.height] = [width, height];
        const context = this.context = canvas.getContext("2d")!;
        context.setTransform(devicePixelRatio, 0, 0, devicePixelRatio, 0, 0);
        context.clearRect(0, 0, this.width, this.height);
        Object.assign(context, { font: `11px ${resolve("mono")}`, textBaseline: "middle", lineJoin: "round", globalAlpha: 1 });
    }

    get opacity(): number { return this.context.globalAlpha; }
    set opacity(value: number) { this.context.globalAlpha = value; }

    line(x1: number, y1: number, x2: number, y2: number, ink: string, { width = 1, dashed }: Stroke = {}): void {
        const context = this.context;
        context.strokeStyle = resolve(ink);
        context.lineWidth = width;
        if (dashed) context.setLineDash([4, 3]);
        context.beginPath();
        context.moveTo(x1, y1);
        context.lineTo(x2, y2);
        context.stroke();
        if (dashed) context.setLineDash([]);
    }

    polygon(points: number[], fill: string): void {
        const context = this.context;
        context.fillStyle = resolve(fill);
        context.beginPath();
        for (let at = 0; at < points.length; at += 2) context.lineTo(points[at], points[at + 1]);
        context.fill();
    }

    box(x: number, y: number, width: number, height: number, radius: number, fill: string, edge?: string): void {
        const context = this.context;
        context.fillStyle = resolve(fill);
        if (!radius && !edge) return context.fillRect(x, y, width, height);
        context.beginPath();
        context.roundRect(x, y, width, height, radius);
        context.fill();
        if (!edge) return;
        context.strokeStyle = resolve(edge);
        context.lineWidth = 1.2;
        context.stroke();
    }

    text(text: string, x: number, y: number, ink: string, { centred, angle = 0, halo }: Lettering = {}): void {
        const context = this.context;
        context.save();
        context.translate(x, y);
        context.rotate(angle);
        context.textAlign = centred ? "center" : "left";
        if (halo) {
            const width = context.measureText(text).width;
            context.fillStyle = resolve("page");
            context.fillRect(centred ? -width / 2 : 0, -5, width, 10);
        }
        context.fillStyle = resolve(ink);
        context.fillText(text, 0, 0.5);
        context.restore();
    }
}

/** Makes an SVG file that is light or dark as its reader's system is. */
export class SvgPen implements Pen {
    opacity = 1;
    private readonly root = document.createElementNS("http://www.w3.org/2000/svg", "svg");
    private readonly used = new Set<string>();

    constructor(width: number, height: number, title: string) {
        this.set(this.root, { width, height, viewBox: `0 0 ${width} ${height}`, role: "img" });
        this.add("title", {}, title);
        this.box(0, 0, width, height, 0, "page");
    }

    line(x1: number, y1: number, x2: number, y2: number, ink: string, { width = 1, dashed }: Stroke = {}): void {
        this.add("line", { x1, y1, x2, y2, class: this.paint("stroke", ink), "stroke-width": width, "stroke-dasharray": dashed ? "4 3" : "" });
    }

    polygon(points: number[], fill: string): void {
        this.add("polygon", { points: points.map(round).join(" "), class: this.paint("fill", fill) });
    }

    box(x: number, y: number, width: number, height: number, radius: number, fill: string, edge?: string): void {
        this.add("rect", { x, y, width, height, rx: radius, class: this.paint("fill", fill) + (edge ? ` ${this.paint("stroke", edge)}` : "") });
    }

    text(text: string, x: number, y: number, ink: string, { centred, angle, halo }: Lettering = {}): void {
        const transform = angle ? `rotate(${round(angle * 180 / Math.PI)} ${round(x)} ${round(y)})` : "";
        this.add("text", { x, y: y + 4, class: this.paint("fill", ink) + (halo ? " halo" : ""), "text-anchor": centred ? "middle" : "", transform }, text);
    }

    finish(): string {
        const schemes = [...document.styleSheets[0].cssRules].map(rule => rule.cssText).filter(rule => rule.includes("--page:"));
        const lettering = "text{font:11px var(--mono)}.halo{stroke:var(--page);stroke-width:4px;stroke-linejoin:round;paint-order:stroke}";
        this.add("style", {}, [...schemes, lettering, ...this.used].join("").replace(/\s+/g, " "));
        return `${new XMLSerializer().serializeToString(this.root)}\n`;
    }

    private paint(property: string, name: string): string {
        this.used.add(`.${property[0]}-${name}{${property}:var(--${name})}`);
        return `${property[0]}-${name}`;
    }

    private add(name: string, attributes: Record<string, string | number>, text = ""): void {
        const element = document.createElementNS(this.root.namespaceURI, name);
        this.set(element, { ...attributes, opacity: this.opacity < 1 ? this.opacity : "" });
        // XML cannot hold these, not even escaped.
        element.textContent = text.replace(/[\p{Cc}\p{Cs}\ufffe\uffff]/gu, "\ufffd");
        this.root.append(element, "\n");
    }

    private set(element: Element, attributes: Record<string, string | number>): void {
        for (const [name, value] of Object.entries(attributes)) {
            if (value !== "") element.setAttribute(name, typeof value === "number" ? `${round(value)}` : value);
        }
    }
}

function round(value: number): number {
    return Math.round(value * 10) / 10;
}
