import { expect, test } from "vitest";
import type { Effect } from "../../effects/effects.ts";
import { Port } from "../../effects/port.ts";
import { Pull } from "../../wire/peers/messages.ts";
import { EffectFilter } from "./effect-filter.ts";

test("while a state is fetched, peers are asked for single slots only", () => {
  const effects: Effect[] = [];
  const upcalls = { isFetchingState: true };
  const outbox = new EffectFilter({ push: (effect) => void effects.push(effect) }, null, upcalls);
  const port = new Port(outbox, 1);
  const ask = (): number => {
    effects.length = 0;
    port.send(2, new Pull(1, 64, true));
    port.broadcast(new Pull(1, 16, true));
    port.send(2, new Pull(5, 5, true));
    port.setTimer(1, 100);
    return effects.length;
  };
  expect(ask()).toBe(2);
  upcalls.isFetchingState = false;
  expect(ask()).toBe(4);
});
