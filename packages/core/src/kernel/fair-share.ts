/**
 * Whether a client may hold `own` units of a resource of size `max`, of which all clients together then hold `total`. A client may hold
 * at most as much as stays free. One client therefore gets half of the resource, a second client half of the rest, and so on.
 */
export function isWithinShare(own: number, total: number, max: number): boolean {
  return own <= max - total;
}
