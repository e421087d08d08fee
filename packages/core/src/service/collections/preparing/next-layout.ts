// The beginning, the progress and the end of a preparation.
import type { NextCollection, NextVersion, PreparationProgress } from "../../interface/preparation.ts";
import type { Catalog } from "../catalog.ts";
import { builtIndexes, columnsOf, type Layout, type NextLayout } from "../layout.ts";
import type { Table } from "../table.ts";
import { describeKeyType } from "../typed-keys.ts";

/** A collection that has failed entries is left to the steps after the switch. */
export function beginPreparation(catalog: Catalog, collections: NextVersion["collections"]): void {
  for (const layout of catalog.layouts) {
    const declared = collections.get(layout.name);
    if (declared === undefined || layout.failed > 0) continue;
    if (describeKeyType(declared.keyType) !== (layout.keyType ?? describeKeyType())) continue;
    layout.next = nextLayoutOf(catalog, layout, declared);
    catalog.saveFitted(layout);
  }
}

function nextLayoutOf(catalog: Catalog, layout: Layout, declared: NextCollection): NextLayout {
  const indexes = Array.from(declared.indexes, (name) => {
    const isUnique = declared.unique.has(name);
    const old = layout.indexes.find((each) => each.name === name && each.isComplete);
    const id = old && (old.isUnique || !isUnique) ? old.id : catalog.takeId();
    return { name, id, isComplete: true, ...(isUnique && { isUnique }) };
  });
  const { sums } = layout;
  const columns: number[] = [];
  for (const field of declared.sums) {
    const shared = sums?.isComplete ? columnsOf(sums)[sums.fields.indexOf(field)] : undefined;
    columns.push(shared ?? freeColumn(layout, columns));
  }
  return {
    indexes,
    columns,
    fields: [...declared.sums],
    from: "",
    visited: 0,
    isSettled: false,
    flaws: [],
    writtenId: catalog.takeId(),
    unfitId: catalog.takeId(),
  };
}

/** The first position among an entry's amounts that neither version uses. */
export function freeColumn({ sums }: Layout, taken: readonly number[]): number {
  const used = [...columnsOf(sums), ...taken];
  let column = 0;
  while (used.includes(column)) column += 1;
  return column;
}

/** Indexes the entries that were unfit before `convert` ran. Throws for the first that is still unfit. */
export function finishUnfit(table: Table, layout: Layout, { unfitId, flaws }: NextLayout): void {
  const unfit = table.rows(unfitId);
  for (const key of unfit.between("")) {
    unfit.remove(key);
    if (!table.has(key)) continue;
    table.update(layout, key, table.entry(key), ({ message }) => {
      throw new Error(`${message}. Before convert ran: ${flaws.join("; ")}`);
    });
  }
}

/** The progress of all prepared collections; null if there are none. */
export function preparationProgress(
  { prepared }: Catalog,
  tables: ReadonlyMap<string, Table>,
): PreparationProgress | null {
  if (prepared.length === 0) return null;
  const sumOf = (count: (next: NextLayout, table: Table | undefined) => number | undefined): number =>
    prepared.reduce((sum, [{ name }, next]) => sum + (count(next, tables.get(name)) ?? 0), 0);
  return {
    total: sumOf((_, table) => table?.keys.size),
    visited: sumOf(({ visited }) => visited),
    building: prepared.flatMap(([layout, { fields, columns }]) => {
      const sums = fields.filter((_, at) => !columnsOf(layout.sums).includes(columns[at] as number));
      return [...builtIndexes(layout).map(({ name }) => name), ...sums].map(
        (name) => `${layout.name}.${name}`,
      );
    }),
    unfit: sumOf(({ unfitId }, table) => table?.rows(unfitId).size),
    flaws: prepared.flatMap(([, { flaws }]) => flaws),
  };
}
