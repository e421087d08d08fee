import { KEY_VALUE } from "@destiny/core/key-value/key-value";
import { DEFAULT_RETENTION, newClusterParameters } from "@destiny/core/parameters";
import { toHex } from "@destiny/core/wire/hex";
import { faultsOfGenesis, provesReplies } from "@destiny/node/genesis/check-genesis";
import { keyWithName, mistakeInNames, quoteName } from "@destiny/node/genesis/client-names";
import { policyTestOf } from "@destiny/node/genesis/client-policy";
import { foundingDigestOf } from "@destiny/node/genesis/founding-data";
import { clusterOf, type Genesis, type HostPort, parametersOf } from "@destiny/node/genesis/genesis";
import { describeReaders, historyOf, isHistoryClosed } from "@destiny/node/genesis/history-readers";
import { issuersOf } from "@destiny/node/genesis/issuers";
import { nameParts, partsOf, withOwner } from "@destiny/node/genesis/owners";
import { canOnePartyFillDisks } from "@destiny/node/genesis/quota";
import { describeSurvival } from "@destiny/node/genesis/survival";
import { seatsOf } from "@destiny/operator/changes/seats";
import type { RestoredExport } from "@destiny/operator/export/restore";
import { restoreWarningsOf } from "@destiny/operator/export/restored-keys";
import { fingerprintOfFounder, readFounders } from "@destiny/operator/founding/founding-cards";
import { keysOfOrganisations, rightsBeyondCards } from "@destiny/operator/founding/organisations";
import { warningsOf } from "@destiny/operator/founding/warnings";
import { describeService, isSameService } from "@destiny/runtime/program/program";
import { fingerprintOfSigner } from "@destiny/signer/card";
import { formatBytes } from "@destiny/system/files/format-bytes";
import { factsOfExport, rowsOfExport } from "../export/describe-export.ts";
import { formatPairs, formatTable, note, printLine } from "../output/print.ts";
import { printable } from "../output/user-text.ts";
import { type Section, withoutCardKeys } from "./card-keys.ts";

/** The most clients that are printed in one list. */
const CLIENTS_SHOWN_MAX = 20;
/** How much of the founding data is printed. */
const FOUNDING_SHOWN_MAX = { lines: 60, columns: 200 } as const;
const NO_QUOTA = "none, so one client can fill all disks: assemble takes --quota";
const OWN_KEY = "client.key and the gateways: destiny clients add admits further keys";

type Row = readonly [string, string];

/** The export that the user has named, and its verified header. */
interface NamedExport {
  readonly head: RestoredExport | undefined;
  readonly from?: string;
  readonly cluster?: string;
}

/** Everything that founders agree to, for `--json`. */
export function factsOfGenesis(
  genesis: Genesis,
  from: RestoredExport | undefined,
  cards?: readonly string[],
): object {
  const {
    name,
    protocol,
    admission,
    administrators = null,
    service = null,
    access = null,
    start = null,
  } = genesis;
  return {
    identity: toHex(clusterOf(genesis)),
    name,
    protocol,
    certificates: genesis.schemes.commits.kind,
    members: membersOf(genesis),
    administrators,
    service,
    admission,
    access,
    start,
    history: historyOf(genesis),
    organisations: genesis.organisations,
    programDigest: genesis.programDigest ?? null,
    founding: genesis.founding ?? null,
    foundingDigest: foundingDigestOf(genesis) ?? null,
    parameters: unusualParameters(genesis),
    export: from === undefined ? null : factsOfExport(from),
    survives: describeSurvival(genesis),
    warnings: allWarnings(genesis, from, cards),
  };
}

/** Prints everything that founders agree to, and first the identity. The keys of `cards` are only counted. */
export function printGenesis(genesis: Genesis, named: NamedExport, cards?: readonly string[]): void {
  const all = sectionsOf(genesis, named);
  const sections = cards === undefined ? all : withoutCardKeys(all, readFounders(cards));
  const rows = sections.flatMap(([label, lines]) => under(label, lines.map(printable)));
  printLine(`${formatPairs(rows)}\n\n${memberTable(genesis)}`);
  printLine(`\n${describeSurvival(genesis)}`);
}

function memberTable(genesis: Genesis): string {
  const members = membersOf(genesis).map(({ replica, mesh, client, http, status, fingerprint, signer }) => [
    replica,
    spell(mesh),
    ...[client, http, status].map((other) => (other === null ? "-" : spell(other, mesh.host))),
    fingerprint,
    signer.external ? `${signer.fingerprint} external` : "embedded",
  ]);
  return formatTable(["replica", "address", "clients", "HTTP", "status", "card", "signer"], members);
}

function sectionsOf(genesis: Genesis, named: NamedExport): Section[] {
  const { name, protocol, schemes, service = KEY_VALUE } = genesis;
  const { n, f } = faultsOfGenesis(genesis);
  const isStore = isSameService(service, KEY_VALUE);
  const kinds = [...new Set(Object.values(schemes).flatMap((scheme) => scheme?.kind ?? []))].join(" and ");
  const digest = genesis.programDigest ?? "none: replicas may run any code with this version";
  const parameters = Object.entries(unusualParameters(genesis)).map(
    ([key, value]) => `${key} = ${typeof value === "object" ? JSON.stringify(value) : value}`,
  );
  return [
    ["identity", [toHex(clusterOf(genesis))]],
    ["name", [name]],
    ["protocol", [`${protocol} with ${n} replicas, f = ${f}, ${kinds} certificates`]],
    ["administrators", administratorLines(genesis)],
    ["service", [isStore ? "the key-value store" : describeService(service)]],
    ["program digest", isStore ? [] : [digest]],
    ["founding data", foundingLines(genesis)],
    ["clients", clientLines(genesis)],
    ["names", nameLines(genesis)],
    ["issuers", issuerLines(genesis)],
    ["sealing keys", sealingLines(genesis)],
    ["organisations", ownerLines(genesis)],
    ["access rules", accessLines(genesis)],
    ["history", [describeReaders(genesis)]],
    ["auditors", historyOf(genesis).auditors],
    ["parameters", parameters.length === 0 ? ["the defaults"] : parameters],
    ["quota", canOnePartyFillDisks(genesis) ? [NO_QUOTA] : []],
    ["first state", stateLines(genesis, named)],
  ];
}

/** Who may call and read a new cluster, and what it has taken from the options that grant rights or room. */
export function describeGrants(
  genesis: Genesis,
  given: Partial<Record<"admins" | "clients" | "access" | "quota" | "share", unknown>>,
): string {
  const { quotaBytes = 0, shareBytes = 0 } = genesis.parameters;
  const hasOnlyOwnKey = !given.clients && genesis.start === undefined && genesis.admission.type === "list";
  const rows: Row[] = [
    ...(given.admins ? under("administrators", administratorLines(genesis)) : []),
    ...under("clients", hasOnlyOwnKey ? [OWN_KEY] : clientLines(genesis)),
    ...under("names", nameLines(genesis)),
    ...under("issuers", issuerLines(genesis)),
    ...(given.access ? under("access rules", accessLines(genesis)) : []),
    ...(genesis.history ? historyRows(genesis) : []),
    ...(given.quota ? under("quota", [formatBytes(quotaBytes)]) : []),
    ...(given.share ? under("share", [formatBytes(shareBytes)]) : []),
  ];
  return formatPairs(rows.map(([label, text]) => [label, printable(text)]));
}

/** Writes the warnings to standard error. */
export function printWarnings(
  genesis: Genesis,
  from: RestoredExport | undefined,
  cards?: readonly string[],
): void {
  for (const warning of allWarnings(genesis, from, cards)) note(`warning: ${warning}`);
}

/** What a founder should know before accepting a genesis. */
export function allWarnings(
  genesis: Genesis,
  from: RestoredExport | undefined,
  cards?: readonly string[],
): string[] {
  const hasExternal = ({ replicas }: Genesis): boolean => replicas.some(({ signer }) => signer.external);
  const hasLost = from !== undefined && hasExternal(from.genesis) && !hasExternal(genesis);
  const founders = cards && readFounders(cards);
  return [
    ...warningsOf(genesis),
    ...(from ? restoreWarningsOf(from, genesis, founders && keysOfOrganisations(genesis, founders)) : []),
    ...(founders ? rightsBeyondCards(genesis, founders) : []),
    ...(from && isHistoryClosed(from.genesis) && !isHistoryClosed(genesis)
      ? ["The exported cluster had a closed history, and this one has an open history."]
      : []),
    ...(hasLost ? ["The exported cluster had external signers, and this one has none."] : []),
  ];
}

function membersOf(genesis: Genesis) {
  return seatsOf(genesis).map((seat) => {
    const { member, mesh, client, http, status, signer, commitKey } = seat;
    return {
      replica: member,
      mesh,
      client,
      http,
      status,
      fingerprint: fingerprintOfFounder(seat, genesis.protocol),
      signer: {
        external: signer.external === true,
        fingerprint: fingerprintOfSigner({ ...signer, shareKey: commitKey.publicKey }),
      },
    };
  });
}

function administratorLines(genesis: Genesis): string[] {
  const { administrators } = genesis;
  if (administrators === undefined)
    return [
      `none: ${faultsOfGenesis(genesis).available} replicas approve the first change, which names administrators`,
    ];
  return [
    `${administrators.threshold} of these ${administrators.keys.length} must approve a change`,
    ...administrators.keys.map((key) => withOwner(key, genesis)),
  ];
}

function ownerLines(genesis: Genesis): string[] {
  return (genesis.organisations ?? []).flatMap(({ name }) =>
    nameParts(partsOf(genesis, name)).map((part) => `${quoteName(name)} owns ${part}`),
  );
}

/** Who reads the history, with the id of every auditor. */
function historyRows(genesis: Genesis): Row[] {
  const history = historyOf(genesis);
  return [["history", describeReaders(genesis)], ...under("auditors", history.auditors)];
}

function foundingLines(genesis: Genesis): string[] {
  const { founding } = genesis;
  const digest = foundingDigestOf(genesis);
  if (founding === undefined) return [digest === undefined ? "none" : `not in this copy; SHA-256 ${digest}`];
  const { lines, columns } = FOUNDING_SHOWN_MAX;
  // A character that is invisible or that reverses the text could make a founder misread the data.
  const all = JSON.stringify(founding, undefined, 2)
    .replaceAll(/\p{Cf}/gu, escaped)
    .split("\n");
  const shown = all.slice(0, lines);
  const isCut = all.length > lines || shown.some((line) => line.length > columns);
  return [
    ...shown.map((line) => (line.length > columns ? `${line.slice(0, columns)}…` : line)),
    ...(isCut ? [`NOT shown in full (${all.length} lines): --json has all of it`] : []),
    `SHA-256 of its canonical JSON: ${digest}`,
  ];
}

function escaped(character: string): string {
  return character.replaceAll(/./gs, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

function clientLines(genesis: Genesis): string[] {
  const { admission } = genesis;
  if (admission.type === "list") return nameClients(genesis, admission.clients);
  return admission.removed ? ["anyone except", ...nameClients(genesis, admission.removed)] : ["anyone"];
}

/** All names are shown, because each key with a name acts for whoever has that name. */
function nameLines({ admission, replicas }: Genesis): string[] {
  const mistake = mistakeInNames(admission.names, admission.issuers);
  const admits = policyTestOf(admission);
  const lines = Object.keys(admission.names ?? {}).map((key) => {
    if (!admits(key)) return `${keyWithName(key, admission)}, not admitted`;
    const owner = replicas.find(({ gatewayKey }) => gatewayKey === key);
    return `${keyWithName(key, admission)}${owner ? `, the gateway of replica ${owner.id}` : ""}`;
  });
  return mistake === null ? lines : [`WARNING: ${mistake}`, ...lines];
}

function issuerLines({ admission }: Genesis): string[] {
  return [...issuersOf(admission)].map(([name, key]) => `${key} certifies keys as ${quoteName(name)}`);
}

function sealingLines({ sealingKeys = [] }: Genesis): string[] {
  return sealingKeys.map(({ organisation, recipient }) => `${recipient} of ${quoteName(organisation)}`);
}

function accessLines(genesis: Genesis): string[] {
  if (genesis.access === undefined) return ["none"];
  return genesis.access.flatMap(({ clients, read, write }) => [
    `read ${JSON.stringify(read)}, write ${JSON.stringify(write)}:`,
    ...nameClients(genesis, clients).map((client) => `  ${client}`),
  ]);
}

function nameClients({ replicas }: Genesis, clients: readonly string[]): string[] {
  const gateways = new Map(
    replicas.map(({ id, gatewayKey }) => [gatewayKey, `the gateway of replica ${id}`]),
  );
  const named = [...gateways].filter(([key]) => clients.includes(key)).map(([, words]) => words);
  const others = clients.filter((key) => !gateways.has(key));
  const hidden = others.length - CLIENTS_SHOWN_MAX;
  return [
    ...(named.length === replicas.length ? ["all gateways"] : named),
    ...others.slice(0, CLIENTS_SHOWN_MAX),
    ...(hidden > 0 ? [`and ${hidden} more, which genesis.json lists`] : []),
  ];
}

function stateLines({ start }: Genesis, { head, from, cluster }: NamedExport): string[] {
  if (start === undefined) return ["empty"];
  const digest = `digest: ${start.state}`;
  if (head === undefined || from === undefined)
    return [
      `an export of cluster ${start.exportedFrom ?? "unknown"}, up to slot ${start.slot}`,
      digest,
      "NOT verified: give the export with --from",
    ];
  const rows = rowsOfExport(head).filter(([label]) => label !== "service");
  return [
    `the export ${from}`,
    ...rows.map(([label, text]) => `${label}: ${text}`),
    digest,
    `origin: the cluster that ${cluster} describes`,
  ];
}

/**
 * The parameters that differ from those of a new cluster of this size, as the replicas will run with them.
 */
function unusualParameters(genesis: Genesis): Record<string, unknown> {
  const usual: Record<string, unknown> = {
    ...DEFAULT_RETENTION,
    ...newClusterParameters(genesis.replicas.length),
    replies: "proven",
    ...(genesis.parameters.versionLevel !== undefined && { versionLevel: genesis.parameters.featureLevel }),
  };
  const found: Record<string, unknown> = {
    ...DEFAULT_RETENTION,
    ...parametersOf(genesis),
    replies: provesReplies(genesis) ? "proven" : "plain",
  };
  const names = Object.keys({ ...usual, ...found }).filter((name) => found[name] !== usual[name]);
  return Object.fromEntries(names.map((name) => [name, found[name] ?? null]));
}

function under(label: string, lines: readonly string[]): Row[] {
  return lines.map((line, index) => [index === 0 ? label : "", line]);
}

function spell({ host, port }: HostPort, known?: string): string {
  if (host === known) return String(port);
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}
