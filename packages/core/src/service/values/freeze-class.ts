/**
 * Freezes a class or a table of methods that a service can reach, with all members. Otherwise a key that a
 * client chooses, such as `__proto__`, could lead a command to change them for all later commands.
 */
export function freezeClass(type: object): void {
  const found = new Set<unknown>([type]);
  for (const each of found) {
    if (Object(each) !== each) continue;
    for (const key of Reflect.ownKeys(each as object)) {
      const { value, get } = Object.getOwnPropertyDescriptor(each, key) ?? {};
      found.add(value).add(get);
    }
    Object.freeze(each);
  }
}
