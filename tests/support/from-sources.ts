/** The options of Node with which a process runs from the sources, so that a preloaded module can change its classes. */
export const FROM_SOURCES: readonly string[] = [
  "--import",
  new URL("../../tools/typescript-sources.mjs", import.meta.url).href,
];
