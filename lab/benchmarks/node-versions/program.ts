// Writes the service that runs the cases.
import { readFileSync } from "node:fs";
import type { Pool } from "./operands.ts";
import type { Probe } from "./probes.ts";

const PRIVATE_KEY = `302e020100300506032b657004220420${"07".repeat(32)}`;

function sourceOf({ expression, pools }: Probe): string {
  let next = 0;
  const body = expression.replaceAll(/\$\w+/g, () => `_${next++}`);
  const parameters = pools.map((_, at) => `_${at}`);
  return `(name, ${parameters}) => (${body})`;
}

/** The commands take the index of a probe, and a range of its cases. */
export function programOf(probes: readonly Probe[], pools: Record<string, Pool>): string {
  // Most probes share a function, because instrumenting thousands would take seconds.
  const functions = [...new Set(probes.map(sourceOf))];
  const table = probes.map((each) => ({
    form: functions.indexOf(sourceOf(each)),
    name: each.subject.split(".").at(-1),
    count: each.count,
    axes: each.pools,
  }));
  const makers = Object.entries(pools).map(
    ([name, { size, source }]) => `${name}: { size: ${size}, make: ${source} }`,
  );
  const modules = [
    ...new Set(["node.crypto node.util", ...functions, ...makers].join().match(/(?<=\bnode\.)\w+/g)),
  ];
  return `import { defineService } from "destiny";
    ${modules.map((name) => `import node_${name} from "node:${name.replace(/(?<!perf)_/, "/")}";`).join("")}
    const node = { ${modules.map((name) => `${name}: node_${name}`)} };
    ${readFileSync(new URL("in-realm.js", import.meta.url), "utf8")}
    const PRIVATE_KEY = "${PRIVATE_KEY}";
    const privateKey = () => node.crypto.createPrivateKey({ key: Buffer.from(PRIVATE_KEY, "hex"), format: "der", type: "pkcs8" });
    const exported = (key) => [key, attempt(() => key.export({ format: "jwk" })),
      attempt(() => key.export({ format: "der", type: key.type === "public" ? "spki" : "pkcs8" }))];
    const pools = { ${makers.join(",\n")} };
    const forms = [${functions.join(",\n")}];
    const probes = JSON.parse(${JSON.stringify(JSON.stringify(table))});
    const outcomesOf = (at, from, to) => Array.from({ length: to - from }, (_, next) => outcomeOf(probes[at], from + next));
    export default defineService({
      name: "prices", initial: () => ({}), limits: { work: 4_000_000 },
      commands: {
        digest(_, [at, from, to]) {
          const outcomes = outcomesOf(at, from, to);
          return [node.crypto.hash("sha1", outcomes.join("\\n")), outcomes.some((each) => !each.startsWith("throws"))];
        },
        outcomes: (_, range) => outcomesOf(...range),
        operands: (_, [at, index]) => operandsOf(probes[at], index).map((each) => show(each).slice(0, 100).toWellFormed()),
      },
    });`;
}
