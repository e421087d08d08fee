/**
 * Freezes a class whose instances a service gets, with its prototype and methods. Otherwise a key that a
 * client chooses, such as `__proto__`, could lead a command to change them for all later commands.
 */
export function freezeClass(type: { readonly prototype: object }): void {
  const found = new Set<unknown>([type]);
  for (const each of found) {
    if (Object(each) !== each) continue;
    for (const { value } of Object.values(Object.getOwnPropertyDescriptors(each))) found.add(value);
    Object.freeze(each);
  }
}
