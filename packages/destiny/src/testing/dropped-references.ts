import type { AttachmentTable } from "@destiny/core/replica/state/attachments/attachment-table";
import type { PagedState } from "@destiny/core/service/interface/service";
import { toHex } from "@destiny/core/wire/hex";
import { idsIn, removeMentioned } from "@destiny/node/data/mentioned-ids";
import { functionNameOf } from "@destiny/runtime/determinism/output/function-name";
import { inScope } from "@destiny/runtime/program/command-scope";

/**
 * Warns once of each attachment whose last reference a tested service drops without erasing it. Collections are
 * searched only if a command has removed an id and has not written it again.
 */
export class DroppedReferences {
  /** The commands that wait or have failed. */
  readonly #commands: () => Iterable<Uint8Array>;
  /** The ids of the taken attachments of which no warning has told. */
  readonly #kept = new Set<string>();
  /** The ids that the running command has taken or removed from some place, and those that it has written. */
  readonly #removed = new Set<string>();
  readonly #written = new Set<string>();

  constructor(table: AttachmentTable, commands: () => Iterable<Uint8Array>) {
    this.#commands = commands;
    table.listeners.add((id) => {
      if (table.get(id)?.state !== "taken") return void this.#kept.delete(toHex(id));
      this.#kept.add(toHex(id));
      this.#removed.add(toHex(id));
    });
  }

  /** To be called for the state of each version. */
  watch({ entryWatchers }: PagedState): void {
    entryWatchers?.add((name, after, before) => {
      if (before !== undefined) for (const content of [name, before]) this.onRemoved(content);
      if (after !== null) for (const id of [...idsIn(name), ...idsIn(after)]) this.#written.add(id);
    });
  }

  /** Notes an entry that was replaced, or a scheduled command that has run, was cancelled or was dismissed. */
  onRemoved(content: string | Uint8Array): void {
    if (this.#kept.size > 0) for (const id of idsIn(content)) this.#removed.add(id);
  }

  /** To be called after each command, also if it has failed. */
  afterCommand(call: Uint8Array, state: PagedState): void {
    const removed = [...this.#removed].filter((id) => this.#kept.has(id) && !this.#written.has(id));
    this.#check(`the command ${functionNameOf(call)}`, state, state.entryWatchers ? removed : this.#kept);
  }

  afterUpgrade(version: string, state: PagedState): void {
    this.#check(`the upgrade to version ${version}`, state, this.#kept);
  }

  #check(cause: string, state: PagedState, suspects: Iterable<string>): void {
    const dropped = new Set(suspects);
    this.#removed.clear();
    this.#written.clear();
    if (dropped.size === 0) return;
    try {
      Array.from(removeMentioned(dropped, state, this.#commands));
    } catch {
      // An entry whose conversion fails may have the reference, and must not fail an unrelated call.
      return;
    }
    for (const id of dropped) {
      this.#kept.delete(id);
      const message = `${cause} has dropped the last reference to the attachment ${id}, whose bytes stay on every replica: call context.erase, or keep the reference in the state`;
      inScope("replica", () => process.emitWarning(message, "DestinyWarning"));
    }
  }
}
