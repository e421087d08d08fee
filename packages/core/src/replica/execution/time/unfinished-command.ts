import type { Digest } from "../../../kernel/ids.ts";
import type { Reader } from "../../../wire/reader.ts";
import type { Writer } from "../../../wire/writer.ts";

/** The replicated state of the one command that rounds continue in steps (docs/design.md#large-deletions). */
export class UnfinishedCommand {
  /** The identity whose command needs a further step. */
  caller: Digest | null = null;
  /** Whether that command has had a step. */
  isBetweenSteps = false;

  get isPending(): boolean {
    return this.caller !== null;
  }

  write(out: Writer): void {
    out.u8(Number(this.isPending));
    if (this.caller !== null) out.digest(this.caller).u8(Number(this.isBetweenSteps));
  }

  /** `input` is null for a state without the record. */
  read(input: Reader | null): void {
    [this.caller, this.isBetweenSteps] = input?.flag() ? [input.digest(), input.flag()] : [null, false];
  }
}
