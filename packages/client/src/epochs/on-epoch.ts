import { type ClusterDescription, clusterDescriptionToJson } from "../cluster-description.ts";

/** Takes the content of the new `client.json`, as a value for `JSON.stringify`. */
export type OnEpoch = (clientJson: Record<string, unknown>) => void;

/** Calls a program's function in a task of its own, so that an exception in it leaves no client between two epochs. */
export function tellEpoch(onEpoch: OnEpoch | undefined, cluster: ClusterDescription): void {
  if (onEpoch !== undefined) queueMicrotask(() => onEpoch(clusterDescriptionToJson(cluster)));
}
