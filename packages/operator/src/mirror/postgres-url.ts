// The parameters mean what they mean to libpq. With `uselibpqcompat`, the driver's own parser still ignores
// PGSSLROOTCERT and `sslcrl`, and so would check the server less than the URL asks for.
import { unescape as decoded } from "node:querystring";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";

/** libpq allows a user or a port without a host, and `URL` does not. */
const MISSING_HOST = /^(\w+:\/\/(?:[^/?]*@)?)(?=(:\d*)?([/?]|$))/;
const NO_HOST = "no-host.invalid";
/** The parameters that the mirror reads, each with the variable that gives its default. */
const VARIABLES = {
  host: "PGHOST",
  hostaddr: "PGHOSTADDR",
  port: "PGPORT",
  dbname: "PGDATABASE",
  user: "PGUSER",
  password: "PGPASSWORD",
  passfile: "PGPASSFILE",
  options: "PGOPTIONS",
  application_name: "PGAPPNAME",
  connect_timeout: "PGCONNECT_TIMEOUT",
  target_session_attrs: "PGTARGETSESSIONATTRS",
  sslmode: "PGSSLMODE",
  sslrootcert: "PGSSLROOTCERT",
  sslcrl: "PGSSLCRL",
  sslcert: "PGSSLCERT",
  sslkey: "PGSSLKEY",
  sslpassword: "",
  sslnegotiation: "PGSSLNEGOTIATION",
  gssencmode: "PGGSSENCMODE",
  channel_binding: "PGCHANNELBINDING",
  ssl_min_protocol_version: "PGSSLMINPROTOCOLVERSION",
  ssl: "",
  uselibpqcompat: "",
  statement_timeout: "",
  query_timeout: "",
  fallback_application_name: "",
  idle_in_transaction_session_timeout: "",
};
const CHOICES: Readonly<Record<string, readonly string[]>> = {
  sslmode: ["disable", "allow", "prefer", "require", "verify-ca", "verify-full", "no-verify"],
  sslnegotiation: ["postgres", "direct"],
  channel_binding: ["disable", "prefer", "require"],
  gssencmode: ["disable", "prefer"],
  target_session_attrs: ["any", "read-write", "primary"],
};
/** To ignore one of these would choose another server, or omit a check of the server. */
const UNSUPPORTED = ["service", "require_auth", "requirepeer", "requiressl", "sslcrldir"];

/** The parameters of a connection, under libpq's names. */
export type UrlParameters = Readonly<Record<string, string | undefined>>;

/** The server that a URL names. */
export interface Server {
  /** A name, an address, or the folder of a socket. */
  readonly host: string;
  /** Where to connect; differs from `host` only with `hostaddr`. */
  readonly address: string;
  readonly port: number;
}

/** What a URL and the environment say about a connection. */
export interface PostgresUrl {
  /** The URL without its user, password and parameters. */
  readonly label: string;
  readonly server: Server;
  readonly parameters: UrlParameters;
  /** The names of the parameters that have no effect. */
  readonly ignored: readonly string[];
}

/** Undefined if the text is no URL of PostgreSQL. */
export function readPostgresUrl(text: string): PostgresUrl | undefined {
  const url = URL.parse(text.replace(MISSING_HOST, `$1${NO_HOST}`));
  if (url === null || !/^postgres(ql)?:\/\//.test(text)) return undefined;
  // To libpq, a plus sign is no space.
  const query = new URLSearchParams(url.search.replaceAll("+", "%2B"));
  // An unescaped sign in a password moves the rest of it into these parts, which messages show.
  if (text.includes("#") || [url.pathname, ...query.keys()].some((part) => part.includes("@")))
    return undefined;

  const host = url.hostname === NO_HOST ? "" : url.hostname.replace(/^\[(.*)\]$/, "$1");
  const parts = {
    user: url.username,
    password: url.password,
    host,
    port: url.port,
    dbname: url.pathname.slice(1),
  };
  const named = Object.entries(parts).filter(([, value]) => value !== "");
  const given = new Map([...named.map(([name, value]) => [name, decoded(value)] as const), ...query]);
  const parameters = parametersOf(given);
  return {
    label: `postgres://${url.host.replace(NO_HOST, "localhost")}${url.pathname}`,
    server: serverOf(parameters),
    parameters,
    ignored: [...given.keys()].filter((name) => !Object.hasOwn(VARIABLES, name)),
  };
}

function refuseUnsupported(given: ReadonlyMap<string, string>): void {
  const unsupported = UNSUPPORTED.find((name) => given.has(name));
  if (unsupported !== undefined)
    throw new ConfigurationError(`--to: the mirror does not support the parameter ${unsupported}`);
}

function parametersOf(given: ReadonlyMap<string, string>): UrlParameters {
  refuseUnsupported(given);
  const parameters: Record<string, string | undefined> = {};
  for (const [name, variable] of Object.entries(VARIABLES)) {
    const value = (given.get(name) ?? process.env[variable]) || undefined;
    if (value !== undefined && CHOICES[name]?.includes(value) === false)
      throw new ConfigurationError(
        `${given.has(name) ? `--to: ${name}` : variable} must be one of ${CHOICES[name].join(", ")}`,
      );
    parameters[name] = value;
  }
  const ssl = given.get("ssl");
  if (ssl && !given.has("sslmode"))
    parameters["sslmode"] = { 0: "disable", false: "disable", "no-verify": ssl }[ssl] ?? "verify-full";
  return parameters;
}

function serverOf({ host, hostaddr, port = "5432" }: UrlParameters): Server {
  if (`${host}${hostaddr}`.includes(",") || !/^\d+$/.test(port) || Number(port) > 65_535)
    throw new ConfigurationError("--to: give one host, and one port up to 65535");
  const address = hostaddr ?? host ?? "localhost";
  return { host: host ?? address, address, port: Number(port) };
}
