import type { Call } from "./call.ts";
import { Contenders, intervalOfKey } from "./contenders.ts";
import { GrpcError, Status } from "./errors.ts";
import type { Int64 } from "./messages.ts";
import type { WatchSettings } from "./watch/watch-stream.ts";

/** The methods of etcd's service `Lock`, which clients use that have no lock of their own. */
export class LockService {
  readonly #settings: WatchSettings;

  constructor(settings: WatchSettings) {
    this.#settings = settings;
  }

  async lock(request: { readonly name: Uint8Array; readonly lease: Int64 }, call: Call): Promise<object> {
    const expired = new GrpcError(Status.Unknown, "mutex: session is expired");
    const { revision, key } = await new Contenders(this.#settings, request.name, call).contend(
      request,
      expired,
    );
    return { header: this.#settings.store.header(revision), key };
  }

  async unlock({ key }: { readonly key: Uint8Array }): Promise<object> {
    const { store } = this.#settings;
    const { revision } = await store.runAlone({
      type: "delete",
      keys: intervalOfKey(key),
      withPrevious: false,
    });
    return { header: store.header(revision) };
  }
}
