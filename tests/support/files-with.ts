import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** The files at any depth of a folder that contain a text. A running replica may delete files meanwhile. */
export function filesWith(text: string, folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    try {
      if (entry.isDirectory()) return filesWith(text, path);
      return entry.isFile() && readFileSync(path).includes(text) ? [path] : [];
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "ENOENT") return [];
      throw error;
    }
  });
}
