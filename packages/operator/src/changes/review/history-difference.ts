import { keyWithName } from "@destiny/node/genesis/client-names";
import { policyTestOf } from "@destiny/node/genesis/client-policy";
import { memberOf } from "@destiny/node/genesis/epoch";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { historyOf, trustedReadersOf } from "@destiny/node/genesis/history-readers";

/** A line for each change of the history's readers, and for each removed key that can still read. */
export function describeHistoryChanges(current: Genesis, next: Genesis): string[] {
  const before = historyOf(current);
  const after = historyOf(next);
  const wasClient = policyTestOf(current.admission);
  const isClient = policyTestOf(next.admission);
  const wereTrusted = trustedReadersOf(current);
  const areTrusted = trustedReadersOf(next);
  const nameOf = (key: string): string => keyWithName(key, next.admission);
  const remainingRight = (key: string): string => {
    if (areTrusted.includes(key)) return ", but still reads as an administrator";
    return after.readers === "clients" && isClient(key) ? ", but the history is open to it as a client" : "";
  };
  const losesRole = (key: string): boolean =>
    (next.admission.type === current.admission.type && wasClient(key) && !isClient(key)) ||
    (current.administrators?.keys.includes(key) === true && !next.administrators?.keys.includes(key));
  return [
    ...(before.readers === after.readers ? [] : [describeNewReaders(next)]),
    ...after.auditors
      .filter((key) => !before.auditors.includes(key))
      .map(
        (key) =>
          `auditor ${nameOf(key)} is added: it can read all commands, also earlier ones, and the state`,
      ),
    ...before.auditors
      .filter((key) => !after.auditors.includes(key))
      .map((key) => `auditor ${nameOf(key)} is removed${remainingRight(key)}`),
    ...after.auditors
      .filter((key) => wereTrusted.includes(key) && losesRole(key))
      .map((key) => `WARNING: ${nameOf(key)} still reads everything as an auditor: see destiny history`),
    ...describeServers(current, next),
  ];
}

function describeNewReaders(next: Genesis): string {
  if (historyOf(next).readers === "auditors")
    return "the history closes: only administrators and auditors can read it, and gateways refuse GET /proof/KEY";
  const who = next.admission.type === "anyone" ? "anyone" : "every admitted client";
  return `WARNING: the history opens to ${who}, with the arguments of all earlier commands`;
}

/** Says where auditors' keys are, and warns of those that may outlast the keys of their server. */
function describeServers(current: Genesis, next: Genesis): string[] {
  const before = current.auditorServers ?? {};
  const after = next.auditorServers ?? {};
  const { auditors } = historyOf(next);
  const staying = auditors.filter((key) => historyOf(current).auditors.includes(key));
  const retired = current.replicas.filter((old) =>
    next.replicas.every(({ hostKey }) => hostKey !== old.hostKey),
  );
  const warningsOf = (member: number): string[] =>
    staying
      .filter((key) => (before[key] ?? member) === member)
      .map((key) =>
        key in before
          ? `WARNING: auditor ${key} on the server of replica ${member} still reads everything: after a leak, name a new key with --add-auditor`
          : `WARNING: auditor ${key} still reads everything: if its key was on the server of replica ${member}, give it to --remove-auditor`,
      );
  const placeOf = (key: string): string =>
    key in after ? `the server of replica ${after[key]}` : "no member's server";
  return [
    ...auditors
      .filter((key) => before[key] !== after[key])
      .map((key) => `auditor ${key} has its key on ${placeOf(key)}`),
    ...retired.map(memberOf).flatMap(warningsOf),
    ...next.replicas
      .map(memberOf)
      .filter((member) => Object.values(before).includes(member) && !Object.values(after).includes(member))
      .map(
        (member) =>
          `replica ${member} has no auditor for its backups any more: add one with destiny history --add-auditor ID --on-server ${member}`,
      ),
  ];
}
