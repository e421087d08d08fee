// Both ends of the connection by which an operator reads a replica's data (docs/design.md#readers).
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { json, text } from "node:stream/consumers";
import { errorText } from "@destiny/core/kernel/thrown";
import type { HostLog } from "@destiny/system/host-log";
import { http } from "@destiny/system/network/http";
import { z } from "zod";
import { FILES } from "../configuration/replica-files.ts";
import { DATA_LIMITS, DATA_VIEWS, type DataQuestion, type DataReport } from "./data-report.ts";
import { drawOperatorSecret, isOperatorSecret, readOperatorAccess } from "./operator-secret.ts";

/** The most bytes of a question's JSON. */
export const QUESTION_BYTES_MAX = 1_048_576;
const HOST = "127.0.0.1";
const CONNECTIONS_MAX = 16;
const TIMEOUT_MILLIS = 10_000;
const HEARTBEAT_MILLIS = 2_000;
const NOT_RUNNING = "it does not run on this machine";

const QUESTION = z.strictObject({
  view: z.enum(DATA_VIEWS),
  path: z.array(z.string()).optional(),
  index: z.string().optional(),
  prefix: z.string().optional(),
  reverse: z.boolean().optional(),
  failed: z.boolean().optional(),
  id: z.string().optional(),
  after: z.string().optional(),
  limit: z.int().min(1).max(DATA_LIMITS.rowsMax).optional(),
});

/** Returns null while the replica has no state that can be read. */
type Read = (question: DataQuestion, signal: AbortSignal) => Promise<DataReport | null> | DataReport | null;

/**
 * Answers questions on a local port, to those who can read a secret in the replica's folder. Resolves with
 * the function that closes the port. A failure is only logged, because the replica can serve without it.
 */
export async function openDataPort(
  directory: string,
  log: HostLog,
  read: Read,
): Promise<() => Promise<void>> {
  const secret = drawOperatorSecret();
  const file = join(directory, FILES.dataAccess);
  const server = http.createServer({ requestTimeout: TIMEOUT_MILLIS }, async (request, response) => {
    const left = new AbortController();
    response.once("close", () => left.abort());
    const readAndWait = async (question: DataQuestion): Promise<DataReport | null> => {
      // A search of a large state takes longer than either end waits in silence.
      const heartbeat = setInterval(() => response.writeProcessing(), HEARTBEAT_MILLIS);
      try {
        return await read(question, left.signal);
      } finally {
        clearInterval(heartbeat);
      }
    };
    const [status, body] = await answer(request, secret, readAndWait).catch(
      (error) => [400, errorText(error)] as const,
    );
    response.writeHead(status, { Connection: "close" }).end(body);
  });
  server.maxConnections = CONNECTIONS_MAX;
  server.setTimeout(TIMEOUT_MILLIS);
  const warn = (error: unknown): void =>
    log("warn", "destiny data cannot reach this replica", { reason: errorText(error) });
  try {
    await once(server.listen(0, HOST), "listening");
    server.on("error", warn);
    const { port } = server.address() as AddressInfo;
    rmSync(file, { force: true });
    writeFileSync(file, JSON.stringify({ port, secret }), { flag: "wx", mode: 0o600 });
  } catch (error) {
    warn(error);
    server.close();
  }
  return async () => {
    server.close();
    server.closeAllConnections();
    await rm(file).catch(() => undefined);
  };
}

async function answer(
  request: IncomingMessage,
  secret: string,
  read: (question: DataQuestion) => Promise<DataReport | null>,
): Promise<[number, string]> {
  if (!isOperatorSecret(request.headers.authorization, secret)) return [403, ""];
  if (!(Number(request.headers["content-length"]) <= QUESTION_BYTES_MAX))
    return [413, `a question may have ${QUESTION_BYTES_MAX} bytes`];
  const question = QUESTION.safeParse(await json(request));
  if (!question.success) return [400, z.prettifyError(question.error)];
  const report = await read(question.data);
  return report === null
    ? [503, "it is fetching its state or changing its epoch"]
    : [200, JSON.stringify(report)];
}

/**
 * Sends the JSON of a {@link DataQuestion} to the replicas of these folders in turn, until one answers.
 * Rejects with the first replica's reason.
 */
export async function askData(
  directories: readonly string[],
  question: string | Uint8Array,
): Promise<DataReport> {
  let failure: string | undefined;
  for (const directory of directories) {
    try {
      return await ask(directory, question);
    } catch (error) {
      failure ??= `the replica in ${directory} shows no data: ${reasonOf(error)}`;
    }
  }
  throw new Error(failure ?? "no replica runs");
}

async function ask(directory: string, question: string | Uint8Array): Promise<DataReport> {
  const { port, secret } = readOperatorAccess(directory);
  const silence = new AbortController();
  const options = { method: "POST", agent: false, timeout: TIMEOUT_MILLIS, signal: silence.signal };
  const sent = http.request({ ...options, host: HOST, port, headers: { authorization: secret } });
  sent.on("timeout", () => silence.abort());
  sent.on("error", () => undefined).end(question);
  const [response] = (await once(sent, "response")) as [IncomingMessage];
  const body = await text(response);
  if (response.statusCode === 200) return JSON.parse(body);
  // After a crash the file stays, and another replica may have got the port.
  throw new Error(response.statusCode === 403 ? NOT_RUNNING : body);
}

function reasonOf(error: unknown): string {
  const { code } = error as NodeJS.ErrnoException;
  if (code === "ENOENT" || code === "ECONNREFUSED") return NOT_RUNNING;
  if (code === "EACCES") return `only the user who runs it may read ${FILES.dataAccess}`;
  return code === "ABORT_ERR" ? `it has not answered in ${TIMEOUT_MILLIS / 1_000} s` : errorText(error);
}
