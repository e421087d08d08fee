import { expect, test } from "vitest";
import { lockDependencies } from "./locked-dependencies.ts";

const LOCK = {
  "": { dependencies: { plain: "1", native: "1" } },
  "node_modules/plain": { version: "1.0.0", dependencies: { part: "^1", shared: "^1" } },
  "node_modules/plain/node_modules/part": { version: "1.1.0", dependencies: { deep: "^1" } },
  "node_modules/deep": { version: "1.2.0" },
  "node_modules/shared": { version: "1.3.0" },
  "node_modules/native": {
    version: "1.0.0",
    dependencies: { part: "^2" },
    optionalDependencies: { fast: "^1" },
  },
  "node_modules/part": { version: "2.1.0" },
  "node_modules/fast": { version: "1.4.0", optional: true, optionalDependencies: { "fast-linux": "1.4.0" } },
  "node_modules/fast-linux": { version: "1.4.0", optional: true, os: ["linux"] },
  "node_modules/tool": { version: "9.0.0" },
};

test("portable dependencies are bundled, and what a native one needs is named exactly", () => {
  expect(lockDependencies(LOCK)).toEqual({
    bundledFolders: ["node_modules/deep", "node_modules/plain", "node_modules/shared"],
    fields: {
      dependencies: { deep: "1.2.0", native: "1.0.0", part: "2.1.0", plain: "1.0.0", shared: "1.3.0" },
      optionalDependencies: { fast: "1.4.0" },
      bundleDependencies: ["deep", "plain", "shared"],
    },
  });
});

test("a second version below a native dependency cannot be locked", () => {
  const lock = { ...LOCK, "node_modules/native/node_modules/part": { version: "2.2.0" } };
  expect(() => lockDependencies(lock)).toThrow("node_modules/native/node_modules/part can be neither");
});
