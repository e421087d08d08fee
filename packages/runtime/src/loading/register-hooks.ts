import { type RegisterOptions, register } from "node:module";

/**
 * `module.register`, without its deprecation warning, on which a user cannot act. The successor `registerHooks`
 * also applies to `require`, and stored digests of programs follow from hooks that apply only to `import`.
 */
export function registerQuietly(hooks: URL, options?: RegisterOptions<unknown>): void {
  const before = Reflect.get(process, "noDeprecation");
  // With --no-deprecation, the member is read-only.
  Reflect.set(process, "noDeprecation", true);
  try {
    register(hooks, options);
  } finally {
    Reflect.set(process, "noDeprecation", before);
  }
}
