import { expect, test } from "vitest";
import { ManualProject } from "../support/manual/manual-project.ts";

const NEXT = `import { defineService } from "destiny";
import previous from "./shop-v1.ts";
const commands = { sell: (state, euros) => (state.euros += euros) };
export default defineService({ name: "shop", version: "2", previous, initial: () => ({ euros: 0 }), commands });`;

const CLIENT = `import { connect } from "destiny";
const { default: shop } = await import(process.argv[2]);
const db = await connect("cluster", { key: "cluster/client.key" });
for (const idempotencyKey of process.argv.slice(3))
  console.log(await shop(db, { idempotencyKey }).sell(3).catch((error) => error.code));
await db.close();`;

test("a call with an idempotency key executes once across a restart and a new version", async () => {
  const project = new ManualProject();
  project.write("next-shop.ts", NEXT);
  project.write("sell.js", CLIENT);
  const sell = (args: string) => project.run(`node --import destiny/typescript sell.js ${args}`);
  await project.type("destiny up --dir cluster --program shop-v1.ts");
  expect(await sell("./shop-v1.ts a")).toBe("3\n");
  await project.type("destiny up --dir cluster --program next-shop.ts");
  await project.type("destiny upgrade --dir cluster --program next-shop.ts");
  expect(await sell("./shop-v1.ts a b")).toBe("3\nOTHER_VERSION\n");
  expect(await sell("./next-shop.ts a b")).toBe("IDEMPOTENCY_KEY_REUSED\n6\n");
}, 300_000);
