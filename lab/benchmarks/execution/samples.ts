// A service with the kinds of values and accesses that payments and order entry lack.
import { type Collection, collection, defineService } from "destiny";
import { z } from "zod";

const Step = z.discriminatedUnion("kind", [
  z.object({ kind: z.literal("comment"), author: z.string(), text: z.string() }),
  z.object({ kind: z.literal("rating"), stars: z.int(), reason: z.string().optional() }),
]);
const Article = z.object({
  title: z.string(),
  subtitle: z.string().optional(),
  owner: z.union([z.int(), z.string()]),
  views: z.int(),
  lock: z.object({ by: z.string(), until: z.int() }).optional(),
  body: z.string(),
  steps: z.array(Step),
});
const Invoice = z.object({ reference: z.string(), cents: z.int(), paidOn: z.int().nullable() });
const Member = z.object({ email: z.string(), handle: z.string(), visits: z.int() });

export type Article = z.infer<typeof Article>;
export type Step = z.infer<typeof Step>;

/** The two collections that hold articles: with a schema, and without one. */
type Shelf = "articles" | "untyped";
export type Row = [collection: Shelf | "invoices" | "members", key: unknown, value: object];

function found<Value>(value: Value | undefined): Value {
  if (value === undefined) throw new Error("no such row");
  return value;
}

function addStep(articles: Collection<Article>, id: string, step: Step): number {
  const { steps } = found(articles.get(id));
  steps.shift();
  return steps.push(step);
}

function toggleLock(articles: Collection<Article>, id: string, now: number): boolean {
  const article = found(articles.get(id));
  if (article.lock === undefined) article.lock = { by: "editor", until: now + 60_000 };
  else delete article.lock;
  return "lock" in article;
}

/** @public */
// biome-ignore lint/style/noDefaultExport: replicas load the default export of a service's module.
export default defineService({
  name: "samples",
  rules: "0.7",
  collections: {
    articles: collection(Article),
    untyped: collection<Article>(),
    invoices: collection(Invoice)
      .withKey(["number", "number"])
      .withSums("cents")
      .withIndexes({ byPayment: ({ paidOn }, [customer]) => [customer, paidOn] }),
    members: collection(Member)
      .withKey("number")
      .withIndexes({
        byEmail: { key: ({ email }) => email, unique: true },
        byHandle: { key: ({ handle }) => handle, unique: true },
      }),
  },
  commands: {
    fill(state, rows: Row[]) {
      for (const [name, key, value] of rows) state[name].insert(key as never, value as never);
    },
    view: (state, [shelf, id]: [Shelf, string]) => (found(state[shelf].get(id)).views += 1),
    addStep: (state, [shelf, id, step]: [Shelf, string, Step]) => addStep(state[shelf], id, step),
    toggleLock: (state, [shelf, id]: [Shelf, string], { now }) => toggleLock(state[shelf], id, now),
    replace(state, [shelf, id, article]: [Shelf, string, Article]) {
      state[shelf].set(id, article);
    },
    /** Changes a range, and then reads a range over its own writes. */
    settle({ invoices }, [customer, from, paidOn]: [number, number, number | null]) {
      const range = { prefix: [customer], from: [customer, from], limit: 10 } as const;
      for (const [, invoice] of invoices.entries(range)) invoice.paidOn = paidOn;
      return [...invoices.index("byPayment").keys({ equals: [customer, null], limit: 10 })];
    },
    correct({ invoices }, [customer, number, cents]: [number, number, number]) {
      found(invoices.get([customer, number])).cents = cents;
      const unpaid = invoices.index("byPayment").sum("cents", { equals: [customer, null] });
      return [unpaid, invoices.sum("cents", { prefix: [customer] }), invoices.count({ prefix: [customer] })];
    },
    changeEmail({ members }, [id, email]: [number, string]) {
      found(members.get(id)).email = email;
    },
    rejoin({ members }, [id, member]: [number, z.infer<typeof Member>]) {
      members.delete(id);
      members.insert(id, member);
    },
  },
  queries: {
    invoice: ({ invoices }, key: [number, number]) => found(invoices.get(key)),
    newest: ({ invoices }, customer: number) =>
      invoices.page({ prefix: [customer], reverse: true, limit: 20 }).entries,
    unpaid: ({ invoices }, customer: number) =>
      invoices.index("byPayment").page({ equals: [customer, null], limit: 20 }).entries,
  },
});
