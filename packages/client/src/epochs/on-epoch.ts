import { type ClusterDescription, clusterDescriptionToJson } from "../cluster-description.ts";

/**
 * A program's callback for a later epoch. Gets the content of the new `client.json`, as a value for
 * `JSON.stringify`.
 */
export type OnEpoch = (clientJson: Record<string, unknown>) => void;

/**
 * Calls the program's callback in a separate microtask, so that an exception in the callback cannot interrupt
 * a client's change of epoch.
 */
export function notifyEpoch(onEpoch: OnEpoch | undefined, cluster: ClusterDescription): void {
  if (onEpoch !== undefined) queueMicrotask(() => onEpoch(clusterDescriptionToJson(cluster)));
}
