// Checks the types and bundles each page into the files that a .NET project embeds: for the folder NAME, main.ts or main.tsx
// becomes NAME.js, the style sheets that it imports NAME.css, and index.html NAME.html.
// With --compare nothing is written, and the status is 1 if a committed file differs.
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const web = fileURLToPath(new URL(".", import.meta.url));
const pages = { film: "../src/Paxi.Simulation/Film", live: "../src/Paxi.Node/Pages" };
const compare = process.argv.includes("--compare");

// The licences of these libraries ask that a copy names them.
function notices(inputs) {
    const names = new Set(inputs.map(path => /node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(path)?.[1]).filter(Boolean));
    return [...names].sort().map(name => {
        const folder = join(web, "node_modules", name);
        const { version } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
        return `/*! ${name} ${version}\n${readFileSync(join(folder, "LICENSE"), "utf8").replaceAll("\r", "").trim()}\n*/\n`;
    }).join("");
}

async function bundle(name, entry, folder) {
    const { outputFiles, metafile } = await build({
        absWorkingDir: web, entryPoints: { [name]: entry }, outdir: folder, write: false, metafile: true,
        bundle: true, minify: true, format: "iife", target: "es2022", legalComments: "none", logLevel: "warning",
    });
    const notice = notices(Object.keys(metafile.inputs));
    const files = outputFiles.map(file => [file.path, file.path.endsWith(".js") ? file.text + notice : file.text]);
    const page = join(web, name, "index.html");
    return existsSync(page) ? [...files, [join(folder, `${name}.html`), readFileSync(page, "utf8")]] : files;
}

if (spawnSync(join(web, "node_modules/.bin/tsc"), ["-p", web], { stdio: "inherit" }).status !== 0) process.exit(1);

for (const [name, target] of Object.entries(pages)) {
    const entry = ["main.ts", "main.tsx"].map(file => join(web, name, file)).find(existsSync);
    if (!entry) continue;
    const folder = join(web, target);
    for (const [path, text] of await bundle(name, entry, folder)) {
        if (existsSync(path) && readFileSync(path, "utf8") === text) continue;
        const shown = relative(join(web, ".."), path);
        if (compare) {
            console.error(`${shown} is not what web/${name} builds: run node web/build.mjs and commit it`);
            process.exitCode = 1;
        } else {
            mkdirSync(folder, { recursive: true });
            writeFileSync(path, text);
            console.log(`${shown}: ${Buffer.byteLength(text)} bytes`);
        }
    }
}
