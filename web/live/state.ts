// The answers to GET /_paxi/state and /_paxi/browse, as src/Paxi.Node/Live writes them.

export interface State {
    self: string;
    algorithm: string;
    leaderless: boolean;
    faults: boolean;
    /** The region of each zone from zone 1 on, with `paxi up --regions`. */
    regions?: string[];
    /** Missing until every replica has had time to report. */
    verdict?: {
        severity: "healthy" | "warning" | "critical"; title: string; cause: string; advice: string;
        /** Whether the advice is to restore contact with voters, which an injected fault may prevent. */
        advises_reconnecting: boolean;
        /** The further failures that the cluster survives, in the sentences of `paxi status`. */
        tolerance: string[];
        /** Whether some keys have no quorum among the replicas that respond. */
        lacks_quorum: boolean;
        /** The running voters that are not connected to the largest group. */
        cut_off: string[];
        /** Why a running replica fails its health check, by its ID. */
        unready?: Record<string, string>;
    };
    /** Whether reads are answered from one replica's copy. */
    local_reads?: boolean;
    /** The most that any replica holds. */
    stored_keys?: number;
    /** Of the fullest replica. */
    quota?: { share: number; usage: string };
    replicas: { id: string; http_address: string | null; silent_ms: number; report: Report | null }[];
}

export interface KeyPage {
    keys: KeyRow[];
    next: string | null;
    /** Whether a part was read without a quorum, so that keys may also be missing. */
    isStale: boolean;
}

export interface KeyRow {
    key: string;
    value: string;
    owner: string | null;
    zone: number | null;
    rule: string | null;
    /** In seconds. */
    ttl: { granted: number | null; remaining: number | null } | null;
    lock: { state: "held" | "waiting" | "released" | "unknown"; holder: string } | null;
    /** Whether it is the serving replica's own copy, read without a quorum. */
    isStale: boolean;
}

export interface Report {
    at_ms: number;
    state: string;
    reason: string;
    roles: Record<string, Record<string, string> | undefined>;
    /** Missing from a replica that tells its status alone. */
    links?: Record<string, LinkReport | undefined>;
    /** Missing there too, and while the roles are down. */
    clients?: { since_ms: number; answered: number; failed?: number; refused: number; timed: number; latencies_us: number[] };
    /** The key that it took over last, and its previous owner. */
    last_move?: { key: string; from: string };
}

export interface LinkReport {
    sent: number;
    dropped: number;
    delay_ms: number;
    loss: number;
    probed_ms_ago?: number;
    /** Missing when the last probe was not answered. */
    round_trip_us?: number;
}
