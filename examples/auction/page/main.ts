// The page of a member. It trusts the site that serves it and client.json, and no gateway.
import { hexToBytes } from "@noble/hashes/utils.js";
import { type Connection, connect } from "destiny/browser";
import { describe, eventsOf } from "../events.ts";
import { auction } from "../service.ts";
import { element, find, onSubmit, showProblem } from "./dom.ts";
import { LotCard } from "./lot-card.ts";

const EVENTS_SHOWN = 30;
const SETTLED_LOTS_SHOWN = 10;

const keyInput = find<HTMLInputElement>("#sign-in input");
keyInput.addEventListener("change", () => {
  const [file] = keyInput.files ?? [];
  if (file === undefined) return;
  keyInput.disabled = true;
  find("#problem").hidden = true;
  takePart(file).catch((error) => {
    showProblem(error);
    Object.assign(keyInput, { disabled: false, value: "" });
  });
});

async function takePart(file: File): Promise<void> {
  const key = await seedIn(file);
  const gateways = await (await fetch("gateways.json")).json();
  const db = await connect("/client.json", { gateways, key });
  try {
    const me = await showBalances(db);
    find("#who").textContent = `You are ${me}`;
    find("#sign-in").hidden = true;
    find("main").hidden = false;
    onSubmit(find("#open"), (fields) =>
      auction(db).open({ item: String(fields.get("item")), seconds: Number(fields.get("seconds")) }),
    );
    await showEvents(db, me);
  } finally {
    await db.close();
  }
}

async function seedIn(file: File): Promise<Uint8Array> {
  try {
    return hexToBytes(JSON.parse(await file.text()).seed);
  } catch {
    throw new Error(`${file.name} is not a key file that "destiny key new" has written`);
  }
}

/** Returns the name of this member. */
async function showBalances(db: Connection): Promise<string> {
  const members = await auction(db).members();
  const me = members.find(({ key }) => key === db.id);
  if (me === undefined) throw new Error("this key is not the key of a member");
  const rows = members.map(({ name, balance }) =>
    element("tr", element("td", name), element("td", `${balance}`)),
  );
  find("#balances").replaceChildren(...rows);
  return me.name;
}

async function showEvents(db: Connection, me: string): Promise<void> {
  const cards = new Map<number, LotCard>();
  const settled: LotCard[] = [];
  let refresh: number | undefined;
  setInterval(() => {
    for (const card of cards.values()) card.showPhase();
  }, 500);

  for await (const event of eventsOf(db, "oldest")) {
    find("#events").prepend(element("li", describe(event)));
    find("#events").children[EVENTS_SHOWN]?.remove();
    if (event.type === "opened") {
      const card = new LotCard(db, me, event.data);
      cards.set(event.data.lot, card);
      find("#lots").prepend(card.node);
    }
    const card = cards.get(event.data.lot);
    card?.apply(event);
    if (event.type === "settled" && card !== undefined) {
      cards.delete(event.data.lot);
      if (settled.push(card) > SETTLED_LOTS_SHOWN) settled.shift()?.node.remove();
    }
    if (event.type === "bid" || event.type === "settled") {
      // One query serves many events that come together, as they do when the page opens.
      clearTimeout(refresh);
      refresh = window.setTimeout(() => void showBalances(db).catch(showProblem), 100);
    }
  }
}
