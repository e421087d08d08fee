import type { Connection } from "../connection.ts";
import type { UserOptions } from "./test-users.ts";

/** Options of `startCluster`. All have defaults. */
export interface ClusterOptions {
  /** The file of the service, as `destiny up --program` takes it. The key-value store if absent. */
  readonly program?: string | URL | undefined;
  /** The founding data, as the file of `destiny init --with` would hold it. */
  readonly with?: unknown;
  /** The name of a protocol, or the file of your own. The default is `dqpbft`. */
  readonly protocol?: string | URL | undefined;
  /** The number of replicas. If absent, the fewest of which one may fail. */
  readonly replicas?: number | undefined;
  /**
   * The names of the clients that the cluster admits beside `db` and the gateways. If absent, it admits
   * those of `names`, and `client(name)` admits each further one.
   */
  readonly clients?: readonly string[] | undefined;
  /** Whether the cluster admits every key, as with `destiny init --anyone`. */
  readonly anyone?: boolean | undefined;
  /** With `false`, the gateways also execute plain HTTP requests, without a token. By default they only relay. */
  readonly relayOnly?: boolean | undefined;
  /**
   * For each `context.callerName`, the clients that have it, such as `{ acme: ["alice", "bob"] }`. Other
   * clients have no name.
   */
  readonly names?: Readonly<Record<string, readonly string[]>> | undefined;
}

/** A cluster of real processes on this machine. */
export interface TestCluster {
  /** A connected client, with the key in the folder's `client.key`. */
  readonly db: Connection;
  /**
   * The temporary folder, for `connect` and for `--dir` of the command line. It has `client.json` and
   * `admin.key`.
   */
  readonly directory: string;
  /** The URL of each replica's HTTP gateway. */
  readonly gateways: readonly string[];
  /**
   * The connection of the client with this name, whose id is `testId(name)`. Each name connects once. Without
   * the option `clients`, a new name is admitted first, for which the cluster must serve.
   */
  client(name: string): Promise<Connection>;
  /**
   * A new connection of a signed-in user, with a key of its own, as on a further device. Its id is
   * `testUserId(name, options)`. The first user of an organisation adds an issuer, for which the cluster must serve.
   */
  user(name: string, options?: UserOptions): Promise<Connection>;
  /** The path of a file with that client's key, for another process. List the name in `clients`, or call `client(name)` first. */
  keyFile(name: string): string;
  /** Kills a replica's process. Replicas are numbered from 0. */
  kill(replica: number): Promise<void>;
  /** Starts a replica again with its data. A replica that still runs is killed first. */
  restart(replica: number): Promise<void>;
  /**
   * Closes the connections, ends the replicas and deletes the folder. Then rejects if a replica had ended by
   * itself.
   */
  stop(): Promise<void>;
  /** For `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}
