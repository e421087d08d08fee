import type { Replica } from "./replica.ts";

/** The methods of a replica that a driver calls. Tests substitute other implementations. */
export type Driven = Pick<
  Replica,
  | "checks"
  | "receive"
  | "submit"
  | "reassign"
  | "expire"
  | "complete"
  | "restore"
  | "recover"
  | "start"
  | "announce"
> &
  Partial<Pick<Replica, "admits" | "reads" | "sayReady">>;
