import type { Micros } from "@destiny/core/kernel/ids";
import type { RecordedEvent, Recording, Step, Transmission } from "@destiny/simulator/recording/format";

/** A line about a step of the test. */
export interface Remark {
  readonly at: Micros;
  readonly text: string;
}

/** Prints a recording in the form that README.md describes. It shows no hash, so that only the protocol changes it. */
export class TraceText {
  readonly #recording: Recording;
  readonly #orderLists: ReadonlyMap<string, string>;
  readonly #batches: string[] = [];
  readonly #effects: ReadonlyMap<number | null, readonly RecordedEvent[]>;

  constructor(recording: Recording, orderLists: ReadonlyMap<string, string>) {
    this.#recording = recording;
    this.#orderLists = orderLists;
    this.#effects = Map.groupBy(recording.events, (event) => ("step" in event ? event.step : null));
  }

  write(remarks: readonly Remark[]): string {
    const steps = this.#recording.events.filter((event) => event.type === "step");
    const blocks = [
      ...remarks.map(({ at, text }) => ({ at, lines: [`> ${text}`] })),
      ...steps.map((step) => ({ at: step.start, lines: this.#linesOf(step) })),
    ].filter(({ lines }) => lines.length > 0);
    const moments = Map.groupBy(
      blocks.toSorted((a, b) => a.at - b.at),
      ({ at }) => at,
    );
    const paragraphs = moments.values().map((each) => each.flatMap(({ lines }) => lines).join("\n"));
    return `${[...paragraphs].join("\n\n")}\n`;
  }

  /** A timer or a job that has no effect gets no line. */
  #linesOf(step: Step): string[] {
    const { header, events } = this.#recording;
    const cause = step.cause === null ? undefined : events[step.cause];
    const input = this.#inputOf(cause);
    const effects = this.#effectsOf(step);
    const startsJob =
      cause?.type === "timer" && this.#effects.get(step.id)?.some(({ type }) => type === "job");
    if (effects.length === 0 && !startsJob && cause?.type !== "message") return [];
    const millis = (step.start - header.from) / 1_000;
    return [`${millis} ms ${this.#party(step.party)} ${input}`, ...effects.map((line) => `    ${line}`)];
  }

  #inputOf(cause: RecordedEvent | undefined): string {
    if (cause?.type === "message") return `receives ${this.#message(cause)} from ${this.#party(cause.party)}`;
    if (cause?.type === "timer") return `times out: ${cause.name}`;
    if (cause?.type === "job")
      return `has ${cause.work === "sign" ? "signed" : "combined"} ${this.#instance(cause.instance)}${cause.name}`;
    return "acts";
  }

  /** All copies of a message are on one line. */
  #effectsOf({ id }: Step): string[] {
    const lines: { text: string; to: string[] }[] = [];
    const effects = this.#effects.get(id) ?? [];
    for (const event of effects.toSorted((a, b) => Number(isOfStatus(b)) - Number(isOfStatus(a)))) {
      const text = this.#effect(event);
      if (text === null) continue;
      const to = event.type === "message" ? [this.#party(event.to)] : [];
      const last = lines.at(-1);
      if (to.length > 0 && last?.text === text) last.to.push(...to);
      else lines.push({ text, to });
    }
    return lines.map(({ text, to }) => (to.length === 0 ? text : `${text} to ${to.join(" ")}`));
  }

  #effect(event: RecordedEvent): string | null {
    switch (event.type) {
      case "message":
        return `sends ${this.#message(event)}`;
      case "write":
        return `writes ${this.#instance(event.instance)}${event.kind}`;
      case "mark":
        return `${this.#instance(event.instance).replace("-", " ")}${event.text}`;
      default:
        return null;
    }
  }

  #message({ instance, kind, slot, role, fields }: Transmission): string {
    // A complaint travels outside the instance that it is about, and any replica may relay it.
    const { instance: about, signer, to, view = to, digest } = fields;
    const words = [`${this.#instance(typeof about === "number" ? about : instance)}${kind}`];
    if (typeof view === "number") words.push(`view=${view}`);
    if (slot !== null) words.push(`slot=${slot}`);
    if (slot !== null && role !== null && typeof digest === "string") words.push(this.#value(digest));
    if (typeof signer === "number") words.push(`signer=${this.#party(signer)}`);
    return words.join(" ");
  }

  #value(digest: string): string {
    const list = this.#orderLists.get(digest);
    if (list !== undefined) return list;
    if (!this.#batches.includes(digest)) this.#batches.push(digest);
    return `batch${this.#batches.indexOf(digest) + 1}`;
  }

  /** The prefix for what belongs to an instance. A protocol with a single instance has none. */
  #instance(instance: number | null): string {
    const { replicas, protocol } = this.#recording.header;
    if (instance === null || instance > replicas || protocol.startsWith("single-")) return "";
    return instance === replicas ? "O-" : `D${instance}-`;
  }

  #party(party: number): string {
    return party < this.#recording.header.replicas ? `R${party}` : "client";
  }
}

/** The recorder finds decisions and views in the status after a step, but they cause the step's other effects. */
function isOfStatus(event: RecordedEvent): boolean {
  return event.type === "mark" && event.kind !== "execution";
}
