// Names the keys of the old cluster that a restore revives, leaves in force or leaves out.

import { toHex } from "@destiny/core/wire/hex";
import { quoteName } from "@destiny/node/genesis/client-names";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { auditorsWithoutServer } from "@destiny/node/genesis/history-readers";
import {
  forceTestOf,
  type KeyKind,
  keysIn,
  keysOver,
  type ListedKey,
  nameKey,
  type PastKey,
} from "@destiny/node/genesis/key-list";
import { openWarningsOf } from "../changes/review/open-settings.ts";
import type { RestoredExport } from "./restore.ts";
import { doubtAboutKeys } from "./restore-decisions.ts";

/** The most clients without an owner that one warning names. */
const UNOWNED_SHOWN_MAX = 20;

/** Whether a restore takes keys of this kind from the export. It generates the others anew, or gets them from cards. */
const IS_INHERITED: Record<KeyKind, boolean> = {
  certificate: false,
  host: false,
  gateway: false,
  signer: false,
  share: false,
  group: false,
  administrator: false,
  auditor: true,
  issuer: true,
  client: true,
  sealing: true,
};

/** A key of the old cluster that is in force in the new one, perhaps as another kind. */
interface Survivor {
  readonly now: ListedKey;
  readonly past: PastKey;
}

type Line = readonly [key: ListedKey, text: string];

/** All warnings about a restored cluster: those of {@link restoredKeyWarnings}, and its open settings. */
export function restoreWarningsOf(
  from: RestoredExport,
  restored: Genesis,
  named?: readonly ListedKey[],
): string[] {
  return [
    ...restoredKeyWarnings(from, restored, named),
    ...openWarningsOf("These settings of the restored cluster are open:", restored),
  ];
}

/** The warnings about the old cluster's keys. The caller has shown the `named` keys with their present owners. */
export function restoredKeyWarnings(
  from: RestoredExport,
  restored: Genesis,
  named: readonly ListedKey[] = [],
): string[] {
  const past = keysOver([...from.epochs, ...from.later.epochs]);
  const survivors = survivorsOf(past, restored);
  const wasInForce = forceTestOf(from.genesis);
  const shown = new Set(named.map(nameKey));
  const staying = survivors
    .filter((each) => each.past.isInForce && wasInForce(each.past))
    .filter((each) => !shown.has(nameSurvivor(from, each)));
  return [
    ...survivors
      .filter((each) => !each.past.isInForce)
      .map((each) => `The old cluster has removed the ${nameKey(each.past)}, and it is in force again.`),
    ...from.later.absent.map(
      (name) =>
        `${quoteName(name)} counts as retired after the export, because client.json has none of its keys.`,
    ),
    ...laterChanges(from, past, restored),
    ...listed(
      "These keys of the export are left out, although no removal of them is known:",
      droppedKeys(from, past, restored).map((each) => [each, nameKey(each)]),
    ),
    ...listed(
      "These keys of the old cluster stay in force:",
      staying.map((each) => [each.past, nameSurvivor(from, each)]),
    ),
    ...unknownChanges(from),
    ...issuerWarnings(from, past, restored),
    ...sealingWarnings(from, restored),
    ...unprovenSealingKeys(from, restored),
  ];
}

function survivorsOf(past: readonly PastKey[], restored: Genesis): Survivor[] {
  const isInForce = forceTestOf(restored);
  const sameKind = past.filter(isInForce);
  const found = new Set(sameKind.map(({ kind, key }) => `${kind} ${key}`));
  const byKey = new Map(past.map((each) => [each.key, each]));
  const otherKind = keysIn(restored).flatMap((now) => {
    const before = byKey.get(now.key);
    return before && now.isInForce && !found.has(`${now.kind} ${now.key}`) ? { now, past: before } : [];
  });
  return [...sameKind.map((each) => ({ now: each, past: each })), ...otherKind];
}

/** An organisation replaces its issuing key in the state, and the description keeps the approved key. */
function nameSurvivor({ issuers }: RestoredExport, { now, past }: Survivor): string {
  if (now.kind !== past.kind) return `${nameKey(past)}, now as ${now.kind}`;
  const [approved, ...replacements] = issuers.get(now.owner ?? "")?.keys.map(toHex) ?? [];
  const key = now.key === approved ? replacements.at(-1) : undefined;
  return key === undefined ? nameKey(past) : `${nameKey({ ...past, key })}, which has replaced ${approved}`;
}

function laterChanges(from: RestoredExport, past: readonly PastKey[], restored: Genesis): string[] {
  const wasInForce = forceTestOf(from.genesis);
  const isInForce = forceTestOf(restored);
  const changed = past.filter((each) => IS_INHERITED[each.kind] && each.isInForce !== wasInForce(each));
  const lines = (isAdded: boolean, isTaken: boolean): Line[] =>
    changed
      .filter((each) => each.isInForce === isAdded && isInForce(each) === isTaken)
      .map((each) => [each, nameKey(each)]);
  return [
    ...listed("These keys were removed after the export, and are left out:", lines(false, false)),
    ...listed("These keys were added after the export, and are in force:", lines(true, true)),
    ...listed("These keys were added after the export, and are not in force:", lines(true, false)),
  ];
}

/** The keys that an option or another founder has left out. An issuer or sealing key that is replaced has its own warning. */
function droppedKeys({ genesis }: RestoredExport, past: readonly PastKey[], restored: Genesis): PastKey[] {
  const wasInForce = forceTestOf(genesis);
  const isInForce = forceTestOf(restored);
  const isExplained = ({ kind, key, owner }: PastKey): boolean => {
    if (kind === "auditor") return !auditorsWithoutServer(genesis).includes(key);
    return kind !== "client" && keysIn(restored).some((now) => now.kind === kind && now.owner === owner);
  };
  return past
    .filter((each) => IS_INHERITED[each.kind] && each.isInForce && wasInForce(each))
    .filter((each) => !isInForce(each) && !isExplained(each));
}

function unknownChanges({ later, genesis }: RestoredExport): string[] {
  const doubt = doubtAboutKeys(genesis, later);
  if (doubt === undefined) return [];
  return [
    `Some changes after the export are unknown: ${doubt}. Repeat those that have removed a key, narrowed the access rules or closed the history.`,
  ];
}

function issuerWarnings(
  { genesis, issuers }: RestoredExport,
  past: readonly PastKey[],
  restored: Genesis,
): string[] {
  const names = keysIn(genesis).flatMap(({ kind, owner }) => (kind === "issuer" ? (owner ?? []) : []));
  const kept = keysIn(restored).filter(({ kind, owner = "" }) => kind === "issuer" && names.includes(owner));
  if (kept.length === 0) return [];
  const counts = [...issuers.values()]
    .filter(({ revokedUsers }) => revokedUsers > 0)
    .map(({ name, revokedUsers }) => `${revokedUsers} of ${quoteName(name)}`);
  const approved = kept.filter(({ key }) => past.some((each) => each.key === key));
  const owners = (keys: readonly ListedKey[]): string =>
    keys.map(({ owner = "" }) => quoteName(owner)).join(", ");
  return [
    `Users of ${owners(kept)} need new certificates. Users who were revoked after the export are no longer revoked, so repeat those revocations.` +
      (counts.length === 0 ? "" : ` Revoked users in the export: ${counts.sort().join(", ")}.`),
    ...(approved.length === 0
      ? []
      : [
          `If destiny issuers replace-key has replaced an issuing key of ${owners(approved)} after the export, the replaced key is valid again. In that case restore again, and name the present key with --issuer or on a card.`,
        ]),
    ...kept.flatMap((now) => {
      const name = now.owner ?? "";
      const had = issuers.get(name)?.keys.map(toHex) ?? [];
      if (now.key === genesis.admission.issuers?.[name] || now.key === had.at(-1)) return [];
      if (had.includes(now.key))
        return `The old cluster has replaced the ${nameKey(now)} by ${had.at(-1)}, and it is in force again.`;
      return `${quoteName(name)} gets another issuing key. Its users keep their ids and revocations only if that key's file is the former file, or was made of it with destiny issuers new --from.`;
    }),
  ];
}

function sealingWarnings({ genesis }: RestoredExport, { sealingKeys = [] }: Genesis): string[] {
  return sealingKeys
    .filter(({ organisation, recipient }) =>
      genesis.sealingKeys?.some((old) => old.organisation === organisation && old.recipient !== recipient),
    )
    .map(
      ({ organisation }) =>
        `${quoteName(organisation)} gets another sealing key. Its earlier values open only if its sealing.key has the lines of the former key before those of the new one.`,
    );
}

/** Whoever has passed `client.json` on can have written a key of their own into it. */
function unprovenSealingKeys({ genesis, later }: RestoredExport, restored: Genesis): string[] {
  if (later.newest <= later.knownUntil) return [];
  const isProven = forceTestOf(later.epochs.at(-2) ?? genesis);
  const isShown = forceTestOf(later.epochs.at(-1) ?? genesis);
  return listed(
    "Only client.json, which is not signed, has these keys. Compare each with its owner's destiny sealing-keys show:",
    keysIn(restored)
      .filter((each) => each.kind === "sealing" && isShown(each) && !isProven(each))
      .map((each) => [each, nameKey(each)]),
  );
}

/** One warning with a line for each key, in the order of the owners. */
function listed(heading: string, lines: readonly Line[]): string[] {
  if (lines.length === 0) return [];
  const unowned = lines.filter(([{ kind, owner }]) => kind === "client" && owner === undefined);
  const hidden = new Set(unowned.slice(UNOWNED_SHOWN_MAX));
  const shown = lines
    .filter((line) => !hidden.has(line))
    .sort(([one], [other]) => (one.owner ?? "").localeCompare(other.owner ?? "", "en"));
  const more = hidden.size === 0 ? [] : [`and ${hidden.size} more clients without a name`];
  return [[heading, ...shown.map(([, text]) => text), ...more].join("\n  ")];
}
