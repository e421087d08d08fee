import { TICKS_PER_MILLI } from "@destiny/core/kernel/ids";
import { identityOf } from "@destiny/core/wire/clients/client-id";
import { RefusalCode } from "@destiny/core/wire/clients/reply";
import type { Registration } from "@destiny/core/wire/clients/user-certificate";
import { USERS_KIND } from "@destiny/core/wire/clients/user-operations";
import { refusalOfUser, type UserRefusal } from "@destiny/core/wire/clients/user-refusal";
import { toDigest } from "@destiny/core/wire/reader";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { FakeReplica } from "@destiny/testkit/client/fake-replica";
import { ScriptedCluster } from "@destiny/testkit/client/scripted-cluster";
import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import type { ConnectOptions } from "../calls/connect-options.ts";
import { openClient } from "../calls/open-client.ts";
import { LinkPool } from "../links/link-pool.ts";
import { ProofVerifier } from "../proof-verifier.ts";
import { CertifiedUser } from "./certified-user.ts";
import { fetchRegistration } from "./fetch-registration.ts";
import { Issuer } from "./issuer.ts";

const HOUR = 3_600_000;
const scripted = new ScriptedCluster(3);
const proofs = new ProofVerifier(scripted.scheme, scripted.preamble);
const seedOf = (byte: number) => new Uint8Array(32).fill(byte);
const keyOf = (byte: number) => openEd25519().keyFromSeed(seedOf(byte));
const owner = { cluster: scripted.preamble.cluster, key: keyOf(1) };

function certify({ key = 1, user = "ann", cluster = owner.cluster } = {}): Promise<string> {
  const issuer = new Issuer({ cluster, organisation: "acme", key: seedOf(9), userSecret: seedOf(8) });
  return issuer.certify({ key: keyOf(key).publicKey, user, roles: ["clerk"], validMillis: HOUR });
}

afterEach(() => void vi.useRealTimers());

test("a key's certificates of one millisecond get rising times, which stay near the clock", async () => {
  const issue = async (key = 1) =>
    (await fetchRegistration(await certify({ key }), { ...owner, key: keyOf(key) })).certificate.issuedAt;
  vi.useFakeTimers({ now: HOUR });
  expect(await Promise.all([issue(), issue(), issue(2)])).toEqual([HOUR, HOUR + 1, HOUR]);
  vi.setSystemTime(HOUR + 1);
  expect(await issue()).toBe(HOUR + 2);
  for (let count = 0; count < 30; count += 1) await certify();
  expect(await issue()).toBe(HOUR + 21);
  vi.setSystemTime(1_000);
  expect(await issue()).toBe(1_000);
});

describe("the client's own checks", () => {
  test("accept a text with line ends and spaces", async () => {
    const text = ` ${(await certify()).replaceAll(/.{60}/g, "$&\r\n")}\n`;
    expect((await fetchRegistration(text, owner)).certificate.user).toBe("ann");
  });

  const changeRole = (text: string): string =>
    Buffer.from(
      Buffer.from(text, "base64url").toString("latin1").replace("clerk", "admin"),
      "latin1",
    ).toString("base64url");

  test.each([
    ["other-key", () => certify({ key: 2 })],
    ["other-cluster", () => certify({ cluster: "x".repeat(32) })],
    ["bad-signature", () => certify().then(changeRole)],
    ["malformed", async () => (await certify()).slice(0, -8)],
    ["malformed", () => "ann.certificate"],
    ["malformed", () => undefined as never],
  ])("refuse: %s", (reason, source) =>
    expect(fetchRegistration(source, owner)).rejects.toMatchObject({ reason }),
  );

  test("name a function that hangs", () =>
    expect(fetchRegistration(() => new Promise(() => undefined), owner, 1)).rejects.toThrow(
      /option certificate/,
    ));
});

describe("renewal", () => {
  /** A user in fake time, whose device's clock is ahead of the issuer's by `ahead`. */
  async function startUser(ahead = 0) {
    const model = await fetchRegistration(certify, owner);
    vi.useFakeTimers();
    const issue = (user = "ann"): Registration => {
      const issuedAt = Date.now() - ahead;
      return { ...model, certificate: { ...model.certificate, user, issuedAt, expiresAt: issuedAt + HOUR } };
    };
    const fetch = vi.fn(async () => issue());
    const warn = vi.fn();
    const register = vi.fn<Parameters<CertifiedUser["start"]>[0]>(async () => undefined);
    const listener = { lapsed: vi.fn(), replaced: vi.fn(), ended: vi.fn() };
    const user = new CertifiedUser(issue(), { fetch, warn });
    user.listeners.add(listener);
    user.start(register);
    return { user, issue, fetch, warn, register, ...listener };
  }

  test.each([0, 72 * HOUR, -72 * HOUR])(
    "comes at half of each validity, with a clock ahead by %i",
    async (ahead) => {
      const { register, replaced } = await startUser(ahead);
      await vi.advanceTimersByTimeAsync(2.1 * HOUR);
      expect(register).toHaveBeenCalledTimes(4);
      expect(replaced).not.toHaveBeenCalled();
    },
  );

  test("warns once while it fails, fails calls only after the expiry, and recovers", async () => {
    const { user, fetch, warn, replaced, ended } = await startUser();
    fetch.mockRejectedValue(new Error("the provider is down"));
    await vi.advanceTimersByTimeAsync(HOUR);
    expect(warn.mock.calls).toEqual([["the certificate's renewal has failed: the provider is down"]]);
    expect(fetch.mock.calls.length).toBeLessThan(70);
    expect(user.error).toBeUndefined();
    user.onRefused("expired");
    await vi.advanceTimersByTimeAsync(0);
    expect(user.error?.message).toBe(
      "the certificate has expired, and the renewal has failed: the provider is down",
    );
    fetch.mockReset();
    await vi.advanceTimersByTimeAsync(5_000);
    expect([user.error, replaced.mock.calls.length, ended.mock.calls.length]).toEqual([undefined, 1, 0]);
  });

  test("lets calls wait five seconds for an issuer that still signs with its replaced key", async () => {
    const { user, fetch, lapsed } = await startUser();
    for (let second = 0; second < 5; second += 1) {
      user.onRefused("replaced-issuer");
      await vi.advanceTimersByTimeAsync(1_000);
    }
    expect([fetch, lapsed].map(({ mock }) => mock.calls.length)).toEqual([5, 0]);
    user.onRefused("replaced-issuer");
    expect(lapsed).toHaveBeenCalledOnce();
  });

  test("that meets the expiry, as after a sleep, continues by a hello", async () => {
    const { user, register, fetch, replaced, lapsed } = await startUser();
    register.mockImplementation(
      (_, signal) => new Promise((_, fail) => signal.addEventListener("abort", fail)),
    );
    await vi.advanceTimersByTimeAsync(HOUR);
    user.onRefused("expired");
    await vi.advanceTimersByTimeAsync(0);
    expect([fetch, replaced, lapsed].map(({ mock }) => mock.calls.length)).toEqual([1, 1, 0]);
  });

  test("keeps the certificate if the next is another user's or is refused, and ends with a revocation", async () => {
    const { user, fetch, issue, register, ended } = await startUser();
    const first = user.registration;
    fetch.mockImplementation(async () => issue("bob"));
    await vi.advanceTimersByTimeAsync(0.6 * HOUR);
    fetch.mockReset();
    register.mockRejectedValue(new Error("refused"));
    await vi.advanceTimersByTimeAsync(0.1 * HOUR);
    expect(user.registration).toBe(first);
    user.onRefused("revoked");
    user.onRefused("revoked");
    expect([ended.mock.calls.length, vi.getTimerCount()]).toEqual([1, 0]);
  });
});

describe("a client", () => {
  /** Replicas that refuse key 1 for the reason that `judge` gives. Each names itself as the coordinator. */
  async function replicas(judge: (replica: number) => UserRefusal | undefined) {
    const fakes = await Promise.all([0, 1, 2].map((id) => FakeReplica.listen(id)));
    for (const fake of fakes) {
      onTestFinished(() => fake.close());
      fake.script = (message, send) => {
        if (message.type !== "hello" && message.type !== "submit") return;
        const { client, timestamp } =
          message.type === "hello" ? { ...message, timestamp: 0 } : message.request;
        const reason = identityOf(client) === toDigest(owner.key.publicKey) && judge(fake.id);
        if (reason) send(refusalOfUser(client, reason, timestamp));
        else if (message.type === "submit") send(scripted.proven(message.request));
        else send({ type: "welcome", replica: fake.id, coordinator: fake.id });
      };
    }
    const cluster = scripted.description(fakes.map(({ address }) => address));
    const open = async (options: Partial<ConnectOptions> = {}) => {
      const usual = {
        cluster,
        proofs,
        seed: seedOf(1),
        certificate: certify,
        coordinator: 0,
        retryMillis: 50,
      };
      const client = await openClient({ ...usual, ...options });
      onTestFinished(() => client.close());
      return client;
    };
    return { fakes, cluster, open };
  }

  test("believes a revocation from f + 1 replicas, and not from one", async () => {
    let refusing = 1;
    const { open, fakes } = await replicas((replica) => (replica < refusing ? "revoked" : undefined));
    const client = await open();
    await client.submit(Uint8Array.of(1));
    refusing = 3;
    for (const fake of fakes) fake.cut();
    await expect(client.submit(Uint8Array.of(2))).rejects.toMatchObject({ reason: "revoked", sent: true });
    await expect(client.submit(Uint8Array.of(3))).rejects.toMatchObject({ reason: "revoked", sent: false });
  });

  test("keeps a call that meets the expiry, and sends the same request after the renewal", async () => {
    let reason: UserRefusal | undefined;
    const { open, fakes } = await replicas(() => reason);
    const certificate = () => {
      reason = undefined;
      return certify();
    };
    const client = await open({ certificate });
    reason = "expired";
    await client.submit(Uint8Array.of(1));
    const sent = fakes.flatMap(({ received }) =>
      received.flatMap((each) =>
        each.type === "submit" && each.request.firstKind !== USERS_KIND ? each.request.digest : [],
      ),
    );
    expect([sent.length > 1, new Set(sent).size]).toEqual([true, 1]);
  });

  test("leaves no call waiting after an earlier-dated replacement", async () => {
    const texts = [await certify(), await certify()];
    const { issuedAt } = (await fetchRegistration(texts[0] as string, owner)).certificate;
    let reason: UserRefusal | undefined;
    const { open, fakes } = await replicas(() => reason);
    for (const fake of fakes) {
      const { script } = fake;
      // A replica answers so if a request names a later certificate than the registered one.
      fake.script = (message, send) => {
        if (reason || message.type !== "submit" || (message.request.expected?.issuedAt ?? 0) <= issuedAt)
          return script(message, send);
        const { client, timestamp } = message.request;
        send({ type: "refusal", client, timestamp, code: RefusalCode.Busy, coordinator: 0 });
      };
    }
    const certificate = () => {
      reason = undefined;
      return texts.pop() as string;
    };
    const client = await open({ certificate });
    reason = "replaced-issuer";
    const call = client.submit(Uint8Array.of(1), { deadlineMillis: 4_000 });
    await expect(call).rejects.toMatchObject({ reason: "replaced-issuer", sent: true });
    await client.submit(Uint8Array.of(2));
  });

  test("does not connect if a new certificate is refused too", async () => {
    const { open } = await replicas(() => "other-issuer");
    await expect(open()).rejects.toMatchObject({ reason: "other-issuer" });
  });

  test("does not take the refusal of another user on a shared connection for its own", async () => {
    const { open, cluster } = await replicas(() => "revoked");
    const shared = { links: new LinkPool(cluster), awaitReplicas: false };
    const [ann, bob] = await Promise.all([
      open(shared),
      open({ ...shared, seed: seedOf(2), certificate: () => certify({ key: 2, user: "bob" }) }),
    ]);
    await expect(ann.submit(Uint8Array.of(1))).rejects.toMatchObject({ reason: "revoked" });
    await bob.submit(Uint8Array.of(1));
  });

  test("keeps its timestamps within the certificate's validity", async () => {
    const { open } = await replicas(() => undefined);
    const certificate = await certify();
    const end = Date.now() + HOUR;
    vi.setSystemTime(end + 72 * HOUR);
    const { timestamp } = await (await open({ certificate })).submit(Uint8Array.of(1));
    expect(timestamp / TICKS_PER_MILLI).toBeLessThan(end + 1_000);
  });
});
