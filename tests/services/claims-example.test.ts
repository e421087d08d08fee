// The example's closing with real processes, while a replica is killed and a gateway restarts.
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { startCluster } from "destiny/testing";
import { Webhook } from "standardwebhooks";
import { expect, onTestFinished, test } from "vitest";
import offices from "../../examples/claims/offices.json" with { type: "json" };
import { claims } from "../../examples/claims/service.ts";
import { startGateway } from "../support/clusters/gateway-process.ts";
import { until } from "../support/until.ts";

const SECRET = `whsec_${randomBytes(32).toString("base64")}`;
const ORGANISATIONS = ["ahorn", "birch", "cedar"];
const DEBTS_PER_CALL = 500;
const DEBTS_EACH = 3_000;

/** The systems of all organisations. The ledger books each id once, and loses its first answer. */
async function startReceiver() {
  const bookings = new Map<string, { organisation: string; euros: string }>();
  const server = createServer(async (request, response) => {
    const headers = request.headers as Record<string, string>;
    const { euros } = new Webhook(SECRET).verify(await text(request), headers) as { euros: string };
    if (request.url === "/rates") return void response.end(JSON.stringify({ rate: "0.500000" }));
    const id = String(headers["webhook-id"]);
    if (bookings.has(id)) return void response.end(JSON.stringify({ booking: id }));
    bookings.set(id, { organisation: String(headers["destiny-organisation"]), euros });
    response.destroy();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const at = (path: string) => ({
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/${path}`,
    secret: SECRET,
  });
  return { bookings, settings: { rates: at("rates"), ledger: at("ledger") } };
}

test("interest and netting pass each position once, and each ledger books its balance once", async () => {
  const { bookings, settings } = await startReceiver();
  await using cluster = await startCluster({
    program: new URL("../../examples/claims/service.ts", import.meta.url),
    with: offices,
    names: Object.fromEntries(Object.keys(offices).map((name) => [name, [`gateway of ${name}`]])),
  });
  const settingsFile = join(cluster.directory, "deliver.json");
  writeFileSync(settingsFile, JSON.stringify(settings), { mode: 0o600 });
  const gatewayOf = async (name: string) => {
    const key = cluster.keyFile(`gateway of ${name}`);
    const { command } = await startGateway(
      "--dir",
      cluster.directory,
      "--key",
      key,
      "--deliver",
      settingsFile,
    );
    const kill = async () => void (command.child.kill("SIGKILL") && (await command.end()));
    onTestFinished(kill);
    return kill;
  };
  const treasurerOf = async (organisation: string) =>
    claims(await cluster.user("treasurer", { organisation, roles: ["treasurer"] }));
  const [ahorn, birch, cedar] = [
    await treasurerOf("ahorn"),
    await treasurerOf("birch"),
    await treasurerOf("cedar"),
  ];

  // At 4.5 %, 80 of either currency earn one cent a day.
  const since = "2020-01-01";
  for (let first = 0; first < DEBTS_EACH; first += DEBTS_PER_CALL) {
    const debts = (creditor: string, currency: "EUR" | "USD", amount: string) =>
      Array.from({ length: DEBTS_PER_CALL }, (_, at) => ({
        id: `${first + at}`,
        creditor,
        currency,
        amount,
        since,
      }));
    await Promise.all([
      ahorn.admitDebts(debts("birch", "EUR", "80.00")),
      birch.admitDebts(debts("cedar", "USD", "320.00")),
    ]);
  }

  const [killGateway] = await Promise.all([gatewayOf("ahorn"), gatewayOf("birch"), gatewayOf("cedar")]);
  const day = await cedar.closeEarly();
  await until("the jobs have begun", async () => (await cedar.closing(day)).stage !== "quotes");
  await cluster.kill(0);
  await until("ahorn's ledger has booked", () =>
    [...bookings.values()].some(({ organisation }) => organisation === "ahorn"),
  );
  await killGateway();
  await Promise.all([gatewayOf("ahorn"), cluster.restart(0)]);
  const closings = () => Promise.all([ahorn, birch, cedar].map((treasurer) => treasurer.closing(day)));
  await until("all answers have come back", async () => (await closings()).every(({ booking }) => booking));

  const days = (Date.parse(day) - Date.parse(since)) / 86_400_000;
  const owed = (DEBTS_EACH * (8_000 + days)) / 100;
  const expected = [-owed, owed - 2 * owed, 2 * owed].map((euros, at) => ({
    organisation: ORGANISATIONS[at],
    euros: euros.toFixed(2),
  }));
  expect(bookings.size).toBe(3);
  expect((await closings()).map(({ booking }) => bookings.get(String(booking)))).toEqual(expected);
  expect((await cedar.closing(day)).progress).toMatchObject({ visited: 2 * DEBTS_EACH, failed: 0 });
}, 180_000);
