import { onSchemeChange } from "../shared/colours";
import { byId, element } from "./dom";
import { inkOf } from "./draw";
import { marks, readFilter } from "./filter";
import { Player } from "./player";
import { count } from "./words";

const mostSuggestions = 1_000;
const [key, slot, words, periodic] = ["key", "slot", "words", "periodic"].map(id => byId<HTMLInputElement>(id));
const boxes = (within: string) => [...byId(within).querySelectorAll<HTMLInputElement>("input[name]")];

/**
 * Goes where the address says. Without one, a failed run opens at its violation, filtered to the slot, and any other
 * run opens at its first command.
 */
export function followAddress(player: Player): void {
    const { reel, violation, isTranscript } = player.film;
    const showsViolation = !location.hash && violation >= 0 && !isTranscript;
    const address = new URLSearchParams(
        showsViolation ? { slot: reel.violatedSlot, key: reel.violatedKey } : location.hash.slice(1));
    const step = Number(address.get("step") ?? player.film.firstCommand()) || 0;
    player.setFilter(readFilter(player.film, address), step);
    if (showsViolation) player.goToViolation();
    showFilter(player);
}

export function connect(player: Player): void {
    connectButtons(player);
    connectFilter(player);
    connectKeyboard(player);
    connectPointer(player);
    new ResizeObserver(() => player.resize()).observe(byId("overview"));
    onSchemeChange(() => player.resize());
    addEventListener("hashchange", () => followAddress(player));
}

function showFilter({ scene: { filter }, film }: Player): void {
    if (key.value !== filter.key) key.value = filter.key;
    if (slot.value.trim() !== filter.slot) slot.value = filter.slot;
    words.checked = filter.words;
    periodic.checked = filter.periodic;
    for (const box of boxes("menu")) box.checked = !filter.hidden.has(box.name);
    const shown = boxes("types").filter(box => box.checked).length;
    byId("shown").textContent = shown < film.types.size ? `Types ${shown}/${film.types.size}` : "Types";
}

function jump(player: Player): void {
    player.goToViolation();
    showFilter(player);
}

function connectButtons(player: Player): void {
    byId("play").onclick = () => player.toggle();
    byId("back").onclick = () => player.goTo(player.index - 1);
    byId("next").onclick = () => player.goTo(player.index + 1);
    byId("previous-leader").onclick = () => player.goToLeaderChange(-1);
    byId("next-leader").onclick = () => player.goToLeaderChange(1);
    byId("in").onclick = () => player.zoomBy(2);
    byId("out").onclick = () => player.zoomBy(0.5);
    byId("violation").onclick = () => jump(player);
    byId("speed").onchange = () => player.speed = +byId<HTMLSelectElement>("speed").value;
    byId("position").oninput = () => player.goTo(+byId<HTMLInputElement>("position").value);
    byId("around").onclick = event => player.goTo(+((event.target as HTMLElement).dataset.index ?? player.index));
    byId("save").onclick = () => {
        const href = URL.createObjectURL(new Blob([player.picture()], { type: "image/svg+xml" }));
        element("a", { href, download: "film.svg" }).click();
        setTimeout(() => URL.revokeObjectURL(href), 60_000);
    };
}

function connectFilter(player: Player): void {
    const film = player.film;
    for (const [name, number] of [...film.types].sort(([one], [other]) => one < other ? -1 : 1)) {
        const box = element("input", { type: "checkbox", name });
        box.style.accentColor = `var(--${inkOf(film, name)})`;
        byId("types").append(element("label", {}, box, ` ${name} `, element("small", {}, count(number))));
    }
    for (const name of ["clients", ...marks.values()]) {
        byId("marks").append(element("label", {}, element("input", { type: "checkbox", name }), ` ${name}`));
    }
    byId("keys").append(...film.allKeys().slice(0, mostSuggestions).map(value => element("option", { value })));

    const apply = () => {
        const hidden = new Set(boxes("menu").filter(box => !box.checked).map(box => box.name));
        player.setFilter({
            ...player.scene.filter,
            key: key.value, slot: slot.value.trim(), words: words.checked, periodic: periodic.checked, hidden,
        });
        showFilter(player);
    };
    periodic.parentElement!.hidden = !film.reel.periodic.includes(1);
    byId("filter").oninput = periodic.oninput = apply;
    byId("filter").onsubmit = event => event.preventDefault();
    for (const id of ["all", "none"]) {
        byId(id).onclick = () => {
            for (const box of boxes("types")) box.checked = id === "all";
            apply();
        };
    }
    const menu = byId<HTMLDetailsElement>("menu");
    addEventListener("pointerdown", event => menu.open &&= menu.contains(event.target as Node));
    menu.onkeydown = event => {
        if (event.key !== "Escape") return;
        menu.open = false;
        byId("shown").focus();
    };
}

function connectKeyboard(player: Player): void {
    addEventListener("keydown", event => {
        const target = event.target as HTMLElement;
        const usesKeys = target.matches("input:not([type=range], #periodic), select");
        if (event.ctrlKey || event.metaKey || event.altKey || usesKeys) return;
        if (event.key === " " && target.matches("button, summary, #periodic")) return;
        const stride = event.shiftKey ? 100 : 1;
        const actions: Record<string, (() => void) | undefined> = {
            " ": () => player.toggle(),
            "arrowleft": () => player.goTo(player.index - stride),
            "arrowright": () => player.goTo(player.index + stride),
            "home": () => player.goTo(0),
            "end": () => player.goTo(Infinity),
            "[": () => player.goToFlag(-1),
            "]": () => player.goToFlag(1),
            "l": () => player.goToLeaderChange(event.shiftKey ? -1 : 1),
            "+": () => player.zoomBy(2),
            "=": () => player.zoomBy(2),
            "-": () => player.zoomBy(0.5),
            "v": byId("verdict").hidden ? undefined : () => jump(player),
        };
        const action = actions[event.key.toLowerCase()];
        if (!action) return;
        event.preventDefault();
        action();
    });
}

function connectPointer(player: Player): void {
    const canvas = byId("picture");
    let drag: { x: number; way: number } | undefined;
    canvas.onpointerdown = event => {
        drag = { x: event.clientX, way: 0 };
        canvas.setPointerCapture(event.pointerId);
    };
    canvas.onpointermove = event => {
        if (!drag) return;
        player.pan(drag.x - event.clientX);
        drag = { x: event.clientX, way: drag.way + Math.abs(drag.x - event.clientX) };
    };
    canvas.onpointerup = event => {
        if (drag && drag.way < 5) player.pick(event.offsetX, event.offsetY);
        drag = undefined;
    };
    canvas.onpointercancel = () => drag = undefined;
    canvas.addEventListener("wheel", event => {
        const sideways = Math.abs(event.deltaX) > Math.abs(event.deltaY) ? event.deltaX : event.shiftKey ? event.deltaY : 0;
        if (!sideways) return;
        event.preventDefault();
        player.pan(sideways);
    }, { passive: false });
}
