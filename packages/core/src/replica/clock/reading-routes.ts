import { peersOf } from "../../kernel/ids.ts";
import type { Orderer } from "../../ordering/orderer.ts";
import type { Request } from "../../wire/clients/request.ts";
import { Forward } from "../../wire/peers/forward.ts";
import type { PartContext } from "../base/part-context.ts";
import type { RequestHandler } from "../intake/request-handler.ts";

/** The parts of a replica that are needed to get a reading of its clock proposed. */
export interface ReadingRoutes {
  readonly orderer: Pick<Orderer, "routing">;
  readonly handler: Pick<RequestHandler, "hosts" | "coordinatorOf">;
}

/**
 * Passes a reading of this replica's clock to a replica that can propose it. `repeats` is the number of this
 * replica's earlier readings in the round.
 */
export function routeReading(
  { self, faults, port }: PartContext,
  { orderer, handler }: ReadingRoutes,
  request: Request,
  repeats: number,
): void {
  const { partitioned, away } = orderer.routing;
  const mayHold = !partitioned || !away.includes(self);
  if (mayHold) handler.hosts.onReading(request);
  if (partitioned) {
    if (mayHold && repeats === 0) return;
    // This replica may be unable to propose, so each repetition of the reading goes to another peer.
    const helpers = peersOf(self, faults.n).filter((peer) => !away.includes(peer));
    const helper = helpers[(self + repeats) % helpers.length];
    if (helper !== undefined) port.send(helper, new Forward(request));
    return;
  }
  // A repeated reading is broadcast, so that all replicas wait for it and suspect a primary that leaves it
  // out. One replica's complaint would not end the view.
  if (repeats > 0) return port.broadcast(new Forward(request));
  const coordinator = handler.coordinatorOf(request.client);
  if (coordinator !== self) port.send(coordinator, new Forward(request));
}
