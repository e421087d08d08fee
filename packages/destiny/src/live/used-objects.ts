/**
 * Gives the same object for the same name while anybody uses it, so a component keeps its subscription from one
 * rendering to the next.
 */
export class UsedObjects<T extends object> {
  readonly #known = new Map<string, WeakRef<T>>();
  readonly #collected = new FinalizationRegistry<string>(
    (name) => this.#known.get(name)?.deref() ?? this.#known.delete(name),
  );

  get(name: string, create: () => T): T {
    const earlier = this.#known.get(name)?.deref();
    if (earlier !== undefined) return earlier;
    const made = create();
    this.#known.set(name, new WeakRef(made));
    this.#collected.register(made, name);
    return made;
  }
}
