import type { Micros } from "@destiny/core/kernel/ids";
import type { Instant } from "../machine/machine.ts";
import type { Address } from "./latency.ts";
import type { Links } from "./links.ts";
import type { Deliver, Sending, Shipment, Way } from "./shipment.ts";

/** Is told what becomes of every message, and changes nothing. Counted votes and time slices are not told. */
export interface NetworkProbe {
  /** Links are about to carry a shipment to one party, or to all other replicas if `to` is null. */
  ship(shipment: Shipment, from: Address, to: Address | null, at: Instant): void;
  /** A single parcel is sent, which rules may lose, delay or copy. */
  send(parcel: Way & Omit<Sending, "bytes">, bytes: number, at: Instant): void;
  /** A copy of a parcel that was sent will arrive as this shipment. */
  land(parcel: Way, shipment: Shipment, at: Micros): void;
  /** These links carry the messages. */
  watch(links: Links): void;
  /** The same delivery, watched. */
  delivering(deliver: Deliver): Deliver;
}
