import type { Random } from "@destiny/core/kernel/random";

/** Ways in which `f(n)` calls `f(n - 1)`. */
const RECURSIONS = [
  "f(n - 1)",
  "[n - 1].map(f)[0]",
  "f.apply(null, [n - 1])",
  "((...rest) => f(...rest))(n - 1, 1, 2)",
  "({ get next() { return f(n - 1) } }).next",
  "new (function () { this.next = f(n - 1) })().next",
  "(function* () { yield f(n - 1) })().next().value",
  "generated(f, n - 1)",
  "(rows.has('a'), f(n - 1))",
];
/** Statements of a loop over `i`. */
const STATEMENTS = [
  "sum += i * i % 7",
  "sum += rows.get('calls')",
  "sum += [...rows.keys()].length",
  "sum += JSON.stringify({ i, list: [sum] }).length",
  "sum += [3, i, 1].sort((a, b) => a - b).indexOf(i)",
  "sum += ('a,' + i).split(/,/).join().toUpperCase().length",
  "sum += line.safeParse({ options: [String(i)] }).success",
  "sum += generated(Math.abs, i)",
  "try { null.a } catch { sum += 1 }",
];
const WIDE = ["Math.max(0, ...Array(n).fill(1))", "[].push.apply([], Array(n).fill(1))"];
const NESTED = [
  "JSON.stringify(nest(n)).length",
  "nest(n).flat(Infinity)",
  "structuredClone(nest(n)).length",
];

/** The source of a service whose generated commands take a size. Each command first counts its call. */
export function costlyService(random: Random): string {
  const pick = (choices: readonly string[]) => choices[random.below(choices.length)];
  const bodies = {
    recurse: `const f = (n) => n && 1 + (n % 2 ? ${pick(RECURSIONS)} : ${pick(RECURSIONS)}); return f(n)`,
    loop: `let sum = 0; for (let i = 0; i < n; i++) { ${[1, 2, 3, 4].map(() => pick(STATEMENTS)).join(";")} } return sum`,
    spread: `return ${pick(WIDE)}`,
    nest: `return ${pick(NESTED)}`,
    validate: "return tree.safeParse(nest(n)).success",
    spin: "if (rows.get('calls') > n) throw new Error('overtaken'); for (;;);",
    count: "return rows.get('calls')",
  };
  const commands = Object.entries(bodies).map(
    ([name, body]) => `${name}({ rows }, n) { rows.set('calls', (rows.get('calls') ?? 0) + 1); ${body} },`,
  );
  return `import { collection, command, defineService } from "destiny";
    import { z } from "zod";
    const line = z.object({ options: z.array(z.string()) });
    const tree = z.lazy(() => z.array(tree));
    const generated = new Function("f", "n", "return f(n)");
    const nest = (n) => JSON.parse("[".repeat(n + 1) + "]".repeat(n + 1));
    export default defineService({
      name: "costly", collections: { rows: collection() },
      commands: { ${commands.join("\n")} order: command(z.array(line), () => null) },
    });`;
}
