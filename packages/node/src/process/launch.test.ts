import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { RUNTIME_OPTIONS } from "./launch.ts";

test.runIf(process.versions.node.startsWith("26."))(
  "buffers that live until a checkpoint cause few full collections, and are still freed",
  () => {
    const script = `
      const kept = [];
      let most = 0;
      for (let i = 0; i < 4096; i += 1) {
        kept[i % 256] = new Uint8Array(2 ** 18);
        most = Math.max(most, process.memoryUsage().arrayBuffers);
        await new Promise(setImmediate);
      }
      console.log("most MiB", most >> 20);`;
    const args = [...RUNTIME_OPTIONS, "--trace-gc", "--input-type=module", "--eval", script];
    const output = execFileSync(process.execPath, args, { encoding: "utf8" });
    expect(output.split("Mark-Compact").length - 1).toBeLessThan(6);
    expect(Number(/most MiB (\d+)/.exec(output)?.[1])).toBeLessThan(512);
  },
);
