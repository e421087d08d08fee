// Three clients of the accounts. Usage: client.js CLUSTER BANK_KEY ALICE_KEY BOB_KEY
import { connect, DestinyError } from "destiny";
import { accounts } from "./service.ts";

const [, , cluster = "cluster", key = "bank.key", aliceKey = "alice.key", bobKey = "bob.key"] = process.argv;
const bank = await connect(cluster, { key });
const alice = await connect(cluster, { key: aliceKey });
const bob = await connect(cluster, { key: bobKey });
const names = { [bank.id]: "the bank", [bob.id]: "bob" };
try {
  await accounts(bank).transfer({ to: alice.id, amount: 100 });
  console.log("alice has", await accounts(alice).transfer({ to: bob.id, amount: 30 }), "left");
  try {
    await accounts(alice).transfer({ to: bob.id, amount: 1000 });
  } catch (error) {
    if (!(error instanceof DestinyError && error.code === "SERVICE_FAILED")) throw error;
    console.log(`a transfer of 1000 failed: ${error.message}`);
  }

  for (const { amount, with: id } of await accounts(alice).history({ of: alice.id, count: 10 })) {
    console.log(
      amount > 0 ? `alice got ${amount} from ${names[id]}` : `alice gave ${-amount} to ${names[id]}`,
    );
  }
} finally {
  await Promise.all([bank.close(), alice.close(), bob.close()]);
}
