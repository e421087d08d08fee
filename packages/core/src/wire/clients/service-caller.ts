import type { Digest } from "../../kernel/ids.ts";

/**
 * The caller of recurring commands, and of all that they schedule or start. It has the size of a key, and nobody can
 * find the secret of such a key.
 */
export const SERVICE_CALLER: Digest = "\xffthe service itself".padEnd(32, "\xff");
