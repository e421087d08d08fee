/** The paths that the modules of one evaluation find in `import.meta` and `__filename`, alike on all machines. */
export class ShownPaths {
  readonly #shown = new Map<string, string>();
  readonly #real = new Map<string, string>();

  /** Modules are numbered, because a program's digest does not cover the names of its folders or of its entry. */
  shown(real: string): string {
    const shown = this.#shown.get(real) ?? `/service/${this.#shown.size}/module.js`;
    this.#shown.set(real, shown);
    this.#real.set(shown, real);
    return shown;
  }

  real(shown: string): string {
    return this.#real.get(shown) ?? shown;
  }
}
