import { ALL_PROTOCOLS } from "@destiny/protocols/catalogue";
import { PRODUCT_PROTOCOLS } from "@destiny/testkit/test-scope";
import { expect, test } from "vitest";
import { playSeed } from "./subject.ts";

const SEEDS = [1, 2];
const LARGER = 7;

/**
 * Runs with crashes, restarts, lost messages and view changes. A change that is meant to leave the protocols
 * as they are leaves these hashes as they are. A change to a protocol writes them anew with Vitest's
 * `--update`, and its commit says why.
 */
test.each(ALL_PROTOCOLS)(
  "$name: no oracle finds a violation, and the same seeds give the pinned traces",
  async (protocol) => {
    const lines: string[] = [];
    const smallest = protocol.faults(LARGER).kind === "hybrid" ? 3 : 4;
    for (const n of PRODUCT_PROTOCOLS.includes(protocol) ? [smallest, LARGER] : [smallest]) {
      for (const seed of SEEDS) {
        const { finding, traceHash } = playSeed({ protocol, n }, seed);
        expect(finding, `${n} replicas, seed ${seed}`).toBeNull();
        lines.push(`${protocol.name} n=${n} seed=${seed}: ${traceHash}\n`);
      }
    }
    await expect(lines.join("")).toMatchFileSnapshot(`traces/${protocol.name}.txt`);
  },
);
