import { basename, dirname } from "node:path";
import type { Target } from "@destiny/node/process/gateway/import-target";
import { Failure } from "../../output/failure.ts";
import type { ReadingOptions, Row } from "../reading/table.ts";
import type { Wait } from "../sending/import-calls.ts";
import { ClusterNotes } from "./cluster-notes.ts";
import { FolderNotes } from "./folder-notes.ts";
import { digestOfRow, type Identity } from "./row-digests.ts";
import { comparedOf, notesIn, type StepNote } from "./step-note.ts";
import { UnnotedImports } from "./unnoted-imports.ts";

interface Place {
  readonly path: string;
  readonly out?: string | undefined;
  readonly command: string;
  readonly name?: string | undefined;
  readonly identity: Identity;
  readonly reading: ReadingOptions;
}

interface Step extends Pick<StepNote, "run" | "settled" | "refused"> {
  readonly rows: readonly Row[];
  /** Whether the rows are sent although another import sends them too. */
  readonly repeats: boolean;
}

/** Reads the notes of other imports, and writes those of this one, in the cluster and in the folder. */
export class ImportNotes {
  readonly #cluster: ClusterNotes;
  readonly #folder: FolderNotes;
  readonly #unnoted: UnnotedImports;
  readonly #place: Place;
  /** The rows that other imports have announced since `read`, for each identity as JSON. */
  readonly #claimed = new Map<string, Set<string>>();
  #announced = 0;

  constructor(place: Place, target: Target, wait: Wait) {
    const { path, out = dirname(path), command } = place;
    this.#place = place;
    this.#cluster = new ClusterNotes(target, command, wait);
    this.#folder = new FolderNotes(out, `${target.cluster} ${command}`, path);
    this.#unnoted = new UnnotedImports(place, target.cluster);
  }

  /** After `read`, the progress files whose rows no note has. */
  get unknownImports(): readonly string[] {
    return this.#unnoted.unknown;
  }

  /** All notes, in no order, and many of them twice. */
  async *read(isDryRun: boolean): AsyncGenerator<StepNote> {
    for await (const texts of this.#folder.read())
      for (const note of notesIn(texts)) {
        this.#unnoted.see(note);
        yield note;
      }
    yield* this.#unnoted.makeNotes(isDryRun ? undefined : this.#folder);
    // Otherwise `announce` would take the notes just made for those of a simultaneous import.
    for (const store of [this.#folder, this.#cluster])
      for await (const texts of store.read()) yield* notesIn(texts);
  }

  /** To be called before a step, and without rows at the end. Throws if another import has announced one of the rows meanwhile. */
  async announce({ run, settled, refused, rows, repeats }: Step): Promise<void> {
    const { identity, path, name } = this.#place;
    const from = Math.max(settled, this.#announced);
    const added = rows.slice(from - settled);
    const digestsBy = (each: Identity) => added.map(({ value }) => digestOfRow(value, each)).join("");
    const text = JSON.stringify({
      run,
      file: basename(path),
      day: new Date().toISOString().slice(0, 10),
      identity,
      from,
      values: digestsBy([]),
      identities: identity.length > 0 ? digestsBy(identity) : "",
      name,
      settled,
      refused,
      isLast: rows.length === 0,
    } satisfies StepNote);
    const check = (others: readonly string[]): void => {
      if (repeats) return;
      for (const note of notesIn(others)) if (note.run !== run) this.#claim(note);
      this.#refuseClaimed(added);
    };
    check([]);
    for await (const others of this.#folder.read(run)) check(others);
    await this.#cluster.append(text, (other) => check([other]));
    this.#folder.append(run, text);
    // Of two imports that share only the folder and write at once, at least one now sees the other.
    for await (const others of this.#folder.read(run)) check(others);
    this.#announced = from + added.length;
  }

  #claim(note: StepNote): void {
    const { identity, digests } = comparedOf(note, this.#place.identity);
    const claimed = this.#claimed.get(JSON.stringify(identity)) ?? new Set();
    for (const digest of digests) claimed.add(digest);
    this.#claimed.set(JSON.stringify(identity), claimed);
  }

  #refuseClaimed(rows: readonly Row[]): void {
    for (const [json, claimed] of this.#claimed) {
      const identity = JSON.parse(json) as Identity;
      const row = rows.find(({ value }) => claimed.has(digestOfRow(value, identity)));
      if (row) throw new Failure(`another import is sending row ${row.number} too: wait for its end`);
    }
  }
}
