// The services of the recorded runs. Any edit changes their counted work, and so the digests.
import { attachment, collection, command, defineService, internal, refusal } from "destiny";
// The work of a call includes that of Zod, so its version is fixed.
import { z } from "zod-4.6";

const tooDear = refusal("TOO_DEAR");
const Lot = z.object({
  seller: z.string(),
  code: z.string(),
  price: z.int().min(0),
  note: z.string().optional(),
});
const Key = z.tuple([z.string(), z.int()]);

/** The work of loading, and a variable that begins anew at each checkpoint in the realm. */
const KEPT = Array.from({ length: 200 }, (_, at) => `word ${at}`.replace(/(\d)(\d)/, "$2$1")).sort();

/** A later version takes the commands that an earlier one has scheduled. */
const KEEPS_CLOSE = { calls: { close: { argument: (count) => count + 1 } } };

/** Calls that compute, fail or schedule, whatever the form of the state. */
const COMMON = {
  compute(_state, number) {
    const words = `${number} größer als ${Math.sqrt(number).toFixed(3)}`.split(/\s+/u);
    const counts = new Map(words.map((word) => [word.toUpperCase(), word.length]));
    const url = new URL(`../lots?n=${number}`, "https://example.org/a/b");
    return [
      [...counts].sort(),
      url.href,
      Math.exp(number / 100),
      1.01 ** number,
      new Date(number * 1e9).toISOString(),
    ];
  },
  remember: (_state, word) => KEPT.push(word),
  /** Reaches the limit of work or of depth in the realm. */
  strain(_state, count) {
    const descend = (depth) => (depth === 0 ? 0 : 1 + descend(depth - 1));
    let text = "";
    for (let at = 0; at < count; at += 1) text = JSON.stringify([at, KEPT.slice(0, 100)]);
    return [text.length, descend(Math.min(count, 3_000))];
  },
  refuse(_state, price) {
    throw tooDear({ price }, "the price is too high");
  },
  crash: (_state, argument) => argument.missing.member,
  later(_state, [millis, count], { now, schedule }) {
    for (let left = count; left > 0; left -= 1) schedule(now + millis, "close", left);
  },
};

/** Three versions with collections. The second converts its data at once, and the third in the background. */
export function marketWith(members) {
  const lots = (schema) =>
    collection(schema)
      .withKey(["string", "number"])
      .withSums("price")
      .withIndexes({ byPrice: (lot) => lot.price, byCode: { key: (lot) => lot.code, unique: true } });
  const shared = {
    name: "market",
    rules: "0.7",
    ...members,
    attachments: { mayUpload: (_state, { size }) => size < 900, mayDownload: () => true },
    commands: {
      ...COMMON,
      offer: command(z.tuple([Key, z.int()]), ({ lots }, [key, amount], { callerName, emit }) => {
        lots.set(key, {
          seller: callerName,
          code: `${key[0]} ${key[1] % 55}`,
          price: amount,
          note: "é".repeat(amount % 90),
        });
        emit("offered", { key, amount });
      }),
      raise: command(Key, ({ lots }, key) => (lots.get(key).price += 7)),
      remove: command(Key, ({ lots }, key) => lots.delete(key)),
      note: ({ notes }, text, { risingId, random }) => notes.insert(risingId, [text, random()]),
      close: internal(({ lots }, count) => {
        for (const key of [...lots.index("byPrice").keys({ limit: count % 3 })]) lots.delete(key);
      }),
      keep: command(attachment(), ({ files }, file) => void files.set(file.attachment, file)),
      erase: ({ files }, id, context) => files.has(id) && context.erase(files.get(id)),
    },
    queries: {
      read: ({ lots }, group) => [
        lots.page({ prefix: [group], limit: 5, reverse: true }),
        lots.count({ prefix: [group] }),
        lots.index("byPrice").sum("price", { from: 100 }),
      ],
    },
  };
  const first = defineService({
    ...shared,
    collections: { lots: lots(Lot), notes: collection(), files: collection() },
    initial({ lots, files }) {
      const first = { list: [1] };
      files.set("first", first);
      first.list.push(2);
      files.get("first").list.push(3);
      for (let at = 0; at < 2_500; at += 1)
        lots.insert([`group ${at % 5}`, 1_000 + at], { seller: "founder", code: `f${at}`, price: at });
    },
  });
  const collections = {
    lots: lots(Lot.extend({ cents: z.int().optional() })),
    notes: collection(),
    files: collection(),
    totals: collection(),
  };
  const second = defineService({
    ...shared,
    version: 2,
    previous: first,
    fromPrevious: KEEPS_CLOSE,
    collections,
    convert({ totals }, before) {
      // Unlike a command, a conversion may go on changing what it has stored or read.
      const total = { notes: before.notes.size };
      totals.set("all", total);
      total.lots = before.lots.size;
      totals.get("all").isChecked = true;
      KEPT.push(total);
    },
  });
  return defineService({
    ...shared,
    version: 3,
    previous: second,
    fromPrevious: KEEPS_CLOSE,
    collections,
    convertEach: {
      lots(lot) {
        if (lot.code === "f2400") throw new Error("this lot cannot be converted");
        return { ...lot, cents: 100 * lot.price };
      },
      notes: ([text]) => [text, 0],
    },
  });
}

/** Two versions with a plain state. */
export function pollWith(members) {
  const shared = {
    name: "poll",
    rules: "0.7",
    ...members,
    initial: () => ({ lots: {}, seats: [["free"], ["free", "free"]], notes: [] }),
    commands: {
      ...COMMON,
      offer: command(z.tuple([Key, z.int()]), ({ lots }, [[group, number], amount], { emit }) => {
        lots[group] ??= {};
        lots[group][number % 20] = { amount };
        emit("offered", amount);
      }),
      raise: ({ lots }, [group, number]) => (lots[group][number % 20].amount += 7),
      remove: ({ lots }, [group, number]) => delete lots[group]?.[number % 20],
      note({ notes, seats }, text, { now, id, random }) {
        notes.unshift([text, now, id]);
        notes.splice(12);
        seats[1][Math.floor(2 * random())] = text;
      },
      close: internal(({ notes }) => void notes.sort().pop()),
    },
    queries: {
      read: ({ lots, seats, notes }, group) => [Object.entries(lots[group] ?? {}), seats, notes.at(-1)],
    },
  };
  const previous = defineService(shared);
  return defineService({
    ...shared,
    version: 2,
    previous,
    fromPrevious: KEEPS_CLOSE,
    convert: (state) => ({ ...state, seats: state.seats.toReversed() }),
  });
}
