// biome-ignore-all lint/performance: tools/bundle-realm.mjs makes one script of this export, for temporal-library.ts.
export { Temporal } from "temporal-polyfill/implementation";
