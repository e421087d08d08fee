import type { Random } from "@destiny/core/kernel/random";
import { type ClientRead, ReadTopic } from "@destiny/core/replica/base/read-source";
import type { CertifiedRead } from "@destiny/core/wire/clients/client-reads";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { VirtualTiming } from "../../links/virtual-timing.ts";
import { oneOf } from "../../plan/plan.ts";
import { falsePush, falseResult, withAnswers } from "./hint-lies.ts";

const LATE_MILLIS_MAX = 2_000;

interface Gateway {
  readonly timing: VirtualTiming;
  readonly random: Random;
  /** The pushes of all feeds that have passed, with the present one. */
  readonly seen: CertifiedRead[];
}

type GatewayLie = (push: CertifiedRead, send: ClientRead["reply"], gateway: Gateway) => void;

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
  forged: (push, send) =>
    send(falsePush(push, (hints) => hints.map((hint) => ({ ...hint, ...falseResult() })), digestOf)),
};

/** Passes a client's reads through a gateway. `choose` gives the lie for each push, or none. */
export function lyingGateway(
  { timing, random }: Omit<Gateway, "seen">,
  choose: () => GatewayLie | undefined,
): (read: ClientRead) => ClientRead {
  const gateway: Gateway = { timing, random, seen: [] };
  return (read) => {
    if (read.topic !== ReadTopic.Push) return read;
    return withAnswers(read, (push) => {
      gateway.seen.push(push);
      const lie = choose();
      if (lie === undefined) read.reply(push);
      else lie(push, read.reply, gateway);
    });
  };
}

/** The read without its offer of pushes, which a faulty replica or gateway can withhold. */
export function withoutOffer(read: ClientRead): ClientRead {
  if (read.topic !== ReadTopic.Live) return read;
  return withAnswers(read, (real) => read.reply({ ...real, certificate: new Uint8Array(0) }));
}
