import type { Random } from "@destiny/core/kernel/random";
import { type ClientRead, ReadTopic } from "@destiny/core/replica/base/read-source";
import type { PushFrame } from "@destiny/core/wire/clients/client-reads";
import { MessageChain } from "@destiny/core/wire/clients/feed-keys";
import { decodeOffer, encodeOffer } from "@destiny/core/wire/clients/live-messages";
import { unlessMalformed } from "@destiny/core/wire/reader";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { VirtualTiming } from "../../links/virtual-timing.ts";
import { oneOf } from "../../plan/plan.ts";
import { falsePush, falseResult } from "./hint-lies.ts";

const LATE_MILLIS_MAX = 2_000;

interface Gateway {
  readonly timing: VirtualTiming;
  readonly random: Random;
  /** The pushes of all feeds that have passed, with the present one. */
  readonly seen: PushFrame[];
}

type GatewayLie = (push: PushFrame, send: (push: PushFrame) => void, gateway: Gateway) => void;

/** What a page's gateway may do with a push. It sees all feeds, and has the key of none. */
export const GATEWAY_LIES: Readonly<Record<string, GatewayLie>> = {
  dropped: () => undefined,
  repeated(push, send) {
    send(push);
    send(push);
  },
  reordered: (push, send, { timing, random }) =>
    timing.after(random.below(LATE_MILLIS_MAX), () => send(push)),
  swapped: (_, send, { seen, random }) => send(oneOf(seen, random)),
  forged(push, send) {
    const chain = new MessageChain(digestOf, "replica");
    const forge = () =>
      falsePush(push, (hints) => hints.map((hint) => ({ ...hint, ...falseResult() })), chain);
    // An offer has no hints.
    send(unlessMalformed(forge) ?? push);
  },
  "outcomes changed": (push, send) => send({ ...push, bodies: push.bodies.map((body) => body.toReversed()) }),
};

/** Passes a client's reads through a gateway. `choose` gives the lie for each push, or none. */
export function lyingGateway(
  { timing, random }: Omit<Gateway, "seen">,
  choose: () => GatewayLie | undefined,
): (read: ClientRead) => ClientRead {
  const gateway: Gateway = { timing, random, seen: [] };
  return (read) => {
    const send = read.push;
    if (read.topic !== ReadTopic.Feed || send === undefined) return read;
    const push = (frame: PushFrame): void => {
      gateway.seen.push(frame);
      const lie = choose();
      if (lie === undefined) send(frame);
      else lie(frame, send, gateway);
    };
    return { ...read, push };
  };
}

/** The read without the signature of its offer, which a faulty replica or gateway can withhold. */
export function withoutOffer(read: ClientRead): ClientRead {
  if (read.topic !== ReadTopic.Feed) return read;
  let isFirst = true;
  const push = (frame: PushFrame): void => {
    const head = isFirst
      ? encodeOffer({ ...decodeOffer(frame.head), signature: new Uint8Array(0) })
      : frame.head;
    isFirst = false;
    read.push?.({ ...frame, head });
  };
  return { ...read, push };
}
