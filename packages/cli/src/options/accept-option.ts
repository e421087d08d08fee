import { InvalidArgumentError, Option } from "commander";

/** `--accept`, which takes some of these kinds of doubts, with commas or repeated. */
export function acceptOption(kinds: readonly string[], description: string): Option {
  return new Option("--accept <doubts>", description).argParser((text, earlier: readonly string[] = []) => {
    const given = text.split(",").map((kind) => kind.trim());
    if (given.every((kind) => kinds.includes(kind))) return [...earlier, ...given];
    throw new InvalidArgumentError(`Name the doubts that the import has shown: ${kinds.join(", ")}.`);
  });
}
