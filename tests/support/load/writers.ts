import type { Client } from "@destiny/client/calls/client";
import { openClient } from "@destiny/client/calls/open-client";
import { parseClusterDescription } from "@destiny/client/cluster-description";
import { KeyValueClient } from "../clients/key-value-client.ts";
import { pause, until } from "../until.ts";

const DEADLINE_MILLIS = 120_000;

/** Clients that hold only the first `client.json`, and put new keys until they are stopped. */
export class Writers {
  readonly acknowledged: string[] = [];
  readonly errors: unknown[] = [];
  readonly #clients: Client[] = [];
  readonly #running: Promise<void>[] = [];
  #isStopped = false;

  async start(first: object): Promise<void> {
    for (const name of ["a", "b", "c"]) {
      const client = await openClient({
        cluster: parseClusterDescription(first),
        deadlineMillis: DEADLINE_MILLIS,
      });
      this.#clients.push(client);
      this.#running.push(this.#write(new KeyValueClient(client), name));
    }
  }

  /** Waits until each client has had a put acknowledged that began after this call. */
  async flow(): Promise<void> {
    const from = this.acknowledged.length;
    const count = (name: string) =>
      this.acknowledged.slice(from).filter((key) => key.startsWith(name)).length;
    await until("all clients are served", () => ["a", "b", "c"].every((name) => count(name) > 1));
  }

  /** Stops writing, and returns the acknowledged keys that the cluster lacks. */
  async lost(): Promise<string[]> {
    this.#isStopped = true;
    await Promise.all(this.#running);
    const store = new KeyValueClient(this.#clients[0] as Client);
    const lost: string[] = [];
    for (let first = 0; first < this.acknowledged.length; first += 16) {
      const reads = this.acknowledged.slice(first, first + 16).map(async (key) => {
        if ((await store.get(key)).value === undefined) lost.push(key);
      });
      await Promise.all(reads);
    }
    return lost;
  }

  async close(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#clients.map((client) => client.close()));
  }

  async #write(store: KeyValueClient, name: string): Promise<void> {
    for (let count = 0; !this.#isStopped; count += 1) {
      const key = `${name}${count}`;
      try {
        // A put that executed twice would find its own key.
        if ((await store.put(key, key)).value) this.errors.push(`${key} existed`);
        this.acknowledged.push(key);
      } catch (error) {
        this.errors.push(error);
      }
      await pause(25);
    }
  }
}
