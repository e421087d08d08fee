import { join } from "node:path";
import type * as Destiny from "destiny";
import { expect, onTestFinished } from "vitest";
import { z } from "zod";
import { filesWith } from "../files-with.ts";
import type { Consortium } from "./consortium.ts";

const AMOUNT = 739_184_605_527;
const witnessOf = (id: string): string => `the witness of the ${id} claim`;

type Claim = { id: string; amount: Destiny.Sealed<number>; witness: Destiny.Attachment };

/** Connects as a program of an organisation, with its sealing key. */
async function programOf({ project }: Consortium, organisation: string) {
  const { connect, defineService, sealed }: typeof Destiny = await import(
    join(project, "node_modules/destiny/lib/destiny/dist/index.js")
  );
  const file = (name: string): string => join(project, organisation, name);
  const db = await connect(file("client.json"), { key: file("client.key"), sealingKey: file("sealing.key") });
  onTestFinished(() => db.close());
  const service = defineService({
    name: "registry",
    initial: () => ({}),
    commands: { claim: (_, _claim: Claim) => null, forget: (_, _id: string) => null },
    queries: { claimOf: (_, _id: string) => ({}) as Claim },
  });
  return { db, calls: service(db), Amount: sealed("amount", z.int()) };
}

/** The founder that will leave files two claims. Each has an amount that is sealed for cora, and a person's name. */
export async function fileClaims(consortium: Consortium): Promise<void> {
  const { db, calls, Amount } = await programOf(consortium, "acme");
  for (const id of ["kept", "erased"]) {
    const amount = await db.seal(Amount, AMOUNT, { entry: id, readers: [{ organisation: "cora" }] });
    await calls.claim({ id, amount, witness: await db.upload(witnessOf(id)) });
  }
  await db.close();
}

/** Reads the claims at the end of the year, and erases one name from the servers that are members by then. */
export async function checkClaims(consortium: Consortium): Promise<void> {
  const serversWith = (text: string): string[] =>
    consortium.members.filter(
      (name) => filesWith(text, join(consortium.project, `${name}-server`)).length > 0,
    );
  const holdersOf = (id: string) =>
    expect.poll(() => serversWith(witnessOf(id)), { timeout: 120_000, interval: 1_000 });
  const [cora, eden] = await Promise.all([programOf(consortium, "cora"), programOf(consortium, "eden")]);
  const { amount, witness } = await cora.calls.claimOf("erased");
  expect(await cora.db.open(cora.Amount, amount, { entry: "erased", writer: "acme" })).toBe(AMOUNT);
  expect((await eden.db.tryOpen(eden.Amount, amount, { entry: "erased" })).status).toBe("forbidden");
  expect(await eden.db.download(witness).text()).toBe(witnessOf("erased"));
  expect(serversWith(String(AMOUNT))).toEqual([]);

  await holdersOf("erased").toEqual(consortium.members);
  await cora.calls.forget("erased");
  await holdersOf("erased").toEqual([]);
  await holdersOf("kept").toEqual(consortium.members);
}
