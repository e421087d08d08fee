/** The parts that were started, which are stopped in reverse order. */
export class StopList {
  readonly #stops: (() => void | Promise<void>)[] = [];
  #stopping: Promise<void> | null = null;

  /** Registers how to stop a part that was just started. */
  onStop(stop: () => void | Promise<void>): void {
    this.#stops.push(stop);
  }

  /** Stops all parts, and continues when one of them throws. Repeated calls have no further effect. */
  stop(): Promise<void> {
    this.#stopping ??= this.#stopInReverse();
    return this.#stopping;
  }

  async #stopInReverse(): Promise<void> {
    const errors: unknown[] = [];
    for (const stop of this.#stops.reverse()) {
      try {
        await stop();
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length > 0) throw new AggregateError(errors, "not everything stopped cleanly");
  }
}
