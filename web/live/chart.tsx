import { useEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { colour } from "../shared/colours";
import { clock, count } from "./text";
import { historySeconds, type Sample } from "./watch";

const height = 150;
const minSeconds = 30;
const wholeSteps = Array.from({ length: 10 }, (_, power) => [1, 2, 5].map(step => step * 10 ** power)).flat();

export interface Line {
    name: string;
    colour: string;
    of(sample: Sample): number | undefined;
}

interface Props {
    title: string;
    lines: Line[];
    samples: Sample[];
    format(value?: number): string;
}

/** The indexes of the samples between two gaps. They need a dot, because no line reaches them. */
function isolatedSamples(plot: uPlot, series: number): number[] {
    const values = plot.data[series] ?? [];
    const has = (index: number) => typeof values[index] === "number";
    return [...values.keys()].filter(index => has(index) && !has(index - 1) && !has(index + 1));
}

function options(lines: Line[], format: Props["format"], width: number, pointed: (index: number | null) => void): uPlot.Options {
    const axis = { stroke: () => colour("soft"), font: `11px ${colour("sans")}`, ticks: { show: false }, gap: 4 };
    return {
        width, height, legend: { show: false }, padding: [8, 28, 0, 0],
        cursor: { y: false, drag: { x: false, y: false }, points: { show: false } },
        hooks: { setCursor: [plot => pointed(plot.cursor.idx ?? null)] },
        scales: {
            x: { range: (_, first, last) => [last - Math.min(historySeconds, Math.max(minSeconds, last - first)), last] },
            y: { range: (_, __, most) => [0, most > 0 ? most * 1.1 : 1] },
        },
        axes: [
            { ...axis, size: 22, space: 80, incrs: [10, 15, 30, 60, 120], grid: { show: false }, values: (_, times) => times.map(time => clock(time * 1000)) },
            {
                ...axis, ...format === count && { incrs: wholeSteps }, size: 56, space: 30,
                grid: { stroke: () => colour("line"), width: 1 }, values: (_, values) => values.map(value => format(value)),
            },
        ],
        series: [{}, ...lines.map(line => ({
            stroke: () => colour(line.colour), fill: lines.length > 2 ? undefined : () => `${colour(line.colour)}14`, width: 2,
            points: { show: false, filter: isolatedSamples, size: 5, fill: () => colour(line.colour) },
        }))],
    };
}

/** The legend tells the newest values, or those under the pointer. */
export function Chart({ title, lines, samples, format }: Props) {
    const box = useRef<HTMLDivElement>(null);
    const plot = useRef<uPlot | null>(null);
    const [pointed, setPointed] = useState<number | null>(null);
    const names = lines.map(line => line.name).join();
    useEffect(() => {
        const element = box.current!;
        const made = plot.current = new uPlot(options(lines, format, element.clientWidth, setPointed), [[], ...lines.map(() => [])], element);
        const observer = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height }));
        observer.observe(element);
        return () => {
            observer.disconnect();
            made.destroy();
        };
    }, [names]);
    useEffect(() => {
        plot.current!.setData([samples.map(sample => sample.at), ...lines.map(line => samples.map(sample => line.of(sample) ?? null))]);
    }, [samples, names]);
    const sample = samples[pointed ?? -1] ?? samples.at(-1);
    const ranges = lines.map(line => {
        const values = samples.flatMap(each => line.of(each) ?? []);
        return `${line.name} ${values.length > 0 ? `from ${format(Math.min(...values))} to ${format(Math.max(...values))}` : "unknown"}`;
    });
    return <section class="chart">
        <h2>{title}</h2>
        <ul class="legend">{lines.map(line =>
            <li key={line.name}><i style={{ background: `var(--${line.colour})` }} />{line.name} <b>{format(sample && line.of(sample))}</b></li>)}
        </ul>
        <div class="plot" ref={box} role="img" aria-label={`${title} over the last minutes: ${ranges.join(", ")}`} />
    </section>;
}
