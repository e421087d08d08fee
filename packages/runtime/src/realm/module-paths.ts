/**
 * The paths that the modules of one evaluation find in `import.meta` and `__filename`. Modules are numbered, because
 * a program's digest does not cover the names of its folders or of its entry.
 */
export class ModulePaths {
  readonly #byReal = new Map<string, string>();
  readonly #byShown = new Map<string, string>();

  shown(real: string): string {
    const shown = this.#byReal.get(real) ?? `/service/${this.#byReal.size}/module.js`;
    this.#byReal.set(real, shown);
    this.#byShown.set(shown, real);
    return shown;
  }

  real(shown: string): string {
    return this.#byShown.get(shown) ?? shown;
  }
}
