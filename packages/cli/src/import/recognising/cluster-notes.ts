import type { Target } from "@destiny/node/process/gateway/import-target";
import { reasonToWait, type Wait } from "../sending/import-calls.ts";

const DAY_MILLIS = 86_400_000;
/** The cluster keeps a note one day longer, so the list of each of these days still has its first note. */
const PAST_DAYS = 30;
const READS_MAX = 16;

/** The notes that the cluster keeps about imports into one command: a list for each day. */
export class ClusterNotes {
  readonly #target: Target;
  readonly #command: string;
  readonly #wait: Wait;
  /** For each day, the number of notes that this process has seen. */
  readonly #lengths = new Map<number, number>();

  constructor(target: Target, command: string, wait: Wait) {
    this.#target = target;
    this.#command = command;
    this.#wait = wait;
  }

  /** Reads all notes, some at a time. */
  async *read(): AsyncGenerator<string[]> {
    // A colleague's clock may show tomorrow.
    const days = Array.from({ length: PAST_DAYS + 2 }, (_, at) => today() - PAST_DAYS + at);
    const firsts = await Promise.all(days.map((day) => this.#ask(day, 0)));
    for (const [at, day] of days.entries()) {
      let texts = firsts.slice(at, at + 1);
      let seen = 0;
      while (!texts.includes("")) {
        yield texts;
        seen += texts.length;
        texts = await Promise.all(
          Array.from({ length: READS_MAX }, (_, more) => this.#ask(day, seen + more)),
        );
      }
      yield texts.slice(0, texts.indexOf(""));
      this.#lengths.set(day, seen + texts.indexOf(""));
    }
  }

  /** Appends a note. Before that, `check` gets each note that others have appended meanwhile, and may throw. */
  async append(text: string, check: (other: string) => void): Promise<void> {
    for (const day = today(); ;) {
      const at = this.#lengths.get(day) ?? 0;
      const found = await this.#ask(day, at, text);
      this.#lengths.set(day, at + 1);
      if (found === text) return;
      check(found);
    }
  }

  async #ask(day: number, at: number, text = ""): Promise<string> {
    const { roles = [] } = this.#target.service.functions.find(({ name }) => name === this.#command) ?? {};
    for (const since = Date.now(); ;) {
      const outcome = await this.#target.note(`${day} ${at} ${this.#command}`, roles, text);
      if (typeof outcome !== "string" && outcome.ok) return Buffer.from(outcome.result).toString();
      await this.#wait(reasonToWait(outcome), since);
    }
  }
}

function today(): number {
  return Math.floor(Date.now() / DAY_MILLIS);
}
