import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { orderListOf } from "@destiny/core/ordering/dqbft/order-value";
import type { Replica } from "@destiny/core/replica/replica";
import { Proposal } from "@destiny/core/wire/peers/messages";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { shortDigest } from "@destiny/simulator/recording/fields";
import { Recorder } from "@destiny/simulator/recording/recorder";
import { commandOf, Ledger } from "../../cluster.ts";
import { Simulation } from "../../simulation.ts";
import { type Remark, TraceText } from "./trace-text.ts";

const INSTANT = { diskMicros: 0, verifyMicros: 0, certifyMicros: 0, combineMicros: 0 };
/** Periodic statuses and retransmissions would hide the steps of the protocol. */
const QUIET = { statusPeriod: 3_600_000_000, pullDelay: 60_000_000 };
/** The cluster has started by this time, at which the trace begins. */
const START: Micros = 1_000_000;

/** A simulated cluster whose run can be printed as a trace. */
export class TracedCluster extends Simulation<Ledger> {
  readonly #recorder: Recorder;
  readonly #remarks: Remark[] = [];

  constructor(name: string, n: number) {
    const protocol = present(loadedProtocol(name), `a protocol of this name, ${name}`);
    const recorder = new Recorder({
      replicas: n,
      window: { from: START, to: Number.POSITIVE_INFINITY, limit: 10_000 },
      status: (_, driven) => (driven as Replica).status(),
    });
    super({
      n,
      seed: 1,
      protocol: { ...protocol, ordering: recorder.watch(protocol.ordering) },
      probe: recorder,
      delays: INSTANT,
      parameters: QUIET,
      service: () => new Ledger(),
    });
    this.#recorder = recorder;
    this.recordLetters();
    this.run(START);
  }

  /** Adds a line about the test's next step to the trace. */
  remark(text: string): void {
    this.#remarks.push({ at: this.world.engine.now, text });
  }

  submit(coordinator: ReplicaId): void {
    this.remark(`a client submits a command to replica ${coordinator}`);
    this.addClient(coordinator).submit([commandOf("alpha")]);
  }

  /** Ends the recording. */
  trace(): string {
    const recording = this.#recorder.finish({
      command: "",
      protocol: this.protocol.name,
      seed: 1,
      traceHash: "",
    });
    return new TraceText(recording, this.#orderLists()).write(this.#remarks);
  }

  /** The references in each value that the O-instance has proposed, by the value's short digest. */
  #orderLists(): Map<string, string> {
    const lists = new Map<string, string>();
    for (const { instance, message } of this.sent) {
      if (instance !== this.n || !(message instanceof Proposal) || message.value === null) continue;
      const entries = orderListOf(message.value).entries.map((entry) =>
        entry.type === "reference" ? `D${entry.instance}:${entry.seq}` : "assignment",
      );
      lists.set(shortDigest(message.digest), `[${entries.join(" ")}]`);
    }
    return lists;
  }
}
