import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { decodeJson } from "@destiny/core/service/values/canonical-json";
import { unlessMalformed } from "@destiny/core/wire/reader";
import { z } from "zod";
import { checkShape, readJsonFile } from "../files/json-file.ts";
import { checkGenesis } from "./check-genesis.ts";
import type { Genesis } from "./genesis.ts";
import { genesisShape } from "./shape.ts";

const REMEDY = "copy the file that `destiny init` wrote, the same to all replicas";

/**
 * Reads and checks a genesis file. Throws {@link ConfigurationError} for anything that is not right in it.
 */
export function readGenesis(path: string): Genesis {
  const genesis = readJsonFile(path, genesisShape, REMEDY);
  try {
    checkGenesis(genesis);
  } catch (error) {
    if (error instanceof ConfigurationError) throw new ConfigurationError(`${path}: ${error.message}`);
    throw error;
  }
  return genesis;
}

/** Like {@link readGenesis}, for a value that `JSON.parse` returned. */
export function parseGenesis(value: unknown): Genesis {
  const genesis = checkShape("the genesis", value, genesisShape, REMEDY);
  checkGenesis(genesis);
  return genesis;
}

/**
 * Parses the bytes that `identityOf` has encoded. They lack the replicas' addresses, so each replica gets
 * placeholder addresses under the domain `.invalid`.
 */
export function parseIdentity(bytes: Uint8Array): Genesis {
  const shape = z.looseObject({ replicas: z.array(z.looseObject({})) });
  const identity = checkShape(
    "the genesis",
    unlessMalformed(() => decodeJson(bytes)),
    shape,
    REMEDY,
  );
  const replicas = identity.replicas.map((replica, id) => {
    const host = `replica-${id}.invalid`;
    return { ...replica, mesh: { host, port: 1 }, client: { host, port: 2 }, http: null };
  });
  return parseGenesis({ ...identity, replicas });
}
