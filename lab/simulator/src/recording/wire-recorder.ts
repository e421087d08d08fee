import type { Micros } from "@destiny/core/kernel/ids";
import type { ClientMessage } from "@destiny/core/wire/clients/client-protocol";
import { RefusalCode } from "@destiny/core/wire/clients/reply";
import type { Message } from "@destiny/core/wire/peers/messages";
import { MESSAGES } from "@destiny/protocols/frames";
import type { Instant } from "../machine/machine.ts";
import type { Address } from "../network/latency.ts";
import type { Links } from "../network/links.ts";
import type { NetworkProbe } from "../network/network-probe.ts";
import type { Deliver, ForClient, Sending, Shipment, Way } from "../network/shipment.ts";
import type { Commands } from "./commands.ts";
import { type Draft, type EventLog, UNLISTED } from "./event-log.ts";
import { fieldsOf } from "./fields.ts";
import type { EventId, Step, Transmission } from "./format.ts";

type Copy = Draft<Transmission>;
type Description = Pick<
  Transmission,
  "instance" | "kind" | "role" | "slot" | "fields" | "commands" | "bytes"
>;

const NOT_YET = { left: null, arrived: null, received: null, verifying: null, verified: null, handled: null };
const REFUSALS = new Map<number, string>(Object.entries(RefusalCode).map(([name, code]) => [code, name]));

/** Records each copy of each message from its sender to its receiver, and the steps of clients. */
export class WireRecorder implements NetworkProbe {
  /** The step of the replica whose effect is being carried out. */
  replicaStep: EventId | null = null;
  /** The copy that is being handed to its receiver. */
  arriving: Copy | undefined;
  readonly #log: EventLog;
  readonly #commands: Commands;
  readonly #n: number;
  #links: Links | null = null;
  /** The step of the client that is handling a reply. */
  #clientStep: EventId | null = null;
  /** By receiver: the copies of the message that was sent last. */
  #leaving = new Map<Address, Copy>();
  readonly #shipped = new WeakMap<Shipment, ReadonlyMap<Address, Copy>>();
  readonly #parcels = new WeakMap<Way, { readonly copy: Copy; landings: number }>();
  /** The last description, kept because a broadcast is sent as one parcel for each receiver. */
  #described: {
    readonly content: object;
    readonly step: EventId | null;
    readonly description: Description;
  } | null = null;

  constructor(log: EventLog, commands: Commands, n: number) {
    this.#log = log;
    this.#commands = commands;
    this.#n = n;
  }

  ship(shipment: Shipment, from: Address, to: Address | null, at: Instant): void {
    if (!this.#begin(from, shipment.content)) return;
    const receivers = to === null ? [...Array(this.#n).keys()].filter((each) => each !== from) : [to];
    for (const each of receivers) this.#copy({ from, to: each }, shipment, at);
    this.#shipped.set(shipment, this.#leaving);
  }

  send(parcel: Way & Omit<Sending, "bytes">, bytes: number, at: Instant): void {
    if (!this.#begin(parcel.from, parcel.content)) return;
    this.#parcels.set(parcel, { copy: this.#copy(parcel, { ...parcel, bytes }, at), landings: 0 });
  }

  land(parcel: Way, shipment: Shipment, at: Micros): void {
    const sent = this.#parcels.get(parcel);
    if (sent === undefined) return;
    sent.landings += 1;
    const copy = sent.landings === 1 ? sent.copy : { ...sent.copy, ...NOT_YET, id: UNLISTED, handler: null };
    if (copy !== sent.copy) this.#log.add(copy);
    Object.assign(copy, { left: sent.copy.left ?? copy.at, arrived: at, fate: "open" });
    this.#shipped.set(shipment, new Map([[parcel.to, copy]]));
  }

  watch(links: Links): void {
    this.#links = links;
    links.onCrossing = (to, left, arrival) => this.#cross(to, left, arrival);
  }

  /** The name of a party's region; null if the network has no regions. */
  regionOf(party: Address): string | null {
    return this.#links?.regions[this.#links.regionOf(party)] ?? null;
  }

  #cross(to: Address, left: Instant, arrival: Micros): void {
    const copy = this.#leaving.get(to);
    if (copy !== undefined) Object.assign(copy, { left: Math.floor(left), arrived: arrival, fate: "open" });
  }

  delivering(deliver: Deliver): Deliver {
    return (shipment, from, to) => {
      const copy = this.#shipped.get(shipment)?.get(to);
      if (copy !== undefined) Object.assign(copy, { received: this.#log.now, fate: "ignored" });
      this.arriving = copy;
      if (to >= this.#n) this.#clientStep = this.#handleReply(to, copy);
      deliver(shipment, from, to);
      this.arriving = undefined;
      this.#clientStep = null;
    };
  }

  #handleReply(party: Address, copy: Copy | undefined): EventId | null {
    const at = this.#log.now;
    const cause = copy === undefined ? null : this.#log.add(copy);
    const times = { at, start: at, end: at };
    const step: Draft<Step> = {
      type: "step",
      id: UNLISTED,
      party,
      ...times,
      trigger: "message",
      cause,
      state: null,
    };
    const handler = this.#log.add(step);
    if (copy === undefined) return handler;
    Object.assign(copy, { verifying: at, verified: at, handled: at, handler, fate: "handled" });
    this.#commands.replied(copy.commands, handler);
    return handler;
  }

  /**
   * Begins to record a message that is sent now. Returns false if the message is too far from the window to
   * be tracked.
   */
  #begin(from: Address, content: object): boolean {
    const message = content as ClientMessage;
    if (from >= this.#n && message.type === "submit") this.#commands.sent(from, message.request);
    if (this.#leaving.size > 0) this.#leaving = new Map();
    return this.#log.isNear;
  }

  /** Records one copy of a message. The copy counts as lost until the network reports its arrival time. */
  #copy(way: Way, sending: Sending, at: Instant): Copy {
    const { from, to } = way;
    const step = from < this.#n ? this.replicaStep : this.#clientStep;
    const { content } = sending;
    const known = this.#described;
    const isKnown = known?.content === content && known.step === step && to < this.#n;
    const description = isKnown ? known.description : this.#describe(way, sending);
    this.#described = { content, step, description };
    const head = { type: "message", id: UNLISTED, party: from, at: Math.floor(at), step, to } as const;
    const copy: Copy = { ...head, ...description, ...NOT_YET, handler: null, fate: "lost" };
    this.#log.add(copy);
    this.#leaving.set(to, copy);
    return copy;
  }

  #describe({ from, to }: Way, { instance, content, bytes }: Sending): Description {
    const fields = fieldsOf(content);
    const common = { instance: null, role: null, slot: null, bytes: Math.round(bytes), fields };
    if (to >= this.#n) {
      const reply = content as ForClient;
      if (reply.type === "notice") return { ...common, kind: "Notice", commands: [] };
      const commands = this.#commands.of(to, reply.timestamp);
      if (reply.type !== "refusal") return { ...common, kind: "Reply", commands };
      return {
        ...common,
        kind: "Refusal",
        commands,
        fields: { ...fields, code: REFUSALS.get(reply.code) ?? null },
      };
    }
    if ("inquiry" in content) return { ...common, kind: "Inquiry", commands: [] };
    const commands = this.#commands.within(content);
    if (from >= this.#n)
      return { ...common, kind: "assign" in content ? "AssignRequest" : "Request", commands };
    const { kind, seq } = content as Message & { readonly seq?: unknown };
    const entry = MESSAGES[kind];
    const names = { kind: entry?.name ?? `kind ${kind}`, role: entry?.roles?.[0] ?? null };
    return { ...common, ...names, instance: wholeOrNull(instance), slot: wholeOrNull(seq), commands };
  }
}

/** The value if it is a whole number, else null. A Byzantine replica may put any number into a message. */
export function wholeOrNull(value: unknown): number | null {
  return Number.isSafeInteger(value) && (value as number) >= 0 ? (value as number) : null;
}
