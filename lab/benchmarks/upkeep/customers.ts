import { collection, command, defineService } from "destiny";
import { z } from "zod";

const Customer = z.object({
  id: z.string(),
  name: z.string(),
  city: z.string(),
  credit: z.int(),
  remark: z.string(),
});

/** @public */
// biome-ignore lint/style/noDefaultExport: replicas load the default export of a service's module.
export default defineService({
  name: "customers",
  rules: "0.7",
  collections: { customers: collection(Customer).withIndexes({ byCity: ({ city, name }) => [city, name] }) },
  commands: {
    add: command(z.array(Customer), ({ customers }, rows) => {
      for (const row of rows) customers.insert(row.id, row);
    }),
  },
});
