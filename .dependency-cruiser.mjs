// Which way imports may point (ARCHITECTURE.md, "Layers"). Every rule says why, because a violation prints it.

const TESTS = "\\.test\\.ts$|^(tests|examples|benchmarks)/";
const CORE = "^packages/core/src/";
const REPLICA = `${CORE}replica/`;
const SERVICE = `${CORE}service/`;
const GATEWAY = "^packages/gateway/src/";
const NODE = "^packages/node/src/";

/** A package's sources may import these workspaces and no other. */
const packageMayImport = {
  system: ["core"],
  signer: ["core", "system"],
  crypto: ["core", "system", "signer"],
  client: ["core", "system", "signer", "crypto"],
  gateway: ["core", "system", "signer", "crypto", "client"],
  simulator: ["core", "system", "signer", "crypto"],
  check: ["core", "system", "signer", "crypto", "client", "gateway", "simulator"],
  node: ["core", "system", "signer", "crypto", "client", "gateway"],
  page: ["core", "gateway", "node"],
  viewer: ["simulator"],
  experiments: ["core", "system", "signer", "crypto", "client", "simulator", "check", "node"],
  cli: [
    "core",
    "system",
    "signer",
    "crypto",
    "client",
    "gateway",
    "simulator",
    "check",
    "node",
    "experiments",
    "destiny",
  ],
  destiny: ["core", "system", "signer", "crypto", "client", "node", "check", "experiments"],
  testkit: [
    "core",
    "system",
    "signer",
    "crypto",
    "client",
    "gateway",
    "simulator",
    "check",
    "node",
    "experiments",
  ],
};

/** A part of the core, a folder or a file, may import these parts of the core and no other. */
const corePartMayImport = {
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
const replicaPartMayImport = {
  base: [],
  state: ["base"],
  execution: ["base", "state"],
  replies: ["base", "state", "execution"],
  checkpoints: ["base", "state", "execution"],
  reads: ["base", "state", "execution", "checkpoints"],
  intake: ["base", "state", "execution", "replies", "checkpoints"],
  clock: ["base", "state", "execution", "intake"],
  peers: ["checkpoints", "intake"],
  epochs: ["base", "state", "checkpoints", "intake"],
};
replicaPartMayImport.wiring = Object.keys(replicaPartMayImport);
replicaPartMayImport.replica = Object.keys(replicaPartMayImport);
replicaPartMayImport.machine = ["base", "checkpoints", "reads", "replica"];

/** The subfolders of the replica's folders, lowest first, as in `nodeSubfolders`. */
const replicaSubfolders = {
  state: ["retention", "clients", "members", "tree", "idempotency", "events", "quota"],
  execution: ["invocation", "time"],
  checkpoints: ["transfer", "forms", "released"],
  reads: ["unanimous", "live"],
};

/** A part of core/service may import these parts and no other. Each names only parts above it. */
const servicePartMayImport = {
  values: [],
  interface: ["values"],
  storage: ["values", "interface"],
  released: ["values", "interface"],
  "plain-state": ["values", "interface", "storage", "released"],
  collections: ["values", "interface", "storage", "released"],
  calling: ["values", "interface", "storage"],
  versions: ["values", "interface", "storage", "plain-state", "collections", "calling"],
};
servicePartMayImport.defining = Object.keys(servicePartMayImport);
servicePartMayImport["define-service"] = ["defining"];

/** The subfolders of these parts, lowest first, as in `nodeSubfolders`. */
const serviceSubfolders = { collections: ["index"] };

/** A folder of the node may import these folders of the node and no other. No folder imports `operator`, so a replica never loads it. */
const nodeFolderMayImport = {
  files: [],
  identity: [],
  store: [],
  genesis: ["files", "identity"],
  network: ["genesis"],
  transport: ["identity", "network"],
  configuration: ["files", "identity", "store", "genesis", "network"],
  observability: ["store", "genesis", "transport", "configuration"],
  service: ["files", "genesis", "configuration", "observability"],
  dependence: ["service"],
  data: ["configuration", "observability", "service"],
  protocols: ["genesis", "configuration", "service"],
  host: ["files", "store", "genesis", "transport", "configuration", "observability", "service"],
  live: ["transport", "observability"],
  process: [
    "files",
    "genesis",
    "network",
    "transport",
    "configuration",
    "observability",
    "service",
    "protocols",
    "dependence",
    "data",
    "host",
    "live",
  ],
  operator: [
    "files",
    "identity",
    "store",
    "genesis",
    "network",
    "transport",
    "configuration",
    "observability",
    "service",
    "protocols",
    "host",
    "process",
  ],
};

/** The subfolders of the node's folders, lowest first. A subfolder imports only those before it, and none of the files beside it. */
const nodeSubfolders = {
  store: ["checks", "file", "log", "state", "audit", "released"],
  transport: ["mesh", "clients"],
  process: ["released"],
  service: [
    ...["loading", "instrumentation", "built-ins", "portable", "output", "guard", "released"],
    ...["realm", "approval", "upgrades", "running", "edits"],
  ],
  host: ["driver", "replay", "signer", "history", "export", "epochs", "setup", "backfill"],
  operator: ["init", "changes", "signers", "offline", "export", "history", "founding", "local", "editing"],
};

/** The gateway's folders, lowest first, under the same rule. */
const gatewayFolders = ["metrics", "http", "idempotency", "backend", "store", "openapi", "etcd"];

const betweenPackages = Object.entries(packageMayImport).map(([name, allowed]) => ({
  name: `package-${name}`,
  comment: `${name} imports ${allowed.join(", ") || "no other package"}: core <- system <- signer <- crypto <- {simulator, client <- gateway} <- {check, node} <- experiments <- cli`,
  severity: "error",
  from: { path: `^packages/${name}/src/`, pathNot: TESTS },
  to: { path: "^packages/[^/]+/", pathNot: `^packages/(${[name, ...allowed].join("|")})/` },
}));

const insideCore = Object.entries(corePartMayImport).map(([name, allowed]) => ({
  name: `core-${name}`,
  comment: `core/${name} imports ${allowed.join(", ") || "nothing else of the core"}: kernel <- wire <- state-tree <- effects <- agreement <- ordering <- replica <- catalogue`,
  severity: "error",
  from: { path: `${CORE}${name}(/|\\.ts$)`, pathNot: TESTS },
  to: { path: CORE, pathNot: `${CORE}(${[name, ...allowed].join("|")})(/|\\.ts$)` },
}));

const insideGateway = gatewayFolders.map((name, index) => ({
  name: `gateway-${name}`,
  comment: `Imports in the gateway have one direction: ${gatewayFolders.join(" <- ")} <- the files directly in src`,
  severity: "error",
  from: { path: `${GATEWAY}${name}/`, pathNot: TESTS },
  to: { path: GATEWAY, pathNot: `${GATEWAY}(${gatewayFolders.slice(0, index + 1).join("|")})/` },
}));

/** The rules for a tree of folders: between its parts, between the subfolders of each, and that no folder is left out. */
function layersOf(tree, root, mayImport, subfoldersOf) {
  const rule = (name, comment, from, to) => ({
    name: `${tree}-${name}`,
    comment,
    severity: "error",
    from: { ...from, pathNot: TESTS },
    to,
  });
  const anyOf = (names) => `(${names.join("|")})(/|\\.ts$)`;
  const between = Object.entries(mayImport).map(([name, allowed]) =>
    rule(
      name,
      `${tree}/${name} imports ${allowed.join(", ") || `nothing else of the ${tree}`}.`,
      { path: root + anyOf([name]) },
      { path: root, pathNot: root + anyOf([name, ...allowed]) },
    ),
  );
  const inside = Object.entries(subfoldersOf).flatMap(([folder, subfolders]) =>
    subfolders.map((name, index) =>
      rule(
        `${folder}-${name}`,
        `Imports in ${tree}/${folder} have one direction: ${subfolders.join(" <- ")} <- the files directly in ${folder}`,
        { path: `${root}${folder}/${name}/` },
        {
          path: `${root}${folder}/`,
          pathNot: `${root}${folder}/(${subfolders.slice(0, index + 1).join("|")})/`,
        },
      ),
    ),
  );
  const known = Object.keys(mayImport).flatMap((part) => [
    `${root}${part}(/[^/]+|\\.ts)$`,
    ...(subfoldersOf[part] ?? []).map((name) => `${root}${part}/${name}/`),
  ]);
  const advice = `A new folder of the ${tree} needs its place in the tables of .dependency-cruiser.mjs.`;
  return [...between, ...inside, rule("folder-has-a-layer", advice, {}, { path: root, pathNot: known })];
}

export default {
  forbidden: [
    ...betweenPackages,
    ...insideCore,
    ...insideGateway,
    {
      name: "gateway-folder-has-a-layer",
      comment: "A new folder of the gateway needs its place in gatewayFolders.",
      severity: "error",
      from: { pathNot: TESTS },
      to: { path: `${GATEWAY}[^/]+/`, pathNot: `${GATEWAY}(${gatewayFolders.join("|")})/` },
    },
    {
      name: "node-only-process-opens-gateways",
      comment: "Only node/process connects a gateway to a replica. Other folders may use gateway/metrics.",
      severity: "error",
      from: { path: NODE, pathNot: [TESTS, `${NODE}process/`] },
      to: { path: GATEWAY, pathNot: `${GATEWAY}metrics/` },
    },
    ...layersOf("replica", REPLICA, replicaPartMayImport, replicaSubfolders),
    ...layersOf("service", SERVICE, servicePartMayImport, serviceSubfolders),
    ...layersOf("node", NODE, nodeFolderMayImport, nodeSubfolders),
    {
      name: "core-agreements-are-strangers",
      comment: "One agreement never imports another; what two share is agreement/shared/.",
      severity: "error",
      from: { path: `${CORE}agreement/([^/]+)/`, pathNot: TESTS },
      to: { path: `${CORE}agreement/[^/]+/`, pathNot: `${CORE}agreement/($1|shared)/` },
    },
    {
      name: "core-interface-knows-no-agreement",
      comment: "The interface that all agreements have in common names none of them.",
      severity: "error",
      from: { path: `${CORE}agreement/[^/]+$`, pathNot: TESTS },
      to: { path: `${CORE}agreement/[^/]+/`, pathNot: `${CORE}agreement/shared/` },
    },
    {
      name: "core-ordering-knows-the-interface-only",
      comment: "An ordering is generic: it imports agreement/agreement.ts, never a particular agreement.",
      severity: "error",
      from: { path: `${CORE}ordering/`, pathNot: TESTS },
      to: { path: `${CORE}agreement/`, pathNot: `${CORE}agreement/[^/]+$` },
    },
    {
      name: "core-only-the-catalogue-knows-protocols",
      comment: "A replica runs any protocol: it imports the interfaces, and catalogue.ts chooses.",
      severity: "error",
      from: { path: REPLICA, pathNot: TESTS },
      to: { path: `${CORE}(agreement|ordering)/[^/]+/`, pathNot: `${CORE}(agreement|ordering)/shared/` },
    },
    {
      name: "replica-knows-no-service",
      comment:
        "A replica runs any service. What differs between the store, collections and others is in core/traits.",
      severity: "error",
      from: { path: REPLICA, pathNot: TESTS },
      to: { path: SERVICE, pathNot: `${SERVICE}(values|interface)/` },
    },
    {
      name: "store-is-no-defined-service",
      comment: "The key-value store implements the interface of a service itself, without defineService.",
      severity: "error",
      from: { path: `${CORE}key-value/`, pathNot: TESTS },
      to: { path: SERVICE, pathNot: `${SERVICE}(values|interface|storage)/` },
    },
    {
      name: "core-is-pure",
      comment:
        "The core imports no other package, no node: module, no third-party code: any driver can run it.",
      severity: "error",
      from: { path: CORE, pathNot: TESTS },
      to: { pathNot: CORE },
    },
    {
      name: "replica-loads-no-operator",
      comment: "destiny start and serve() become the replica, which loads none of the operator's tools.",
      severity: "error",
      from: { path: "^packages/(cli/src/commands/start|destiny/src/index)\\.ts$" },
      to: { path: `${NODE}operator/`, reachable: true },
    },
    {
      name: "cli-uses-the-public-client",
      comment:
        "A command connects by connect of destiny. The exceptions need what that connection hides: links that many clients share (load), " +
        "a client's coordinator (demo), a command's position in its slot and queries that no service has (up), and raw operations (export).",
      severity: "error",
      from: {
        path: "^packages/cli/src/",
        pathNot: [TESTS, "^packages/cli/src/((load|demo|up)/|commands/(up|export)\\.ts$)"],
      },
      to: { path: "^packages/client/src/(calls/open-client\\.ts$|released/)" },
    },
    {
      name: "only-the-lab-simulates",
      comment: "A program that imports destiny must not load the simulator: only destiny/lab does.",
      severity: "error",
      from: { path: "^packages/destiny/src/", pathNot: [TESTS, "^packages/destiny/src/lab(/|\\.ts$)"] },
      to: { path: "^packages/(check|experiments|destiny/src/lab)(/|\\.ts$)" },
    },
    {
      name: "testkit-for-tests-only",
      comment: "Nothing that ships depends on the test harness.",
      severity: "error",
      from: { pathNot: [TESTS, "^packages/testkit/"] },
      to: { path: "^packages/testkit/" },
    },
    {
      name: "no-import-of-tests",
      comment: "A test file is nobody's library: what tests share belongs to testkit.",
      severity: "error",
      from: {},
      to: { path: "\\.test\\.ts$" },
    },
    {
      name: "no-import-of-build-output",
      comment: 'Sources import sources: the "source" condition of the exports map leads there.',
      severity: "error",
      from: { path: "/src/" },
      to: { path: "^(packages|examples|tests)/.*/dist/" },
    },
    {
      name: "no-cycles",
      comment: "Two modules that need each other are one module, or need a third.",
      severity: "error",
      from: {},
      to: { circular: true },
    },
    {
      name: "no-orphans",
      comment: "A module that imports nothing and that nobody imports is dead.",
      severity: "error",
      from: { orphan: true, pathNot: [TESTS, "\\.d\\.ts$", "\\.config\\.ts$", "^tools/", "/replaced/"] },
      to: {},
    },
    {
      name: "no-unresolvable",
      comment: "The import leads nowhere.",
      severity: "error",
      from: {},
      to: { couldNotResolve: true },
    },
    {
      name: "no-undeclared-package",
      comment: "A package that a workspace imports stands in that workspace's package.json.",
      severity: "error",
      from: { pathNot: TESTS },
      to: { dependencyTypes: ["npm-no-pkg", "npm-unknown"] },
    },
  ],
  options: {
    // A test installs the packages of this folder.
    exclude: { path: "^tests/full/libraries/" },
    doNotFollow: { path: "node_modules|/dist/" },
    tsPreCompilationDeps: true,
    combinedDependencies: true,
    enhancedResolveOptions: {
      exportsFields: ["exports"],
      conditionNames: ["source", "import", "node", "default", "types"],
      extensions: [".ts", ".tsx", ".js", ".mjs", ".json", ".d.ts"],
      mainFields: ["module", "main", "types"],
    },
  },
};
