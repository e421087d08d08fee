import { OWN_MESSAGE_KINDS } from "@destiny/core/own/definition";
import type { MessageEntry } from "@destiny/core/wire/peers/message-table";
import { MESSAGES } from "@destiny/protocols/frames";
import type { Charges, Cost, CostProfile } from "./cost-profile.ts";
import type { RoundPrices } from "./rounds.ts";

/** The quantities by which a price is multiplied. */
export interface Quantity {
  readonly bytes: number;
  readonly requests: number;
  readonly commands: number;
  readonly shares: number;
  readonly receivers: number;
}

/** A {@link Cost} with 0 for each missing number, multiplied by the profile's overhead factor. */
export class Price {
  readonly #micros: number;
  readonly #perByte: number;
  readonly #perCommand: number;
  readonly #perRequest: number;
  readonly #perShare: number;
  readonly #perShareSquared: number;
  readonly #perReceiver: number;
  readonly #perReceiverByte: number;
  /** Whether the price is 0 for every quantity. */
  readonly free: boolean;

  constructor(cost: Cost | undefined, factor: number) {
    this.#micros = (cost?.micros ?? 0) * factor;
    this.#perByte = ((cost?.nanosPerByte ?? 0) * factor) / 1000;
    this.#perCommand = (cost?.microsPerCommand ?? 0) * factor;
    this.#perRequest = (cost?.microsPerRequest ?? 0) * factor;
    this.#perShare = (cost?.microsPerShare ?? 0) * factor;
    this.#perShareSquared = (cost?.microsPerShareSquared ?? 0) * factor;
    this.#perReceiver = (cost?.microsPerReceiver ?? 0) * factor;
    this.#perReceiverByte = ((cost?.nanosPerReceiverByte ?? 0) * factor) / 1000;
    this.free = Object.values(cost ?? {}).every((value) => value * factor === 0);
  }

  /** The microseconds for a message of this size. */
  ofBytes(bytes: number): number {
    return this.#micros + this.#perByte * bytes;
  }

  of({ bytes, requests, commands, shares, receivers }: Quantity): number {
    const parts = this.#perRequest * requests + this.#perCommand * commands;
    const each = receivers * (this.#perReceiver + this.#perReceiverByte * bytes);
    return this.ofBytes(bytes) + parts + each + shares * (this.#perShare + this.#perShareSquared * shares);
  }
}

/** The prices of one kind of work, for the event loop and for the workers. */
export interface Tariff {
  readonly loop: Price;
  readonly before: Price;
  readonly beside: Price;
}

/** Tariffs by kind of message. An array is used because every message needs a lookup. */
export type MessageTariffs = readonly Tariff[];

/** All prices of a machine. */
export interface PriceList {
  readonly receive: MessageTariffs;
  readonly send: MessageTariffs;
  readonly prepare: MessageTariffs;
  /**
   * Returns the tariff of a named part of a message. Null if the profile prices messages by their kinds
   * alone.
   */
  readonly contents: ((name: string) => Tariff) | null;
  /** The profile's factor on what a payer (`loop`, `before` or `beside`) spends on a kind of message. */
  factor(group: string, kind: number, payer: string): number;
  certify(claim: string): Tariff;
  combine(scheme: string): Tariff;
  readonly request: Tariff;
  readonly reply: Tariff;
  readonly execute: Tariff;
  readonly record: Tariff;
  readonly own: Tariff;
  readonly rounds: RoundPrices;
  /** `sign` and `verify` are paid by clients. */
  readonly sign: Tariff;
  readonly verify: Tariff;
}

/** The prices of a profile. With `cpu` false, all prices are 0. */
export function priceList(profile: CostProfile, cpu: boolean): PriceList {
  const factor = cpu ? profile.overhead.factor : 0;
  const others = named(profile.other, factor);
  return {
    receive: byKind(profile.receive, factor),
    send: byKind(profile.send, factor),
    prepare: byKind(profile.prepare, factor),
    contents: profile.contents === undefined ? null : named(profile.contents, factor),
    factor: (group, kind, payer) => {
      const { factors } = profile;
      if (factors === undefined) return 1;
      const path = `${group}.${MESSAGES[kind]?.name}`;
      return (factors[path] ?? 1) * (factors[`${path}.${payer}`] ?? 1);
    },
    certify: named(profile.certify, factor),
    combine: named(profile.combine, factor),
    request: others("request"),
    reply: others("reply"),
    execute: others("execute"),
    record: others("record"),
    own: others("own"),
    rounds: {
      wake: loopMicros(profile, "wake", factor),
      read: loopMicros(profile, "read", factor),
      flush: loopMicros(profile, "flush", factor),
      sync: loopMicros(profile, "sync", factor),
    },
    sign: others("sign"),
    verify: others("verify"),
  };
}

/**
 * The event loop's microseconds for a charge in `other`; 0, and not the default, if the profile does not name
 * it.
 */
function loopMicros({ other }: CostProfile, name: string, factor: number): number {
  return new Price(other[name]?.loop, factor).ofBytes(0);
}

function byKind(charges: Charges, factor: number): MessageTariffs {
  const find = named(charges, factor);
  return MESSAGES.map((entry, kind) => {
    if (entry === undefined) return find("default");
    const { name, costsLike = usualLike(entry, kind) } = entry;
    return find(name in charges ? name : costsLike);
  });
}

/**
 * The kind whose price a message pays by default. A user's message that carries a batch pays like a
 * PrePrepare.
 */
function usualLike({ name, roles, log }: MessageEntry, kind: number): string {
  const carriesBatch = log === "value" || roles?.includes("proposal") === true;
  return kind >= OWN_MESSAGE_KINDS.first && carriesBatch ? "PrePrepare" : name;
}

function named(charges: Charges, factor: number): (name: string) => Tariff {
  const tariffs = new Map<string, Tariff>();
  for (const [name, charge] of Object.entries(charges)) {
    tariffs.set(name, {
      loop: new Price(charge.loop, factor),
      before: new Price(charge.before, factor),
      beside: new Price(charge.beside, factor),
    });
  }
  const nothing = new Price(undefined, 0);
  const other = tariffs.get("default") ?? { loop: nothing, before: nothing, beside: nothing };
  return (name) => tariffs.get(name) ?? other;
}
