import { type PlantedBug, plant } from "../planted-bug.ts";

const source = "docs/design.md#outgoing-calls";
const INVOCATION = "packages/core/src/replica/execution/invocation";
const DELIVERY = "packages/gateway/src/delivery";
const IN_STATE = "lab/testkit/src/time/messages.test.ts";
const IN_GATEWAY = `${DELIVERY}/channel-delivery.test.ts`;

/** Bugs in the rules for outgoing messages. */
export const MESSAGE_BUGS: readonly PlantedBug[] = plant("destiny", 3, {
  "messages-for-users": {
    title: "gives an organisation's messages to its users",
    source,
    file: `${INVOCATION}/message-operations.ts`,
    find: " || around.user !== undefined",
    test: [IN_STATE, "only a key with the organisation's name"],
  },
  "messages-answered-twice": {
    title: "keeps a message whose answer it has scheduled",
    source,
    file: `${INVOCATION}/message-operations.ts`,
    find: "table.remove(to, channel, number);",
    test: [IN_STATE, "only the first answer runs"],
  },
  "messages-id-without-content": {
    title: "gives another message of a restored cluster the same id",
    source,
    file: `${INVOCATION}/message-changes.ts`,
    find: ".raw(body)",
    test: [IN_STATE, "a restore keeps the ids"],
  },
  "messages-confirmed-once": {
    title: "takes the confirmation of one restore for all later ones",
    source,
    file: "packages/core/src/replica/state/messages/message-table.ts",
    find: "this.#restoreMark() !== (",
    replace: "this.#restoreMark() > 0 && !(",
    test: [IN_STATE, "each organisation confirms each restore"],
  },
  "messages-one-full-backlog": {
    title: "fails a command if any of its recipients has a full backlog",
    source,
    file: "packages/core/src/service/calling/channels.ts",
    find: "!refusals.includes(null)",
    replace: "refusals.some(Boolean)",
    test: [IN_STATE, "a full backlog holds up neither"],
  },
  "messages-repeats-take-all": {
    title: "lets repeats take the places of new messages",
    source,
    file: `${DELIVERY}/channel-delivery.ts`,
    find: "this.#repeating < REQUESTS_MAX / 2",
    replace: "true",
    test: [IN_GATEWAY, "many refused messages"],
  },
  "messages-redirected": {
    title: "follows a receiver's redirect",
    source,
    file: `${DELIVERY}/post-message.ts`,
    find: 'redirect: "manual",',
    test: [`${DELIVERY}/post-message.test.ts`, "a redirect is not followed"],
  },
});
