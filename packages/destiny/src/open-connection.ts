import type { Client } from "@destiny/client/calls/client";
import { attachmentsOf, closeAfterUploads } from "@destiny/client/calls/client-attachments";
import { sealingAccessOf } from "@destiny/client/calls/client-sealing";
import type { ConnectOptions as ClientOptions } from "@destiny/client/calls/connect-options";
import { openClient } from "@destiny/client/calls/open-client";
import { signOut } from "@destiny/client/calls/open-user";
import { spreadWhenAdvised } from "@destiny/client/calls/session-group";
import { spareSessionsOf } from "@destiny/client/calls/spare-sessions";
import { RefusedError } from "@destiny/client/client-errors";
import { hasAlwaysVouched } from "@destiny/client/epochs/vouching";
import { EventStream } from "@destiny/client/events/event-stream";
import { HeldCalls } from "@destiny/client/events/held-calls";
import { readNewestEvent } from "@destiny/client/events/read-log";
import { AGE_MILLIS_MAX, saltOf, saltOfCaller } from "@destiny/client/idempotency-key";
import type { SigningKey } from "@destiny/client/keys/signing-key";
import { subscriptionsOf } from "@destiny/client/live/client-subscriptions";
import { signVouches } from "@destiny/client/proofs/vouched-reply";
import type { KeyOpener } from "@destiny/client/sealed/key-opener";
import { callerOf } from "@destiny/client/users/client-key";
import { checkOptionNames, type OptionNames } from "@destiny/core/kernel/options";
import { toHex } from "@destiny/core/wire/hex";
import type { CommonOptions } from "./common-options.ts";
import { Connection } from "./connection.ts";
import { DestinyError, toDestinyError } from "./errors.ts";
import { KeyedCalls } from "./keyed-calls.ts";
import { CallGuard } from "./sealed/call-guard.ts";
import type { Transport } from "./transport.ts";

const SEED_BYTES = 32;
const TIMEOUT_MILLIS = 30_000;
/** Node takes `gateways` and `token` too, so that one program runs in both environments. */
export const CONNECT_OPTIONS: OptionNames<
  CommonOptions | { key: unknown; gateways: unknown; token: unknown }
> = {
  coordinator: true,
  ordered: true,
  timeoutMillis: true,
  connectTimeoutMillis: true,
  onEpoch: true,
  onWarning: true,
  key: true,
  certificate: true,
  onSignedOut: true,
  gateways: true,
  token: true,
  fastReads: true,
  idempotencyAgeMillis: true,
};

/** What an environment adds: how it reaches the replicas, and the key. */
type Surroundings = Pick<ClientOptions, "cluster" | "links" | "words"> & {
  readonly key?: Uint8Array | SigningKey | undefined;
  readonly opener?: KeyOpener | undefined;
};

/** Connects a client of the cluster. Rejects with a {@link DestinyError}. */
export async function openConnection(
  { key, opener, ...surroundings }: Surroundings,
  options: CommonOptions,
): Promise<Connection> {
  const { coordinator, timeoutMillis = TIMEOUT_MILLIS, connectTimeoutMillis, onEpoch, onWarning } = options;
  try {
    const client = await openClient({
      ...surroundings,
      deadlineMillis: timeoutMillis,
      onEpoch,
      certificate: options.certificate,
      ...(onWarning !== undefined && { log: onWarning }),
      ...(key instanceof Uint8Array ? { seed: checkSeed(key) } : { signer: key }),
      ...(coordinator !== undefined && { coordinator }),
      ...(connectTimeoutMillis !== undefined && { connectMillis: connectTimeoutMillis }),
    });
    client.calls.configure({ isOrdered: options.ordered !== false });
    if (options.ordered === false && coordinator === undefined) spreadWhenAdvised(client);
    const transport = transportOf(client, surroundings, options);
    const { execute } = new KeyedCalls(transport.execute, {
      salt: key && saltFor(client, key),
      timeoutMillis,
      ageMillis: options.idempotencyAgeMillis,
      epoch: () => client.cluster,
      isOrdered: options.ordered !== false,
    });
    const sealing = sealingAccessOf(client, {
      opener,
      timeoutMillis,
    });
    const guard = new CallGuard(
      { ...transport, execute },
      {
        timing: client.timing,
        line: client.line,
        timeoutMillis,
        epoch: () => (client.cluster.sealingKeys?.length ? (client.cluster.epoch ?? 0) : undefined),
        read: () => sealing.checks(true),
      },
    );
    return new Connection({ ...transport, execute: guard.execute, subscriptions: guard, sealing });
  } catch (error) {
    if (error instanceof RangeError)
      throw new DestinyError("BAD_CONFIGURATION", error.message, { cause: error });
    throw toDestinyError(error);
  }
}

/** A user has one salt for all keys. */
function saltFor({ key }: Client, given: Uint8Array | SigningKey): string {
  return given instanceof Uint8Array && key.user === undefined ? saltOf(given) : saltOfCaller(callerOf(key));
}

function userOf(client: Client, { onSignedOut }: CommonOptions): Transport["user"] {
  const { user } = client.key;
  user?.listeners.add({
    ended: (error) => queueMicrotask(() => onSignedOut?.(toDestinyError(error) as DestinyError)),
  });
  return user && { certificate: () => user.registration.certificate, signOut: () => signOut(client) };
}

function transportOf(client: Client, surroundings: Surroundings, options: CommonOptions): Transport {
  const { timeoutMillis = TIMEOUT_MILLIS } = options;
  const sessions = spareSessionsOf(client);
  const held = new HeldCalls(client.timing);
  return {
    id: toHex(callerOf(client.key)),
    user: userOf(client, options),
    events: {
      cluster: surroundings.cluster.cluster,
      stream: (asked) => new EventStream(client.reader, asked),
      newest: (signal) => held.behind(readNewestEvent(client.reader, { signal })),
    },
    subscriptions: subscriptionsOf(client),
    timeoutMillis,
    attachments: { timeoutMillis, client: () => attachmentsOf(client) },
    issuer: {
      id: toHex(surroundings.cluster.cluster),
      withLineage: (reply) => client.withLineage(reply),
      withVouches: (reply, read) =>
        signVouches(client.withVouches(reply, read), { ...surroundings, key: client.key }),
      get proves() {
        return client.cluster.replyScheme.kind !== "plain";
      },
    },
    execute: ({ bytes, resultBytesMax, sequencing }, call, receipt) => {
      const { signal } = call;
      const deadlineMillis = call.timeoutMillis ?? timeoutMillis;
      const given = {
        deadlineMillis,
        resultBytesMax,
        signal,
        receipt,
        sequencing,
        mayBeUnanimous: !sequencing && (options.fastReads ?? hasAlwaysVouched(client.cluster)),
      };
      const executed = held.run(given, (limited) => sessions.execute(bytes, limited));
      return surroundings.links === undefined ? executed : executed.catch(rethrowDoubted);
    },
    close: () => {
      sessions.close();
      return closeAfterUploads(client);
    },
  };
}

/**
 * Throws a {@link DestinyError} for an option of `connect` that `known` lacks, or that has the wrong type.
 */
export function checkConnectOptions<Options extends CommonOptions>(
  options: Options | undefined,
  known: OptionNames<Options>,
): void {
  const errorOf = (message: string): Error => new DestinyError("BAD_CONFIGURATION", message);
  checkOptionNames(options, known, errorOf);
  for (const name of ["ordered", "fastReads"] as const)
    if (options?.[name] !== undefined && typeof options[name] !== "boolean")
      throw errorOf(`${name} must be true or false`);
  const age = options?.idempotencyAgeMillis;
  if (age !== undefined && !(typeof age === "number" && age >= 1_000 && age <= AGE_MILLIS_MAX))
    throw errorOf(
      `idempotencyAgeMillis must be a number from 1000 to ${AGE_MILLIS_MAX}, which is seven days`,
    );
  if (options?.onSignedOut !== undefined && typeof options.onSignedOut !== "function")
    throw errorOf("onSignedOut must be a function, which is called with an error");
  if (options?.onWarning !== undefined && typeof options.onWarning !== "function")
    throw errorOf("onWarning must be a function, which is called with the text of a warning");
}

function checkSeed(seed: Uint8Array): Uint8Array {
  if (seed.length === SEED_BYTES) return seed;
  throw new RangeError(`a key has ${SEED_BYTES} bytes, not ${seed.length}`);
}

/** Through a gateway, a refusal is only that gateway's claim: the command may have gone on all the same. */
function rethrowDoubted(error: unknown): never {
  const told = toDestinyError(error);
  if (!(error instanceof RefusedError && told instanceof DestinyError) || error.replicas.length === 0)
    throw error;
  throw new DestinyError(told.code, told.message, { cause: error, mayHaveExecuted: true });
}
