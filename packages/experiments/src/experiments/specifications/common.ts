import { PAPER_PROTOCOLS } from "../protocols.ts";
import type { Surroundings } from "../specification.ts";

/** The paper's machines and regions. */
export const PAPER: Surroundings = { wan: "azure", profile: "paper-2022" };

/** RCC over SBFT: the paper compares it at N = 97 with batches of 200, in one sentence. */
export const MENTIONED = "rcc-sbft";

/** A command of the paper's workload, in bytes. */
export const PAYLOAD_BYTES = 512;

/** Every protocol under test, in the paper's order. */
export const ALL_PROTOCOLS: readonly string[] = PAPER_PROTOCOLS.map(({ name }) => name);
