let isGiven = false;

/** Notes that a program has got a module of Node. `util` has `inspect`, and the messages of `assert` use it. */
export function noteModule(name: string): void {
  isGiven ||= /^(util|assert(\/strict)?)$/.test(name);
}

/** As `FunctionGuard.hasInspect`. */
export function hasInspect(): boolean {
  return isGiven;
}
