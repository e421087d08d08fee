import { randomBytes } from "node:crypto";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import type { ReadReason } from "@destiny/core/replica/base/read-plan";
import { ReadTopic } from "@destiny/core/replica/base/read-source";
import { encodeRunBarrier } from "@destiny/core/replica/reads/unanimous/run-barrier";
import { ReadRefusal, type ReadReply } from "@destiny/core/wire/clients/client-reads";
import { millisAtLeastRate } from "@destiny/core/wire/clients/least-rate";
import { decodeBundleAnswer, encodeBundle, NONCE_BYTES } from "@destiny/core/wire/clients/unanimous-reads";
import { unlessMalformed } from "@destiny/core/wire/reader";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { type Ed25519, openEd25519 } from "@destiny/crypto/signatures/ed25519";
import type { Timing } from "@destiny/system/time/running-time";
import type { ClusterDescription } from "../../cluster-description.ts";
import { expectedCallerOf } from "../../links/client-identity.ts";
import type { Line } from "../../links/line.ts";
import type { LinkSource } from "../../links/link-pool.ts";
import { reasonAt, type Vouched, verifyVouches } from "../../proofs/verify-vouches.ts";
import { VouchSignatures } from "../../proofs/vouch-signatures.ts";
import type { Ranking } from "../../ranking/ranking.ts";
import type { ClientKey } from "../../users/client-key.ts";
import type { ReadLinks } from "../read-links.ts";
import { MissingHostKeys } from "./missing-host-keys.ts";
import { ReadAccount } from "./read-account.ts";

/** A bundle without an answer is forgotten after this time. */
export const BUNDLE_MILLIS_MAX = 2_000;
/** Long results take time in either way of reading, so the time for their bytes counts as no loss. */
const BYTES_PER_MILLI = 1_024;

/** A call of the system's generator costs as much for this many bytes as for one nonce. */
const DRAWN_BYTES = 1_024;
let drawn: Uint8Array = new Uint8Array(0);

/** Random bytes, none of which is given out twice. */
function drawAhead(length: number): Uint8Array {
  if (drawn.length < length) drawn = new Uint8Array(randomBytes(DRAWN_BYTES));
  const bytes = drawn.slice(0, length);
  drawn = drawn.subarray(length);
  return bytes;
}

/** What reads without a slot use of their client. */
export interface ReadingClient {
  readonly id: Digest;
  readonly key: ClientKey;
  readonly cluster: ClusterDescription;
  readonly coordinator: ReplicaId | null;
  readonly ranking: Ranking;
  readonly isLinked: boolean;
  readonly timing: Timing;
  readonly line: Line;
  submit(operation: Uint8Array): Promise<unknown>;
}

/** A simulation has its own randomness and signatures. */
interface Cryptography {
  readonly randomBytes: (length: number) => Uint8Array;
  readonly verify?: Ed25519["verify"];
}

interface Epoch {
  readonly signatures: VouchSignatures;
  readonly links: ReadLinks;
}

/** Gets the verified answer, or the reason for which all queries must be ordered. */
type OnAnswer = (answer: Vouched | ReadReason) => void;

/** Sends bundles of queries to a collector, verifies the answers, and keeps the account. */
export class BundleSender {
  readonly account: ReadAccount = new ReadAccount();
  readonly client: ReadingClient;
  /** Why the last bundle has saved no time, and so why the account is closed. */
  setback: ReadReason = "member-late";
  readonly #openLinks: () => ReadLinks;
  readonly #cryptography: Cryptography;
  readonly #missingKeys: MissingHostKeys;
  /** The functions that end the bundles under way. */
  readonly #underWay = new Set<() => void>();
  #epoch: Epoch | undefined;
  #isOrderingBarrier = false;

  constructor(
    client: ReadingClient,
    openLinks: () => ReadLinks,
    given: Cryptography = { randomBytes: drawAhead },
    pool: Pick<LinkSource, "memberSources"> = {},
  ) {
    this.client = client;
    this.#openLinks = openLinks;
    this.#cryptography = given;
    this.#missingKeys = new MissingHostKeys(pool, client.timing);
  }

  /** Whether the members' keys are known. */
  get canVerify(): boolean {
    return this.#hostKeys !== undefined;
  }

  get #hostKeys(): readonly string[] | undefined {
    const { cluster } = this.client;
    return cluster.hostKeys ?? this.#missingKeys.of(cluster);
  }

  /** Needs {@link canVerify} and a linked client. Calls `done` once and later, unless {@link reset} comes first. */
  send(queries: readonly Uint8Array[], needsPosition: boolean, done: OnAnswer): void {
    const { timing, line, coordinator } = this.client;
    const { signatures, links } = this.#epoch ?? this.#enterEpoch();
    const nonce = this.#cryptography.randomBytes(NONCE_BYTES);
    const expected = expectedCallerOf(this.client.key);
    const request = encodeBundle({
      epoch: signatures.cluster.epoch ?? 0,
      nonce,
      needsPosition,
      takesPaths: true,
      queries,
      expected,
    });
    const began = timing.runningMillis();
    const stood = line.stoodMillis;
    const replica = this.client.ranking.collector(coordinator ?? 0, began * 1000);
    const end = (answer: Vouched | ReadReason): void => {
      stop();
      const outcomes = typeof answer === "object" ? answer.outcomes : [undefined];
      const missing = outcomes.indexOf(undefined);
      this.setback = missing < 0 ? "member-late" : reasonAt(answer, missing);
      this.#count(replica, { began, stoodMillis: line.stoodMillis - stood }, queries.length, outcomes);
      done(answer);
    };
    const onReply = (outcome: ReadReply["outcome"]): void =>
      end(this.#verify(outcome, digestOf(request), signatures, needsPosition));
    const poll = { replica, topic: ReadTopic.Unanimous, request, done: onReply };
    const cancel = links.start(poll);
    const timer = line.inBackground(BUNDLE_MILLIS_MAX, () => end("member-late"));
    const stop = (): void => {
      this.#underWay.delete(stop);
      timer.stop();
      cancel();
    };
    this.#underWay.add(stop);
  }

  /** Forgets the bundles under way, the links and the members. */
  reset(): void {
    for (const stop of this.#underWay) stop();
    this.#epoch?.links.close();
    this.#epoch = undefined;
    this.#missingKeys.reset();
  }

  #enterEpoch(): Epoch {
    const { cluster } = this.client;
    const { verify = openEd25519().verify } = this.#cryptography;
    const signatures = new VouchSignatures(cluster, this.#hostKeys ?? [], verify);
    this.#epoch = { signatures, links: this.#openLinks() };
    return this.#epoch;
  }

  #verify(
    outcome: ReadReply["outcome"],
    bundle: Digest,
    signatures: VouchSignatures,
    needsPosition: boolean,
  ): Vouched | ReadReason {
    if (outcome === ReadRefusal.Busy) return "busy";
    if (outcome === ReadRefusal.Unsupported) return "unsupported";
    if (typeof outcome === "number") return "refused";
    const answer = unlessMalformed(() => decodeBundleAnswer(outcome.answer, digestOf));
    if (!answer) return "refused";
    if (answer.newRuns.length > 0) {
      this.#orderBarrier(answer.newRuns);
      return "restart";
    }
    if (answer.vouches.length === 0) return "query";
    const vouched = verifyVouches(answer, { caller: this.client.id, bundle }, signatures);
    if (vouched === null || (needsPosition && !vouched.isConfirmed)) return "refused";
    return { times: outcome.times, ...vouched };
  }

  #count(
    replica: ReplicaId,
    { began, stoodMillis }: { readonly began: number; readonly stoodMillis: number },
    queries: number,
    outcomes: Vouched["outcomes"],
  ): void {
    const now = this.client.timing.runningMillis();
    let count = 0;
    let bytes = 0;
    for (const outcome of outcomes) {
      if (outcome !== undefined) count += 1;
      if (outcome?.ok === true) bytes += outcome.result.length;
    }
    // Only the results excuse a collector, so that it gains nothing by sending other bytes.
    const forBytes = Math.max(bytes / BYTES_PER_MILLI, Math.min(stoodMillis, millisAtLeastRate(bytes)));
    const netMillis = Math.max(0, now - began - forBytes);
    const { ranking, coordinator } = this.client;
    ranking.onCollected(replica, coordinator ?? 0, count < queries ? null : netMillis * 1000, now * 1000);
    this.account.onAnswered(netMillis, count / queries, now);
    if (this.account.takeMeasurement()) this.#orderBarrier([]);
  }

  #orderBarrier(runIds: readonly number[]): void {
    if (this.#isOrderingBarrier) return;
    this.#isOrderingBarrier = true;
    const { timing } = this.client;
    const began = timing.runningMillis();
    void this.client
      .submit(encodeRunBarrier(runIds))
      .then(
        () => this.account.onOrdered(timing.runningMillis() - began),
        // The members name their runs again in their next answers.
        () => undefined,
      )
      .finally(() => {
        this.#isOrderingBarrier = false;
      });
  }
}
