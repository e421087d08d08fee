// biome-ignore-all lint/performance: released programs import this path.
export * from "./defining/define-service.ts";
