import { existsSync, readFileSync, realpathSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { DEFINITION_SITES } from "../definition-sites.ts";

/** A frame of the code that loads a module. */
const LOADER = /^async |(^|\()node:|[\\/]node_modules[\\/]@?(vite|jest)/;
const TOP_LEVEL = /^(?:(?:Object\.)?<anonymous> \()?((?:file:|\/).*):\d+:\d+\)?$/;
const TEST_NAME = /\.(test|spec)\.\w+$/;
const TEST_IMPORT = /["'](destiny\/testing|node:test|vitest)["']/;

/**
 * The module whose top level has defined a service, directly or through functions. Undefined if a test has done so,
 * because a test must not run again.
 */
export function fileOf(service: object): string | undefined {
  const frames = (DEFINITION_SITES.get(service)?.stack ?? "").split(/\n\s+at /).slice(1);
  const end = frames.findIndex((frame) => LOADER.test(frame));
  const place = TOP_LEVEL.exec(frames.at(end < 0 ? -1 : end - 1) ?? "")?.[1] ?? "";
  const file = place.startsWith("file:") ? fileURLToPath(place) : place;
  return existsSync(file) && !isTest(file) ? file : undefined;
}

function isTest(file: string): boolean {
  const [, main = ""] = process.argv;
  if (existsSync(main) && realpathSync(main) === file) return true;
  return TEST_NAME.test(file) || TEST_IMPORT.test(readFileSync(file, "utf8"));
}
