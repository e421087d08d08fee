import { fileURLToPath } from "node:url";
import { command, defineModel, defineService, query } from "destiny";
import { z } from "zod";

/** The path of this file, for `--program`. */
export const DESK_FILE: string = fileURLToPath(import.meta.url);

const model = defineModel({ roles: ["clerk"], initial: () => ({ filed: [] as string[] }) });
const writing = model.part({
  commands: {
    file: command({ role: "clerk", argument: z.string() }, ({ filed }, text, { callerName, user, roles }) =>
      filed.push(`${text}: ${callerName} ${user} ${roles}`),
    ),
    fileLater: command({ anyone: true }, (_state, _, { schedule }) => void schedule(0, "file", "later")),
  },
});
const reading = model.part({ queries: { all: query({ role: "clerk" }, ({ filed }) => filed) } });

/** A service in two parts that requires a role. */
// biome-ignore lint/style/noDefaultExport: a replica loads the default export of the file.
export default defineService({ name: "desk", ...model.join(writing, reading) });
