import { accessSync, constants } from "node:fs";
import { delimiter, join } from "node:path";
import { type Browser, chromium } from "playwright-core";

/** Names under which systems install Chromium, and the browsers made of it. */
const NAMES = ["chromium", "chromium-browser", "google-chrome-stable", "google-chrome", "microsoft-edge"];
/** Chromium without its user interface takes a fifth of the processor time to start and to open pages. */
const SHELL = "chromium-headless-shell";

/**
 * Starts headless Chromium: the one that DESTINY_CHROMIUM names, or the first one on the PATH. The caller closes it. Rejects
 * with how to get one if there is none.
 */
export function openBrowser(): Promise<Browser> {
  // The sandbox of Chromium cannot be set up by root, as who CI often runs; the tests open their own pages only.
  const args = process.getuid?.() === 0 ? ["--no-sandbox"] : [];
  // Without a graphics card Chromium emulates one, which costs more than drawing without it.
  return chromium.launch({
    executablePath: findChromium(),
    args: [...args, "--disable-gpu", "--disable-software-rasterizer"],
  });
}

function findChromium(): string {
  const { DESTINY_CHROMIUM: given, PATH = "" } = process.env;
  if (given !== undefined && given !== "") return given;
  const names = [SHELL, ...NAMES];
  const candidates = PATH.split(delimiter).flatMap((folder) => names.map((name) => join(folder, name)));
  const found = candidates.find(isExecutable);
  if (found !== undefined) return found;
  throw new Error(
    "this test needs Chromium: install it (Debian: apt-get install chromium), or name one in DESTINY_CHROMIUM",
  );
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
