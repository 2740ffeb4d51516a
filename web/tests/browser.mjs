import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { chromium } from "playwright-core";

/** The root of the checkout. */
export const root = fileURLToPath(new URL("../..", import.meta.url));

/** What `dotnet` runs as paxi. */
export const paxiDll = process.env.PAXI_DLL ?? `${root}src/Paxi.Node/bin/Release/net11.0/paxi.dll`;

/** Starts the machine's chromium without a window. Playwright's own flags keep it from calling home. */
export function launch() {
    const executablePath = process.env.CHROMIUM ?? execFileSync("sh", ["-c", "command -v chromium"], { encoding: "utf8" }).trim();
    return chromium.launch({ executablePath, args: ["--disable-gpu", "--disable-quic"] });
}

/** Opens an address. `errors` gathers what the page throws or logs as an error; the options are Playwright's for a page. */
export async function open(browser, address, options = {}) {
    const page = await browser.newPage({ viewport: { width: 1280, height: 800 }, ...options });
    page.setDefaultTimeout(60_000);
  const errors = [];
    page.on("pageerror", error => errors.push(error.message));
    page.on("console", message => message.type() === "error" && errors.push(message.text()));
    await page.goto(address);
    return { page, errors };
}
