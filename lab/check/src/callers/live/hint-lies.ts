import { DIGEST_BYTES, type Digest } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { Random } from "@destiny/core/kernel/random";
import type { ClientRead } from "@destiny/core/replica/base/read-source";
import { encodeJson } from "@destiny/core/service/values/canonical-json";
import type { PushFrame } from "@destiny/core/wire/clients/client-reads";
import { feedNameOf, type KeyAgreement, MessageChain } from "@destiny/core/wire/clients/feed-keys";
import {
  decodeFeedRequest,
  decodeOffer,
  decodePush,
  encodePush,
  FEED_ITEMS_MAX,
  type Hint,
  NEEDS_SLOT,
} from "@destiny/core/wire/clients/live-messages";
import { encodeOutcome } from "@destiny/core/wire/clients/reply";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { oneOf } from "../../plan/plan.ts";

/** A client numbers its live queries from 1. */
const GUESSED_IDS = [1, 2, 3, 4, 5, 6, 7, 8];
const FAR_AHEAD = 2 ** 40;
const INVENTED = { seq: FAR_AHEAD, entry: 0, syncNumber: FAR_AHEAD, patienceSeconds: 0 };

/** What a liar knows beside the true hints of one push. */
interface Knowledge {
  readonly random: Random;
  /** The earlier hints for the same query of this client. */
  earlier(hint: Hint): readonly Hint[];
  /** The earlier hints for other queries and other clients. */
  others(hint: Hint): readonly Hint[];
}

export type HintLie = (real: readonly Hint[], knowledge: Knowledge) => readonly Hint[];

/** A well-formed outcome that no query of a workload has, with its digest. */
export function falseResult(number = 0): Pick<Hint, "digest" | "pieces"> {
  const outcome = encodeOutcome({ ok: true, result: encodeJson(-1 - number) });
  return { digest: digestOf(outcome), pieces: [{ index: 0, bytes: outcome }] };
}

/** A lie that changes each true hint. */
function changing(change: (hint: Hint, knowledge: Knowledge) => Partial<Hint>): HintLie {
  return (real, knowledge) => real.map((hint) => ({ ...hint, ...change(hint, knowledge) }));
}

/** A lie that gives each true hint the result of another. */
function withResultOf(choose: (hint: Hint, knowledge: Knowledge) => Hint | undefined): HintLie {
  return changing((hint, knowledge) => {
    const { digest, pieces } = choose(hint, knowledge) ?? hint;
    return { digest, pieces };
  });
}

type LieName =
  | "withheld"
  | "invented"
  | "falsified"
  | "needs a slot"
  | "delayed"
  | "previous result"
  | "replayed"
  | "another's result"
  | "far ahead"
  | "far behind"
  | "synced at once"
  | "never synced"
  | "bytes withheld"
  | "bytes forged";

/** What a faulty replica may send in the place of its hints, while its feeds seem to work. */
export const HINT_LIES: Readonly<Record<LieName, HintLie>> = {
  withheld: () => [],
  invented: (_, { random }) =>
    GUESSED_IDS.map((id) => ({ ...INVENTED, ...falseResult(random.below(1_000)), id })),
  falsified: changing(() => falseResult()),
  "needs a slot": changing(() => ({ digest: NEEDS_SLOT })),
  delayed: (real, { earlier }) => real.flatMap((hint) => earlier(hint).slice(-1)),
  "previous result": withResultOf((hint, { earlier }) => earlier(hint).at(-1)),
  replayed: withResultOf((hint, { earlier, random }) => oneOf([hint, ...earlier(hint)], random)),
  "another's result": withResultOf((hint, { others }) => others(hint).at(-1)),
  "far ahead": changing(({ seq }) => ({ seq: seq + FAR_AHEAD, patienceSeconds: 0xffff })),
  "far behind": changing(() => ({ seq: 1 })),
  "synced at once": changing(() => ({ syncNumber: FAR_AHEAD })),
  "never synced": changing(() => ({ syncNumber: 0 })),
  "bytes withheld": changing(() => ({ pieces: [] })),
  "bytes forged": changing(() => ({ pieces: falseResult().pieces })),
};

/** Changes the hints of one faulty replica, which has the keys of its feeds. */
export class HintLiar {
  readonly #random: Random;
  readonly #keys: () => KeyAgreement;
  readonly #seen: { readonly client: Digest; readonly hint: Hint }[] = [];

  /** `keys` gives the key pair of the replica's present run. */
  constructor(random: Random, keys: () => KeyAgreement) {
    this.#random = random;
    this.#keys = keys;
  }

  /** The read of a feed, with a `push` that replaces the hints. */
  falsify(read: ClientRead, lie: HintLie): ClientRead {
    const { client, request } = read;
    let chain: MessageChain | undefined;
    const push = (real: PushFrame): void => {
      if (chain !== undefined)
        return read.push?.(falsePush(real, (hints) => this.#tell(client, hints, lie), chain));
      const name = feedNameOf(request, decodeOffer(real.head).serial, digestOf);
      const mac = this.#keys().macWith(decodeFeedRequest(request).publicKey, client, name);
      chain = new MessageChain(present(mac, "a client's usable key"), "replica");
      read.push?.(real);
    };
    return { ...read, push };
  }

  #tell(client: Digest, real: readonly Hint[], lie: HintLie): readonly Hint[] {
    const seenWith = (isSame: boolean) => (hint: Hint) =>
      this.#seen.flatMap((each) =>
        (each.client === client && each.hint.id === hint.id) === isSame ? each.hint : [],
      );
    const told = lie(real, { random: this.#random, earlier: seenWith(true), others: seenWith(false) });
    for (const hint of real) this.#seen.push({ client, hint });
    return told;
  }
}

/** The push with other hints. Reading a push needs no key. */
export function falsePush(
  real: PushFrame,
  change: (hints: readonly Hint[]) => readonly Hint[],
  chain: MessageChain,
): PushFrame {
  const push = decodePush({ ...real, head: real.head.subarray(0, -DIGEST_BYTES) });
  const { head, bodies } = encodePush({ ...push, hints: change(push.hints).slice(0, FEED_ITEMS_MAX) }, push);
  return { head: chain.sign(head), bodies };
}
