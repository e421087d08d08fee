const PACKAGE = "/app/node_modules/service/index.js";

/** The modules of a program that has this CommonJS in a package, where a realm does not impose strict mode. */
export function packagedProgram(
  content: string,
): { path: string; content: string; exports: string[]; imports: Record<string, string> }[] {
  const entry = 'module.exports = require("service");';
  return [
    { path: "/app/service.cjs", content: entry, exports: [], imports: { "require service": PACKAGE } },
    { path: PACKAGE, content, exports: [], imports: {} },
  ];
}
