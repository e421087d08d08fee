import { collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import type { Service } from "@destiny/core/service/interface/service";

/** The argument of the only command. All numbers differ. */
export type Note = { readonly number: number; readonly readsTime: boolean };

/** The result of that command. The time is 0 unless the command reads it. */
export type Noted = { readonly who: string; readonly time: number };

/** The text by which the service and the model name a user with its roles. */
export function describeUser(organisation: unknown, user: unknown, roles: readonly string[]): string {
  return `${organisation}/${user} as ${roles}`;
}

/** The parts of its caller that the query `count` reads. */
export const VIEWS = ["nothing", "organisation", "roles", "user"] as const;
export type View = (typeof VIEWS)[number];

const SERVICE = defineService({
  name: "notes",
  roles: ["clerk", "manager"],
  collections: { authors: collection<string>() },
  commands: {
    note({ authors }, { number, readsTime }: Note, context): Noted {
      const who = describeUser(context.callerName, context.user, context.roles);
      const time = readsTime ? context.now : 0;
      authors.set(`${number}`, who);
      return { who, time };
    },
  },
  queries: {
    who: (_, __, { callerName, user, roles }) => describeUser(callerName, user, roles),
    count({ authors }, view: View, context) {
      if (view === "organisation") return `${authors.size} for ${context.callerName}`;
      if (view === "roles") return `${authors.size} for ${context.roles}`;
      if (view === "nothing") return `${authors.size} for anybody`;
      return `${authors.size} for ${describeUser(context.callerName, context.user, context.roles)}`;
    },
  },
});

/** A service whose results say which user it has seen. */
export function createNotes(): Service {
  return SERVICE.create();
}
