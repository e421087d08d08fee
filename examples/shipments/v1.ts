// A shipment registry for several organisations: a shipper registers a shipment, and its carrier delivers it by a deadline.
import { collection, command, defineService, query } from "destiny";
import { z } from "zod";
import {
  byId,
  deliver,
  expire,
  find,
  idTaken,
  indexes,
  listing,
  order,
  refusals,
  type Tracked,
} from "./common.ts";

const v1 = defineService({
  name: "shipments",
  collections: { shipments: collection<Tracked & { kilograms: number }>().withIndexes(indexes) },
  events: { registered: byId.extend({ kilograms: z.number() }), delivered: byId, overdue: byId },
  refusals,
  commands: {
    register: command(
      order.extend({ kilograms: z.int().min(1).max(50_000) }),
      ({ shipments }, { id, carrier, due, kilograms }, { caller, schedule, emit }) => {
        const taken = shipments.get(id);
        if (taken) throw idTaken({ shipper: taken.shipper }, `${id} is already registered`);
        const deadline = schedule<typeof v1>(due, "expire", { id });
        shipments.set(id, { shipper: caller, carrier, due, deadline, status: "underway", kilograms });
        emit("registered", { id, kilograms });
      },
    ),
    deliver,
    expire,
  },
  queries: {
    shipment: query(byId, ({ shipments }, { id }) => find(shipments, id)),
    /** One page of a carrier's undelivered shipments. Pass its `next` as `after` for the next page. */
    pending: query(listing, ({ shipments }, { carrier, after, limit }) =>
      shipments.index("pending").page({ prefix: [carrier], after, limit }),
    ),
  },
});

export default v1;
