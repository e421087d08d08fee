// Generates the reference of settings: meanings from the interfaces' comments, ranges and defaults from the schemas that check the files.
import { bytes, code, count, millis, table } from "./markdown.mjs";
import { fieldsOf, load, modulesIn, textOf } from "./sources.mjs";

const SETTINGS = "node/configuration/replica-settings";
const HEADINGS = ["Setting", "Default", "Allowed", "Meaning"];
const SHIPPED = [
  "check",
  "cli",
  "commands",
  "client",
  "crypto",
  "destiny",
  "experiments",
  "gateway",
  "node",
  "operator",
  "runtime",
  "signer",
  "simulator",
  "system",
];

/** The generator fails unless these are exactly the variables that the shipped sources name. */
const VARIABLES = {
  DESTINY_BLS:
    "`native` or `js` forces one implementation of BLS. Without it, native code is used if it loads. With `js`, `npm ci` in a clone does not build the native code.",
  DESTINY_BRIDGE_PACKAGES: "Set for a process of the bridge: the folder of the bridge's packages.",
  DESTINY_BRIDGE_TIED: "Set for a process of the bridge that ends with the command that has started it.",
  DESTINY_CONNECT:
    "The `client.json` that `connect()` uses without an argument, and the default of `--connect`.",
  DESTINY_DEBUG: "If it is set, a command that fails also prints the error's stack.",
  DESTINY_DIR:
    "The cluster's folder: the default of `--dir` for commands that use a running cluster, and for `connect()` without `DESTINY_CONNECT`.",
  DESTINY_LOCK_KEY: "Set by `destiny lock` for its command: the key that holds the lock.",
  DESTINY_LOCK_MARKS: "Set by `destiny lock` for its command: marks the processes that the command starts.",
  DESTINY_GATEWAY_DELIVER: "The default of `--deliver` for `destiny gateway`.",
  DESTINY_GATEWAY_SEALING_KEY: "The default of `--sealing-key` for `destiny gateway`.",
  DESTINY_LOCK_TOKEN:
    "Set by `destiny lock` for its command: the fencing token, which is higher for each later holder.",
  DESTINY_MIRROR_SEALING_KEY: "The default of `--sealing-key` for `destiny mirror`.",
  DESTINY_MIRROR_TO:
    "The default of `--to` for `destiny mirror`. It keeps a URL with a password out of the list of processes.",
  DESTINY_THREADS: "The default of `limits.threads` for a replica.",
  DESTINY_TSM_REPORTS:
    "The folder in which an attested signer asks for its report, instead of `/sys/kernel/config/tsm/report`.",
  DESTINY_CODE_CACHE:
    "For tests: a folder in which processes share the translated modules of services, so that they start sooner. It is ignored if it is a link, or if another user owns it or can write to it. Destiny deletes nothing in it.",
  DESTINY_PORT_RANGE:
    "The range in which free ports are chosen for a cluster on one machine, such as `20000-20099`.",
};

/** The paragraphs of the page. */
export async function settingsPage() {
  const replica = jsonSchemaOf((await load(SETTINGS)).settingsShape).properties;
  const { parameters } = jsonSchemaOf((await load("node/genesis/shape")).genesisShape).properties;
  const defaults = (await load("core/parameters")).newClusterParameters(3);
  return [
    "# Settings",
    "A file holds plain numbers: sizes in bytes, and times in the unit that each section names.",
    "Flags and the `limits` of `replica.json` also take sizes with a unit, such as `500MB`, `1.5G`, `2GiB` or `8Gi`. As in Kubernetes, `G` is 1,000³ bytes and `Gi` is 1,024³.",
    "## replica.json",
    "Each replica has its own file, which it reads when it starts. Paths are relative to the file's folder.",
    settingsTable(fieldsOf(SETTINGS, "ReplicaSettings"), replica),
    "### listen",
    'An address has the form `{ "host": "127.0.0.1", "port": 7100 }`. See also [ports](../deployment.md#ports).',
    table(
      ["Setting", "Meaning"],
      fieldsOf(SETTINGS, "ListenAddresses").map(({ name, description }) => [code(name), description]),
    ),
    "### limits",
    "Times are in milliseconds. [Limits](limits.md#one-replica) says what happens at each limit.",
    settingsTable(fieldsOf(SETTINGS, "ReplicaLimits"), replica.limits.properties),
    "## Parameters in the genesis",
    "The `parameters` in `genesis.json` are equal at all replicas, and are chosen when the cluster is created. Times are in microseconds. " +
      "The defaults are those of three replicas. Symbols such as `W_D` are those of the [specifications](../protocols/README.md).",
    settingsTable(fieldsOf("core/parameters", "Parameters"), parameters.properties, defaults),
    "## Environment variables",
    variablesTable(),
  ];
}

const jsonSchemaOf = (schema) => schema.toJSONSchema({ io: "input", unrepresentable: "any" });

function settingsTable(fields, schemas, defaults = {}) {
  const rows = fields.map((field) => {
    const schema = schemas[field.name];
    const format = formatOf(field);
    const value = defaults[field.name] ?? schema.default;
    return [code(field.name), defaultOf(value, format), allowedBy(schema, format), field.description];
  });
  return table(HEADINGS, rows);
}

function formatOf({ name, type }) {
  if (type === "Micros") return (value) => millis(value / 1000);
  if (name.endsWith("Millis")) return millis;
  return name.includes("Bytes") ? bytes : count;
}

function defaultOf(value, format) {
  if (typeof value === "number") return format === count ? code(value) : `${code(value)} (${format(value)})`;
  return typeof value === "string" || Array.isArray(value) ? code(JSON.stringify(value)) : "";
}

function allowedBy(schema, format) {
  if (schema.const !== undefined) return code(schema.const);
  if (schema.enum !== undefined) return schema.enum.map(code).join(", ");
  if (schema.type === "boolean") return "`true`, `false`";
  if (schema.type === "integer") return `${format(schema.minimum)} to ${format(schema.maximum)}`;
  if (schema.type === "array") return `a list of up to ${count(schema.maxItems)}`;
  return schema.type === "string" ? "text" : "see below";
}

function variablesTable() {
  const sources = SHIPPED.flatMap(modulesIn).map(textOf);
  const named = new Set(sources.flatMap((text) => text.match(/\bDESTINY_[A-Z_]+/g) ?? []));
  const differing = [...named, ...Object.keys(VARIABLES)].filter(
    (name) => named.has(name) !== name in VARIABLES,
  );
  if (differing.length > 0) {
    throw new Error(`tools/reference/settings.mjs and the sources disagree about ${differing.join(", ")}`);
  }
  return table(
    ["Variable", "Meaning"],
    Object.entries(VARIABLES).map(([name, meaning]) => [code(name), meaning]),
  );
}
