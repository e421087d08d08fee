// The settings that a new cluster has only on request, and that an older cluster has without having chosen them.

import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { memberOf } from "@destiny/node/genesis/epoch";
import { type Genesis, parametersOf } from "@destiny/node/genesis/genesis";
import { isHistoryClosed } from "@destiny/node/genesis/history-readers";
import { canOnePartyFillDisks, SET_QUOTA_COMMAND } from "@destiny/node/genesis/quota";
import { intruderAdviceOf } from "@destiny/node/genesis/survival";
import { nameReplicas } from "../change-error.ts";

/** The first feature level whose new clusters have none of these settings by default. */
const CLOSED_DEFAULTS_LEVEL = 10;

/** For each member that has said so, whether its HTTP port serves callers without a key or token. */
export type KeylessPorts = ReadonlyMap<number, boolean | undefined>;

/** What is open, and a clause that says how to close it. */
interface Opening {
  readonly text: string;
  readonly remedy: string;
}

/** `cluster` is appended to commands. It is empty, or a space and the option that names the cluster. */
type OpeningOf = (genesis: Genesis, cluster: string, ports: KeylessPorts | undefined) => Opening | false;

const OPENINGS: Record<OpenName, OpeningOf> = {
  anyone: ({ admission }, cluster) =>
    admission.type === "anyone" && {
      text: "any key may call",
      remedy: `destiny clients add --only KEY...${cluster}, with all keys that call, also client.key`,
    },
  history: (genesis, cluster) =>
    !isHistoryClosed(genesis) && {
      text: "clients can read each other's commands",
      remedy: `destiny history --readers auditors${cluster}`,
    },
  http: (genesis, _, ports) => ports !== undefined && openPortsOf(genesis, ports),
  quota: (genesis, cluster) =>
    canOnePartyFillDisks(genesis) && {
      text: "one client can fill all disks",
      remedy: `${SET_QUOTA_COMMAND}${cluster}, or a larger size: at least twice the data`,
    },
  protocol: (genesis, cluster) =>
    intruderAdviceOf(genesis) !== null && {
      text: `${genesis.protocol} with embedded signers survives no intruder`,
      remedy: `destiny export --out FILE${cluster}, and a restore with --protocol dqpbft on at least 4 replicas`,
    },
  founding: ({ founding, foundingDigest }) =>
    founding !== undefined &&
    foundingDigest === undefined && {
      text: "strangers can read the founding data",
      remedy:
        "after the raise, destiny export and a restore, because the cluster's identity covers that data",
    },
};

/** The word for a setting in `--keep-open`. */
export type OpenName = (typeof OPEN_NAMES)[number];

/** All words of `--keep-open`. */
export const OPEN_NAMES = ["anyone", "history", "http", "quota", "protocol", "founding"] as const;

/** A setting that is open. */
export interface OpenSetting extends Opening {
  readonly name: OpenName;
}

/** What is open in an epoch. Without `ports`, the replicas' HTTP ports are not considered. */
function openSettingsOf(genesis: Genesis, ports?: KeylessPorts, clusterOption?: string): OpenSetting[] {
  return OPEN_NAMES.flatMap((name) => {
    const opening = OPENINGS[name](genesis, clusterOption === undefined ? "" : ` ${clusterOption}`, ports);
    return opening ? { name, ...opening } : [];
  });
}

/** One warning that lists what is open; none if nothing is. `heading` is a sentence that ends with a colon. */
export function openWarningsOf(
  heading: string,
  genesis: Genesis,
  ports?: KeylessPorts,
  clusterOption?: string,
): string[] {
  const lines = describeOpen(openSettingsOf(genesis, ports, clusterOption));
  return lines.length === 0 ? [] : [[heading, ...lines].join("\n")];
}

/** Two lines for each setting. Those that are `kept` are marked. */
export function describeOpen(settings: readonly OpenSetting[], kept: readonly OpenName[] = []): string[] {
  return settings.flatMap(({ name, text, remedy }) => [
    `  ${name}${kept.includes(name) ? " STAYS OPEN" : ""}: ${text}`,
    `    to close it: ${remedy}`,
  ]);
}

/** The part of a proposal that says what a raise leaves open. */
export interface Raise {
  readonly next: Genesis | null;
  /** The settings of which the drafter has said that they stay open. Approvers compare them with the cluster. */
  readonly keptOpen?: readonly OpenName[] | undefined;
}

interface Surveyed {
  readonly current: Genesis;
  readonly keylessPorts?: KeylessPorts;
}

/** What is open after a proposal that raises the cluster to the level of the closed defaults. Empty for other proposals. */
export function openAtRaise(
  { current, keylessPorts = new Map() }: Surveyed,
  { next }: Raise,
  clusterOption?: string,
): OpenSetting[] {
  const isBelow = (epoch: Genesis): boolean => parametersOf(epoch).featureLevel < CLOSED_DEFAULTS_LEVEL;
  if (next === null || !isBelow(current) || isBelow(next)) return [];
  return openSettingsOf(next, keylessPorts, clusterOption);
}

/** Why a raise cannot go on, with the option that lets it; undefined if its proposal keeps all that is open. */
export function missingDecisionOf(survey: Surveyed, proposal: Raise): string | undefined {
  const open = openAtRaise(survey, proposal).map(({ name }) => name);
  const undecided = open.filter((name) => !proposal.keptOpen?.includes(name));
  if (undecided.length === 0) return undefined;
  return (
    `the raise waits for a decision about ${undecided.join(", ")}: close each with the command that the list of open settings shows, ` +
    `or name all that stay open, as in --keep-open ${open.join()}`
  );
}

/** Throws {@link ConfigurationError} for a raise that leaves a setting open which its proposal does not name. */
export function checkKeptOpen(survey: Surveyed, proposal: Raise): void {
  const missing = missingDecisionOf(survey, proposal);
  if (missing !== undefined) throw new ConfigurationError(missing);
}

/** A member that does not answer may have an open port. */
function openPortsOf({ replicas }: Genesis, ports: KeylessPorts): Opening | false {
  const [open = [], unknown = []] = [true, undefined].map((answer) =>
    replicas.map(memberOf).filter((member) => ports.get(member) === answer),
  );
  const texts = [
    ...(open.length > 0 ? [`the HTTP port of ${nameReplicas(open)} needs no key or token`] : []),
    ...(unknown.length > 0 ? [`nothing is known of the HTTP port of ${nameReplicas(unknown)}`] : []),
  ];
  const remedies = [
    ...(open.length > 0
      ? [
          'set "relayOnly": true in replica.json, or "tokenFile" for callers in plain HTTP, and restart that replica',
        ]
      : []),
    ...(unknown.length > 0 ? [`run ${nameReplicas(unknown)} with this version of Destiny`] : []),
  ];
  return texts.length > 0 && { text: texts.join("; "), remedy: remedies.join("; ") };
}
