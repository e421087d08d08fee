import { newestQuotaOf, quotaWarningsOf } from "@destiny/node/gateway/live/quota-warnings";
import { formatBytes } from "@destiny/node/gateway/live/wording";
import { type Quota, quotaOf } from "@destiny/node/genesis/quota";
import { Command } from "commander";
import { type ChangeOptions, withDraftOptions } from "../change/change-options.ts";
import { readClientIds } from "../change/client-ids.ts";
import { runChange } from "../change/run-change.ts";
import { descriptionPath } from "../cluster/find-cluster.ts";
import { remoteEpoch } from "../cluster/remote-epoch.ts";
import { UsageError } from "../output/failure.ts";
import { formatTable, printJson, printLine } from "../output/print.ts";
import { size } from "./quota-options.ts";

const EXAMPLES = `
Examples:
  destiny quota --dir cluster                                prints the limits and their usage
  destiny quota 8GiB --dir cluster
  destiny quota --share 100MiB --dir cluster                 for each client
  destiny quota --share 2GiB --client app.key --dir cluster
  destiny quota --history 4GiB --dir cluster                 for etcd's old revisions
  destiny quota none --dir cluster

A change needs the administrators' approvals, and the cluster serves meanwhile. A limit below the present size deletes no key.

By default, the store compacts etcd's history to 1 GiB, or to half of the room that the data leave. With --history SIZE it compacts
only above that size, so the history can fill the quota until a client compacts it.

Shares apply to the store and to collections. An entry counts for the client that created or enlarged it last, if that client had a
share then. All users of a gateway are one client. A client whose own share is set to none gets the share for each client.`;

type Limit = number | "none";

interface QuotaOptions extends ChangeOptions {
  readonly history?: number | "default";
  readonly share?: Limit;
  readonly client?: readonly string[];
}

/** `destiny quota`: prints or changes the quota of the state and the clients' shares. */
export function quotaCommand(): Command {
  const limit = (text: string): Limit => (text === "none" ? text : size(text));
  const command = new Command("quota")
    .description("set the quota of the state and the clients' shares, or print them")
    .argument("[size]", "the new quota, such as 2GiB, or none", limit)
    .option("--history <size>", "the size above which etcd's history is compacted, or default", (text) =>
      text === "default" ? text : size(text),
    )
    .option("--share <size>", "the most that each client may keep, or none", limit)
    .option("--client <clients...>", "with --share: only for these ids, key files or files of ids");
  return withDraftOptions(command).addHelpText("after", EXAMPLES).action(quota);
}

function quota(total: Limit | undefined, options: QuotaOptions): Promise<void> {
  const { share, client, history } = options;
  if (client !== undefined && share === undefined)
    throw new UsageError("--client needs --share SIZE, or --share none");
  if (total === undefined && share === undefined && history === undefined) return show(options);
  const clients = client && readClientIds(client);
  return runChange(options, ({ current }) => ({
    type: "quota",
    quota: {
      ...quotaOf(current.parameters),
      ...(total !== undefined && { quotaBytes: total === "none" ? undefined : total }),
      ...(history !== undefined && { historyBytesKept: history === "default" ? undefined : history }),
      ...(share !== undefined && changedShares(current.parameters, share, clients)),
    },
  }));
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
    bytes: usage?.shares.find((each) => each.id === id)?.bytes ?? null,
    shareBytes: limit,
  }));
  if (options.json) return printJson({ bytes, quotaBytes, shareBytes, shares, historyBytesKept });
  const text = (value: number | null, absent: string): string =>
    value === null ? absent : formatBytes(value);
  const rows = [
    ["the state", text(bytes, "unknown"), text(quotaBytes, "none")],
    ...(historyBytesKept === undefined ? [] : [["etcd's history", "-", formatBytes(historyBytesKept)]]),
    ...shares.map((each) => [each.id, text(each.bytes, "unknown"), formatBytes(each.shareBytes)]),
    [shares.length === 0 ? "each client" : "each other client", "-", text(shareBytes, "none")],
  ];
  printLine(formatTable(["for", "used", "limit"], rows));
  for (const line of quotaWarningsOf(reports)) printLine(line);
}
