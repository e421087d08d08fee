/** A word of `NODE_OPTIONS`. Spaces separate words, except between double quotes, where a backslash escapes. */
const WORD = /(?:[^ "]|"(?:[^"\\]|\\.)*")+/gs;
const PRELOAD = /^(-r|--require|--import|--loader|--experimental[-_]loader)(?:=(.*))?$/s;

/** An option of `NODE_OPTIONS`. */
export interface NodeOption {
  /** As it is written, with its quotes. */
  readonly text: string;
  /** Whether it loads a module before the program. */
  readonly isPreload: boolean;
}

/** Splits `NODE_OPTIONS` as Node does. Only a preload is joined with its value. */
export function parseNodeOptions(variable = ""): NodeOption[] {
  const words: string[] = variable.match(WORD) ?? [];
  const options: NodeOption[] = [];
  for (let word = words.shift(); word !== undefined; word = words.shift()) {
    const [, name, value] = PRELOAD.exec(unquote(word)) ?? [];
    const next = name !== undefined && value === undefined ? words.splice(0, 1) : [];
    options.push({
      text: [word, ...next].join(" "),
      isPreload: name !== undefined,
    });
  }
  return options;
}

function unquote(word: string): string {
  return word.replaceAll(/"((?:[^"\\]|\\.)*)"/gs, (_, inside: string) => inside.replaceAll(/\\(.)/gs, "$1"));
}
