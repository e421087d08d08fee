import { ReadTopic } from "@destiny/core/replica/base/read-source";
import type { SealingFacts } from "@destiny/core/service/values/declared/sealed-places";
import { sameBytes } from "@destiny/core/wire/clients/reply";
import { toHex } from "@destiny/core/wire/hex";
import { decodeUtf8 } from "@destiny/core/wire/utf8";
import { Writer } from "@destiny/core/wire/writer";
import { DeadlineError } from "../client-errors.ts";
import { sealingKeysOf } from "../cluster-description.ts";
import { batching, type KeyOpener } from "../sealed/key-opener.ts";
import type { SealingAccess } from "../sealed/sealing-access.ts";
import type { Client } from "./client.ts";

interface SealingOptions {
  readonly opener?: KeyOpener | undefined;
  readonly timeoutMillis: number;
  /** Whether the cluster's feature level has sealed values. Replicas of a lower one would refuse the read. */
  readonly hasFacts?: () => boolean;
}

/** What a client knows about sealing, always of the newest epoch that it has verified. */
export function sealingAccessOf(
  client: Client,
  { opener, timeoutMillis, hasFacts }: SealingOptions,
): SealingAccess {
  let reading: Promise<SealingFacts | undefined> | undefined;
  let known: { readonly epoch: number | undefined; readonly facts: SealingFacts | undefined } | undefined;
  const read = (): Promise<SealingFacts | undefined> => {
    if (hasFacts?.() === false) return Promise.resolve(undefined);
    reading ??= readFacts(client, timeoutMillis)
      .then((facts) => {
        known = { epoch: client.cluster.epoch, facts };
        return facts;
      })
      .finally(() => {
        reading = undefined;
      });
    return reading;
  };
  const facts = async () =>
    known !== undefined && known.epoch === client.cluster.epoch ? known.facts : read();
  return {
    opener: opener && batching(opener),
    functions: async () => (await facts())?.functions ?? [],
    writer: async () =>
      client.key.user?.registration.certificate.organisation ??
      ((await facts()) ?? { name: opener?.organisation }).name ??
      toHex(client.reader.caller),
    async publicKeys(organisations = []) {
      const keys = sealingKeysOf(client.cluster);
      // An idle client may have missed the epoch that has added a key, and follows it when it reads.
      if (!organisations.every((each) => keys.has(each))) await read();
      return sealingKeysOf(client.cluster);
    },
  };
}

/** Undefined if the cluster certifies none. */
async function readFacts(client: Client, timeoutMillis: number): Promise<SealingFacts | undefined> {
  if (client.cluster.replyScheme.kind === "plain") return undefined;
  const { reader } = client;
  const request = new Writer(32).digest(reader.caller).finish();
  const accepts = (question: Uint8Array): boolean =>
    sameBytes(
      question,
      new Writer(36)
        .raw(request)
        .u32(reader.cluster.epoch ?? 0)
        .finish(),
    );
  const late = new AbortController();
  const timer = new client.timing.Countdown(timeoutMillis, () =>
    late.abort(new DeadlineError("too few replicas answered in time", false)),
  );
  try {
    const { answer } = await reader.read(ReadTopic.Sealing, request, { signal: late.signal, accepts });
    return JSON.parse(decodeUtf8(answer));
  } finally {
    timer.stop();
  }
}
