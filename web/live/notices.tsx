// What stands between the reader and the deployment: a token that is missing, a replica that is gone.
import { useLayoutEffect, useRef } from "preact/hooks";
import { hasToken, setToken } from "./api";
import { clock } from "./text";
import type { Watch } from "./watch";

export function TokenForm({ watch }: { watch: Watch }) {
    const input = useRef<HTMLInputElement>(null);
    useLayoutEffect(() => input.current!.focus(), []);
    function submit(event: SubmitEvent) {
        event.preventDefault();
        setToken(input.current!.value.trim());
        watch.tokenChanged();
    }

    return <form class="notice token" onSubmit={submit}>
        <p id="denial"><b>{hasToken() && watch.isLockedOut ? "This token cannot read the cluster status." : "A token is required."}</b>
            {" "}The replica responded: {watch.denial}</p>
        <label>Token <input ref={input} type="password" required pattern="[ -~]+" autocomplete="off" aria-describedby="denial" /></label>
        <button>Use in this tab</button>
        {!watch.isLockedOut && <button type="button" onClick={() => watch.tokenChanged()}>Not now</button>}
    </form>;
}

export function Lost({ watch: { view, seenAt } }: { watch: Watch }) {
    const others = view?.replicas.filter(({ id, address, report }) => id !== view.state.self && report && /^https?:\/\//.test(address ?? "")) ?? [];
    return <p class="notice lost" role="alert">
        <b>{view ? `Replica ${view.state.self}, which serves this page,` : "The replica"} is not responding.</b>
        {view && ` The data below is from ${clock(seenAt)}.`} The page keeps retrying.
        {others.length > 0 && <> You can also open the page of{others.map(({ id, address }) => <> <a href={`${address}/`} rel="noreferrer">{id}</a></>)}.</>}
    </p>;
}
