// biome-ignore-all lint/performance: a realm takes all exports of these modules.
// The modules of which the process and its realms have one instance: those with errors that a replica tells apart,
// with the state of the guard, or without anything that a service can reach. tools/bundle-realm.mjs reads this list.
export * from "@destiny/core/kernel/configuration-error";
export * from "@destiny/core/kernel/invariant";
export * from "@destiny/core/service/interface/invocation";
export * from "@destiny/core/service/interface/service";
export * from "@destiny/core/service/values/data-errors";
export * from "@destiny/core/state-tree/hot-nodes";
export * from "@destiny/core/wire/hex";
export * from "@destiny/core/wire/range-views";
export * from "@destiny/core/wire/reader";
export * from "@destiny/core/wire/utf8";
export * from "../determinism/guard/guarded-invocation.ts";
export * from "../determinism/guard/resource-guard.ts";
export * from "../determinism/guard/violations.ts";
export * from "../determinism/output/hidden-stacks.ts";
export * from "../determinism/portable/temporal-library.ts";
export * from "../determinism/portable/time-zones.ts";
export * from "../instrumentation/function-frame.ts";
export * from "../instrumentation/insertions.ts";
export * from "../instrumentation/instrument.ts";
export * from "../instrumentation/syntax.ts";
export * from "../program/command-scope.ts";
export * from "./engine-messages.ts";
export * from "./loading.ts";
export * from "./metering/budgets.ts";
export * from "./metering/meter.ts";
export * from "./plain-urls.ts";
export * from "./url-library.ts";
