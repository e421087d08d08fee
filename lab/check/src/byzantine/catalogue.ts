import type { InstanceId } from "@destiny/core/kernel/ids";
import { RefusalCode, type Reply } from "@destiny/core/wire/clients/reply";
import { type Message, Proposal } from "@destiny/core/wire/peers/messages";
import { Status } from "@destiny/core/wire/peers/progress";
import { SbftShare } from "@destiny/protocols/sbft/messages";
import {
  type Behaviour,
  type BehaviourFactory,
  type Powers,
  receivers,
  someOthers,
  toEach,
} from "./behaviour.ts";
import { equivocator } from "./equivocator.ts";
import { flooder } from "./flooder.ts";
import { changed, mutated } from "./mutation.ts";
import { slotThief } from "./slot-thief.ts";

/**
 * Sends headers to the presumed O-primary, and bodies to few replicas or none (DQBFT 3.2.4, Example 3.1). If
 * the O-primary is faulty too, slots are ordered that no replica can execute.
 */
function colluder(powers: Powers): Behaviour {
  const { n, random } = powers;
  const confidants = someOthers(1, powers);
  const bodies = someOthers(random.below(2), powers);
  return {
    sends(sending) {
      const { instance, message } = sending;
      if (!(message instanceof Proposal) || message.value === null || instance >= n) return null;
      return toEach(sending, powers, (to) => {
        if (bodies.has(to)) return message;
        return confidants.has(to) ? message.header() : null;
      });
    },
  };
}

/**
 * Changes a field here and there of what it sends, for some receivers, and signs it anew where its keys can.
 */
function forger(powers: Powers): Behaviour {
  const { random, resigned } = powers;
  const rate = (1 + random.below(50)) / 100;
  return {
    sends(sending) {
      const { instance, message } = sending;
      return toEach(sending, powers, () => {
        if (!random.chance(rate)) return message;
        const changed = mutated(instance, message, random);
        if (changed === null) return null;
        return random.chance(0.5) ? resigned(instance, changed) : changed;
      });
    },
  };
}

/** Says nothing: at all, or in some instances, and does everything else as it should. */
function silent({ n, random }: Powers): Behaviour {
  const everywhere = random.chance(0.5);
  const muted = new Set<InstanceId>(
    Array.from({ length: n + 1 }, (_, instance) => instance).filter(() => random.chance(0.5)),
  );
  return {
    sends: ({ instance }) => (everywhere || muted.has(instance) ? [] : null),
    does: (effect) => (effect.type === "reply" && everywhere ? [] : null),
  };
}

/** Obstructs view changes: withholds its ViewChange, or its NewView as the next primary. */
function staleView({ random, kinds }: Powers): Behaviour {
  const hidden = kinds("view-change", "new-view").filter(() => random.chance(0.7));
  return { sends: ({ message }) => (hidden.includes(message.kind) ? [] : null) };
}

const REMEMBERED = 512;
const PERIOD = 20_000;

/** Sends again what it has seen, its own and others', much later, to others, and in other instances. */
function replayer({ self, n, random, send, every }: Powers): Behaviour {
  const remembered: { readonly instance: InstanceId; readonly message: Message }[] = [];
  const remember = (instance: InstanceId, message: Message): void => {
    const place = remembered.length < REMEMBERED ? remembered.length : random.below(REMEMBERED);
    remembered[place] = { instance, message };
  };
  every(PERIOD, () => {
    const old = remembered[random.below(remembered.length)];
    if (old === undefined) return;
    const instance = random.chance(0.2) ? random.below(n + 1) : old.instance;
    send((self + 1 + random.below(n - 1)) % n, instance, old.message);
  });
  return {
    sends({ instance, message }) {
      remember(instance, message);
      return null;
    },
    overhears: ({ from, instance, content }) => {
      if (from < n) remember(instance, content as Message);
    },
  };
}

/** Says that it is further than it is, and answers those who catch up with something else or not at all. */
function lyingSource(powers: Powers): Behaviour {
  const { random } = powers;
  const boast = random.chance(0.5) ? 1_000_000 : 5;
  const answers = powers.kinds("answer");
  const mute = random.chance(0.3);
  return {
    sends(sending) {
      const { instance, message } = sending;
      if (message instanceof Status) {
        const { executed, stable, decided, views } = message;
        const boasted = decided.map((each) => each + boast);
        const claimed = { executed: executed + boast, stable, decided: boasted, views };
        return toEach(sending, powers, () => new Status(claimed));
      }
      if (!answers.includes(message.kind)) return null;
      return toEach(sending, powers, () => (mute ? null : mutated(instance, message, random)));
    },
  };
}

const CODES = Object.values(RefusalCode);

/** Lies to clients: other results, proofs of something else, refusals of all kinds. */
function liar({ n, random }: Powers): Behaviour {
  return {
    does(effect) {
      if (effect.type !== "reply" || random.chance(0.2)) return null;
      return [{ type: "reply", reply: lie(effect.reply) }];
    },
  };

  function lie(reply: Reply): Reply {
    const { client, timestamp } = reply;
    if (reply.type === "refusal" || random.chance(0.3)) {
      const code = CODES[random.below(CODES.length)] ?? RefusalCode.Busy;
      return { type: "refusal", client, timestamp, code, coordinator: random.below(n) };
    }
    const results = reply.results.map(() => Uint8Array.of(0, random.below(2)));
    return { ...reply, results };
  }
}

/** Proposes just before it would be suspected, or delays all that it sends. */
function slowPrimary(powers: Powers): Behaviour {
  const { random, suspicionMicros, send } = powers;
  const everything = random.chance(0.3);
  const proposals = powers.kinds("proposal", "new-view");
  const delay = Math.round(suspicionMicros * (0.5 + random.below(50) / 100));
  return {
    sends(sending) {
      if (!everything && !proposals.includes(sending.message.kind)) return null;
      for (const to of receivers(sending, powers)) send(to, sending.instance, sending.message, delay);
      return [];
    },
  };
}

/** Passes on what others sent, changed: what no signature covers reaches others as it likes. */
function impersonator({ self, n, random, send }: Powers): Behaviour {
  const rate = (1 + random.below(20)) / 100;
  return {
    overhears({ from, instance, content }) {
      if (from >= n || !random.chance(rate)) return;
      const changed = mutated(instance, content as Message, random);
      const to = random.below(n);
      if (changed !== null && to !== self) send(to, instance, changed, random.below(50_000));
    },
  };
}

/** Selective sending: serves a few and leaves the others out, with everything or only with proofs. */
function withholder(powers: Powers): Behaviour {
  const { n, random } = powers;
  const favoured = someOthers(random.below(n - 1), powers);
  const proofs = random.chance(0.4) ? powers.kinds("proof") : null;
  return {
    sends(sending) {
      if (proofs?.includes(sending.message.kind) === false) return null;
      return toEach(sending, powers, (to) => (favoured.has(to) ? sending.message : null));
    },
  };
}

/** Every way to be Byzantine, by name. */
export const BEHAVIOURS: Readonly<Record<string, BehaviourFactory>> = {
  silent,
  withholder,
  replayer,
  forger,
  impersonator,
  equivocator,
  colluder,
  "slot-thief": slotThief,
  flooder,
  "stale-view": staleView,
  "lying-source": lyingSource,
  "bad-shares": badShares,
  "slow-primary": slowPrimary,
  liar,
};

/** Behaviours that a plan may choose from. */
export const BEHAVIOUR_NAMES: readonly string[] = Object.keys(BEHAVIOURS);

/** Gives collectors shares and signatures that do not hold, always or now and then. */
function badShares(powers: Powers): Behaviour {
  const { random } = powers;
  const rate = random.chance(0.5) ? 1 : 0.3;
  return {
    sends(sending) {
      const { message } = sending;
      if (!("share" in message) || !random.chance(rate)) return null;
      return toEach(sending, powers, () => withShare(message, random.below(256)));
    },
  };
}

function withShare(message: Message & { readonly share?: unknown }, first: number): Message {
  if (!(message.share instanceof Uint8Array)) return message;
  const share = spoil(message.share, first);
  return changed(message, message instanceof SbftShare ? spoiltPaths(message, share, first) : { share });
}

/** Where there is a share for each path, one of them may be good. */
function spoiltPaths(message: SbftShare, share: Uint8Array, first: number): object {
  const fast = spoil(message.fast, first);
  return [{ share }, { fast }, { share, fast }][first % 3] ?? {};
}

function spoil(bytes: Uint8Array, first: number): Uint8Array {
  const share = bytes.slice();
  if (share.length > 0) share[0] = (share[0] ?? 0) ^ (first | 1);
  return share;
}
