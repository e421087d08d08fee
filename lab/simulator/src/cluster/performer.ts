import type { Effect, JobResult, LogRequest } from "@destiny/core/effects/effects";
import type { InstanceId, ReplicaId } from "@destiny/core/kernel/ids";
import { invariant } from "@destiny/core/kernel/invariant";
import { HeldEffects } from "@destiny/core/log/held-effects";
import { type Message, Proposal } from "@destiny/core/wire/peers/messages";
import { SERVED_KINDS, SERVED_PROOF_KINDS } from "@destiny/protocols/frames";
import type { Instant } from "../machine/machine.ts";
import type { Occasion } from "../network/mesh.ts";
import type { WatchedSigner } from "../trust/watched-signer.ts";
import type { Errands } from "./errands.ts";
import type { HostSurroundings } from "./host-surroundings.ts";
import type { Timers } from "./timers.ts";

export interface PerformerOptions extends HostSurroundings {
  readonly timers: Timers;
  /** Called just before an effect is carried out. Returns false if the machine has crashed. */
  readonly leaving: (effect: Effect) => boolean;
  readonly certify: (effect: Effect & { type: "certify" }) => JobResult;
  readonly errands: Errands;
}

/**
 * Carries out one replica's effects in order, each once the event loop has finished the event that caused it.
 */
export class Performer {
  readonly #options: PerformerOptions;
  #heldEffects: HeldEffects;
  /** Null if the signer is external, or the replica is down. */
  #embedded: WatchedSigner | null = null;
  /** The position of the latest `persist`. */
  #persisted = 0;
  /** The earliest instant at which the present effect may leave the machine. */
  #at: Instant = 0;

  constructor(options: PerformerOptions) {
    this.#options = options;
    this.#heldEffects = new HeldEffects(options.disk, (effect) => this.#leave(effect));
  }

  /** Called at each start of the replica. */
  start(embedded: WatchedSigner | null): void {
    this.#embedded = embedded;
    this.#heldEffects = new HeldEffects(
      this.#options.disk,
      (effect) => this.#leave(effect),
      embedded !== null,
    );
  }

  perform(effect: Effect, at: Instant): void {
    this.#at = at;
    const { disk, timers, engine, durable, report, self, trust, probe } = this.#options;
    probe?.perform(effect, at);
    switch (effect.type) {
      case "persist":
        if (!durable) return;
        disk.append(effect.record, true);
        this.#persisted = disk.barrier();
        probe?.persist(effect.record, disk);
        return this.#heldEffects.onPersist();
      case "note":
        return durable ? disk.append(effect.record, false) : undefined;
      case "save-checkpoint":
        return disk.saveCheckpoint(effect.checkpoint);
      case "retire":
        return durable ? disk.retire(effect.watermarks) : undefined;
      case "configure":
        return trust.configure?.(effect.roster, self);
      case "set-timer":
        return timers.set(effect, Math.floor(at) - engine.now + effect.delay);
      case "cancel-timer":
        return timers.cancel(effect);
      case "combine":
        return this.#askAt(at, effect);
      case "report":
        return report(self, effect.peer, effect.reason);
      default:
        return durable ? this.#heldEffects.pass(effect) : this.#leave(effect);
    }
  }

  /** Carries out the held effects whose records have become durable. */
  open(): void {
    this.#at = this.#options.engine.now;
    this.#options.probe?.durable(this.#options.disk);
    this.#embedded?.onDurable();
    this.#heldEffects.onDurable();
  }

  /** Drops the held effects after a crash. See {@link HeldEffects.clear}. */
  clear(reached: number): Effect[] {
    this.#embedded?.crash(reached);
    this.#embedded = null;
    return this.#heldEffects.clear(reached);
  }

  /** Carries out an effect that may leave only after the earlier records are durable. */
  #leave(effect: Effect): void {
    if (!this.#options.leaving(effect)) return;
    this.#options.probe?.leave(effect);
    switch (effect.type) {
      case "send":
        return this.#send(effect.to, effect.instance, effect.message);
      case "broadcast":
        return this.#broadcast(effect.instance, effect.message);
      case "certify":
        return this.#askAt(this.#at, effect);
      case "reply":
        return this.#options.reply(this.#options.self, effect.reply, this.#at);
      case "answer":
        return effect.deliver();
      case "serve-log":
        return this.#serveLog(effect.request);
      case "notice":
        return this.#options.reply(this.#options.self, effect, this.#at);
      case "epoch":
        return; // Only the host's tap reads this effect.
      default:
        invariant(false, `an effect that never waits: ${effect.type}`);
    }
  }

  #send(to: ReplicaId, instance: InstanceId, message: Message, occasion?: Occasion): void {
    const { sizes, self, n } = this.#options;
    invariant(to !== self, "messages go to other replicas");
    const network = self < n && to < n ? this.#options.network : this.#options.guestNetwork;
    network.send({ from: self, to, instance, content: message }, sizes.message(message), this.#at, occasion);
  }

  #broadcast(instance: InstanceId, message: Message): void {
    const { sizes, self, n } = this.#options;
    const network = self < n ? this.#options.network : this.#options.guestNetwork;
    const bytes = sizes.message(message);
    network.broadcast(self, { instance, content: message, bytes }, this.#at);
  }

  #askAt(at: Instant, effect: Effect): void {
    const { engine, errands } = this.#options;
    if (at < engine.now + 1) this.ask(effect);
    else errands.due(at, effect);
  }

  /**
   * Starts a `certify` or `combine` job now. The result always comes as a separate event, even without a
   * delay.
   */
  ask(effect: Effect): void {
    const { machine, engine, certify, trust, errands, probe } = this.#options;
    if (effect.type === "certify") {
      if (this.#embedded === null) this.#answer(effect, certify(effect));
      else this.#embedded.certify(effect.claim, this.#persisted, (result) => this.#answer(effect, result));
    } else if (effect.type === "combine") {
      const { job, claim, shares } = effect;
      const result = trust.combine(claim, shares);
      const end = machine.combine(claim, shares.length, engine.now);
      probe?.ask(effect, end);
      errands.done(end, job, result);
    }
  }

  #answer(effect: Effect & { type: "certify" }, result: JobResult): void {
    const { machine, engine, errands, probe } = this.#options;
    const end = machine.certify(effect.claim, engine.now);
    probe?.ask(effect, end);
    errands.done(end, effect.job, result);
  }

  #serveLog({ instance, to, first, last, values = true }: LogRequest): void {
    for (const { message } of this.#options.disk.retained(instance, first, last)) {
      if (!(values ? SERVED_KINDS : SERVED_PROOF_KINDS).includes(message.kind)) continue;
      if (!(message instanceof Proposal) || message.certificate.length > 0)
        this.#send(to, instance, message, "history");
    }
  }
}
