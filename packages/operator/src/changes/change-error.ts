/**
 * The cluster, as it runs now, cannot take a change or has not completed one. The message says what the
 * operator can do.
 */
export class ChangeError extends Error {
  override readonly name = "ChangeError";
}

/** Names members in a message: "replica 1", or "replicas 1, 2". */
export function nameReplicas(members: readonly number[]): string {
  return `${members.length === 1 ? "replica" : "replicas"} ${members.join(", ")}`;
}

/** The refusal of a cancellation that comes after the change has taken effect. */
export function lateCancellationError(epoch: number): ChangeError {
  return new ChangeError(`too late to cancel: the change has already begun epoch ${epoch}`);
}
