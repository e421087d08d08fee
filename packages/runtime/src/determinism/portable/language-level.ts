// The process and each realm have their own copy of this module.
let isNode26 = true;

/** Whether services have the rule `node26Language` here. */
export function hasNode26(): boolean {
  return isNode26;
}

/** A realm chooses once. The process follows the feature level of the running epoch. */
export function useNode26(isUsed: boolean): void {
  isNode26 = isUsed;
}
