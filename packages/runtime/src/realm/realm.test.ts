import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";

test("a realm ends none of V8's fast paths for the process", async () => {
  // Stripping types ends a fast path, so this process fills the loader's cache for the child.
  await import("./realm.ts");
  const loader = new URL("../../../../tools/typescript-sources.mjs", import.meta.url);
  const module = new URL("./realm.ts", import.meta.url);
  const code = `const { Realm } = await import("${module}"); console.log("loaded");
    new Realm(true); new Realm(false);`;
  const options = [`--import=${loader}`, "--trace-protector-invalidation", "--input-type=module", "-e", code];
  // Every process that runs a service has a hook for promises, with or without a realm.
  const hook = "Invalidating protector cell PromiseHook\n";
  expect(String(execFileSync(process.execPath, options)).replace(hook, "")).toBe("loaded\n");
});
