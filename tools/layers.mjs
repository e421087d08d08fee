// Which package or folder may import which. .dependency-cruiser.mjs makes its rules from these tables.

const BELOW_DESTINY = [
  "core",
  "protocols",
  "system",
  "signer",
  "crypto",
  "client",
  "gateway",
  "runtime",
  "node",
  "operator",
];

/** A package's sources may import these workspaces and no other. */
export const packageMayImport = {
  protocols: ["core"],
  system: ["core"],
  signer: ["core", "system"],
  crypto: ["core", "system", "signer"],
  client: ["core", "system", "signer", "crypto"],
  gateway: ["core", "system", "signer", "crypto", "client"],
  simulator: ["core", "protocols", "system", "signer", "crypto"],
  check: ["core", "protocols", "system", "signer", "crypto", "client", "gateway", "simulator"],
  runtime: ["core", "system", "crypto"],
  node: ["core", "protocols", "system", "signer", "crypto", "client", "gateway", "runtime"],
  operator: ["core", "system", "signer", "crypto", "client", "gateway", "runtime", "node"],
  page: ["core", "gateway", "runtime", "node"],
  viewer: ["simulator"],
  experiments: [...BELOW_DESTINY.filter((name) => name !== "gateway"), "simulator", "check"],
  destiny: [...BELOW_DESTINY.filter((name) => name !== "gateway"), "check", "experiments"],
  cli: [...BELOW_DESTINY, "destiny", "commands"],
  commands: [...BELOW_DESTINY, "destiny", "cli", "simulator", "check", "experiments"],
  fuzz: [...BELOW_DESTINY, "cli"],
  testkit: [...BELOW_DESTINY, "simulator", "check", "experiments"],
};

/** A part of the core, a folder or a file, may import these parts of the core and no other. */
export const corePartMayImport = {
  kernel: [],
  parameters: ["kernel"],
  wire: ["kernel"],
  "state-tree": ["kernel", "wire"],
  effects: ["kernel", "wire", "state-tree"],
  log: ["kernel", "wire", "effects"],
  link: ["kernel", "wire", "frames"],
  service: ["kernel", "wire", "state-tree"],
  "key-value": ["kernel", "wire", "state-tree", "service"],
  traits: ["kernel", "wire", "service", "key-value"],
  agreement: ["kernel", "wire", "effects"],
  ordering: ["kernel", "parameters", "wire", "effects", "agreement"],
  replica: [
    "kernel",
    "parameters",
    "wire",
    "effects",
    "state-tree",
    "service",
    "traits",
    "agreement",
    "ordering",
  ],
};

/** A part of the replica may import these parts and no other. Each names only parts above it, so there is no circle. */
export const replicaPartMayImport = {
  base: [],
  state: ["base"],
  execution: ["base", "state"],
  replies: ["base", "state", "execution"],
  checkpoints: ["base", "state", "execution"],
  reads: ["base", "state", "execution", "checkpoints"],
  intake: ["base", "state", "execution", "replies", "checkpoints"],
  clock: ["base", "state", "execution", "intake"],
  peers: ["base", "checkpoints", "intake"],
  epochs: ["base", "state", "execution", "checkpoints", "intake"],
  attachments: ["base", "state", "execution", "reads", "clock"],
};
replicaPartMayImport.wiring = Object.keys(replicaPartMayImport);
replicaPartMayImport.replica = Object.keys(replicaPartMayImport);
replicaPartMayImport.machine = ["base", "checkpoints", "reads", "replica"];

/** The subfolders of the replica's folders, lowest first, as in `nodeSubfolders`. */
export const replicaSubfolders = {
  state: [
    "retention",
    "clients",
    "members",
    "tree",
    "users",
    "idempotency",
    "events",
    "attachments",
    "messages",
    "failures",
    "quota",
  ],
  execution: ["invocation", "time"],
  intake: ["admission-control"],
  checkpoints: ["transfer", "forms"],
  reads: ["served", "certified", "unanimous", "barriers", "live", "gateway"],
};

/** A part of core/service may import these parts and no other. Each names only parts above it. */
export const servicePartMayImport = {
  values: [],
  interface: ["values"],
  storage: ["values", "interface"],
  "plain-state": ["values", "interface", "storage"],
  calling: ["values", "interface", "storage"],
  collections: ["values", "interface", "storage"],
  versions: ["values", "interface", "storage", "plain-state", "collections", "calling"],
};
servicePartMayImport.defining = Object.keys(servicePartMayImport);

/** A folder of the node may import these folders of the node and no other. */
export const nodeFolderMayImport = {
  files: [],
  identity: [],
  store: [],
  genesis: ["files", "identity"],
  network: ["genesis"],
  transport: ["identity", "network"],
  configuration: ["files", "identity", "store", "genesis", "network"],
  observability: ["store", "genesis", "transport", "configuration"],
  versions: ["genesis"],
  live: ["transport", "observability"],
  data: ["configuration", "observability", "live"],
  protocols: ["genesis", "configuration"],
  host: ["files", "store", "genesis", "transport", "configuration", "observability", "versions"],
  process: [
    "files",
    "store",
    "genesis",
    "network",
    "transport",
    "configuration",
    "observability",
    "versions",
    "protocols",
    "data",
    "host",
    "live",
  ],
};

/** The subfolders of the node's folders, lowest first. A subfolder imports only those before it, and none of the files beside it. */
export const nodeSubfolders = {
  store: ["checks", "file", "log", "state", "audit", "attachments"],
  transport: ["mesh", "clients"],
  process: ["facts", "gateway"],
  host: ["driver", "replay", "signer", "history", "export", "attachments", "epochs", "setup", "backfill"],
};

/** The table for parts of which each imports only those before it. */
const inOrder = (parts) => Object.fromEntries(parts.map((part, index) => [part, parts.slice(0, index)]));

/** The runtime's folders, in the order in which a program passes them. */
export const runtimeFolderMayImport = inOrder([
  "program",
  "loading",
  "instrumentation",
  "determinism",
  "realm",
  "placement",
  "conversions",
  "execution",
  "upgrades",
]);

/** The subfolders of the runtime's folders that have an order, as in `nodeSubfolders`. */
export const runtimeSubfolders = {
  determinism: ["built-ins", "portable", "output", "guard"],
  upgrades: ["approval", "edits"],
};

/** The operator's folders. */
export const operatorFolderMayImport = inOrder([
  "bridge",
  "init",
  "changes",
  "signers",
  "offline",
  "export",
  "history",
  "reading",
  "mirror",
  "founding",
  "local",
  "editing",
  "migrate",
]);

/** The client's folders and files, lowest first. Each imports only those before it. */
const clientParts = [
  ...["client-errors", "idempotency-key", "token-text", "cluster-description", "cluster-file", "store"],
  ...["admission-advice", "verify-certificate", "proof-verifier", "epochs", "keys", "users", "proofs"],
  ...["verify-entry", "verify-reply", "evidence", "sealed"],
  ...["attachments", "ranking", "session", "links", "reads", "events", "calls", "live"],
];
export const clientPartMayImport = inOrder(clientParts);

/** A part of client/session may import these parts and no other. A call passes them in this order. */
export const sessionPartMayImport = {
  requests: [],
  queue: ["requests"],
  sending: ["requests", "queue"],
  moving: ["requests", "sending"],
  replies: ["requests", "sending"],
  session: ["requests", "queue", "sending", "moving", "replies"],
};

/** The gateway's folders, lowest first, under the same rule. */
export const gatewayFolders = [
  "metrics",
  "registration",
  "http",
  "idempotency",
  "relay",
  "backend",
  "store",
  "attachments",
  "openapi",
  "sign-in",
  "delivery",
  "etcd",
];
