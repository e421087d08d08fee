import { type PlantedBug, plant } from "../planted-bug.ts";

const ORDER_TEST = "packages/testkit/src/faults/call-order.test.ts";

/** Bugs of the client's session that change the order of a client's calls. */
export const CLIENT_BUGS: readonly PlantedBug[] = plant("destiny", 3, {
  "client-names-no-predecessor": {
    title: "names no predecessor, so a later request overtakes a lost one",
    source: "docs/adr/call-order.md",
    file: "packages/client/src/session/submissions.ts",
    find: "newest === 0 ?",
    replace: "newest >= 0 ?",
    test: [ORDER_TEST, "lost messages"],
  },
  "client-moves-without-requests": {
    title: "moves to another coordinator and sends it only new requests, which overtake those in flight",
    source: "docs/clients.md",
    file: "packages/client/src/session/session.ts",
    find: "this.#sender.sendRequestsTo(next);",
    test: [
      "packages/client/src/session/session-choice.test.ts",
      "a new coordinator gets the requests in flight",
    ],
  },
});
