import { isQuestionFor } from "@destiny/client/events/read-log";
import {
  ALL_EVENTS,
  decodeEventPage,
  encodeEventQuestion,
  encodeEventRequest,
} from "@destiny/core/replica/state/events/event-questions";
import { expect, test } from "vitest";
import { keyOf } from "../time/stage.ts";
import { ANN, certify, PHONE, policyOf, RIVAL, START } from "./certificates.ts";
import { UserStage } from "./user-stage.ts";

function withEvents() {
  const users = new UserStage(policyOf("list")).with(ANN, RIVAL);
  users.register(certify(PHONE, { roles: ["viewer"] }));
  const readers = [
    '{"role":"clerk"}',
    '{"role":"clerk","organisation":"acme"}',
    '{"role":"viewer"}',
    "clerk",
  ];
  const results = users.run(users.request(ANN, ...readers.map((reader) => `emit ${reader}`)));
  const source = () => users.stage.state.sources[0] ?? expect.unreachable();
  const asked = (name: string, changes: object = {}) => {
    const certified = { key: keyOf(name), issuedAt: START, roles: [], ...changes };
    const key = users.stage.state.users?.callerOf(keyOf(name)) ?? "";
    return { filter: ALL_EVENTS, after: 0, audience: { key, epoch: 0, certified } };
  };
  const read = (name: string, changes?: object) => {
    const question = source().resolve(encodeEventRequest(asked(name, changes)));
    return question && decodeEventPage(source().answer(question) as Uint8Array).map(({ number }) => number);
  };
  return { users, results, source, asked, read };
}

test("a key reads the events for its registered roles, whatever its request states", () => {
  const { users, read } = withEvents();
  expect([read(ANN), read(RIVAL), read(PHONE, { roles: ["clerk"] })]).toEqual([[1, 2], [1], [3]]);
  expect(read(ANN, { issuedAt: START + 1 })).toBeNull();
  users.register(certify(ANN, { roles: ["viewer"], issuedAt: START + 1 }));
  expect([read(ANN), read(ANN, { issuedAt: START + 1 })]).toEqual([[3], [3]]);
});

test("a key cannot ask for the page of its user's other key", () => {
  const { source, asked } = withEvents();
  const allows = (name: string) =>
    source().allows(asked(ANN).audience.key, encodeEventRequest(asked(ANN)), keyOf(name));
  expect([allows(ANN), allows(PHONE)]).toEqual([true, false]);
});

test("a replica certifies no page with other roles, and a reader takes none for another key or certificate", () => {
  const { source, asked } = withEvents();
  const question = (changes: object) =>
    encodeEventQuestion({ type: "page", last: 4, ...asked(ANN, changes) });
  for (const roles of [[], ["viewer"], ["clerk", "viewer"]])
    expect(source().answer(question({ roles }))).toBe("later");
  const changes = [{ roles: ["clerk"] }, { key: keyOf(PHONE) }, { issuedAt: START - 1 }];
  expect(changes.map((each) => isQuestionFor(asked(ANN), question(each)))).toEqual([true, false, false]);
});
