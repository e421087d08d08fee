// The first line of an export names its format:
//
//   after the tree                    only the trees of level 9    with the tree of level 10
//   nothing                           1                            4
//   version files                     2                            5
//   attachments, then version files   3                            6
//
// A replica sends format 1 or 4, and whoever saves the export appends the rest.

/** The beginning of an export in every format. */
export const FORMAT_NAME = "DESTINY EXPORT ";
export const FIRST_LINE_BYTES: number = FORMAT_NAME.length + 2;

const ENDINGS = ["tree", "versions", "attachments"] as const;

/** What an export's first line says. */
export interface ExportFormat {
  /** Whether the state has nodes of the tree of level 10, which version 0.9.0 cannot read. */
  readonly hasSortedTree: boolean;
  /** What follows the tree. Version files also follow attachments. */
  readonly ending: (typeof ENDINGS)[number];
}

const FORMATS: readonly ExportFormat[] = [false, true].flatMap((hasSortedTree) =>
  ENDINGS.map((ending) => ({ hasSortedTree, ending })),
);

export function firstLineOf({ hasSortedTree, ending }: ExportFormat): Uint8Array {
  const number = (hasSortedTree ? ENDINGS.length : 0) + ENDINGS.indexOf(ending) + 1;
  return Buffer.from(`${FORMAT_NAME}${number}\n`);
}

/** The first format whose line begins with these bytes; undefined if there is none. */
export function formatOf(line: Uint8Array): ExportFormat | undefined {
  return FORMATS.find((format) => Buffer.compare(firstLineOf(format).subarray(0, line.length), line) === 0);
}
