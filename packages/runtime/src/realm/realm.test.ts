import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";

test("a realm ends none of V8's fast paths for the process", () => {
  const module = new URL("./realm.ts", import.meta.url);
  const code = `const { Realm } = await import("${module}"); console.log("loaded");
    new Realm(true); new Realm(false);`;
  const options = ["--trace-protector-invalidation", "--input-type=module", "-e", code];
  // Every process that runs a service has a hook for promises, with or without a realm.
  const hook = "Invalidating protector cell PromiseHook\n";
  expect(String(execFileSync(process.execPath, options)).replace(hook, "")).toBe("loaded\n");
});
