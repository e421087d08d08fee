import { freezeClass } from "../values/freeze-class.ts";

/**
 * Makes a subclass look like its base class before that got the `added` members, and freezes it. Released programs
 * can see an object's members and the name of its class. The subclass's methods cannot use `super`.
 */
export function narrowClass(type: { readonly prototype: object }, added: readonly string[]): void {
  const { name, prototype } = Object.getPrototypeOf(type);
  for (const [key, inherited] of Object.entries(Object.getOwnPropertyDescriptors(prototype))) {
    const own = Object.getOwnPropertyDescriptor(type.prototype, key);
    // An overriding member is defined again, so that the order is that of the base class.
    Reflect.deleteProperty(type.prototype, key);
    if (!added.includes(key)) Object.defineProperty(type.prototype, key, own ?? inherited);
  }
  Object.setPrototypeOf(type.prototype, Object.prototype);
  freezeClass(Object.defineProperty(type, "name", { value: name }));
}
