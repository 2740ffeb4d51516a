// node web/frames.mjs FILM: how long a film takes to open, to filter, and from frame to frame while it plays at its fastest.
import { statSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { launch, open } from "./tests/browser.mjs";

const film = process.argv[2];
const browser = await launch();
try {
    const { page } = await open(browser, `${pathToFileURL(film)}`);
    await page.waitForSelector("#current:not(:empty)");
    const opened = await page.evaluate(() => performance.now());
    console.log(`${await page.textContent("#note")}; ${statSync(film).size} bytes; opens in ${opened.toFixed(0)} ms`);
    await page.selectOption("#speed", "16");
    for (const zoom of ["1", "1/2", "1/4", "1/8"]) {
        const times = await page.evaluate(async () => {
            const [position, play, out] = ["position", "play", "out"].map(id => document.getElementById(id));
            position.value = position.max / 2;
            position.dispatchEvent(new Event("input"));
            play.click();
            const frames = [];
            while (frames.length <= 120) frames.push(await new Promise(requestAnimationFrame));
            play.click();
            out.click();
            return frames.slice(1).map((time, index) => time - frames[index]).sort((one, other) => one - other);
        });
        console.log(`zoom ${zoom}: median ${times[60].toFixed(1)} ms a frame, 95th percentile ${times[114].toFixed(1)} ms`);
    }
    const filtering = await page.evaluate(() => {
        const began = performance.now();
        document.querySelector("input[name=votes]").click();
        return performance.now() - began;
    });
    console.log(`a change of the filter: ${filtering.toFixed(0)} ms`);
} finally {
    await browser.close();
}
