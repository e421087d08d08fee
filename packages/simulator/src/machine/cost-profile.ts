import { ConfigurationError } from "@destiny/core/kernel/configuration-error";

/** What something costs on one processor: a sum of products. Micros and nanos are of time. */
export interface Cost {
  readonly micros?: number;
  readonly nanosPerByte?: number;
  readonly microsPerCommand?: number;
  readonly microsPerRequest?: number;
  /** Per share combined, and per pair of shares. */
  readonly microsPerShare?: number;
  readonly microsPerShareSquared?: number;
  /** Of what is done anew for every receiver of a message. */
  readonly microsPerReceiver?: number;
  readonly nanosPerReceiverByte?: number;
}

/** Who pays for what. */
export interface Charge {
  /** In the serial loop. */
  readonly loop?: Cost;
  /** By a worker, before the loop goes on with it. */
  readonly before?: Cost;
  /** By a worker, while nobody waits for it. */
  readonly beside?: Cost;
  /** Where the numbers are from. */
  readonly source: string;
}

/** Charges by kind of message or job; `default` for all that are not named. */
export type Charges = Readonly<Record<string, Charge>>;

/** What a group of constants is a price of. Systems differ in how much of each they need. */
export const RESOURCES = ["signatures", "bytes", "messages"] as const;

/** How far a group of constants may be from the truth, by their sources. */
export interface Uncertainty {
  /** Parts of the profile, such as `combine` or `send.default.beside.micros`. */
  readonly paths: readonly string[];
  /** The least and the greatest factor on all numbers under the paths. */
  readonly low: number;
  readonly high: number;
  readonly resource: (typeof RESOURCES)[number];
  readonly source: string;
}

/** One kind of machine, with the software that costs so much on it. Nothing in it is about one protocol, unless its code does so. */
export interface CostProfile {
  readonly name: string;
  readonly about: string;
  readonly processors: {
    /** Of the whole machine. */
    readonly count: number;
    /** Those that workers may use; the loop has one of its own. */
    readonly workers: number;
    /** Whether all replicas run on the same processors. */
    readonly shared: boolean;
    readonly source: string;
  };
  /** Every charge times this: collection of garbage, scheduling. */
  readonly overhead: { readonly factor: number; readonly source: string };
  /** What signs in order: one lane per trusted counter, or one per replica. */
  readonly lanes: {
    readonly per: "counter" | "replica";
    /** Whether what a certificate without a share binds goes into the trusted subsystem as a whole, its batch too. */
    readonly payloadInside: boolean;
    /** What a signature takes besides processors: the way to the trusted subsystem and back, its disk. */
    readonly delayMicros: number;
    readonly source: string;
  };
  readonly network: {
    /** Each way. */
    readonly interfaceGbitPerSecond: number;
    /** What the transport adds to a message. */
    readonly overheadBytes: number;
    /** A smaller message is as long as this. */
    readonly messageBytesMin: number;
    /** Whether each vote in a bundle costs the bytes and the time of a message. Otherwise a bundle is one message. */
    readonly votesTravelAlone?: boolean;
    readonly source: string;
  };
  readonly sizes: {
    readonly share: number;
    readonly aggregate: number;
    readonly resultShare: number;
    readonly resultAggregate: number;
    readonly certificate: number;
    /** What surrounds the payload of one command in a request. */
    readonly commandOverhead: number;
    readonly resultPerCommand: number;
    readonly source: string;
  };
  /** By kind of message. Bytes are those on the wire; commands and requests those of a proposal. */
  readonly receive: Charges;
  /** By kind of message, per receiver. */
  readonly send: Charges;
  /** By kind of message, once however many receivers. */
  readonly prepare: Charges;
  /**
   * What a message of any kind costs besides, by its contents (`bills.ts`). To receive: `valueBytes` or `otherBytes`, per byte
   * beyond the smallest message; `digest` of its value, which the sender pays too; `signature`, `certificate` and `trustedMac`,
   * for each that is checked. A message without these has a MAC: `macChecked`, and `macMade` for each receiver.
   */
  readonly contents?: Charges;
  /** Factors on all that a kind of message costs, by paths such as `receive.Commit` or `receive.Commit.before`. */
  readonly factors?: Readonly<Record<string, number>>;
  /** By kind of claim. Bytes are those of the claim, or of the whole message where they go into the trusted subsystem. */
  readonly certify: Charges;
  /** By scheme. */
  readonly combine: Charges;
  /** How long until a write is durable; nothing waits for that if absent. */
  readonly disk?: { readonly micros: number; readonly source: string };
  /**
   * Request, reply, execution, records for the disk, events of timers and jobs: `request`, `reply`, `execute`, `record`, `own`. Of clients, where they share
   * processors with replicas: `sign`, `verify`, per request. Of the loop's rounds, `loop.micros` alone, 0 if not named: `wake`, a message finds
   * the loop with nothing to do; `read` and `flush`, once per round and connection that is read from and written to; `sync`, once per round that makes
   * records durable (`rounds.ts`).
   */
  readonly other: Charges;
  /** By the name of a group of constants. */
  readonly uncertainty?: Readonly<Record<string, Uncertainty>>;
}

const GROUPS = ["receive", "send", "prepare", "certify", "combine", "other"] as const;
const CONTENTS = [
  "valueBytes",
  "otherBytes",
  "digest",
  "signature",
  "certificate",
  "trustedMac",
  "macChecked",
  "macMade",
];
const COSTS = [
  "micros",
  "nanosPerByte",
  "microsPerCommand",
  "microsPerRequest",
  "microsPerShare",
  "microsPerShareSquared",
  "microsPerReceiver",
  "nanosPerReceiverByte",
];

/** Reads a profile. Throws {@link ConfigurationError} that names what is wrong. */
export function parseProfile(json: unknown): CostProfile {
  const profile = objectOf(json, "the profile");
  for (const name of ["name", "about"]) demand(typeof profile[name] === "string", `${name}: a text`);
  const processors = objectOf(profile["processors"], "processors");
  for (const name of ["count", "workers"]) numberOf(processors[name], `processors.${name}`);
  demand(typeof processors["shared"] === "boolean", "processors.shared: true or false");
  numberOf(objectOf(profile["overhead"], "overhead")["factor"], "overhead.factor");
  const { per, payloadInside, delayMicros } = objectOf(profile["lanes"], "lanes");
  demand(per === "counter" || per === "replica", "lanes.per: counter or replica");
  demand(typeof payloadInside === "boolean", "lanes.payloadInside: true or false");
  numberOf(delayMicros, "lanes.delayMicros");
  const network = objectOf(profile["network"], "network");
  for (const name of ["interfaceGbitPerSecond", "overheadBytes", "messageBytesMin"]) {
    numberOf(network[name], `network.${name}`);
  }
  const sizes = objectOf(profile["sizes"], "sizes");
  for (const name of ["share", "aggregate", "resultShare", "resultAggregate", "certificate"]) {
    numberOf(sizes[name], `sizes.${name}`);
  }
  for (const name of ["commandOverhead", "resultPerCommand"]) numberOf(sizes[name], `sizes.${name}`);
  for (const group of GROUPS) checkCharges(objectOf(profile[group], group), group);
  checkOptionalParts(profile, network);
  return json as CostProfile;
}

function checkOptionalParts(profile: Record<string, unknown>, network: Record<string, unknown>): void {
  checkContents(objectOf(profile["contents"] ?? {}, "contents"));
  demand(
    typeof (network["votesTravelAlone"] ?? false) === "boolean",
    "network.votesTravelAlone: true or false",
  );
  for (const [path, factor] of Object.entries(objectOf(profile["factors"] ?? {}, "factors"))) {
    numberOf(factor, `factors.${path}`);
  }
  for (const [name, group] of Object.entries(objectOf(profile["uncertainty"] ?? {}, "uncertainty"))) {
    checkUncertainty(group, `uncertainty.${name}`);
  }
}

function checkContents(contents: Record<string, unknown>): void {
  for (const name of Object.keys(contents)) {
    demand(CONTENTS.includes(name), `contents.${name}: one of ${CONTENTS.join(", ")}`);
  }
  checkCharges(contents, "contents");
}

function checkUncertainty(group: unknown, path: string): void {
  const { paths, low, high, resource, source } = objectOf(group, path);
  const isTexts = Array.isArray(paths) && paths.every((each) => typeof each === "string");
  demand(isTexts, `${path}.paths: a list of texts`);
  demand(typeof low === "number" && low >= 0 && low <= 1, `${path}.low: a number from 0 to 1`);
  demand(typeof high === "number" && high >= 1, `${path}.high: a number, at least 1`);
  const isKnown = RESOURCES.some((each) => each === resource);
  demand(isKnown, `${path}.resource: one of ${RESOURCES.join(", ")}`);
  demand(typeof source === "string", `${path}.source: a text`);
}

function checkCharges(charges: Record<string, unknown>, group: string): void {
  for (const [kind, charge] of Object.entries(charges)) {
    const { source, ...costs } = objectOf(charge, `${group}.${kind}`);
    demand(typeof source === "string", `${group}.${kind}.source: a text`);
    for (const [who, cost] of Object.entries(costs)) {
      const path = `${group}.${kind}.${who}`;
      demand(["loop", "before", "beside"].includes(who), `${path}: loop, before or beside`);
      for (const [name, value] of Object.entries(objectOf(cost, path))) {
        demand(COSTS.includes(name), `${path}.${name}: one of ${COSTS.join(", ")}`);
        numberOf(value, `${path}.${name}`);
      }
    }
  }
}

function objectOf(value: unknown, what: string): Record<string, unknown> {
  demand(typeof value === "object" && value !== null, `${what}: an object`);
  return value as Record<string, unknown>;
}

function numberOf(value: unknown, what: string): void {
  demand(typeof value === "number" && value >= 0, `${what}: a number, at least 0`);
}

function demand(condition: boolean, what: string): void {
  if (!condition) throw new ConfigurationError(`the cost profile needs ${what}`);
}
