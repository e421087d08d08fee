import { mkdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { editText } from "@destiny/system/files/saved-text";

/** Variables of a unit. An undefined one stays as it is. */
export type Settings = Readonly<Record<string, string | undefined>>;

/**
 * Sets variables in a unit's `EnvironmentFile`, which only root may read, and keeps its other lines. `defaults`
 * are set only if the file lacks them.
 */
export function writeSettings(root: string, place: string, given: Settings, defaults: Settings): void {
  const path = join(root, place);
  mkdirSync(dirname(path), { recursive: true });
  editText(path, (saved) => withSettings(saved, given, defaults), 0o600);
}

function withSettings(saved: string, given: Settings, defaults: Settings): string {
  let text = saved && `${saved.trimEnd()}\n`;
  for (const name of Object.keys({ ...defaults, ...given })) {
    const others = text.replaceAll(new RegExp(`^${name}=(.*\\\\\\r?\\n)*.*\\r?\\n`, "gm"), "");
    const value = given[name] ?? (others === text ? defaults[name] : undefined);
    if (value !== undefined) text = `${others}${name}="${value.replaceAll(/["\\`$]/g, "\\$&")}"\n`;
  }
  return text;
}
