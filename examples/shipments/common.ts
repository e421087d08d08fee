// The parts that versions 1 and 2 share. An audit executes version 1 again, so a change to these rules belongs in a new version.
import { type Collection, type CommandContext, command, internal, refusal } from "destiny";
import { z } from "zod";

/** A shipment without its weight. An organisation is its public key, as `db.id` and `destiny key show` give it. */
export interface Tracked {
  readonly shipper: string;
  readonly carrier: string;
  /** Milliseconds since 1970. */
  readonly due: number;
  /** The id of the scheduled command `expire`. */
  readonly deadline: string;
  status: "underway" | "overdue" | "delivered";
}

const organisation = z.string().regex(/^[0-9a-f]{64}$/);
export const byId = z.object({ id: z.string().min(1).max(64) });
export const order = byId.extend({ carrier: organisation, due: z.int().positive() });
export const listing = z.object({
  carrier: organisation,
  after: z.string().optional(),
  limit: z.int().min(1).max(1000).optional(),
});

export const idTaken = refusal("ID_TAKEN", z.object({ shipper: organisation }));
export const notFound = refusal("NOT_FOUND");
export const notCarrier = refusal("NOT_CARRIER", z.object({ carrier: organisation }));
export const alreadyDelivered = refusal("ALREADY_DELIVERED");
export const refusals = [idTaken, notFound, notCarrier, alreadyDelivered];

export const indexes = {
  /** The undelivered shipments of each carrier, the most urgent first. */
  pending: ({ status, carrier, due }: Tracked) =>
    status === "delivered" ? undefined : ([carrier, due] as const),
};

type State = { readonly shipments: Collection<Tracked> };
type Events = Record<"delivered" | "overdue", { id: string }>;

export function find<Shipment>(shipments: Collection<Shipment>, id: string): Shipment {
  const shipment = shipments.get(id);
  if (shipment === undefined) throw notFound(undefined, `there is no shipment ${id}`);
  return shipment;
}

/** The carrier reports the delivery, which cancels the deadline. */
export const deliver = command(byId, ({ shipments }: State, { id }, context: CommandContext<Events>) => {
  const shipment = find(shipments, id);
  const { carrier, status, deadline } = shipment;
  if (context.caller !== carrier) throw notCarrier({ carrier }, `only its carrier delivers ${id}`);
  if (status === "delivered") throw alreadyDelivered(undefined, `${id} is already delivered`);
  shipment.status = "delivered";
  context.emit("delivered", { id });
  return { onTime: context.cancel(deadline) };
});

/** Runs at a shipment's deadline. */
export const expire = internal(byId, ({ shipments }: State, { id }, context: CommandContext<Events>) => {
  find(shipments, id).status = "overdue";
  context.emit("overdue", { id });
});
