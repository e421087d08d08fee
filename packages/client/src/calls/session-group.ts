import type { ReplicaId } from "@destiny/core/kernel/ids";
import { rulesOf } from "@destiny/core/kernel/rules";
import { runningMillis } from "@destiny/system/time/running-time";
import type { VerifiedReply } from "../proofs/verified-reply.ts";
import { Gathering } from "../session/gathering.ts";
import type { Client } from "./client.ts";
import type { SubmitOptions } from "./connect-options.ts";

/** In a larger cluster, a group uses this many of the coordinators. */
const SESSIONS_MAX = 32;
/**
 * Bundles are so small that each session has this many in flight. With one, its coordinator's link would be
 * idle during the votes.
 */
const BUNDLES_EACH = 3;
/** Smaller bundles would take too many slots. */
const BUNDLE_BYTES_MIN = 32_768;
const REVIEW_MILLIS = 1_000;

interface Member {
  readonly client: Client;
  bytesInFlight: number;
}

/**
 * Submits requests that may execute in any order. It uses one client until a coordinator says that links are
 * the limit, and then a client session of the same key at each coordinator. The further sessions need feature
 * level 5, and close with the first client.
 */
export class SessionGroup {
  /** The limits of all sessions together, for a bundler. */
  window: Pick<Client["window"], "bytes" | "bundleBytes" | "replyMicros">;
  /** The number of sessions that take requests. */
  sessionCount = 1;
  readonly #first: Member;
  readonly #gathering: Gathering;
  #others: Member[] = [];
  #isSpread = false;
  #servedBytes = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(client: Client) {
    this.#first = { client, bytesInFlight: 0 };
    this.#gathering = new Gathering(client.id.charCodeAt(0));
    this.window = client.window;
    client.listener = { advised: (to) => this.#onAdvice(to), closing: () => this.#closeOthers() };
  }

  /** Like `Client.submit`. */
  submit(operations: Uint8Array | readonly Uint8Array[], options?: SubmitOptions): Promise<VerifiedReply> {
    if (this.#isSpread) return this.#submitToLeastLoaded([operations].flat(), options);
    const { client } = this.#first;
    this.sessionCount = 1;
    this.window = client.window;
    return client.submit(operations, options);
  }

  async #submitToLeastLoaded(
    operations: readonly Uint8Array[],
    options?: SubmitOptions,
  ): Promise<VerifiedReply> {
    const linked = this.#linkedMembers();
    const withRoom = linked.filter(({ client, bytesInFlight }) => bytesInFlight < client.window.bytes);
    const member = (withRoom.length > 0 ? withRoom : linked).reduce((least, each) =>
      each.bytesInFlight < least.bytesInFlight ? each : least,
    );
    const bytes = operations.reduce((sum, { length }) => sum + length, 0);
    member.bytesInFlight += bytes;
    try {
      return await member.client.submit(operations, options);
    } finally {
      member.bytesInFlight -= bytes;
      this.#servedBytes += bytes;
      this.#addUpWindows(this.#linkedMembers());
    }
  }

  /** The members that reach their coordinators, or else the first. */
  #linkedMembers(): Member[] {
    const linked = [this.#first, ...this.#others].filter(({ client }) => client.isLinked);
    return linked.length > 0 ? linked : [this.#first];
  }

  #addUpWindows(members: readonly Member[]): void {
    const windows = members.map(({ client }) => client.window);
    const inFlight = members.reduce((sum, { bytesInFlight }) => sum + bytesInFlight, 0);
    const share = Math.max(BUNDLE_BYTES_MIN, inFlight / (BUNDLES_EACH * members.length));
    this.sessionCount = windows.length;
    this.window = {
      bytes: windows.reduce((sum, { bytes }) => sum + bytes, 0),
      bundleBytes: Math.min(share, ...windows.map(({ bundleBytes }) => bundleBytes)),
      replyMicros: Math.max(...windows.map(({ replyMicros }) => replyMicros)),
    };
  }

  #onAdvice(coordinator: ReplicaId): void {
    const { client } = this.#first;
    if (!rulesOf(client.cluster).clientSessions) return;
    this.#gathering.onAdvice(runningMillis() * 1000);
    this.#isSpread = true;
    this.#timer ??= setInterval(() => this.#review(), REVIEW_MILLIS).unref();
    const { n } = client.cluster.faults;
    for (let step = this.#others.length + 1; step < Math.min(n, SESSIONS_MAX); step += 1) {
      const other = client.openSession((coordinator + step) % n);
      other.listener = { advised: (to) => this.#onAdvice(to) };
      this.#others.push({ client: other, bytesInFlight: 0 });
    }
  }

  #review(): void {
    if (this.#isSpread) this.#isSpread = !this.#gathering.check(this.#servedBytes, runningMillis() * 1000);
    else if (this.#others.every(({ bytesInFlight }) => bytesInFlight === 0)) this.#closeOthers();
  }

  #closeOthers(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
    this.#isSpread = false;
    for (const { client } of this.#others) void client.close();
    this.#others = [];
  }
}
