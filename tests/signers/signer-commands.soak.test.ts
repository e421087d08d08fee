import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { dirname, join } from "node:path";
import { readSignerCard } from "@destiny/node/configuration/signer-card";
import { makeSurvey } from "@destiny/testkit/node/drafts";
import { withExternalSigners } from "@destiny/testkit/node/signer-cards";
import { expect, onTestFinished, test } from "vitest";
import { Command, destiny } from "../support/command.ts";
import { processesWith } from "../support/processes.ts";

const PATIENCE = { timeout: 60_000 };

async function freePort(): Promise<number> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  await once(server.close(), "close");
  return port;
}

test("destiny signer passes signals and exit statuses on, and leaves no signer behind when it is killed", async () => {
  const survey = await makeSurvey();
  const dir = join(dirname(survey.clientFile), "external");
  const signer = (...args: string[]) => destiny("signer", ...args, "--dir", dir);
  const programs = () => processesWith(`destiny-signer.mjs\0start\0--dir\0${dir}`);
  const start = async (): Promise<Command> => {
    const command = new Command([
      "signer",
      "start",
      "--dir",
      dir,
      "--listen",
      `127.0.0.1:${await freePort()}`,
    ]);
    onTestFinished(() => void command.child.kill());
    await expect.poll(() => command.stdout, PATIENCE).toContain("listening");
    expect(programs()).toHaveLength(1);
    return command;
  };

  const { card } = JSON.parse((await signer("new", "--address", "127.0.0.1", "--json")).stdout);
  const unbound = await signer("start");
  expect([unbound.code, unbound.stderr]).toEqual([2, expect.stringContaining("bind")]);
  const genesis = `${dir}.genesis.json`;
  writeFileSync(genesis, JSON.stringify(withExternalSigners(survey, [readSignerCard(card)]).current));
  expect(JSON.parse((await signer("bind", "--genesis", genesis, "--json")).stdout)).toMatchObject({
    member: 0,
  });

  expect((await (await start()).interrupt()).code).toBe(0);
  const orphaned = await start();
  orphaned.child.kill("SIGKILL");
  await expect.poll(programs, PATIENCE).toEqual([]);
  const bereft = await start();
  for (const pid of programs()) process.kill(pid, "SIGKILL");
  expect((await bereft.end()).code).toBe(137);
}, 300_000);
