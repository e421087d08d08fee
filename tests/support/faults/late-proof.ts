import { decodeBundleAnswer } from "@destiny/core/wire/clients/unanimous-reads";
import { fromHex } from "@destiny/core/wire/hex";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { type Connection, connect, type Proof } from "destiny";
import { expect, vi } from "vitest";
import type { TestCluster } from "../clusters/test-cluster.ts";

/** The reply in the proof of a read, asked for after the read's result has changed. */
export async function lateProof(db: Connection): Promise<unknown> {
  const read = db.get("proven late");
  await db.put("proven late", `${await read}.`);
  return (await read.withProof()).proof.reply;
}

/** The late proofs of four clients that have read the value "one", each under signatures that cover other reads too. */
export async function sharedProofs(cluster: TestCluster): Promise<Proof[]> {
  const readers = await Promise.all(
    [1, 2, 3, 4].map(() => connect(cluster.local.description, { coordinator: 0 })),
  );
  const readTogether = async (): Promise<Proof[]> => {
    await readers[0]?.put("shared", "one");
    await cluster.converged();
    const calls = readers.map((db) => db.get("shared"));
    await Promise.all(calls);
    await readers[0]?.put("shared", "two");
    const proofs = await Promise.all(calls.map(async (call) => (await call.withProof()).proof));
    for (const { reply } of proofs) {
      const { vouches } = decodeBundleAnswer(fromHex(Object(reply).vouches.members), digestOf);
      for (const { path } of vouches) expect(path?.count).toBeGreaterThan(1);
    }
    return proofs;
  };
  try {
    return await vi.waitFor(readTogether, { timeout: 20_000 });
  } finally {
    await Promise.all(readers.map((db) => db.close()));
  }
}
