import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { RefusalCode } from "@destiny/core/wire/clients/reply";
import { OldClusterError, RefusedError } from "../client-errors.ts";
import { UserRefusedError } from "../users/user-errors.ts";
import { Audience } from "./audience.ts";
import type { HintSources } from "./hint-sources.ts";
import type { LiveReads, ReadPieces } from "./live-reads.ts";
import { digestOfAll, type Piece } from "./piece.ts";
import { QueryHints, type ReceivedHint } from "./query-hints.ts";

/** A result is stale after so many seconds in which feeds were missing, or a sync or a read did not succeed. */
const STALE_SECONDS = 3;
/** The pause after a failed read doubles from one second up to this. */
const PAUSE_SECONDS_MAX = 8;

/** What the subscriptions of a client share. */
export interface SubscriptionHost {
  oneCorrect(): number;
  readonly sources: Pick<
    HintSources,
    "areEnough" | "cannotSync" | "pollSeconds" | "graceSeconds" | "onChanged" | "replace" | "suspect"
  >;
  readonly reads: Pick<LiveReads, "read">;
}

/** Takes the outcomes of one live query from equal hints, or else from reads, and passes them to its audience. */
export class Subscription {
  readonly id: number;
  readonly operations: readonly Uint8Array[];
  readonly audience: Audience = new Audience();
  readonly hints: QueryHints;
  /** The shown outcomes. Before those, the ones that other subscriptions have for the same operations. */
  pieces: readonly Piece[];
  readonly #host: SubscriptionHost;
  /** The replicas whose hints are not verified, and that have sent one since the last read began. */
  readonly #hinting = new Set<ReplicaId>();
  #shown: Digest = "";
  /** Hints wait during a read, because they have no order with it. */
  #isReading = false;
  #willSettle = false;
  #secondsInDoubt = 0;
  /** The seconds for which the sync under way has had enough feeds. */
  #syncSeconds = 0;
  #failedReads = 0;
  #pauseSeconds = 0;

  constructor(
    id: number,
    operations: readonly Uint8Array[],
    pieces: readonly Piece[],
    host: SubscriptionHost,
  ) {
    this.id = id;
    this.operations = operations;
    this.pieces = pieces;
    this.#host = host;
    this.hints = new QueryHints(host.oneCorrect);
  }

  /** The number of the sync under way, or 0. */
  get syncNumber(): number {
    return this.hints.syncNumber;
  }

  onHint(replica: ReplicaId, hint: ReceivedHint): void {
    this.hints.add(replica, hint);
    if (!hint.isVerified) this.#hinting.add(replica);
    this.settleSoon();
  }

  /** Of the pushes that arrive together, only the newest is verified and shown. Demands share one sync. */
  settleSoon(): void {
    if (this.#willSettle) return;
    this.#willSettle = true;
    queueMicrotask(() => {
      this.#willSettle = false;
      this.#settle();
    });
  }

  /** Called once a second. With `polls`, the query is read without a hint. */
  tick(polls: boolean): void {
    const { pollSeconds, graceSeconds } = this.#host.sources;
    this.#countSecond();
    if (!this.#mayRead) return;
    if (polls || this.hints.needsSlot || this.#syncSeconds >= pollSeconds) return void this.#read();
    // A barrier takes longer than a push, and much longer in a crowd.
    const mayBeLate = this.syncNumber === 0 || this.#syncSeconds > pollSeconds / 2;
    const replica = mayBeLate ? this.hints.overdue(this.#shown, graceSeconds) : undefined;
    if (replica !== undefined) void this.#read({ replica, isOverdue: true });
    else if (this.#isStale || this.audience.hasDemand) this.#settle();
  }

  #countSecond(): void {
    const { areEnough } = this.#host.sources;
    const isInDoubt = !areEnough || this.#isReading || this.audience.hasDemand;
    this.hints.tick();
    this.#secondsInDoubt = isInDoubt || this.#isStale ? this.#secondsInDoubt + 1 : 0;
    if (this.#isStale) this.audience.setStale(true);
    this.#syncSeconds = areEnough && this.syncNumber > 0 ? this.#syncSeconds + 1 : 0;
    this.#pauseSeconds -= 1;
  }

  get #isStale(): boolean {
    return this.#secondsInDoubt >= STALE_SECONDS;
  }

  get #mayRead(): boolean {
    return !this.#isReading && this.#pauseSeconds <= 0 && !this.audience.isEmpty;
  }

  /** Acts on the hints that have come, and on the demands. */
  #settle(): void {
    const { audience, hints } = this;
    const { sources } = this.#host;
    if (this.#isReading || audience.isEmpty) return;
    const { syncNumber } = hints;
    const agreed = hints.takeAgreement(this.#shown, this.pieces);
    if (agreed !== undefined) this.#show(agreed.digest, agreed.pieces, syncNumber, syncNumber > 0);

    if (this.#isStale && sources.areEnough && !audience.hasDemand) audience.demand();
    if (audience.hasDemand && hints.syncNumber === 0) {
      hints.beginSync(audience.begin());
      this.#syncSeconds = 0;
      sources.onChanged(this.id);
    }
    if (!this.#mayRead) return;
    const replica = [...this.#hinting].find((each) => hints.differs(each, this.#shown));
    if (replica !== undefined) void this.#read({ replica, isOverdue: false });
    else if (audience.hasDemand && (hints.needsSlot || sources.cannotSync)) void this.#read();
  }

  /** `cause` is the replica whose hint has led to the read. */
  async #read(cause?: { readonly replica: ReplicaId; readonly isOverdue: boolean }): Promise<void> {
    const { audience, hints } = this;
    const { reads, sources } = this.#host;
    const met = audience.begin();
    // A faulty replica could confirm a result as soon as it sees the read.
    const confirms = cause?.isOverdue === true ? hints.confirmations(this.#shown) : undefined;
    const wasSyncing = this.syncNumber > 0;
    this.#isReading = true;
    this.#hinting.clear();
    const answer: ReadPieces | undefined = await reads
      .read(this.operations, () => !audience.isEmpty)
      .catch((error) => void this.#onReadError(error));
    if (answer === undefined) this.#onFailedRead();
    else if (!audience.isEmpty) {
      const digest = digestOfAll(answer.pieces);
      const isVain = digest === this.#shown && !wasSyncing;
      if (isVain && cause !== undefined && hints.blame(cause.replica))
        sources.replace(cause.replica, "misled");
      if (!isVain && confirms !== undefined) sources.suspect((replica) => !confirms(replica, digest));
      hints.onRead(answer);
      this.#show(digest, answer.pieces, met, true);
    }
    this.#isReading = false;
    this.#settle();
  }

  #onReadError(error: unknown): void {
    const isRemoved = error instanceof RefusedError && error.code === RefusalCode.NotAdmitted;
    // A user's renewal goes on, so the outcomes are only stale.
    const isLapsed = error instanceof UserRefusedError;
    if (isRemoved || isLapsed || error instanceof OldClusterError) this.audience.refuse(error, isLapsed);
  }

  /** The query is in doubt until a sync or a read succeeds. */
  #onFailedRead(): void {
    this.#pauseSeconds = Math.min(2 ** this.#failedReads, PAUSE_SECONDS_MAX);
    this.#failedReads += 1;
    this.audience.demand();
  }

  /** `isPresent` says that the outcomes come from a sync or a read, which has met the demands up to `met`. */
  #show(digest: Digest, pieces: readonly Piece[], met: number, isPresent: boolean): void {
    const isNew = digest !== this.#shown;
    if (isNew) this.hints.onChanged();
    if (isNew) this.pieces = pieces;
    this.#shown = digest;
    const outcomes = this.pieces.map(({ outcome }) => outcome);
    this.audience.show(outcomes, isNew, met);
    if (!isPresent) return;
    this.#failedReads = 0;
    this.#pauseSeconds = 0;
    if (!this.#host.sources.areEnough) return;
    this.#secondsInDoubt = 0;
    this.audience.setStale(false);
  }
}
