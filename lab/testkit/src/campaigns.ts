// The campaigns of random simulations. CI plays fixed seeds of them, and the soak draws new ones.
import type { NamedSubject } from "@destiny/check/campaign/subject";
import type { Protocol } from "@destiny/core/catalogue";
import { ALL_PROTOCOLS } from "@destiny/protocols/catalogue";
import { PRODUCT_PROTOCOLS } from "./test-scope.ts";

type Variant = Partial<Omit<NamedSubject, "protocol">>;

const OF_EVERY_PROTOCOL: readonly Variant[] = [
  { n: 4 },
  { n: 5 },
  { applications: true },
  { changes: true },
  { connections: true },
  { links: true },
  { callers: true, users: true },
];
const OF_THE_PRODUCT: readonly Variant[] = [
  { connections: true, changes: true },
  { callers: true },
  { callers: true, background: true },
];

function variantsOf(protocol: Protocol): Variant[] {
  const variants = [...OF_EVERY_PROTOCOL];
  if (protocol.name !== "single-pbft-signed") variants.push({ n: 7 });
  if (PRODUCT_PROTOCOLS.includes(protocol)) variants.push(...OF_THE_PRODUCT);
  if (protocol.faults(4).kind === "hybrid") variants.push({ n: 3 });
  if (protocol.name === "destiny") variants.push({ n: 3, intruder: true, signers: "external" });
  if (["single-sbft", "dqsbft"].includes(protocol.name)) variants.push({ n: 6, slow: 1 });
  return variants;
}

/** What the campaigns of a protocol simulate. */
export function subjectsOf(protocol: Protocol): NamedSubject[] {
  return variantsOf(protocol).map((variant) => ({ protocol: protocol.name, n: 4, slow: 0, ...variant }));
}

/** The arguments with which `destiny check` simulates this subject. */
export function argumentsOf({ protocol, n, slow, ...options }: NamedSubject): string[] {
  const words = ["--protocol", protocol, "--replicas", `${n}`];
  if (slow > 0) words.push("--slow", `${slow}`);
  for (const [name, value] of Object.entries(options)) {
    if (value === true) words.push(`--${name}`);
    else if (typeof value === "string") words.push(`--${name}`, value);
  }
  return words;
}

/** All campaigns, each as the arguments of `destiny check` without `--seeds`. */
export const CAMPAIGNS: readonly (readonly string[])[] = ALL_PROTOCOLS.flatMap(subjectsOf).map(argumentsOf);
