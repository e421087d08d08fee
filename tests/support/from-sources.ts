/** The options of Node with which a process takes all of Destiny from the sources, so that each module has one instance. */
export const FROM_SOURCES: readonly string[] = [
  "--import",
  new URL("../../tools/typescript-sources.mjs", import.meta.url).href,
];
