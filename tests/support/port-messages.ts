/** Who may send a message. `tests/replicas/ports.test.ts` tries the rows of a replica's ports and of etcd's port as a stranger. */
export type Sender =
  | "anybody"
  | "a named client, with the key's signature"
  | "a named client"
  | "the holder of the token, if the gateway has one"
  | "the holder of the port's secret"
  | "a member"
  | "a member or a joiner"
  | "a member or a guest"
  | "an administrator"
  | "the signer's replica"
  | "the server";

/** The types with spaces between them, who may send them, and who gets the answer or the server's message. */
export type Row = readonly [types: string, sender: Sender, receiver: string];

/** A list of types, and how to find the types that the code has. */
export interface Table {
  /** Files and folders under `packages` or `lab`. */
  readonly sources: readonly string[];
  /** Narrows each file to the declarations. */
  readonly within?: RegExp;
  /** Its first group is a type. */
  readonly pattern: RegExp;
  readonly rows: readonly Row[];
}

export const TOKEN_HOLDER: Sender = "the holder of the token, if the gateway has one";
const SAME = "the same connection";
const CALLER = "connections that have proved the key";
const KINDS = {
  within: /const \w*Kind = \{.*?\} as const|const \w+_KIND = \d+/gs,
  pattern: /(\w+)(?::|_KIND =) \d+/g,
};
const PATH = /"(\/[a-z][a-z./-]*)"/g;

const CLIENT_FRAMES: Table = {
  sources: [
    "core/src/wire/clients/client-",
    "core/src/wire/clients/signed-hello.ts",
    "client/src/epochs",
    "client/src/links",
  ],
  ...KINDS,
  rows: [
    ["Hello", "anybody", `${SAME}, with a refusal; the message only opens a relay`],
    ["SignedHello", "a named client, with the key's signature", SAME],
    ["Submit", "a named client, with the key's signature", CALLER],
    ["Assign Read", "a named client, with the key's signature", SAME],
    ["Inquire", "a named client", CALLER],
    ["Cancel", "a named client", "nobody; it ends only a read of the same connection"],
    [
      "Feed",
      "a named client",
      "nobody; it must continue a feed of the same connection, under that feed's key",
    ],
    ["Heartbeat", "anybody", SAME],
    ["Proven Plain", "the server", CALLER],
    ["Refusal Notice", "the server", "the connection that caused it, and those that have proved the key"],
    ["Welcome Answer Push", "the server", "the connection that asked"],
    ["EPOCH_NOTICE", "the server", "every connection"],
    ["Challenge", "the server", "a relay's page, which answers it; no replica takes it"],
  ],
};

export const HTTP_PATHS: Table = {
  sources: ["gateway/src", "node/src/process"],
  pattern: PATH,
  rows: [
    [
      "/kv /kv/ /txn /watch /leases /leases/ /locks/ /call/ /subscribe/ /events /receipts /proof/ /epochs",
      TOKEN_HOLDER,
      SAME,
    ],
    ["/attachments /attachments/ /sealed/ /sealed/seal /sealed/open /sealed/grant", TOKEN_HOLDER, SAME],
    [
      "/relay",
      TOKEN_HOLDER,
      "the WebSocket or response that opened the relay, as a connection to the client port",
    ],
    // Only a gateway with --sign-in, which has no token, serves it. Its steps have their own table.
    ["/sign-in/", "anybody", SAME],
    ["/livez /readyz /status /metrics /health /version /live /batches/ /call /openapi.json", "anybody", SAME],
    ["/page.css /page.html /page.js /page.svg", "anybody", SAME],
  ],
};

export const ETCD_METHODS: Table = {
  sources: ["gateway/src/etcd"],
  pattern: /"([A-Z]\w+\/[A-Z]\w+)"/g,
  rows: [
    [
      "KV/Range KV/RangeStream KV/Put KV/DeleteRange KV/Txn KV/Compact Watch/Watch Lock/Lock Lock/Unlock",
      TOKEN_HOLDER,
      SAME,
    ],
    [
      "Lease/LeaseGrant Lease/LeaseRevoke Lease/LeaseKeepAlive Lease/LeaseTimeToLive Lease/LeaseLeases",
      TOKEN_HOLDER,
      SAME,
    ],
    [
      "Election/Campaign Election/Proclaim Election/Resign Election/Leader Election/Observe",
      TOKEN_HOLDER,
      SAME,
    ],
    ["Maintenance/Status Maintenance/Alarm", TOKEN_HOLDER, SAME],
    ["Auth/Authenticate Auth/AuthStatus Cluster/MemberList Health/Check Health/Watch", "anybody", SAME],
  ],
};

export const TLS_PROTOCOLS: Table = {
  sources: ["node/src", "runtime/src", "operator/src", "gateway/src", "client/src"],
  pattern: /"(destiny[-a-z]*\/\d+)"/g,
  rows: [
    ["destiny-client/7 destiny-client/8", "anybody", "see the client's frames"],
    ["destiny-epochs/1 destiny-probe/1", "anybody", SAME],
    ["destiny-export/1", "an administrator", "the connection for which the request is signed"],
    ["destiny-transfer/1", "a named client, with the key's signature", SAME],
    ["destiny-backfill/1", "a member", "the connection for which the request is signed"],
    ["destiny/4", "a member or a guest", `${SAME}, for the hello, heartbeats and flow control`],
  ],
};

/** The messages between replicas. The TLS certificate names their sender. */
export const MESH_ROWS: readonly Row[] = [
  ["FetchAnchor", "a member or a guest", "the sender"],
  ["FetchNodes", "a member or a joiner", "the sender"],
  ["Forward", "a member or a joiner", CALLER],
  [
    "StatePages StateDeclined",
    "a member or a guest",
    "nobody; only a learner takes them from a former member",
  ],
  ...[
    "Anchor HandoverShare ExecSig ExecProof CheckpointSig CheckpointProof Status Milestones",
    "ReadAsk ReadFollow ReadShare Poll PollAnswer ResultsAsk ResultsAnswer AssignRequest Complaint Contradiction Roster",
    "ClockAsk ClockAnswer HeaderRelay Need Rejoin Challenge Health Reinstate Pull FetchBodies Body FetchNewView",
    "VouchAsk VouchAnswer VouchAgain",
    "Prepare CommitSig Commit ViewChange NewView NewViewAck ViewState HybsterCommit HybsterCertificate",
    "PrePrepare PbftPrepare PbftCommit PbftViewChange PbftViewChangeAck PbftNewView PbftViewChangeForward",
    "CommitStatement PbftViewState PbftStatus PbftDecided PbftEvidence PbftPrepared FetchStatement",
    "SbftShare SbftPrepare SbftCommitShare SbftFast SbftSlow SbftViewChange SbftViewChangeForward SbftViewState",
    "HotStuffBlock HotStuffVote HotStuffTimeout HotStuffSync HotStuffWish HotStuffFetch HotStuffBlocks HotStuffState",
    "MirEcho MirReady PrimeBatch PrimeAcks PrimeSummary PrimePull PrimeProbe PrimePace",
    "DispelBatch DispelVotes DispelDecided DispelPull",
  ].map((types): Row => [types, "a member", "members"]),
];

export const TABLES: Readonly<Record<string, Table>> = {
  "protocols of the mesh and the client port": TLS_PROTOCOLS,
  "frames of the client port and of relays": CLIENT_FRAMES,
  "paths of gateways, status ports and probes": HTTP_PATHS,
  "steps of a sign-in": {
    sources: ["gateway/src/sign-in/sign-in-routes.ts"],
    pattern: /step === "(\w+)"/g,
    rows: [
      ["begin finish renew end open", "a named client, with the key's signature", SAME],
      ["provider", "anybody", `${SAME}; only destiny dev serves it, on this machine`],
    ],
  },
  "methods of etcd's port": ETCD_METHODS,
  "frames of an external signer": {
    sources: ["signer/src/connection"],
    ...KINDS,
    rows: [
      ["Certify Attest Keep Recall Advance", "the signer's replica", SAME],
      ["Hello Certified Attested Kept Recalled Advanced", "the server", "the signer's replica"],
    ],
  },
  "questions of the data port": {
    sources: ["node/src/data"],
    within: /const DATA_VIEWS\b.*?;/gs,
    pattern: /"([\w-]+)"/g,
    rows: [
      [
        "state calls functions scheduled failures events attachments",
        "the holder of the port's secret",
        SAME,
      ],
    ],
  },
  "paths of the page of destiny up": {
    sources: ["cli/src/up/page-server.ts"],
    pattern: /(?:(?:first|path|url) === "\/?|\^\\\/)(\w+)/g,
    rows: [
      ["live batches", "anybody", `${SAME}, on this machine only`],
      ["kv data replicas members traffic", "the holder of the port's secret", SAME],
    ],
  },
};

/** The files that create a server, and what it serves. */
export const SERVERS: Readonly<Record<string, string>> = {
  "cli/src/dev/vite-main.ts": "a project's page, and its development keys to anybody on this machine",
  "cli/src/up/page-server.ts": "the page of destiny up",
  "cli/src/wan/relay.ts": "the delayed bytes of another port",
  "commands/src/view/viewer-server.ts": "one recorded simulation, to anybody on this machine",
  "gateway/src/etcd/sibling-gateways.ts": "the number of etcd's port, to anybody on this machine",
  "gateway/src/http/acceptor.ts": "gateways and etcd's port",
  "gateway/src/http/http-server.ts": "gateways, status ports and probes",
  "node/src/configuration/addresses.ts": "nothing: it tests whether a port is free",
  "node/src/data/data-port.ts": "the data port",
  "node/src/transport/mesh/listener.ts": "the mesh and the client port",
  "operator/src/history/lag-metrics.ts": "a mirror's or follower's slot and lag, to anybody",
  "signer/src/connection/tls-server.ts": "an external signer",
  "signer/src/folder/folder-lock.ts": "nothing: it locks a folder",
};

/** The types of these rows, or of those with one sender. */
export function typesOf(rows: readonly Row[], only?: Sender): string[] {
  return rows.flatMap(([types, sender]) => (sender === (only ?? sender) ? types.split(" ") : [])).sort();
}
