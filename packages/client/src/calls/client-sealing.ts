import { ReadTopic } from "@destiny/core/replica/base/read-source";
import type { PublicKeys } from "@destiny/core/service/values/declared/sealed-value";
import { sameBytes } from "@destiny/core/wire/clients/reply";
import type { KeyHolder } from "@destiny/core/wire/clients/user-operations";
import { toHex } from "@destiny/core/wire/hex";
import { decodeUtf8 } from "@destiny/core/wire/utf8";
import { Writer } from "@destiny/core/wire/writer";
import { DeadlineError, RemovedError } from "../client-errors.ts";
import { type ClusterDescription, sealingKeysOf } from "../cluster-description.ts";
import { batching, type KeyOpener } from "../sealed/key-opener.ts";
import type { SealingAccess } from "../sealed/sealing-access.ts";
import type { ServiceChecks } from "../sealed/service-checks.ts";
import { callerOf } from "../users/client-key.ts";
import type { Client } from "./client.ts";
import { holderOf } from "./key-holder.ts";

/** An idle client may have missed an epoch, and seals with a replaced key for at most this long. */
const FRESH_MILLIS = 60_000;
/** A read waits while the replicas refuse its key. After this time, an ordered question finds out whether they do. */
const DOUBT_MILLIS = 1_000;

/** The answer to a read of the topic `Sealing`, which is sent as JSON. */
export interface SealingAnswer extends Pick<ClusterDescription, "sealingKeys">, ServiceChecks {}

const answers = new WeakMap<ClusterDescription, SealingAnswer>();

interface SealingOptions {
  readonly opener?: KeyOpener | undefined;
  readonly timeoutMillis: number;
}

/** What a client knows about sealing, always of the newest epoch that it has verified. */
export function sealingAccessOf(
  client: Client,
  { opener, timeoutMillis }: SealingOptions,
): SealingAccess & Required<Pick<SealingAccess, "checks">> {
  let asked:
    | { readonly epoch: number | undefined; readonly at: number; readonly holder: Promise<KeyHolder> }
    | undefined;
  let read:
    | { readonly cluster: ClusterDescription; readonly at: number; readonly checks: ServiceChecks }
    | undefined;
  const holder = (ageMillisMax: number): Promise<KeyHolder> => {
    const { epoch } = client.cluster;
    const at = Date.now();
    if (asked !== undefined && asked.epoch === epoch && Math.abs(at - asked.at) < ageMillisMax)
      return asked.holder;
    asked = {
      epoch,
      at,
      holder: holderOf(client, undefined, { deadlineMillis: timeoutMillis }).catch(forget),
    };
    return asked.holder;
  };
  const forget = (error: unknown): never => {
    asked = undefined;
    // The question changes nothing, so the user need not find out whether it has executed.
    throw error instanceof DeadlineError && !(error instanceof RemovedError)
      ? new DeadlineError(error.message, false)
      : error;
  };
  return {
    opener: opener && batching(opener, () => publicKeysOf(client, timeoutMillis)),
    async checks(isFresh, limits = { timeoutMillis }) {
      if (client.cluster.replyScheme.kind === "plain") return { functions: [] };
      const at = Date.now();
      if (!isFresh && read?.cluster === client.cluster && Math.abs(at - read.at) < FRESH_MILLIS)
        return read.checks;
      const checks = await readSealing(client, limits.timeoutMillis, limits.signal);
      read = { cluster: client.cluster, at, checks };
      return checks;
    },
    async writer() {
      const found = (await holder(FRESH_MILLIS)) ?? toHex(callerOf(client.key));
      return typeof found === "string" ? found : found.organisation;
    },
    async publicKeys(organisations = []) {
      const known = sealingKeysOf(answers.get(client.cluster) ?? client.cluster);
      await holder(organisations.every((each) => known.has(each)) ? FRESH_MILLIS : 0);
      return publicKeysOf(client, timeoutMillis);
    },
  };
}

/** Programs before 0.8.0 drop the keys when they save a `client.json`. The replicas then certify the keys. */
export async function publicKeysOf(client: Client, timeoutMillis: number): Promise<PublicKeys> {
  const { cluster } = client;
  if (cluster.sealingKeys === undefined && cluster.replyScheme.kind !== "plain" && !answers.has(cluster))
    answers.set(cluster, await readSealing(client, timeoutMillis));
  return sealingKeysOf(answers.get(cluster) ?? cluster);
}

/** Rejects as a call would if the replicas refuse the client's key. */
async function readSealing(
  client: Client,
  timeoutMillis: number,
  signal?: AbortSignal,
): Promise<SealingAnswer> {
  const { reader, timing, line, calls } = client;
  if (calls.refusal !== undefined) throw calls.refusal();
  const accepts = (question: Uint8Array): boolean =>
    sameBytes(question, new Writer(4).u32(reader.cluster.epoch ?? 0).finish());
  const late = new AbortController();
  const timer = new timing.Countdown(timeoutMillis, () =>
    late.abort(new DeadlineError("too few replicas answered in time", false)),
  );
  const doubt = new line.Countdown(DOUBT_MILLIS, () => {
    holderOf(client, undefined, { deadlineMillis: timeoutMillis }).catch(() => {
      if (calls.refusal !== undefined) late.abort(calls.refusal());
    });
  });
  try {
    const { answer } = await reader.read(ReadTopic.Sealing, new Uint8Array(0), {
      signal: signal ? AbortSignal.any([signal, late.signal]) : late.signal,
      accepts,
    });
    return JSON.parse(decodeUtf8(answer));
  } finally {
    timer.stop();
    doubt.stop();
  }
}
