import { existsSync, readFileSync } from "node:fs";
import { isIP, Socket } from "node:net";
import { homedir, userInfo } from "node:os";
import { join } from "node:path";
import type { ConnectionOptions, SecureVersion, TLSSocket } from "node:tls";
import { checkServerIdentity } from "node:tls";
import { errorText } from "@destiny/core/kernel/thrown";
import { isLoopback } from "@destiny/system/network/loopback";
import pg from "pg";
// @ts-expect-error The package has no types.
import pgpass from "pgpass";
import { DatabaseError } from "./database.ts";
import type { PostgresUrl, Server, UrlParameters } from "./postgres-url.ts";

/** The options of TLS, or false for a connection in clear. */
export type Encryption = ConnectionOptions | false;

/** The codes of lost connections, standbys, deadlocks, lacking resources, locks and shutdowns. */
const TEMPORARY_CODES = /^(08|25006|40|53|55P03|57)/;
/** The code with which pg_hba.conf refuses a connection. */
const NOT_AUTHORIZED = "28000";
/** The server's answer to a request for TLS if it has none. */
const NO_TLS = "N";
const DISCONNECT_MILLIS = 2_000;
const CERTIFICATE_ADVICE =
  "use a host that the server's certificate names, and give its authority with sslrootcert=FILE in the URL";
const NO_TLS_ADVICE =
  "turn on TLS at the server, or write sslmode=disable in the URL to send the password and all rows in clear";

/** An error of the driver as the mirror reports it. */
export function databaseErrorOf(error: unknown): DatabaseError {
  if (error instanceof DatabaseError) return error;
  if (!(error instanceof pg.DatabaseError))
    return new DatabaseError(errorText(error) || String(Object(error).code), true);
  const { message, detail, code = "" } = error;
  return new DatabaseError(
    detail === undefined ? message : `${message} (${detail})`,
    TEMPORARY_CODES.test(code),
    code,
  );
}

/** Connects to the URL's server. Rejects unless that server can be written. */
export async function connectPostgres({ server, parameters }: PostgresUrl): Promise<pg.Client> {
  // pgpass takes this path only from the environment.
  if (parameters["passfile"]) process.env["PGPASSFILE"] = parameters["passfile"];
  const [usual, fallback] = encryptionsOf(server, parameters);
  const first = await attempt(server, parameters, usual);
  if (!("error" in first)) return first;
  if (!first.isRefused || fallback === undefined) throw first.error;
  const second = await attempt(server, parameters, fallback);
  if (!("error" in second)) return second;
  const { message, isTemporary, code } = second.error;
  if (!first.hasTls || first.error.message === message) throw second.error;
  throw new DatabaseError(`${first.error.message}; ${message}`, isTemporary, code ?? first.error.code);
}

/** Ends a connection, also if the server does not answer. */
export async function disconnect(client: pg.Client): Promise<void> {
  const timer = setTimeout(() => client.connection.stream.destroy(), DISCONNECT_MILLIS);
  await client.end().finally(() => clearTimeout(timer));
}

interface Failed {
  readonly error: DatabaseError;
  /** Whether the server may accept the other kind of connection. An outage is no reason to do without TLS. */
  readonly isRefused: boolean;
  readonly hasTls: boolean;
}

async function attempt(
  server: Server,
  parameters: UrlParameters,
  ssl: Encryption,
): Promise<pg.Client | Failed> {
  let hasTls = true;
  const socket = new Socket().once("data", (answer) => {
    hasTls = String(answer) !== NO_TLS;
  });
  const config = configOf(server, parameters);
  const client = new pg.Client({ ...config, ssl, stream: () => socket });
  client.on("error", () => undefined); // The next statement fails too.
  try {
    await (parameters["channel_binding"] === "require" ? connectBound(client) : client.connect());
    const question = { text: "show transaction_read_only", query_timeout: config.connectionTimeoutMillis };
    const { rows } = await client.query(question);
    if (rows[0].transaction_read_only === "off") return client;
    throw new DatabaseError(`the server at ${server.host}:${server.port} is read-only`, true);
  } catch (cause) {
    const isUntrusted =
      ssl !== false && ssl.rejectUnauthorized && (client.connection.stream as TLSSocket).authorizationError;
    client.connection.stream.destroy();
    const advice = isUntrusted ? CERTIFICATE_ADVICE : ssl !== false && !hasTls && NO_TLS_ADVICE;
    const error = databaseErrorOf(advice ? new Error(`${errorText(cause)}: ${advice}`) : cause);
    return { error, hasTls, isRefused: !hasTls || Object(cause).code === NOT_AUTHORIZED };
  }
}

function configOf({ host, address, port }: Server, parameters: UrlParameters): pg.ClientConfig {
  const { user = process.env["USER"] ?? userInfo().username, dbname, connect_timeout = 10 } = parameters;
  return {
    // The driver knows the options and its own parameters under the same names.
    ...parameters,
    host: address,
    port,
    user,
    database: dbname,
    keepAlive: true,
    keepAliveInitialDelayMillis: 10_000,
    password: parameters["password"] ?? (() => savedPassword({ host, port, user, database: dbname ?? user })),
    fallback_application_name: parameters["fallback_application_name"] ?? "destiny mirror",
    connectionTimeoutMillis: 1_000 * Number(connect_timeout),
    enableChannelBinding: parameters["channel_binding"] !== "disable",
  };
}

/** The driver's own reading of ~/.pgpass is deprecated, and prints a warning. */
async function savedPassword(connection: object): Promise<string> {
  const password = await new Promise<string | undefined>((resolve) => pgpass(connection, resolve));
  if (password !== undefined) return password;
  throw new DatabaseError("the server asks for a password: give it in PGPASSWORD or ~/.pgpass", false);
}

/** The driver uses channel binding where it is offered, and cannot demand it. */
async function connectBound(client: pg.Client): Promise<void> {
  const { connection } = client;
  const error = new DatabaseError("channel_binding=require needs TLS and a login by SCRAM-SHA-256", false);
  const refuse = () => connection.stream.destroy(error);
  let isBound = false;
  connection.on("authenticationCleartextPassword", refuse).on("authenticationMD5Password", refuse);
  connection.on("authenticationSASL", ({ mechanisms }) => {
    if (!client.ssl || !mechanisms.includes("SCRAM-SHA-256-PLUS")) refuse();
  });
  connection.on("authenticationSASLFinal", () => {
    isBound = true;
  });
  await client.connect();
  if (!isBound) throw error;
}

/** What libpq's `sslmode` tries first, and what it tries if the server does not accept that. */
export function encryptionsOf(
  { host, address }: Server,
  parameters: UrlParameters,
): [Encryption, Encryption?] {
  const { sslrootcert, sslnegotiation, sslmode } = parameters;
  // Deviation from libpq, whose default sends the password to whoever answers at another machine's address.
  const mayPrefer = isLoopback(address) && sslrootcert !== "system" && sslnegotiation !== "direct";
  const mode = sslmode ?? (mayPrefer ? "prefer" : "verify-full");
  if (mode === "disable" || address.startsWith("/")) return [false];
  const tls = optionsOf(host, mode, parameters);
  if (mode === "allow") return [false, tls];
  // A user who names an authority expects a checked server.
  return mode === "prefer" && sslrootcert === undefined ? [tls, false] : [tls];
}

function optionsOf(host: string, mode: string, parameters: UrlParameters): ConnectionOptions {
  const { sslrootcert, sslpassword, ssl_min_protocol_version: minVersion = "TLSv1.2" } = parameters;
  const read = (name: string, usual: string) => readFile(name, parameters[name], usual);
  const ca = sslrootcert === "system" ? undefined : read("sslrootcert", "root.crt");
  const cert = read("sslcert", "postgresql.crt");
  const hasAuthority = ca !== undefined || sslrootcert === "system";
  // Public authorities certify anybody, so their certificates prove nothing without the name.
  const checksName = mode === "verify-full" || ca === undefined;
  return {
    ca,
    crl: ca && read("sslcrl", "root.crl"),
    minVersion: minVersion as SecureVersion,
    ...(cert && { cert, key: read("sslkey", "postgresql.key"), passphrase: sslpassword }),
    ...(isIP(host) === 0 && { servername: host }),
    rejectUnauthorized: mode.startsWith("verify") || (hasAuthority && mode !== "no-verify"),
    checkServerIdentity: (_, certificate) =>
      checksName ? checkServerIdentity(host, certificate) : undefined,
  };
}

function readFile(parameter: string, named: string | undefined, usual: string): Buffer | undefined {
  const path = named ?? join(homedir(), ".postgresql", usual);
  try {
    return named === undefined && !existsSync(path) ? undefined : readFileSync(path);
  } catch (error) {
    throw new DatabaseError(`${parameter}: ${errorText(error)}`, false);
  }
}
