// The grammar is that of libpq. The driver's parser knows no lists of hosts, and gives `sslmode` other meanings.
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";

const URL_PARTS = /^postgres(?:ql)?:\/\/(?:([^:/?]*)(?::([^/]*))?@)?([^/?@]*)(?:\/([^?@]*))?(?:\?(.*))?$/s;
const HOST_AND_PORT = /^(?:\[([^\]]+)\]|([^:[\]]*))(?::(\d*))?$/;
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

/** One of the servers that a URL lists. */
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
  readonly servers: readonly Server[];
  readonly parameters: UrlParameters;
  /** The names of the parameters that have no effect. */
  readonly ignored: readonly string[];
}

/** Undefined if the text is no URL of PostgreSQL. */
export function readPostgresUrl(text: string): PostgresUrl | undefined {
  const [whole, user, password, authority = "", dbname, query = ""] = URL_PARTS.exec(text) ?? [];
  const places = authority.split(",").map((each) => HOST_AND_PORT.exec(each));
  const pairs = query.split("&").flatMap((each) => (each === "" ? [] : [/^([\w%.-]+)=(.*)$/s.exec(each)]));
  if (whole === undefined || places.includes(null) || pairs.includes(null)) return undefined;

  const host = places.map((place) => place?.[1] ?? place?.[2]).join();
  const port = places.map((place) => place?.[3]).join();
  const given = new Map<string, string>();
  for (const [name, value] of Object.entries({ user, password, host, port, dbname }))
    if (value) given.set(name, decoded(value));
  for (const [, name = "", value = ""] of pairs as RegExpExecArray[])
    given.set(decoded(name), decoded(value));
  const parameters = parametersOf(given);
  return {
    label: `postgres://${authority || "localhost"}${dbname === undefined ? "" : `/${dbname}`}`,
    servers: serversOf(parameters),
    parameters,
    ignored: [...given.keys()].filter((name) => !Object.hasOwn(VARIABLES, name)),
  };
}

function decoded(text: string): string {
  return text.replace(/(%[\da-f]{2})+/gi, (run) => Buffer.from(run.replaceAll("%", ""), "hex").toString());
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

function serversOf({ host = "", hostaddr = "", port = "" }: UrlParameters): Server[] {
  const hosts = host.split(",");
  const addresses = hostaddr.split(",");
  const ports = port.split(",");
  const length = Math.max(hosts.length, addresses.length);
  if (
    ![1, length].includes(ports.length) ||
    ports.some((each) => !/^\d*$/.test(each) || Number(each) > 65_535)
  )
    throw new ConfigurationError("--to: give one port up to 65535, or one for each host");
  return Array.from({ length }, (_, at) => {
    const address = addresses[at] || hosts[at] || "localhost";
    return { host: hosts[at] || address, address, port: Number((ports[at] ?? ports[0]) || 5432) };
  });
}
