// The house rules that keep code for earlier releases from piling up. docs/design.md#upgrading-destiny has the reasons.

export interface LineRule {
  readonly says: string;
  readonly files: RegExp;
  readonly line: (text: string) => boolean;
}

const SOURCES = /^(packages|lab)\/.*\.ts$/;

/** The rules for the lines of version 0.`newest`, which executes the feature levels `newest` − 1 and `newest`. */
export function windowRules(newest: number): LineRule[] {
  const numberIn = (pattern: RegExp, text: string): number => Number(pattern.exec(text)?.[1] ?? Number.NaN);
  return [
    {
      says: `every level that this version executes has this switch: fold it, and keep those of level ${newest}`,
      files: /^packages\/core\/src\/kernel\/rules\.ts$/,
      line: (text) => numberIn(/^ {2}\w+: (\d+),/, text) < newest,
    },
    {
      says: `write "@deprecated since 0.N", and delete the name once N is below ${newest - 1}`,
      files: SOURCES,
      line: (text) =>
        text.includes("@deprecated") && !(numberIn(/@deprecated since 0\.(\d+)/, text) >= newest - 1),
    },
  ];
}

/** The folders named `released` among those that hold `files`. */
export function releasedFolders(files: readonly string[]): string[] {
  return [...new Set(files.flatMap((file) => /^(?:.*?\/)?released(?=\/)/.exec(file) ?? []))];
}
