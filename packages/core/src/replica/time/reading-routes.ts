import type { Port } from "../../effects/port.ts";
import type { FaultModel } from "../../kernel/fault-model.ts";
import { peersOf, type ReplicaId } from "../../kernel/ids.ts";
import type { Orderer } from "../../ordering/orderer.ts";
import { Forward } from "../../wire/forward.ts";
import type { Request } from "../../wire/request.ts";
import type { RequestHandler } from "../request-handler.ts";

/** The parts of a replica through which its readings reach the order. */
export interface ReadingRoutes {
  readonly self: ReplicaId;
  readonly faults: FaultModel;
  readonly port: Pick<Port, "send" | "broadcast">;
  readonly orderer: Pick<Orderer, "routing">;
  readonly handler: Pick<RequestHandler, "onReading" | "coordinatorOf">;
}

/** Has a reading of this replica's clock proposed. `repeats` is the number of its earlier readings in the round. */
export function routeReading(routes: ReadingRoutes, request: Request, repeats: number): void {
  const { self, faults, port, orderer, handler } = routes;
  const { partitioned, away } = orderer.routing;
  const mayHold = !partitioned || !away.includes(self);
  if (mayHold) handler.onReading(request);
  if (partitioned) {
    if (mayHold && repeats === 0) return;
    // This replica may be unable to propose, so each of its peers is asked in turn.
    const helpers = peersOf(self, faults.n).filter((peer) => !away.includes(peer));
    const helper = helpers[(self + repeats) % helpers.length];
    if (helper !== undefined) port.send(helper, new Forward(request));
    return;
  }
  // All replicas wait for a repeated reading, because one complaint does not end the view of a primary that leaves readings out.
  if (repeats > 0) return port.broadcast(new Forward(request));
  const coordinator = handler.coordinatorOf(request.client);
  if (coordinator !== self) port.send(coordinator, new Forward(request));
}
