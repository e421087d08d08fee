// Which way imports may point (ARCHITECTURE.md, "Layers"). Every rule says why, because a violation prints it.

import {
  clientPartMayImport,
  corePartMayImport,
  gatewayFolders,
  nodeFolderMayImport,
  nodeSubfolders,
  operatorFolderMayImport,
  packageMayImport,
  replicaPartMayImport,
  replicaSubfolders,
  runtimeFolderMayImport,
  runtimeSubfolders,
  servicePartMayImport,
  sessionPartMayImport,
} from "./tools/layers.mjs";

const TESTS = "\\.test\\.ts$|^(tests|examples|lab/benchmarks)/";
const CORE = "^packages/core/src/";
const REPLICA = `${CORE}replica/`;
const SERVICE = `${CORE}service/`;
const GATEWAY = "^packages/gateway/src/";
const RUNTIME = "^packages/runtime/src/";
const OPERATOR = "^packages/operator/src/";
const NODE = "^packages/node/src/";

const betweenPackages = Object.entries(packageMayImport).map(([name, allowed]) => ({
  name: `package-${name}`,
  comment: `${name} imports ${allowed.join(", ") || "no other package"} (tools/layers.mjs).`,
  severity: "error",
  from: { path: `^(packages|lab)/${name}/src/`, pathNot: TESTS },
  to: { path: "^(packages|lab)/[^/]+/", pathNot: `^(packages|lab)/(${[name, ...allowed].join("|")})/` },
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

/** The rules by which each subfolder imports only those before it, and none of the files beside it. */
function orderOf(tree, root, folder, subfolders) {
  return subfolders.map((name, index) => ({
    name: `${tree}-${folder}-${name}`,
    comment: `Imports in ${tree}/${folder} have one direction: ${subfolders.join(" <- ")} <- the files directly in ${folder}`,
    severity: "error",
    from: { path: `${root}${folder}/${name}/`, pathNot: TESTS },
    to: {
      path: `${root}${folder}/`,
      pathNot: `${root}${folder}/(${subfolders.slice(0, index + 1).join("|")})/`,
    },
  }));
}

/**
 * The rules for a tree of folders: between its parts, between the subfolders of each, and that no folder is left out.
 * Without `subfoldersOf`, only the parts have an order.
 */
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
  const inside = Object.entries(subfoldersOf ?? {}).flatMap(([folder, subfolders]) =>
    orderOf(tree, root, folder, subfolders),
  );
  const known = Object.keys(mayImport).flatMap((part) => [
    `${root}${part}(/[^/]+|\\.ts)$`,
    ...(subfoldersOf === undefined ? ["[^/]+"] : (subfoldersOf[part] ?? [])).map(
      (name) => `${root}${part}/${name}/`,
    ),
  ]);
  const advice = `A new folder of the ${tree} needs its place in the tables of tools/layers.mjs.`;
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
      comment:
        "Only node/process connects a gateway to a replica. Other folders may use gateway/metrics and gateway/registration.",
      severity: "error",
      from: { path: [NODE, OPERATOR], pathNot: [TESTS, `${NODE}process/`] },
      to: { path: GATEWAY, pathNot: `${GATEWAY}(metrics|registration)/` },
    },
    ...layersOf("replica", REPLICA, replicaPartMayImport, replicaSubfolders),
    ...layersOf("service", SERVICE, servicePartMayImport),
    ...layersOf("client", "^packages/client/src/", clientPartMayImport),
    ...layersOf("session", "^packages/client/src/session/", sessionPartMayImport),
    ...layersOf("node", NODE, nodeFolderMayImport, nodeSubfolders),
    ...layersOf("runtime", RUNTIME, runtimeFolderMayImport),
    ...Object.entries(runtimeSubfolders).flatMap(([folder, subfolders]) =>
      orderOf("runtime", RUNTIME, folder, subfolders),
    ),
    ...layersOf("operator", OPERATOR, operatorFolderMayImport),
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
      name: "comparison-protocols-are-pure",
      comment: "The comparison protocols import only the core, so any driver can run them.",
      severity: "error",
      from: { path: "^lab/protocols/src/", pathNot: TESTS },
      to: { pathNot: [CORE, "^lab/protocols/src/"] },
    },
    {
      name: "comparison-protocols-are-strangers",
      comment:
        "A comparison protocol imports no other, except the ordering of one primary; what two share is shared/.",
      severity: "error",
      from: { path: "^lab/protocols/src/(?!own/)([^/]+)/", pathNot: TESTS },
      to: { path: "^lab/protocols/src/", pathNot: "^lab/protocols/src/($1|shared|single)/" },
    },
    {
      name: "replica-loads-no-operator",
      comment: "destiny start and serve() become the replica, which loads none of the operator's tools.",
      severity: "error",
      from: { path: "^packages/(cli/src/commands/run/start|destiny/src/index)\\.ts$" },
      to: { path: OPERATOR, reachable: true },
    },
    {
      name: "cli-uses-the-public-client",
      comment:
        "A command connects by connect of destiny. The exceptions need what that connection hides: " +
        "a command's position in its slot and queries that no service has (up), and raw operations (export, messages, dev).",
      severity: "error",
      from: {
        path: "^packages/cli/src/",
        pathNot: [
          TESTS,
          "^packages/cli/src/(up/|dev/dev-(openers|deliveries)|commands/(run/up|back-up/export|service/messages)\\.ts$)",
        ],
      },
      to: { path: "^packages/client/src/calls/open-client\\.ts$" },
    },
    {
      name: "product-without-the-lab",
      comment:
        "Of the product, only the table of commands, the loader of protocols and destiny/lab import the laboratory.",
      severity: "error",
      from: {
        path: "^packages/",
        pathNot: [TESTS, "^packages/(cli/src/program|node/src/protocols|destiny/src/lab)(/|\\.ts$)"],
      },
      to: { path: "^(lab|packages/destiny/src/lab)(/|\\.ts$)" },
    },
    {
      name: "testkit-for-tests-only",
      comment: "Nothing that ships depends on the test harness.",
      severity: "error",
      from: { pathNot: [TESTS, "^lab/testkit/"] },
      to: { path: "^lab/testkit/" },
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
      comment: "Sources import sources, to which the exports of the packages lead.",
      severity: "error",
      from: { path: "/src/" },
      to: { path: "^(packages|lab|examples|tests)/.*/dist/" },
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
      // dependency-cruiser does not know the module node:ffi.
      to: { couldNotResolve: true, pathNot: "^ffi$" },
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
    exclude: { path: "^tests/libraries/project/" },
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
