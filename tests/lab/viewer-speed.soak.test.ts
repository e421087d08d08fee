import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { openBrowser } from "../support/browsers/browser.ts";
import { record, serve } from "../support/browsers/viewer.ts";

/** Presses the keys in the page. Gives the median and the longest time until the canvas has its pixels. */
const timesOf = (keys: readonly string[]): string => `(async () => {
  const times = [];
  const pen = document.querySelector(".diagram canvas").getContext("2d");
  for (const key of ${JSON.stringify(keys)}) {
    await new Promise(requestAnimationFrame);
    const start = performance.now();
    dispatchEvent(new KeyboardEvent("keydown", { key }));
    await new Promise((resolve) => setTimeout(resolve));
    pen.getImageData(0, 0, 1, 1);
    times.push(Math.round(performance.now() - start));
  }
  times.sort((a, b) => a - b);
  return { median: times[times.length >> 1], longest: times.at(-1) };
})()`;

test.each([
  [100_000, 49],
  [1_000_000, 49],
])("draws and steps through %i events of %i replicas", { timeout: 600_000 }, async (events, replicas) => {
  const file = join(mkdtempSync(join(tmpdir(), "viewer-")), "run.trace");
  const seconds = 0.5 + events / 250_000;
  await record(
    file,
    `sim --replicas ${replicas} --duration ${seconds} --trace-from 0 --trace-events ${events}`,
  );
  const { command, url } = await serve(file);
  const browser = await openBrowser();
  try {
    expect(Number(/(\d+) events/.exec(command.stderr)?.[1])).toBeGreaterThan(events * 0.95);
    const page = await browser.newPage();
    page.setDefaultTimeout(300_000);
    await page.goto(`${url}#from=0&to=99000000`);
    await page.getByText(/Bars count/).waitFor();
    await page.screenshot({ path: process.env["DESTINY_PICTURE"] ?? `${file}.png` });
    const press = (keys: readonly string[]) => page.evaluate<{ median: number }>(timesOf(keys));
    const times = {
      wholeTrace: await press([..."w0w0w0w0"]),
      zoomAndPan: await press([..."wdwawdwawdwawdwawdwa"]),
      step: await press(Array(20).fill("ArrowRight")),
    };
    process.stdout.write(`${events} events, milliseconds: ${JSON.stringify(times)}\n`);
    expect(await page.getByLabel("Selected event").count()).toBe(1);
    expect(await page.locator("*").count()).toBeLessThan(2_000);
  } finally {
    await browser.close();
    await command.interrupt();
  }
});
