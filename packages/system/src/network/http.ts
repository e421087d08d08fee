/**
 * Node's module `http`. An `import` of that module reads its member `WebSocket`, and so loads all of `fetch`, which
 * takes a tenth of a replica's start.
 */
export const http: typeof import("node:http") = process.getBuiltinModule("node:http");
