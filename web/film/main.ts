import "./style.css";
import { connect, followAddress } from "./controls";
import { byId } from "./dom";
import { Film } from "./film";
import { readFilter } from "./filter";
import { showHeading } from "./panels";
import { Player } from "./player";

async function start(): Promise<void> {
    const film = await Film.read(byId("film").textContent);
    showHeading(film);
    document.querySelector("main")!.hidden = false;
    // An empty scene, until the address is read.
    const player = new Player(film, readFilter(film, new URLSearchParams({ commands: "1-0" })));
    connect(player);
    followAddress(player);
}

start().catch(error => {
    byId("note").textContent = `The film cannot be read: ${error}`;
    throw error;
});
