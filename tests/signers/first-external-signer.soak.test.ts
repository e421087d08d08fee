import { existsSync } from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { SignerBed } from "../support/signers/signer-bed.ts";

test("rotate replaces the embedded signer of a replica from init", { timeout: 600_000 }, async () => {
  const bed = await SignerBed.open();
  onTestFinished(() => bed.close());
  await bed.destiny("init --protocol destiny --replicas 3 --dir cluster");
  const [first, ...others] = ["cluster/replica-0", "cluster/replica-1", "cluster/replica-2"] as const;
  for (const name of [first, ...others]) bed.startReplica(name);
  await bed.destiny("put before 1 --dir cluster --deadline 300");

  const card = "--signer s0/signer-card.json";
  await bed.newSigner("s0");
  await bed.destiny(`keys --dir ${first} ${card}`);
  await bed.destiny(`signer bind --dir s0 --member ${first}/next/member.json`);
  await bed.startSigner("s0");
  await bed.destiny(`rotate 0 ${first}/next/member.json ${card} --dir cluster`);
  await bed.exit(others[0], "SIGKILL");
  await bed.destiny("put after 2 --dir cluster --deadline 300");
  expect(existsSync(bed.path(`${first}/signer`))).toBe(false);
});
