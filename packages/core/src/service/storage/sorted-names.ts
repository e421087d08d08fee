import { SortedList } from "../../state-tree/sorted-list.ts";
import { isOrderedName } from "./entry-map.ts";

/** The ordered names among some names in memory. */
export class SortedNames extends SortedList<string> {
  constructor(names: readonly string[], blockNames?: number) {
    super(names.filter(isOrderedName), (one, other) => (one < other ? -1 : Number(one > other)), blockNames);
  }

  override set(name: string, isListed: boolean): void {
    if (isOrderedName(name)) super.set(name, isListed);
  }
}
