import type { Random } from "@destiny/core/kernel/random";
import { encodePut } from "@destiny/core/key-value/plain-operations";
import { encodeOperation } from "@destiny/core/service/interface/operation";
import type { ClientMessage } from "@destiny/core/wire/clients/client-protocol";
import { spoilt } from "../byzantine/mutation.ts";
import {
  ACTS_MAX,
  type ClientBehaviour,
  type ClientPowers,
  drawPeriod,
  ownOperation,
  submitToSome,
} from "./behaviour.ts";

/**
 * Sends requests that their client never signed: in its own name, with good signatures for some; and in
 * others' names.
 */
function forger(powers: ClientPowers): void {
  const { attacker, random, others } = powers;
  let timestamp = 0;
  attacker.every(drawPeriod(random), ACTS_MAX, () => {
    timestamp += 1;
    const request = attacker.request(timestamp, [ownOperation(random)]);
    submitToSome(powers, spoilt(request), 0.6);
    submitToSome(powers, request, 0.3);
    const victim = others[random.below(others.length)];
    if (victim === undefined) return;
    submitToSome(powers, attacker.request(1 + random.below(40), [ownOperation(random)], victim), 0.5);
    const reassignment = attacker.reassignment(random.below(powers.n), 1 + random.below(10), victim);
    attacker.send(random.below(powers.n), { type: "assign", assign: reassignment });
  });
}

/**
 * Signs two requests with the same timestamp: some replicas get the one, some the other, some both and some
 * none.
 */
function twoFaced(powers: ClientPowers): void {
  const { attacker, random } = powers;
  let timestamp = 0;
  attacker.every(drawPeriod(random), ACTS_MAX, () => {
    timestamp += 1;
    for (let face = 0; face < 2; face += 1) {
      submitToSome(powers, attacker.request(timestamp, [ownOperation(random)]), 0.5);
    }
  });
}

const BURST_MAX = 12;
const FAR = 2 ** 48 - 1;

/**
 * Asks for one coordinator after the other, for two with one nonce, for one that does not exist, and asks all
 * meanwhile.
 */
function wanderer(powers: ClientPowers): void {
  const { attacker, random, n } = powers;
  let nonce = 0;
  let timestamp = 0;
  const reassignment = (): void => {
    if (random.chance(0.7)) nonce += 1;
    const coordinator = random.chance(0.1) ? n + random.below(60_000) : random.below(n);
    const assign = attacker.reassignment(coordinator, random.chance(0.05) ? FAR : nonce);
    for (let to = 0; to < n; to += 1) if (random.chance(0.6)) attacker.send(to, { type: "assign", assign });
  };
  attacker.every(drawPeriod(random), ACTS_MAX, () => {
    for (let left = 1 + random.below(BURST_MAX); left > 0; left -= 1) reassignment();
    timestamp += 1;
    submitToSome(powers, attacker.request(timestamp, [ownOperation(random)]), 0.4);
  });
}

const TRAVELLER_BURST_MAX = 24;

/**
 * Uses timestamps in any order, far ahead, over again, and more of them at once than may wait; the last of
 * all at the end.
 */
function timeTraveller(powers: ClientPowers): void {
  const { attacker, random } = powers;
  let highest = 0;
  let acts = 0;
  attacker.every(drawPeriod(random), ACTS_MAX, () => {
    acts += 1;
    for (let left = 1 + random.below(TRAVELLER_BURST_MAX); left > 0; left -= 1) {
      const timestamp = random.chance(0.5)
        ? highest + 1 + random.below(1_000)
        : 1 + random.below(highest + 1);
      highest = Math.max(highest, timestamp);
      submitToSome(powers, attacker.request(timestamp, [ownOperation(random)]), 0.3);
    }
    if (acts === ACTS_MAX) submitToSome(powers, attacker.request(FAR, [ownOperation(random)]), 0.5);
  });
}

const REMEMBERED = 64;
const BURST = 4;

/**
 * Sends what other clients have signed, requests and reassignment requests, again and to others, soon and
 * late.
 */
function parrot({ attacker, random, n, overhear }: ClientPowers): void {
  const heard: ClientMessage[] = [];
  overhear((message) => {
    const place = heard.length < REMEMBERED ? heard.length : random.below(REMEMBERED);
    heard[place] = message;
    if (random.chance(0.3)) attacker.send(random.below(n), message, random.below(200_000));
  });
  attacker.every(drawPeriod(random), ACTS_MAX, () => {
    for (let left = BURST; left > 0; left -= 1) {
      const message = heard[random.below(heard.length)];
      if (message !== undefined) attacker.send(random.below(n), message);
    }
  });
}

const GLUTTON_ACTS = 5;
const GLUTTON_PERIOD = 800_000;
/** Sizes of operations: around what fits, and above. */
const SIZES = [0, 1, 5, 70_000, 262_000, 524_287, 524_289];
const COMMANDS = [1, 2, 20, 20, 200, 200, 4_096, 4_097];

/** Sends requests as large as they may be and larger, with as many commands, and operations that are none. */
function glutton(powers: ClientPowers): void {
  const { attacker, random } = powers;
  let timestamp = 0;
  attacker.every(GLUTTON_PERIOD, GLUTTON_ACTS, () => {
    timestamp += 1;
    const operations = random.chance(0.6) ? [large(random)] : many(random);
    submitToSome(powers, attacker.request(timestamp, operations), 0.4);
  });
}

function large(random: Random): Uint8Array {
  const size = SIZES[random.below(SIZES.length)] ?? 0;
  if (size > 10 && size < 262_100) return encodeOperation(0, encodePut("k1000", new Uint8Array(size)));
  return new Uint8Array(size).fill(random.below(4));
}

function many(random: Random): Uint8Array[] {
  const count = COMMANDS[random.below(COMMANDS.length)] ?? 1;
  return Array.from({ length: count }, () => {
    const operation = ownOperation(random);
    if (random.chance(0.5)) return operation;
    // Cut short, too long, or of a kind that does not exist.
    if (random.chance(0.5)) return operation.subarray(0, random.below(operation.length));
    return random.chance(0.5) ? Uint8Array.of(...operation, 0) : Uint8Array.of(2 + random.below(200));
  });
}

/** Every way for a client to be Byzantine, by name. */
export const CLIENT_BEHAVIOURS: Readonly<Record<string, ClientBehaviour>> = {
  "two-faced": twoFaced,
  forger,
  wanderer,
  glutton,
  "time-traveller": timeTraveller,
  parrot,
};

/** Behaviours that a plan may choose from. */
export const CLIENT_BEHAVIOUR_NAMES: readonly string[] = Object.keys(CLIENT_BEHAVIOURS);
