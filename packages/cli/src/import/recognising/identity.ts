import { UsageError } from "../../output/failure.ts";
import type { CheckedFile } from "../reading/check-file.ts";
import { memberOf } from "../reading/header.ts";
import type { Shape } from "../reading/shape.ts";
import { quoted, type ReadingOptions } from "../reading/table.ts";
import { type Identity, lacksIdentity, RowIndex } from "./row-digests.ts";

/** The members that `--identity` names by their headings or their own names, in a fixed order. */
export function identityOf(names: readonly string[], row: Shape, options: ReadingOptions): Identity {
  const headings = names.flatMap((name) => (options.column?.has(name) ? name : name.split(",")));
  const paths = headings.map((heading) => {
    const path =
      row.memberNames.length === 0 ? heading.trim().split(".") : memberOf(heading.trim(), row, options)?.path;
    if (path !== undefined) return JSON.stringify(path);
    throw new UsageError(
      `--identity ${quoted(heading)}: the command takes only ${row.memberNames.join(", ")}`,
    );
  });
  return [...new Set(paths)].sort().map((path) => JSON.parse(path));
}

/** Throws unless each row has an identity of its own. */
export async function checkIdentities(file: CheckedFile, identity: Identity): Promise<void> {
  if (identity.length === 0) return;
  const refuse = (mistake: string): never => {
    const columns = identity.map((path) => quoted(file.table.columnOf(path) ?? "")).join(" and ");
    throw new UsageError(
      `${mistake} ${columns}: correct that, or give --identity further columns. Nothing was sent`,
    );
  };
  async function* rows() {
    for await (const some of file.rows()) {
      for (const { value, number } of some)
        if (lacksIdentity(value, identity)) refuse(`row ${number} has no`);
      yield some;
    }
  }
  const index = await RowIndex.of({ ...file, rows }, identity);
  index.numbers.forEach((number, at) => {
    const first = index.find(index.digestAt(at));
    if (first !== at) refuse(`rows ${index.numbers[first]} and ${number} have the same`);
  });
}
