import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

const SERVICE = `import { attachment, collection, command, defineService, query, sealed } from "destiny";
import { tidy } from "tidy";
import { z } from "zod";

const FEE = 1;
const Parcel = z.object({ id: z.string(), serial: z.string(), seal: z.string(), owner: z.string(), euros: z.int() });
const Stored = z.object({ serial: z.string(), seal: z.string(), owner: z.string(), euros: z.int() });
const toStored = ({ serial, seal, owner, euros }) => ({ serial, seal, owner, euros });
const Amount = sealed("amount", z.int());
const Claim = z.object({ id: z.string(), amount: Amount, witness: attachment() });

export default defineService({
  name: "registry",
  version: "1",
  roles: ["clerk"],
  collections: {
    parcels: collection(Stored).withIndexes({
      bySerial: { key: ({ serial }) => serial, unique: true },
      byOwner: ({ owner }) => owner,
    }),
    counts: collection(z.int()),
    claims: collection(Claim),
  },
  attachments: { mayDownload: () => true },
  events: { registered: z.object({ id: z.string() }) },
  commands: {
    load: command({ anyone: true, argument: z.array(Parcel) }, ({ parcels }, rows) => {
      for (const row of rows) parcels.insert(row.id, toStored(row));
    }),
    register: command({ role: "clerk", argument: Parcel }, ({ parcels, counts }, parcel, { caller, emit }) => {
      parcels.insert(parcel.id, toStored(parcel));
      counts.set(parcel.owner, (counts.get(parcel.owner) ?? 0) + 1);
      emit("registered", { id: parcel.id }, { readers: [caller] });
      return tidy("fee " + FEE);
    }),
    claim: command({ anyone: true, argument: Claim }, ({ claims }, claim) => {
      Amount.require(claim.amount, { entry: claim.id });
      claims.insert(claim.id, claim);
    }),
    forget: command({ anyone: true, argument: z.string() }, ({ claims }, id, { erase }) => void erase(claims.get(id).witness)),
  },
  queries: {
    claimOf: query({ anyone: true, argument: z.string() }, ({ claims }, id) => claims.get(id)),
    count: query({ anyone: true, argument: z.string() }, ({ counts }, owner) => counts.get(owner) ?? 0),
    newest: query({ anyone: true, argument: z.string() }, ({ parcels }, owner) =>
      [...parcels.index("byOwner").keys({ equals: owner, reverse: true, limit: 1 })][0] ?? null),
  },
});
`;

const FILES = {
  "registry.js": SERVICE,
  "node_modules/tidy/package.json":
    '{ "name": "tidy", "version": "1.0.0", "type": "module", "main": "index.js" }',
  "node_modules/tidy/index.js": "export const tidy = (text) => text.trim();",
};

type Edit = readonly [file: keyof typeof FILES, from: string | RegExp, to: string];

/** What the author changes during the year. */
export const CHANGES: Readonly<Record<string, readonly Edit[]>> = {
  "a constant": [["registry.js", "FEE = 1", "FEE = 2"]],
  "an updated package": [
    ["node_modules/tidy/package.json", "1.0.0", "1.1.0"],
    ["node_modules/tidy/index.js", "trim()", "trim().toUpperCase()"],
  ],
  "a new unique index": [
    ["registry.js", "byOwner:", "bySeal: { key: ({ seal }) => seal, unique: true }, $&"],
  ],
  "a changed index": [
    ["registry.js", "=> owner,", "=> owner.toLowerCase(),"],
    ["registry.js", "equals: owner", "$&.toLowerCase()"],
  ],
  "a conversion": [
    ["registry.js", /(const Stored.*)euros/, "$1cents"],
    ["registry.js", "owner, euros });", "owner, cents: 100 * euros });"],
    [
      "registry.js",
      /version: "(\d+)",/,
      '$& convertsFrom: $1 - 1, convertEach: { parcels: toStored }, fromPrevious: "unchanged",',
    ],
  ],
};

/** Writes the first version of the service, and a file with so many rows to import. */
export function writeRegistry(project: string, rows: number): void {
  for (const [name, text] of Object.entries(FILES)) {
    mkdirSync(dirname(join(project, name)), { recursive: true });
    writeFileSync(join(project, name), text);
  }
  const lines = Array.from(
    { length: rows },
    (_, row) => `p${row},S${row},Z${row},Owner ${row % 997},${row % 50}`,
  );
  writeFileSync(join(project, "parcels.csv"), ["id,serial,seal,owner,euros", ...lines].join("\n"));
}

export function editRegistry(project: string, version: number, changes: readonly string[]): void {
  const raise: Edit = ["registry.js", /version: "\d+"/, `version: "${version}"`];
  for (const [name, from, to] of [raise, ...changes.flatMap((change) => CHANGES[change] ?? [])]) {
    const text = readFileSync(join(project, name), "utf8");
    if (text.replace(from, to) === text) throw new Error(`${name} lacks ${from}`);
    writeFileSync(join(project, name), text.replace(from, to));
  }
}
