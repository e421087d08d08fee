// Generates the reference of limits: limits.template has the words, and each `{{FORMAT MODULE CONSTANT}}` in it takes its figure from the code.
import { readFileSync } from "node:fs";
import { bytes, count, millis } from "./markdown.mjs";
import { constantOf, load } from "./sources.mjs";

const FORMATS = {
  bytes,
  count,
  micros: (value) => millis(value / 1000),
  millis,
  seconds: (value) => millis(value * 1000),
  ticks: (value) => millis(value * 50),
  days: (value) => `${value / 86_400_000} days`,
  mebibytes: (value) => bytes(value * 2 ** 20),
  bytesPerMilli: (value) => `${Math.round((value * 1000) / 2 ** 20)} MiB/s`,
};

/** The paragraphs of the page. */
export async function limitsPage() {
  const { DEFAULT_RETENTION, defaultParameters } = await load("core/parameters");
  // These modules compute their figures, so the figures are taken from the running code.
  const computed = {
    "core/parameters": { ...DEFAULT_RETENTION, ...defaultParameters(3) },
    "core/service/storage/entries": await load("core/service/storage/entries"),
  };
  const template = readFileSync(new URL("limits.template", import.meta.url), "utf8");
  const page = template.replaceAll(/\{\{(\w+) (\S+) (\S+)\}\}/g, (_, format, module, name) =>
    FORMATS[format](computed[module]?.[name] ?? constantOf(module, name)),
  );
  return [page.trim()];
}
