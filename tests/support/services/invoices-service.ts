import { fileURLToPath } from "node:url";
import { collection, defineService, refusal } from "destiny";

/** The path of this file, for `--program`. */
export const INVOICES_FILE: string = fileURLToPath(import.meta.url);

interface Invoice {
  payer: string;
  cents: number;
  memo: string;
  paid?: boolean;
}

const DAY_MILLIS = 86_400_000;
const paidAlready = refusal<{ id: string }>("PAID_ALREADY");

/** A service with an index, scheduled commands, events with readers, a refusal, and a bug in `pay`. */
// biome-ignore lint/style/noDefaultExport: a replica loads the default export of the file.
export default defineService({
  name: "invoices",
  collections: {
    invoices: collection<Invoice>().withIndexes({ byPayer: ({ payer, cents }) => [payer, cents] }),
    disputes: collection<string>(),
  },
  commands: {
    issue({ invoices }, invoice: Invoice, { now, schedule, emit }) {
      const id = `inv-${101 + invoices.size}`;
      invoices.set(id, { ...invoice, paid: false });
      schedule(now + DAY_MILLIS, "pay", id);
      emit("issued", { id, memo: invoice.memo }, { readers: ["bank"] });
      return id;
    },
    pay({ invoices }, id: string) {
      const invoice = invoices.get(id) as Invoice;
      if (invoice.paid) throw paidAlready({ id }, "the invoice is paid");
      invoice.paid = true;
      return { cents: invoice.cents };
    },
  },
  queries: {
    /** Reads all invoices, so it reaches the limit as they grow. */
    total({ invoices }) {
      let sum = 0;
      for (const [, { cents }] of invoices.entries()) sum += cents;
      return sum;
    },
  },
  limits: { work: 2_000 },
});
