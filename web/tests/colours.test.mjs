import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

// Relative luminance and contrast as in WCAG 2.
function luminance(hex) {
    const [red, green, blue] = [1, 3, 5].map(at => parseInt(hex.slice(at, at + 2), 16) / 255)
        .map(part => part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4);
    return 0.2126 * red + 0.7152 * green + 0.0722 * blue;
}

test("every colour of text is legible on the page and on a panel, light and dark", () => {
    const schemes = readFileSync(new URL("../shared/colours.css", import.meta.url), "utf8").split("@media");
    assert.equal(schemes.length, 2);
    for (const scheme of schemes) {
        const { page, panel, line, ...others } = Object.fromEntries([...scheme.matchAll(/--([\w-]+): (#\w{6})/g)].map(m => m.slice(1)));
        for (const [name, hex] of Object.entries(others).filter(([name]) => !name.endsWith("-ground"))) {
            for (const ground of [page, panel]) {
                const [dark, light] = [luminance(hex), luminance(ground)].sort((a, b) => a - b);
                assert.ok((light + 0.05) / (dark + 0.05) >= 4.5, `${name} ${hex} on ${ground}`);
            }
        }
    }
});
