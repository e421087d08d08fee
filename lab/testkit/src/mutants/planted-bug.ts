import type { OracleName } from "@destiny/check/oracles/violation";

/** A change of one source file of the product: `find` occurs there exactly once. */
export interface Edit {
  /** From the top of the checkout. */
  readonly file: string;
  readonly find: string;
  /** Nothing takes its place if absent. */
  readonly replace?: string;
}

/** A bug that somebody might make, and that we make on purpose to see that it is noticed (docs/maintainers/reliability.md). */
export interface PlantedBug extends Edit {
  readonly id: string;
  /** What the broken product does. */
  readonly title: string;
  /** Where the bug comes from: a hole of dqbft.md 9, a broken variant of a model-checked specification, a real bug. */
  readonly source: string;
  /** Further changes that it takes. */
  readonly more?: readonly Edit[];
  /** The protocol that the random simulation runs, and with how many replicas. */
  readonly protocol: string;
  readonly replicas: number;
  /** Whether the random simulation has applications, as with `destiny check --applications`. */
  readonly applications?: boolean;
  /** Whether the random simulation has changes, as with `destiny check --changes`. */
  readonly changes?: boolean;
  /** Whether the random simulation has reconnections and shared keys, as with `destiny check --connections`. */
  readonly connections?: boolean;
  /** Whether the random simulation has thin links and a burst, as with `destiny check --links`. */
  readonly links?: boolean;
  /** Whether the random simulation runs the shipped client and gateway, as with `destiny check --callers`. */
  readonly callers?: boolean;
  /** Whether those callers are certified users, as with `destiny check --users`. */
  readonly users?: boolean;
  /** Whether their service has background work, as with `destiny check --background`. */
  readonly background?: boolean;
  /** The oracle that has to notice the bug in the random simulation. A seed in which another oracle objects first does not count. */
  readonly oracle?: OracleName | undefined;
  /**
   * The unit test that has to notice it: its file, from the top of the checkout, and a part of its name. The random
   * simulation has to if absent.
   */
  readonly test?: readonly [file: string, name: string];
}

/** A bug as the files in ./bugs have it: a protocol and a number of replicas only where they are not those of its neighbours. */
type WrittenBug = Omit<PlantedBug, "id" | "protocol" | "replicas"> &
  Partial<Pick<PlantedBug, "protocol" | "replicas">>;

/** Bugs by their ids, with the protocol and the number of replicas that they have in common. */
export function plant(
  protocol: string,
  replicas: number,
  bugs: Readonly<Record<string, WrittenBug>>,
): readonly PlantedBug[] {
  return Object.entries(bugs).map(([id, bug]) => ({ id, protocol, replicas, ...bug }));
}

/** All changes that make the bug. */
export function editsOf({ more = [], ...edit }: PlantedBug): readonly Edit[] {
  return [edit, ...more];
}
