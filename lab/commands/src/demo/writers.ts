import { setTimeout } from "node:timers/promises";
import { clientSeeds } from "@destiny/cli/client/client-seeds";
import { Failure } from "@destiny/cli/output/failure";
import { note } from "@destiny/cli/output/print";
import type { Calls } from "@destiny/client/calls/calls";
import type { Client } from "@destiny/client/calls/client";
import { openClient } from "@destiny/client/calls/open-client";
import { resultOf } from "@destiny/client/calls/operation-result";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import { openProofVerifier } from "@destiny/client/proof-verifier";
import type { VerifiedReply } from "@destiny/client/proofs/verified-reply";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { decodeValue, encodeGet, encodePut } from "@destiny/core/key-value/plain-operations";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import type { Latencies } from "@destiny/experiments/run/run-result";
import { Tally } from "../load/tally.ts";

/**
 * The commands that each client has in flight. Commands that a client sends at the same moment share a
 * signature.
 */
const UNDER_WAY = 64;
const DEADLINE_MILLIS = 30_000;
/** An upper bound for a result, which is at most one of the demo's values. */
const RESULT_BYTES_MAX = 64;

/** The measurements of one series of calls. */
export interface Drive {
  readonly commands: number;
  readonly seconds: number;
  readonly latencyMs: Latencies;
  /**
   * The number of replies with a certificate. The other replies were accepted because enough replicas sent
   * equal ones.
   */
  readonly proofs: number;
  /** The number of different certificates in the replies. The requests of one batch share a certificate. */
  readonly certificates: number;
}

/**
 * Called for every answer, with the client's index and the `performance.now()` at which the command was sent.
 */
export type OnAnswer = (client: number, sentAt: number) => void;

export interface WriteOptions {
  readonly onAnswer?: OnAnswer;
  /** The keys to send per second. If absent, keys are sent as fast as they are answered. */
  readonly perSecond?: number;
}

/** The demo's clients: one for each replica, which is that client's first coordinator. */
export class Writers {
  readonly clients: readonly Client[];
  /** Whether replies have certificates. Otherwise a client waits for enough equal replies. */
  readonly #proven: boolean;
  readonly #release: () => Promise<void>;
  #closing: Promise<void> | undefined;

  private constructor(
    clients: readonly Client[],
    { proven, release }: { readonly proven: boolean; readonly release: () => Promise<void> },
  ) {
    this.clients = clients;
    this.#proven = proven;
    this.#release = release;
  }

  static async open(cluster: ClusterDescription): Promise<Writers> {
    const { proofs, close } = await openProofVerifier(cluster, note);
    const { n } = cluster.faults;
    const shared = proofs === null ? { cluster } : { cluster, proofs };
    const seeds = clientSeeds("demo", n, n);
    const clients = await Promise.all(
      seeds.map((seed) => openClient({ ...shared, seed, coordinator: "assigned" })),
    );
    return new Writers(clients, { proven: proofs !== null, release: close });
  }

  /** Writes `count` keys from number `first` on. The clients take turns. */
  write(first: number, count: number, options: WriteOptions = {}): Promise<Drive> {
    const put = (calls: Calls, key: number): Promise<Answer> =>
      this.#execute(calls, OperationKind.Command, encodePut(keyName(key), encodeUtf8(textOf(key))));
    return this.#drive({ first, count, shift: 0, ...options }, put);
  }

  /**
   * Reads keys back, each through a different client from the one that wrote it. Rejects if a value is wrong.
   */
  read(first: number, count: number): Promise<Drive> {
    const get = async (calls: Calls, key: number): Promise<Answer> => {
      const answer = await this.#execute(calls, OperationKind.Query, encodeGet(keyName(key)));
      const value = decodeValue(answer.result);
      const found = value === undefined ? "nothing" : Buffer.from(value).toString("utf8");
      if (found !== textOf(key)) throw new Failure(`${keyName(key)} holds ${found}, not ${textOf(key)}`);
      if (this.#proven && answer.reply.proof === null)
        throw new Failure(`${keyName(key)} came without a proof`);
      return answer;
    };
    return this.#drive({ first, count, shift: 1 }, get);
  }

  /** Each client's present coordinator, as far as the client knows. */
  coordinators(): (ReplicaId | null)[] {
    return this.clients.map(({ coordinator }) => coordinator);
  }

  /** Closes the clients, which rejects all pending calls. Safe to call twice. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    await Promise.all(this.clients.map((client) => client.close()));
    await this.#release();
  }

  async #execute(calls: Calls, kind: OperationKind, body: Uint8Array): Promise<Answer> {
    // On a busy machine, equal replies without a proof may come first.
    const receipt = { isWanted: false, isSent: false, refusal: undefined, needsProof: this.#proven };
    const limits = { deadlineMillis: DEADLINE_MILLIS, resultBytesMax: RESULT_BYTES_MAX, receipt };
    const { reply, position } = await calls.execute(encodeOperation(kind, body), limits);
    return { result: resultOf(reply.outcomes[position]), reply };
  }

  async #drive(
    plan: WriteOptions & { readonly first: number; readonly count: number; readonly shift: number },
    call: (calls: Calls, key: number) => Promise<Answer>,
  ): Promise<Drive> {
    const { first, count, shift, onAnswer, perSecond = Number.POSITIVE_INFINITY } = plan;
    const n = this.clients.length;
    const latencies: number[] = [];
    const certificates = new Set<string>();
    let proofs = 0;
    const startedAt = performance.now();
    const lane = async (calls: Calls, index: number, from: number): Promise<void> => {
      // Each client has every nth key, and divides its keys among UNDER_WAY lanes that run concurrently.
      for (let key = from; key < first + count; key += n * UNDER_WAY) {
        await until(startedAt + ((key - first) / perSecond) * 1_000);
        const sentAt = performance.now();
        const { reply } = await call(calls, key);
        latencies.push((performance.now() - sentAt) * 1000);
        if (reply.proof !== null) {
          proofs += 1;
          certificates.add(`${reply.seq} ${reply.entry}`);
        }
        onAnswer?.(index, sentAt);
      }
    };
    const lanes = this.clients.flatMap((client, index) => {
      const { calls } = client;
      return Array.from({ length: UNDER_WAY }, (_, each) => {
        return lane(calls, index, first + ((index + shift) % n) + each * n);
      });
    });
    await Promise.all(lanes);
    const millis = performance.now() - startedAt;
    return { ...driveOf(latencies, millis), proofs, certificates: certificates.size };
  }
}

async function until(time: number): Promise<void> {
  const millis = time - performance.now();
  if (millis > 0) await setTimeout(millis);
}

function driveOf(latencies: readonly number[], millis: number): Omit<Drive, "proofs" | "certificates"> {
  const tally = new Tally();
  const latenciesMicros = Uint32Array.from(latencies);
  const commands = latencies.length;
  tally.add({ commands, latenciesMicros, errors: new Map(), cpuMicros: 0 });
  return { commands, seconds: millis / 1000, latencyMs: tally.latencies() };
}

function keyName(key: number): string {
  return `demo-${key}`;
}

function textOf(key: number): string {
  return `value ${key}`;
}

/** The result of one operation, and the reply to the request that contained the operation. */
interface Answer {
  readonly result: Uint8Array;
  readonly reply: VerifiedReply;
}
