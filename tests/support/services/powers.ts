import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { run } from "../shell.ts";

const sourceOf = (path: string): URL => new URL(`../../../packages/${path}.ts`, import.meta.url);

/** What {@link checksumOfPowers} gives under Node 20. Later versions by themselves compute some of the powers differently. */
export const POWERS_OF_NODE_20 = "2155055876";

/** A checksum of the powers that a command computes, under this program of Node. */
export function checksumOfPowers(): Promise<string> {
  const program = `
    import { crc32 } from "node:zlib";
    import { defineService } from "${sourceOf("destiny/src/index")}";
    import { guardService } from "${sourceOf("runtime/src/execution/guard-service")}";
    const plan = (_, rate) => Array.from({ length: 360 }, (_, months) => [(1 + rate) ** months, Math.pow(1 + rate, months)]);
    const loans = defineService({ name: "loans", initial: () => ({}), commands: { plan } });
    const service = guardService(loans.create(), { featureLevel: ${NEWEST_FEATURE_LEVEL} }, () => undefined);
    process.stdout.write(String(crc32(service.apply(loans.command("plan", 0.05 / 12)))));`;
  return run(import.meta.dirname, process.execPath, "--input-type=module", "--eval", program);
}
