/** The value of a colour of colours.css, such as "ink" or "series-3", for a canvas, which knows no variables. */
export function colour(name: string): string {
    return getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();
}

/** How many colours "series-N" there are. */
export const seriesCount = 8;

/** Calls back when the reader changes between light and dark. */
export function onSchemeChange(changed: () => void): void {
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", changed);
}
