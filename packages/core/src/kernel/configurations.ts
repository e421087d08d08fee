import type { View } from "./ids.ts";

/**
 * Number of a configuration, 0 at genesis. A configuration is the set of identities of the replicas' trusted
 * subsystems (hybster.md 10.1).
 */
export type Configuration = number;

/** The highest configuration number. */
export const CONFIGURATION_MAX: Configuration = 2 ** 16 - 1;

const VIEWS_MAX = 2 ** 32;

/**
 * Number of views in each configuration of n replicas. The number is a multiple of n, so that `(home + view)
 * mod n` gives the primary in every configuration. A view number encodes its configuration: views are ordered
 * by configuration first, then by their offset within the configuration.
 */
export function viewsPerConfiguration(n: number): number {
  return VIEWS_MAX - (VIEWS_MAX % n);
}

/** The configuration that a view belongs to. */
export function configurationOf(view: View, n: number): Configuration {
  return Math.floor(view / viewsPerConfiguration(n));
}

/** The first view of a configuration. */
export function firstViewOf(configuration: Configuration, n: number): View {
  return configuration * viewsPerConfiguration(n);
}

/** The view of `configuration` that has the same offset as `view` has in its own configuration. */
export function sameViewIn(view: View, configuration: Configuration, n: number): View {
  return firstViewOf(configuration, n) + (view % viewsPerConfiguration(n));
}
