import { present } from "@destiny/core/kernel/invariant";
import { intervalOfPrefix } from "@destiny/core/key-value/bytes";
import { decodeChanges } from "@destiny/core/key-value/etcd/past-changes";
import { type EtcdRequest, type EtcdStep, encodeEtcdRequest } from "@destiny/core/key-value/etcd/requests";
import { StoreDraft } from "@destiny/core/key-value/store-draft";
import {
  type ChangeQuestion,
  decodeChangeQuestion,
  encodeChangeQuestion,
  encodeChangeRequest,
} from "@destiny/core/replica/state/events/change-questions";
import { ALL_EVENTS } from "@destiny/core/replica/state/events/event-questions";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { expect, test } from "vitest";
import { StoreInMemory } from "./store-in-memory.ts";

const ALL = { filter: ALL_EVENTS, withValues: true, wanted: 0 };

/** A store with a reader that takes each page as soon as it exists. */
class Followed {
  readonly store = new StoreInMemory();
  readonly pages: (ChangeQuestion & { readonly answer: Uint8Array })[] = [];

  run(request: EtcdRequest): void {
    this.store.apply(encodeEtcdRequest(request));
    this.read();
  }

  write(...success: EtcdStep[]): void {
    this.run({ type: "transaction", compare: [], success, failure: [] });
  }

  read(): void {
    const source = this.store.changeSource();
    const question = source.resolve(encodeChangeRequest({ ...ALL, after: this.pages.at(-1)?.last ?? 1 }));
    if (question === null) return;
    this.pages.push({ ...decodeChangeQuestion(question), answer: source.answer(question) as Uint8Array });
    this.read();
  }

  /** The digest of a peer's answer in the present state, or its refusal. */
  ask(question: ChangeQuestion): string {
    const answer = this.store.changeSource().answer(encodeChangeQuestion(question));
    return typeof answer === "string" ? answer : digestOf(answer);
  }

  changedAnswers(): string[] {
    return this.pages.flatMap((page) => (this.ask(page) === digestOf(page.answer) ? [] : this.ask(page)));
  }
}

function put(key: string, value: string): EtcdStep {
  return { type: "put", key: Buffer.from(key), value: Buffer.from(value), lease: 0, withPrevious: false };
}

function remove(prefix: string): EtcdStep {
  return { type: "delete", keys: intervalOfPrefix(Buffer.from(prefix)), withPrevious: false };
}

test("later writes and a compaction change no answer, and a freed page gets none", () => {
  const followed = new Followed();
  for (let i = 0; i < 60; i += 1)
    followed.write(put("a", `${i}`.repeat(200)), i % 7 === 6 ? remove("b") : put(`b${i % 3}`, `${i}`));
  followed.run({ type: "compact", revision: 40 });
  expect([followed.pages.length, followed.changedAnswers()]).toEqual([60, []]);
  const { store } = followed;
  const draft = new StoreDraft(present(store.service.state.entries, "a tree"), 0, store);
  draft.trimRevisionLog({ bytesKept: 1e9, compactedBytesKept: 0 });
  expect(new Set(followed.changedAnswers())).toEqual(new Set(["unknown"]));
  expect(followed.changedAnswers().length).toBeLessThan(40);
});

test("a reader passes freed changes of other keys, but none of its own", () => {
  const followed = new Followed();
  const { store } = followed;
  for (let i = 0; i < 60; i += 1) followed.write(put(i === 3 ? "lost" : "other", `${i}`.repeat(200)));
  followed.write(put("quiet", "1"));
  followed.run({ type: "compact", revision: 60 });
  const answers = (): unknown[] =>
    ["quiet", "unchanged", "lost"].map((key) => {
      const filter = { key: Buffer.from(key), isPrefix: false };
      const bytes = store
        .changeSource()
        .resolve(encodeChangeRequest({ ...ALL, filter, after: 1, wanted: 62 }));
      const question = decodeChangeQuestion(present(bytes, "a question"));
      return [question.through, followed.ask(question)];
    });
  const [quiet, unchanged] = answers();
  const draft = new StoreDraft(present(store.service.state.entries, "a tree"), 0, store);
  draft.trimRevisionLog({ bytesKept: 1e9, compactedBytesKept: 0 });
  expect(answers()).toEqual([quiet, unchanged, [0, "unknown"]]);
});

test("the steps of a large deletion change no answer, and only the last completes its revision", () => {
  const followed = new Followed();
  const { store, pages } = followed;
  store.holdsSteps = true;
  for (let i = 0; i < 12; i += 1)
    followed.write(...Array.from({ length: 100 }, (_, k) => put(`k${i}/${k}`, `${k}`)));
  followed.write(remove("k"));
  const first = present(pages[12], "a page of the deletion");
  expect([first.through, followed.ask({ ...first, through: 14 })]).toEqual([13, "later"]);
  do {
    followed.read();
    expect(followed.changedAnswers()).toEqual([]);
  } while (store.step());
  expect(pages.filter(({ through }) => through === 14)).toEqual(pages.slice(-1));
  expect(followed.ask({ ...first, through: 14 })).toBe("unknown");
  expect(followed.ask({ ...first, last: store.events.length })).toBe("unknown");
  expect(pages.flatMap(({ answer }) => decodeChanges(answer))).toHaveLength(2_400);
});

test("a client reads only the changes of the prefixes that it is granted", () => {
  const store = new StoreInMemory();
  const client = "c".repeat(32);
  store.service.restrict([{ clients: [client], read: ["a/"], write: [] }]);
  const allows = (prefix: string): boolean =>
    store
      .changeSource()
      .allows(
        client,
        encodeChangeRequest({ ...ALL, after: 0, filter: { key: Buffer.from(prefix), isPrefix: true } }),
      );
  expect(["", "a", "a/", "a/b", "b"].filter(allows)).toEqual(["a/", "a/b"]);
});
