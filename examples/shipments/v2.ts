// Version 2 has weights in grams: in the stored shipments, in the argument of `register`, and in the event `registered`.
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
import v1 from "./v1.ts";

function inGrams<Rest>({ kilograms, ...rest }: Rest & { kilograms: number }) {
  return { ...rest, grams: kilograms * 1000 };
}

const v2 = defineService({
  name: "shipments",
  version: 2,
  previous: v1,
  collections: { shipments: collection<Tracked & { grams: number }>().withIndexes(indexes) },
  events: { registered: byId.extend({ grams: z.number() }), delivered: byId, overdue: byId },
  refusals,
  commands: {
    register: command(
      order.extend({ grams: z.int().min(1).max(50_000_000) }),
      ({ shipments }, { id, carrier, due, grams }, { caller, schedule, emit }) => {
        const taken = shipments.get(id);
        if (taken) throw idTaken({ shipper: taken.shipper }, `${id} is already registered`);
        const deadline = schedule<typeof v2>(due, "expire", { id });
        shipments.set(id, { shipper: caller, carrier, due, deadline, status: "underway", grams });
        emit("registered", { id, grams });
      },
    ),
    deliver,
    expire,
  },
  queries: {
    shipment: query(byId, ({ shipments }, { id }) => find(shipments, id)),
    pending: query(listing, ({ shipments }, { carrier, after, limit }) =>
      shipments.index("pending").page({ prefix: [carrier], after, limit }),
    ),
  },
  convertsFrom: 1,
  convertEach: { shipments: inGrams },
  fromPrevious: {
    // `pending` is left out, so an old client that calls it gets OTHER_VERSION.
    calls: {
      register: { argument: inGrams },
      shipment: { result: ({ grams, ...rest }) => ({ ...rest, kilograms: grams / 1000 }) },
      deliver: "unchanged",
      expire: "unchanged",
    },
    events: { registered: { data: inGrams }, delivered: "unchanged", overdue: "unchanged" },
  },
});

export default v2;
