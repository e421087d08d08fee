let library: Promise<typeof import("age-encryption")> | undefined;

/** Loads the library at its first use. In a page it is a file of its own, whose download may fail. */
export function loadAge(): Promise<typeof import("age-encryption")> {
  library ??= import("age-encryption").catch((error: unknown) => {
    library = undefined;
    throw error;
  });
  return library;
}
