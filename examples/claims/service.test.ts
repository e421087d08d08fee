import { attachmentsOf, sealingOf, testService } from "destiny/testing";
import { expect, test } from "vitest";
import { aboveLimit } from "./handling.ts";
import { Evidence, Report } from "./model.ts";
import offices from "./offices.json" with { type: "json" };
import { claims } from "./service.ts";

const DAY = 86_400_000;
const ROLES = ["underwriter", "clerk", "adjuster", "treasurer", "director"];

/** ahorn insures the carrier cedar. It is Monday, 15 April 2030. */
async function withPolicy() {
  const tested = testService(claims, { with: offices, now: new Date("2030-04-15T08:00Z") });
  const staffOf = (organisation: string) => tested.user("staff", { organisation, roles: ROLES });
  const [ahorn, birch, cedar] = [staffOf("ahorn"), staffOf("birch"), staffOf("cedar")];
  await ahorn.issuePolicy({ id: "p", carrier: "cedar", currency: "USD", limit: "5000.00" });
  const file = (id: string, consignee = "Müller & Söhne") =>
    cedar.fileClaim({ id, policy: "p", consignee, amount: "1000.00" });
  return { tested, ahorn, birch, cedar, file };
}

test("a claim is overdue when the insurer's office closes on the tenth business day", async () => {
  const { tested, cedar, file } = await withPolicy();
  const { dueAt } = await file("c1");
  // Good Friday and Easter Monday do not count, and Berlin has summer time.
  expect(new Date(dueAt).toISOString()).toBe("2030-05-01T15:00:00.000Z");
  tested.advance(dueAt - tested.now);
  expect((await cedar.claims({ status: "overdue" })).entries).toMatchObject([
    { id: "c1", amount: "1000.00" },
  ]);
});

test("only the carrier files a claim, within the limit, and only the insurer decides it", async () => {
  const { ahorn, birch, cedar, file } = await withPolicy();
  const claim = { id: "c1", policy: "p", consignee: "Ito", amount: "5000.01" };
  await expect(cedar.fileClaim(claim)).rejects.toSatisfy(aboveLimit.is);
  await expect(birch.fileClaim(claim)).rejects.toThrow("no such policy");
  await file("c1");
  await expect(cedar.decide({ id: "c1", status: "accepted" })).rejects.toThrow("only the insurer");
  await ahorn.decide({ id: "c1", status: "accepted" });
  await expect(ahorn.decide({ id: "c1", status: "rejected" })).rejects.toThrow("is decided");
  expect(await ahorn.debts({ creditor: "cedar", currency: "USD" })).toMatchObject({ amount: "1000.00" });
});

test("both parties find a claim by any part of a name, once, and others find nothing", async () => {
  const { ahorn, birch, cedar, file } = await withPolicy();
  await file("c1", "Müller & Müller");
  await file("c2", "Ito");
  for (const party of [ahorn, cedar]) expect(await party.search("ULL")).toMatchObject([{ id: "c1" }]);
  expect(await birch.search("ULL")).toEqual([]);
  expect((await birch.claims({ status: "open" })).entries).toEqual([]);
});

test("only the parties open a claim's report and its evidence", async () => {
  const { ahorn, birch, cedar } = await withPolicy();
  const label = { entry: "c1", readers: [{ organisation: "ahorn" }, { organisation: "cedar" }] };
  const report = await sealingOf(cedar).seal(Report, "Two pallets got wet.", label);
  await cedar.fileClaim({ id: "c1", policy: "p", consignee: "Ito", amount: "80.00", report });
  const file = await attachmentsOf(cedar).upload("photos", {
    type: "application/pdf",
    seal: { as: Evidence, ...label },
  });
  await cedar.addEvidence({ id: "c1", file });

  const expected = { entry: "c1" };
  expect(await sealingOf(ahorn).open(Report, report, expected)).toBe("Two pallets got wet.");
  expect(await attachmentsOf(ahorn).download(file, { expect: expected }).text()).toBe("photos");
  await expect(attachmentsOf(birch).download(file, { expect: expected }).text()).rejects.toMatchObject({
    code: "FORBIDDEN",
  });
});

test("the month's end fixes a rate, adds interest, and sends balances that add up to zero", async () => {
  const { tested, ahorn, cedar, file } = await withPolicy();
  await file("c1");
  await ahorn.decide({ id: "c1", status: "accepted" });
  await cedar.admitDebts([
    { id: "d", creditor: "birch", currency: "EUR", amount: "360.00", since: "2030-03-21" },
  ]);
  tested.advance(16 * DAY);

  const rates: Record<string, string> = { ahorn: "9.000000", birch: "0.900000", cedar: "0.899000" };
  for (const { id, to } of tested.messages) tested.deliver(id, { rate: rates[to] ?? "0.100000" });
  tested.runSteps();

  // 15 days of 4.5 % on 1,000 dollars are 1.88, and 40 days on 360 euros are 1.80.
  const sent = tested.messages;
  expect(sent.map(({ to, body }) => [to, body])).toEqual([
    ["ahorn", { day: "2030-04-30", euros: "-901.69" }],
    ["birch", { day: "2030-04-30", euros: "361.80" }],
    ["cedar", { day: "2030-04-30", euros: "539.89" }],
  ]);
  for (const { id, to } of sent) tested.deliver(id, { booking: `${to} 1` });
  expect(await cedar.closing("2030-04-30")).toMatchObject({
    stage: "sent",
    progress: { status: "done", visited: 2 },
    booking: "cedar 1",
  });
  expect(await ahorn.debts({ creditor: "cedar", currency: "USD" })).toMatchObject({ count: 0 });
  expect(tested.failures).toEqual([]);
});

test("new terms need the directors of two organisations", async () => {
  const { tested, ahorn, birch } = await withPolicy();
  const id = await ahorn.propose({ basisPoints: 100, daysToAnswer: 5 });
  await expect(ahorn.approve(id)).rejects.toThrow("already approved");
  expect(tested.state.terms.get("current")?.basisPoints).toBe(450);
  await birch.approve(id);
  expect(tested.state.terms.get("current")?.basisPoints).toBe(100);
});
