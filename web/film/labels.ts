import { letter, markWidth } from "./scene";

/** From (x1, y1) to (x2, y2), in pixels of the picture; x1 is at most x2. */
export interface Segment { x1: number; y1: number; x2: number; y2: number }

/** The middle of a label, and how it is turned. */
export interface Place { x: number; y: number; angle: number }

/** A rectangle about a middle; `cos` and `sin` are of its angle. */
interface Box { x: number; y: number; cos: number; sin: number; halfWidth: number; halfHeight: number }

/** From an arrow to the middle of its label, and from there to the label's upper edge. */
const [aside, halfLetter] = [9, 6];

/** So many places along each side of an arrow are tried. */
const tries = 8;

/** How far a box reaches from its middle in a direction. */
function reach(box: Box, x: number, y: number): number {
    return box.halfWidth * Math.abs(box.cos * x + box.sin * y) + box.halfHeight * Math.abs(box.cos * y - box.sin * x);
}

function meet(one: Box, other: Box, x: number, y: number): boolean {
    return Math.abs((other.x - one.x) * x + (other.y - one.y) * y) < reach(one, x, y) + reach(other, x, y);
}

/** Two rectangles are apart if they are so along a side of either; most are so from left to right. */
function overlap(one: Box, other: Box): boolean {
    return meet(one, other, 1, 0) && meet(one, other, one.cos, one.sin) && meet(one, other, -one.sin, one.cos)
        && meet(one, other, other.cos, other.sin) && meet(one, other, -other.sin, other.cos);
}

function boxOf({ x1, y1, x2, y2 }: Segment): Box {
    const length = Math.hypot(x2 - x1, y2 - y1);
    return { x: (x1 + x2) / 2, y: (y1 + y2) / 2, cos: (x2 - x1) / length, sin: (y2 - y1) / length, halfWidth: length / 2, halfHeight: 0 };
}

/** Finds places for the labels of arrows where they cover no mark and no other label, and few arrows. */
export class Labels {
    private readonly taken: Box[] = [];
    private readonly arrows: Box[];

    constructor(arrows: Segment[]) {
        this.arrows = arrows.map(boxOf);
    }

    /** By its left edge. */
    addMark(text: string, x: number, y: number): void { this.add(x, y, markWidth(text), 9); }

    /** A level one, by its left edge. */
    addLabel(text: string, x: number, y: number): void { this.add(x, y, text.length * letter, halfLetter); }

    /** As near to the sender as there is room, beside one of the arrows of a broadcast; nothing where there is none. */
    place(text: string, arrows: Segment[]): Place | undefined {
        const halfWidth = text.length * letter / 2 + 1;
        let best: { box: Box; crossed: number } | undefined;
        for (const arrow of arrows) {
            const line = boxOf(arrow);
            const around = { ...line, halfWidth: Math.max(line.halfWidth, halfWidth), halfHeight: aside + halfLetter };
            const [taken, crossing] = [this.taken, this.arrows].map(all => all.filter(box => overlap(box, around)));
            for (const box of beside(line, halfWidth)) {
                if (taken.some(other => overlap(box, other))) continue;
                const crossed = crossing.filter(other => overlap(box, other)).length;
                if (!best || crossed < best.crossed) best = { box, crossed };
                if (crossed === 0) break;
            }
            if (best?.crossed === 0) break;
        }
        if (!best) return undefined;
        this.taken.push(best.box);
        return { x: best.box.x, y: best.box.y, angle: Math.atan2(best.box.sin, best.box.cos) };
    }

    private add(left: number, y: number, width: number, halfHeight: number): void {
        this.taken.push({ x: left + width / 2, y, cos: 1, sin: 0, halfWidth: width / 2, halfHeight });
    }
}

/** From the sender on, and first on the side that faces away from the sender's next marks. */
function* beside({ x, y, cos, sin, halfWidth: halfLength }: Box, halfWidth: number): Generator<Box> {
    const first = Math.min(0, halfWidth + 7 + 14 / Math.abs(sin) - halfLength);
    const last = Math.max(0, halfLength - halfWidth - 8);
    for (let index = 0; index < tries; index++) {
        const along = first + (last - first) * index / (tries - 1);
        for (const side of sin > 0 ? [-aside, aside] : [aside, -aside]) {
            yield { x: x + along * cos + side * sin, y: y + along * sin - side * cos, cos, sin, halfWidth, halfHeight: halfLetter };
        }
    }
}
