// What users do on the page of `destiny create`. With DESTINY_PICTURES=FOLDER, the steps leave pictures there.
import { join } from "node:path";
import type { Locator, Page } from "playwright-core";
import { expect } from "vitest";

/** A test cannot know how long its bids take, so it adds this command, which brings a deadline forward. */
export const CLOSE_NOW = `closeNow: command({ role: "buyer", argument: z.string() }, (_, id, { now, schedule }) => {
  schedule<typeof buying>(now, "close", { id });
}),`;

/** A test puts this before a command of the page, to decide when the command leaves. */
export const HELD = "await Object(globalThis).held?.promise;";

/** Waits for a text, and takes a picture of the page. */
export async function sees(place: Page | Locator, text: string, picture?: string): Promise<void> {
  const found = place.getByText(text).first();
  await found.waitFor();
  if (picture) await takePicture(found.page(), picture, true);
}

async function takePicture(page: Page, name: string, fullPage: boolean): Promise<void> {
  const pictures = process.env["DESTINY_PICTURES"];
  if (pictures) await page.screenshot({ path: join(pictures, `${name}.png`), fullPage });
}

/** Fills a field, and sends its form. */
export async function submit(place: Page | Locator, label: string, value: string): Promise<void> {
  await place.getByLabel(label).fill(value);
  await place.locator("form", { hasText: label }).locator("button").click();
}

/** Clicks the button with exactly this name. */
export function press(place: Page | Locator, name: string): Promise<void> {
  return place.getByRole("button", { name, exact: true }).click();
}

function cardOf(page: Page, title: string): Locator {
  return page.locator("section", { has: page.getByRole("heading", { name: title }) });
}

/** Makes the page's commands wait at {@link HELD}, until the returned function is called. */
async function hold(page: Page): Promise<() => Promise<unknown>> {
  await page.evaluate("globalThis.held = Promise.withResolvers(); undefined");
  return () => page.evaluate("held.resolve()");
}

/** Sends a bid that leaves the page only after `meanwhile` has ended. */
async function bidAfter(card: Locator, price: string, meanwhile: () => Promise<void>): Promise<void> {
  const release = await hold(card.page());
  await submit(card, "Your price", price);
  await meanwhile();
  await release();
}

/** Values that a schema refuses get the schema's sentence, and nothing else. */
export async function enterWrongValues(buyer: Page): Promise<void> {
  const alert = expect.poll(() => buyer.getByRole("alert").allTextContents());
  await buyer.getByLabel("Minutes").fill("20160");
  await submit(buyer, "What do you want", "A lighter");
  await alert.toEqual(["A tender can stay open for one week, which is 10,080 minutes."]);
  await sees(buyer, "one week", "too-long");
  await buyer.getByLabel("Minutes").fill("60");
  await submit(buyer, "What do you want", "  ");
  await alert.toEqual(["Say what you want to buy."]);
}

/** Opens "A winch", and types the next title before that has ended. */
export async function typeDuringUpload(buyer: Page): Promise<void> {
  const terms = buyer.getByLabel("Terms as PDF");
  await terms.setInputFiles({ name: "terms.pdf", mimeType: "application/pdf", buffer: Buffer.from("%PDF") });
  const release = await hold(buyer);
  await submit(buyer, "What do you want", "A winch");
  await buyer.getByLabel("What do you want").fill("The next one");
  await sees(buyer, "Waiting…");
  await release();
  await sees(buyer, "Invite bids");
  expect(await cardOf(buyer, "A winch").count()).toBe(1);
  expect(await buyer.getByLabel("What do you want").inputValue()).toBe("The next one");
  expect(await terms.inputValue()).toBe("");
}

interface Bidders {
  readonly buyer: Page;
  readonly seller: Page;
  /** Of the seller's organisation. */
  readonly colleague: Page;
  readonly rival: Page;
}

/** Two bids on "A winch" are refused after their forms have gone, and the buyer cannot open the third at first. */
export async function bidTooLate(pages: Bidders, close: () => Promise<unknown>): Promise<void> {
  const card = (user: keyof Bidders): Locator => cardOf(pages[user], "A winch");
  await pages.buyer.route("**/sign-in/open", (route) => route.abort());
  await bidAfter(card("colleague"), "700", async () => {
    await submit(card("seller"), "Your price", "600");
    await sees(card("colleague"), "globex (your organisation)");
  });
  await sees(
    card("colleague"),
    "Somebody at globex has already bid, so your bid was not taken.",
    "second-bid",
  );
  await bidAfter(card("rival"), "500", async () => {
    await close();
    await sees(card("rival"), "closed");
  });
  await sees(card("rival"), "This tender has closed, so your bid was not taken.", "late-bid");
  for (const user of ["colleague", "rival"] as const) {
    await card(user).getByLabel("Your price").waitFor({ state: "detached" });
    expect(await card(user).getByRole("alert").count()).toBe(1);
  }

  await sees(card("buyer"), "closed");
  await sees(card("buyer"), "unavailable", "unavailable");
  expect(await card("buyer").getByRole("button", { name: "Award" }).count()).toBe(0);
  await pages.buyer.unrouteAll();
  await sees(card("buyer").locator("li"), "600");
  await card("buyer").getByRole("button", { name: "Award" }).waitFor();
}

/** The page has more than ten tenders, and no more than twenty. "40 pallets" is the oldest. */
export async function findOldest(page: Page, count: number): Promise<void> {
  const cards = expect.poll(() => page.getByText(/^For \w+ · /).count());
  const search = page.getByLabel("Search by title");
  await search.fill("PALLET");
  await cards.toBe(1);
  await sees(page, "40 pallets", "found");
  await search.fill("submarine");
  await sees(page, "No title has this text.");
  await search.fill("");
  await cards.toBe(10);
  await press(page, "Show more");
  await cards.toBe(count);
  await sees(page, "40 pallets", "many");
  await page.getByRole("button", { name: /Show more|Waiting/ }).waitFor({ state: "detached" });
}

/** The notice of an outage is in the window, wherever the user has scrolled. */
export async function seesOutageEverywhere(page: Page): Promise<void> {
  const notice = page.getByRole("status");
  await sees(notice, "may be out of date");
  for (const share of [0, 1, 0.5]) {
    await page.evaluate(`scrollTo(0, ${share} * document.body.scrollHeight)`);
    const { y = -1, height = 0 } = (await notice.boundingBox()) ?? {};
    expect(y).toBeGreaterThanOrEqual(0);
    expect(y + height).toBeLessThanOrEqual(page.viewportSize()?.height ?? 0);
  }
  expect(await page.evaluate("scrollY")).toBeGreaterThan(500);
  expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(page.viewportSize()?.width);
  await takePicture(page, "outage", false);
}
