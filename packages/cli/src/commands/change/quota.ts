import { RETAINED_KINDS, type Retentions } from "@destiny/core/parameters";
import { KEPT_BYTES_MAX } from "@destiny/core/replica/state/retention/kept-replies";
import { KEY_LIMITS } from "@destiny/core/replica/state/retention/key-limits";
import { faultsOfGenesis } from "@destiny/node/genesis/check-genesis";
import { quoteName, readName } from "@destiny/node/genesis/client-names";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { idOfOrganisation, issuersOf, organisationsById } from "@destiny/node/genesis/issuers";
import { type Quota, quotaOf } from "@destiny/node/genesis/quota";
import { newestQuotaOf, quotaWarningsOf } from "@destiny/node/live/quota-warnings";
import { formatBytes } from "@destiny/system/files/format-bytes";
import { Command, InvalidArgumentError } from "commander";
import { type ChangeOptions, withDraftOptions } from "../../change/change-options.ts";
import { readClientIds } from "../../change/client-ids.ts";
import { runChange } from "../../change/run-change.ts";
import { descriptionPath } from "../../cluster/find-cluster.ts";
import { remoteEpoch } from "../../cluster/remote-epoch.ts";
import { ownerName, ownerTable, reserveTable, storageOf, storageTable } from "../../cluster/storage-table.ts";
import { size } from "../../options/quota-options.ts";
import { Failure, UsageError } from "../../output/failure.ts";
import { formatTable, printJson, printLine } from "../../output/print.ts";

const EXAMPLES = `
Examples:
  destiny quota --dir cluster                                prints the limits and their usage
  destiny quota 200GiB --dir cluster
  destiny quota --share 100MiB --dir cluster                 for each client
  destiny quota --share 2GiB --client app.key --dir cluster
  destiny quota --share 2GiB --organisation acme --dir cluster     for all its certified users together
  destiny quota --history 4GiB --dir cluster                 for etcd's old revisions
  destiny quota --events 64MiB --audit 0 --dir cluster       deletes what exceeds these sizes
  destiny quota --erase-events --dir cluster                 erases all events so far, and keeps later ones
  destiny quota none --dir cluster

A change needs the administrators' approvals, and the cluster serves meanwhile. A limit below the present size deletes no key.

The last eighth of the quota is a reserve, and among several organisations the last half. No client or organisation can take
more than its part of it, and no user more than half of that part. With the quota none, one client can fill the disks.

By default, the store compacts etcd's history to 1 GiB, or to half of the room that the data leave. With --history SIZE it compacts
only above that size, so the history can fill the quota until a client compacts it.

The options from --compacted to --audit take a size or the word default. Nearly full disks lower every
retention. --log and --audit cannot exceed replica.json. A lower --idempotency deletes the records that would expire first,
and a call that is repeated with the key of a deleted record executes again.

A share is a fixed limit that takes the place of the reserve. Shares apply to the store and to collections.
A client pays for the entries that it creates and for what it adds to others, if it has a share then.
All users of a gateway's key are one client, and so are all certified users of an organisation.
A client whose own share is set to none gets the share for each client.
A share also limits the client's replies, and its idempotency records. A client that holds more than its share of
the events, the history or the log is slowed.`;

type Limit = number | "none";

interface QuotaOptions extends ChangeOptions, Partial<Record<keyof Retentions, number | "default">> {
  readonly history?: number | "default";
  readonly eraseEvents?: boolean;
  readonly share?: Limit;
  readonly organisation?: readonly string[];
  readonly client?: readonly string[];
}

/** `destiny quota`: prints or changes the quota of the state and the clients' shares. */
export function quotaCommand(): Command {
  const limit = (text: string): Limit => (text === "none" ? text : size(text));
  const command = new Command("quota")
    .description("set the quota of the state, the clients' shares and the retentions, or print them")
    .argument("[size]", "the new quota, such as 2GiB, or none", limit)
    .option("--history <size>", "the size above which etcd's history is compacted, or default", retained())
    .option("--compacted <size>", "the compacted history that stays for watches under way", retained())
    .option("--events <size>", "the newest events that are kept", retained())
    .option("--erase-events", "erase the events that commands have emitted until now")
    .option("--replies <size>", "the replies that are kept for repeated requests", retained(KEPT_BYTES_MAX))
    .option(
      "--idempotency <size>",
      "the room for idempotency records, of which one client gets half",
      retained(2 * KEY_LIMITS.shareBytesMax),
    )
    .option("--log <size>", "the log that each replica keeps for peers that lag", retained())
    .option("--audit <size>", "the audit log that each replica keeps for followers", retained())
    .option("--share <size>", "the most that each client may keep, or none", limit)
    .option("--client <clients...>", "with --share: only for these ids, key files or files of ids")
    .option("--organisation <names...>", "with --share: only for the certified users of these organisations");
  return withDraftOptions(command).addHelpText("after", EXAMPLES).action(quota);
}

/** Returns a parser of `default`, or of a size up to `max`. Only 0 needs no unit. */
function retained(max = Number.POSITIVE_INFINITY): (text: string) => number | "default" {
  return (text) => {
    if (text.toLowerCase() === "default") return "default";
    const bytes = /^0 ?([kmgt]i?)?b?$/i.test(text) ? 0 : size(text);
    if (bytes <= max) return bytes;
    throw new InvalidArgumentError(`Give a size of at most ${formatBytes(max)}, or default.`);
  };
}

function quota(total: Limit | undefined, options: QuotaOptions): Promise<void> {
  const { share, client, organisation, history, eraseEvents } = options;
  if ((client ?? organisation) !== undefined && share === undefined)
    throw new UsageError(`${client ? "--client" : "--organisation"} needs --share SIZE, or --share none`);
  const kinds = RETAINED_KINDS.filter((kind) => options[kind] !== undefined);
  if ((total ?? share ?? history ?? eraseEvents) === undefined && kinds.length === 0) return show(options);
  const changed = kinds.map((kind) => [kind, options[kind] === "default" ? undefined : options[kind]]);
  const clients = readClientIds(client ?? []);
  const ownersIn = (current: Genesis) =>
    (client ?? organisation) && [...clients, ...(organisation ?? []).map((name) => shareIdOf(name, current))];
  return runChange(options, async ({ current }) => ({
    type: "quota",
    quota: {
      ...quotaOf(current.parameters),
      ...(total !== undefined && { quotaBytes: total === "none" ? undefined : total }),
      // The parameter is at least 1, which keeps no change either.
      ...(history !== undefined && { historyBytesKept: history === "default" ? undefined : history || 1 }),
      retention: {
        ...current.parameters.retention,
        ...Object.fromEntries(changed),
        ...(eraseEvents && { eventsAfter: await newestEvent(options) }),
      },
      ...(share !== undefined && changedShares(current.parameters, share, ownersIn(current))),
    },
  }));
}

/** The highest number that f + 1 replicas have reached, so that no faulty replica has later events erased. */
async function newestEvent(options: QuotaOptions): Promise<number> {
  const { genesis, statuses } = await remoteEpoch(descriptionPath(options));
  const numbers = statuses.flatMap((each) => each?.quota?.events?.newest ?? []);
  const newest = numbers.sort((a, b) => b - a)[faultsOfGenesis(genesis).f];
  if (newest !== undefined) return newest;
  throw new Failure("too few replicas state their newest event: see destiny status");
}

/** An organisation keeps its share when its issuer is removed. */
function shareIdOf(typed: string, { admission, parameters }: Genesis): string {
  const name = readName(typed, "--organisation");
  const id = idOfOrganisation(name);
  if (issuersOf(admission).has(name) || parameters.shares?.[id] !== undefined) return id;
  throw new UsageError(
    `${quoteName(name)} has no issuer: compare the name with destiny issuers list, or name keys with --client`,
  );
}

function changedShares({ shares = {} }: Quota, share: Limit, clients: readonly string[] | undefined): Quota {
  if (clients === undefined) return { shareBytes: share === "none" ? undefined : share };
  const others = Object.entries(shares).filter(([id]) => !clients.includes(id));
  const named = share === "none" ? [] : clients.map((id) => [id, share] as const);
  return { shares: Object.fromEntries([...others, ...named]) };
}

async function show(options: QuotaOptions): Promise<void> {
  const { genesis, statuses } = await remoteEpoch(descriptionPath(options));
  const reports = statuses.filter((each) => each !== null);
  const usage = newestQuotaOf(reports);
  const { quotaBytes = null, shareBytes = null, shares: named = {}, historyBytesKept } = genesis.parameters;
  const bytes = usage?.bytes ?? null;
  const shares = Object.entries(named).map(([id, limit]) => ({
    id,
    organisation: organisationsById(genesis.admission).get(id),
    bytes: null,
    ...usage?.shares.find((each) => each.id === id),
    shareBytes: limit,
  }));
  const stored = {
    retention: genesis.parameters.retention,
    storage: storageOf(reports),
    writers: usage?.writers,
    plain: usage?.plain,
    reserve: usage?.reserve,
  };
  if (options.json) return printJson({ bytes, quotaBytes, shareBytes, shares, historyBytesKept, ...stored });
  const text = (value: number | null, absent: string): string =>
    value === null ? absent : formatBytes(value);
  const rows = [
    ["the state", text(bytes, "unknown"), text(quotaBytes, "none")],
    ...(usage?.plain
      ? [["a plain state", formatBytes(usage.plain.bytes), formatBytes(usage.plain.limitBytes)]]
      : []),
    ...(historyBytesKept === undefined ? [] : [["etcd's history", "-", formatBytes(historyBytesKept)]]),
    ...shares.map((each) => [
      ownerName(each.id, genesis),
      text(each.bytes, "unknown"),
      formatBytes(each.shareBytes),
    ]),
    ...(shareBytes === null
      ? []
      : [[shares.length === 0 ? "each client" : "each other client", "-", formatBytes(shareBytes)]]),
  ];
  const tables = [
    formatTable(["for", "used", "limit"], rows),
    reserveTable(reports, genesis),
    storageTable(reports),
    ownerTable(reports, genesis),
  ];
  printLine(tables.filter((table) => table !== "").join("\n\n"));
  for (const line of quotaWarningsOf(reports)) printLine(line);
}
