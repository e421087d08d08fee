// Three clients that call the ledger by its own names. Usage: client.js CLUSTER ISSUER_KEY ALICE_KEY BOB_KEY
import { connect, DestinyError } from "destiny";
import { ledger } from "./service.ts";

const [, , cluster = "cluster", key = "issuer.key", aliceKey = "alice.key", bobKey = "bob.key"] =
  process.argv;
const issuer = await connect(cluster, { key });
const alice = await connect(cluster, { key: aliceKey });
const bob = await connect(cluster, { key: bobKey });
try {
  await ledger(issuer).issue({ to: alice.id, amount: 100 });
  console.log("alice has", await ledger(alice).transfer({ to: bob.id, amount: 30 }), "left");

  await refused("alice sends 1000", ledger(alice).transfer({ to: bob.id, amount: 1000 }));
  await refused("bob sends -70", ledger(bob).transfer({ to: alice.id, amount: -70 }));
  await refused("bob creates money", ledger(bob).issue({ to: bob.id, amount: 1000 }));

  console.log("bob has", await ledger(bob).balance({ of: bob.id }));
  console.log("together", await ledger(bob).total());
} finally {
  await Promise.all([issuer.close(), alice.close(), bob.close()]);
}

async function refused(what: string, call: Promise<unknown>): Promise<void> {
  try {
    await call;
  } catch (error) {
    if (!(error instanceof DestinyError)) throw error;
    console.log(`${what}: ${error.code}, ${error.message}`);
  }
}
