// `destiny/lab`: write a protocol of one's own, and simulate, check and test it. packages/destiny/README.md says what is promised to stay.
export * from "./lab/check.ts";
export * from "./lab/fields.ts";
export * from "./lab/interfaces.ts";
export * from "./lab/parts.ts";
export * from "./lab/simulate.ts";
export type { ClusterChoice } from "./lab/subject.ts";
export * from "./lab/suites.ts";
export * from "./lab/untrusted.ts";
