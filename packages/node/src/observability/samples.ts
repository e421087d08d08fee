import type { InstanceStatus } from "@destiny/core/ordering/orderer";
import type { Backlog } from "@destiny/core/replica/state/messages/message-table";
import type { IssuerUsage } from "@destiny/core/replica/wiring/replica-status";
import { Counter, Gauge, type Registry } from "@prometheus-io/client";
import type { StoreStatistics } from "../store/store-types.ts";
import type { ClientServerStatistics } from "../transport/clients/options.ts";
import type { GateAccount, GateStatus } from "./gate-status.ts";
import type { NodeStatus, PeerStatus } from "./node-status.ts";
import { REPLICA_READINGS, type Reading } from "./replica-readings.ts";

const READY_HELP = "1 if /readyz answers 200";
const DISAGREES_HELP = "1 if the replica has stopped because its results or its state differ from its peers'";

/** The state that a scrape looks at. */
export type MetricsSource = Pick<
  NodeStatus,
  | "epoch"
  | "core"
  | "peers"
  | "limit"
  | "store"
  | "disk"
  | "attachments"
  | "clients"
  | "gate"
  | "held"
  | "misbehaviour"
  | "awaitedApproval"
> & { readonly ready: boolean };

const ISSUER_READINGS: readonly Reading<IssuerUsage>[] = [
  ["certified_keys", "Valid certified keys of an organisation that have connected", ({ keys }) => keys],
  ["revoked_users", "Users whom an organisation has revoked", ({ revokedUsers }) => revokedUsers],
];

const INSTANCE_READINGS: readonly Reading<InstanceStatus>[] = [
  ["instance_decided", "Slot up to which this replica has decided the instance", ({ decided }) => decided],
  ["instance_known", "Highest slot of the instance that this replica knows of", ({ known }) => known],
  ["instance_low", "Low watermark of the instance", ({ low }) => low],
  ["instance_view", "Current view of the instance", ({ view }) => view],
  [
    "instance_primary",
    "Primary of the view; not a number where no replica leads",
    ({ primary }) => primary ?? Number.NaN,
  ],
  [
    "instance_active",
    "1 while the instance is in a view, 0 during a view change",
    ({ active }) => (active ? 1 : 0),
  ],
  [
    "instance_probation_slots",
    "Slots of probation that are left",
    ({ decided, probation }) => Math.max(0, probation - decided),
  ],
  [
    "instance_complainers",
    "Replicas whose complaints about the view are live",
    ({ complainers }) => complainers.length,
  ],
  ["view_changes_total", "Views entered since the start", ({ viewChanges }) => viewChanges],
  [
    "reinstatements_total",
    "View changes that returned the instance to its home replica",
    ({ reinstatements }) => reinstatements,
  ],
  ["complaints_total", "Views that this replica complained about", ({ complaints }) => complaints],
];

const PEER_READINGS: readonly Reading<PeerStatus>[] = [
  ["mesh_linked", "1 if there is a live link", ({ linked }) => (linked ? 1 : 0)],
  [
    "mesh_round_trip_seconds",
    "Round trip of a vote under the present load; NaN if not measured",
    ({ link }) => (link?.roundTripMillis ?? Number.NaN) / 1_000,
  ],
  [
    "mesh_rate_bytes_per_second",
    "Values and state that the peer has recently acknowledged",
    ({ link }) => link?.bytesPerSecond ?? 0,
  ],
  [
    "mesh_queued_bytes",
    "Values and state that the peer has not acknowledged",
    ({ link }) => link?.queuedBytes ?? 0,
  ],
  [
    "mesh_queue_seconds",
    "Age of the oldest unacknowledged byte",
    ({ link }) => (link?.queueMillis ?? 0) / 1_000,
  ],
  ["mesh_links_total", "Links that came up", ({ links }) => links],
  ["mesh_received_bytes_total", "Bytes from the peer", ({ bytesIn }) => bytesIn],
  ["mesh_sent_bytes_total", "Bytes to the peer", ({ bytesOut }) => bytesOut],
  ["mesh_received_frames_total", "Frames from the peer", ({ framesIn }) => framesIn],
  ["mesh_sent_frames_total", "Frames to the peer", ({ framesOut }) => framesOut],
  [
    "mesh_dropped_frames_total",
    "Frames dropped: no link, or a full queue",
    ({ framesDropped }) => framesDropped,
  ],
];

const STORE_READINGS: readonly Reading<StoreStatistics>[] = [
  ["store_live_records", "Records that no stable checkpoint covers yet", (store) => store.liveRecords],
  ["store_history_bytes", "Bytes kept for replicas that are behind", (store) => store.historyBytes],
  ["store_pending_bytes", "Bytes that are not durable yet", (store) => store.pendingBytes],
  ["store_file_bytes", "Size of the store's file", (store) => store.fileBytes],
  ["store_groups_total", "Groups of records made durable", (store) => store.groups],
];

const HOST_READINGS: readonly Reading<MetricsSource>[] = [
  ["held_effects", "Messages and other effects that wait for a write to become durable", ({ held }) => held],
  ["limited_by_links", "1 while new values wait for most links", ({ limit }) => Number(limit === "links")],
  [
    "limited_by_processor",
    "1 while the main thread is busy and links are not the limit",
    ({ limit }) => Number(limit === "processor"),
  ],
  [
    "attachments",
    "Attachments that are neither erased nor expired",
    ({ attachments }) => attachments?.count ?? 0,
  ],
  [
    "attachments_bytes",
    "Size of the attachments that are neither erased nor expired",
    ({ attachments }) => attachments?.bytes ?? 0,
  ],
  [
    "attachments_missing",
    "Accepted attachments that this replica has yet to fetch",
    ({ attachments }) => attachments?.missing ?? 0,
  ],
  [
    "attachments_lost",
    "Missing attachments that all other members lack too",
    ({ attachments }) => attachments?.lost ?? 0,
  ],
  [
    "attachments_damaged_total",
    "Files of attachments that were found damaged",
    ({ attachments }) => attachments?.damaged ?? 0,
  ],
  ["disk_bytes", "Size of the data folder's file system", ({ disk }) => disk?.totalBytes ?? Number.NaN],
  [
    "disk_room_bytes",
    "What the state may still take on this disk, beside the free space for logs and checkpoints",
    ({ disk }) => disk?.roomBytes ?? Number.NaN,
  ],
  ["epoch", "Number of the epoch that the replica is in", ({ epoch }) => epoch.number],
  ["feature_level", "Feature level of that epoch", ({ epoch }) => epoch.featureLevel],
  [
    "change_pending",
    "1 while a change of members, keys or versions waits for replicas to become ready",
    ({ core }) => Number(core.epoch.pending !== null),
  ],
  [
    "signer_awaits_approval",
    "1 while a new external signer lacks the administrators' approval",
    ({ awaitedApproval }) => Number(awaitedApproval !== null),
  ],
  ["ready", READY_HELP, ({ ready }) => (ready ? 1 : 0)],
  ["disagrees", DISAGREES_HELP, () => 0],
];

/** All metrics of a replica that has stopped because it disagrees, in Prometheus's format. */
export function disagreementMetrics(): string {
  const gauge = (name: string, help: string, value: number): string =>
    `# HELP ${name} ${help}\n# TYPE ${name} gauge\n${name} ${value}\n`;
  return gauge("destiny_ready", READY_HELP, 0) + gauge("destiny_disagrees", DISAGREES_HELP, 1);
}

const STORAGE_READINGS: readonly Reading<[string, { bytes: number; limitBytes: number | null }]>[] = [
  [
    "stored_bytes",
    "Size of one kind of stored bytes, as destiny status lists them",
    ([, { bytes }]) => bytes,
  ],
  [
    "stored_limit_bytes",
    "The limit in force for that kind; NaN without a limit",
    ([, { limitBytes }]) => limitBytes ?? Number.NaN,
  ],
];

const REFUSED_INPUT_READINGS: readonly Reading<RefusedInputCount>[] = [
  ["refused_input_total", "Input of peers and clients that was refused", ({ count }) => count],
];

/**
 * The count of refused input for one peer and reason. `peer` is a member number, `guest`, or `-` for
 * unauthenticated input.
 */
interface RefusedInputCount {
  readonly peer: string;
  readonly reason: string;
  readonly count: number;
}

const CLIENT_READINGS: readonly Reading<ClientServerStatistics>[] = [
  ["client_connections", "Connections of clients", (clients) => clients.connections],
  ["client_names", "Clients with a connection", (clients) => clients.clients],
  ["client_accepted_total", "Connections of clients accepted", (clients) => clients.accepted],
  ["client_under_way_bytes", "Bytes of requests that are being checked", (clients) => clients.underWayBytes],
  ["client_received_bytes_total", "Bytes from clients", (clients) => clients.bytesIn],
  ["client_sent_bytes_total", "Bytes to clients", (clients) => clients.bytesOut],
  ["client_received_frames_total", "Messages from clients", (clients) => clients.framesIn],
  ["client_sent_frames_total", "Messages to clients", (clients) => clients.framesOut],
];

type Labels = Readonly<Record<string, string | number>>;

/**
 * Metrics that are read from the same type of state, with one label set for each state, such as each peer.
 */
interface Family<T> {
  readonly readings: readonly Reading<T>[];
  readonly labelNames: readonly string[];
  readonly labels: (state: T) => Labels;
  readonly states: (source: MetricsSource) => readonly T[];
}

const GATE: Family<GateStatus> = {
  readings: [
    [
      "gate_places",
      "Credits of admission control: requests allowed between signing and execution",
      ({ places }) => places,
    ],
    ["gate_taken_places", "Credits that are granted or that requests hold", ({ taken }) => taken],
    ["gate_waiting_sessions", "Sessions that wait for a credit", ({ waiting }) => waiting],
    [
      "gate_refusals_total",
      "Waits for a credit that ended with OVERLOADED in this epoch",
      ({ refused }) => refused,
    ],
  ],
  labelNames: [],
  labels: () => ({}),
  states: ({ gate }) => (gate === undefined ? [] : [gate]),
};

const GATE_ACCOUNTS: Family<GateAccount> = {
  readings: [
    [
      "gate_account_waiting_sessions",
      "Waiting sessions of the most affected organisations and keys",
      ({ waiting }) => waiting,
    ],
    [
      "gate_account_recent_refusals",
      "Refusals of the most affected organisations and keys in the last one to two minutes",
      ({ refused }) => refused,
    ],
  ],
  labelNames: ["account"],
  labels: ({ organisation, key = "" }) => ({ account: organisation ?? key }),
  states: ({ gate }) => gate?.accounts ?? [],
};

const BACKLOGS: Family<Backlog> = {
  readings: [
    ["waiting_messages", "Outgoing messages that no gateway has acknowledged", ({ count }) => count],
    [
      "oldest_message_timestamp_seconds",
      "When the oldest of them was sent",
      ({ oldestAt }) => oldestAt / 1_000,
    ],
    [
      "message_backlog_fill_ratio",
      "The largest part of its limit that one sender has waiting for the organisation, in all channels",
      ({ fill }) => fill,
    ],
  ],
  labelNames: ["organisation", "channel"],
  labels: ({ organisation, channel }) => ({ organisation, channel }),
  states: ({ core }) => core.background?.backlogs ?? [],
};

/** Updates the metrics that are derived from the replica's state, at each scrape. */
export class Samples {
  readonly #registry: Registry;
  readonly #updaters: readonly ((source: MetricsSource) => void)[];

  constructor(registry: Registry) {
    this.#registry = registry;
    this.#updaters = [
      this.#updaterOf(unlabelledFamily(REPLICA_READINGS, ({ core }) => core)),
      this.#updaterOf(unlabelledFamily(STORE_READINGS, ({ store }) => store)),
      this.#updaterOf(unlabelledFamily(CLIENT_READINGS, ({ clients }) => clients)),
      this.#updaterOf(unlabelledFamily(HOST_READINGS, (source) => source)),
      this.#updaterOf(GATE),
      this.#updaterOf(GATE_ACCOUNTS),
      this.#updaterOf(BACKLOGS),
      this.#updaterOf({
        readings: INSTANCE_READINGS,
        // Prometheus uses the label `instance` for the scraped target and renames ours, so
        // `protocol_instance` has the same value. `instance` stays for existing dashboards.
        labelNames: ["instance", "protocol_instance"],
        labels: ({ instance }) =>
          Object.fromEntries([
            ["instance", instance],
            ["protocol_instance", instance],
          ]),
        states: ({ core, epoch }) =>
          core.instances.map((each) => ({
            ...each,
            primary: each.primary === null ? null : (epoch.members[each.primary] ?? null),
          })),
      }),
      this.#updaterOf({
        readings: PEER_READINGS,
        labelNames: ["peer"],
        labels: ({ peer }) => ({ peer }),
        states: ({ peers, epoch }) =>
          peers.map((each) => ({ ...each, peer: epoch.members[each.peer] ?? each.peer })),
      }),
      this.#updaterOf({
        readings: STORAGE_READINGS,
        labelNames: ["kind"],
        labels: ([kind]) => ({ kind }),
        states: ({ core, disk, attachments }) =>
          Object.entries({
            ...core.quota?.storage,
            ...(attachments && { attachments: { bytes: attachments.bytes, limitBytes: null } }),
            ...disk?.files,
          }),
      }),
      this.#updaterOf({
        readings: ISSUER_READINGS,
        labelNames: ["organisation"],
        labels: ({ organisation }) => ({ organisation }),
        states: ({ core }) => core.issuers ?? [],
      }),
      this.#updaterOf({
        readings: REFUSED_INPUT_READINGS,
        labelNames: ["peer", "reason"],
        labels: ({ peer, reason }) => ({ peer, reason }),
        states: refusedInputCountsOf,
      }),
    ];
  }

  take(source: MetricsSource): void {
    for (const taker of this.#updaters) taker(source);
  }

  #updaterOf<T>({ readings, labelNames, labels, states }: Family<T>): (source: MetricsSource) => void {
    const setters = readings.map((reading) => ({ read: reading[2], ...this.#setter(reading, labelNames) }));
    return (source) => {
      // Reset first, so that the labels of an earlier epoch's peers and instances disappear.
      for (const { reset } of setters) reset();
      for (const state of states(source)) {
        const where = labels(state);
        for (const { read, set } of setters) set(where, read(state));
      }
    };
  }

  /**
   * Registers a metric and returns its setter. A name that ends in `_total` is exported as a counter,
   * although its value is copied from the state.
   */
  #setter(
    [suffix, help]: Reading<never>,
    labelNames: readonly string[],
  ): { readonly set: (labels: Labels, value: number) => void; readonly reset: () => void } {
    const options = {
      name: `destiny_${suffix}`,
      help,
      labelNames: [...labelNames],
      registers: [this.#registry],
    };
    if (!suffix.endsWith("_total")) {
      const gauge = new Gauge(options);
      return { set: (labels, value) => gauge.set(labels, value), reset: () => gauge.reset() };
    }
    const counter = new Counter(options);
    return { set: (labels, value) => counter.inc(labels, value), reset: () => counter.reset() };
  }
}

function unlabelledFamily<T>(readings: readonly Reading<T>[], read: (source: MetricsSource) => T): Family<T> {
  return { readings, labelNames: [], labels: () => ({}), states: (source) => [read(source)] };
}

function refusedInputCountsOf({ misbehaviour, epoch }: MetricsSource): RefusedInputCount[] {
  return [...misbehaviour].map(([name, count]) => {
    const [peer = "-", reason = ""] = name.split(" ");
    return { peer: peer === "-" ? peer : String(epoch.members[Number(peer)] ?? "guest"), reason, count };
  });
}
