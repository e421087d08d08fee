import { createPrivateKey, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect as connectHttp2, type OutgoingHttpHeaders } from "node:http2";
import { connect as connectTcp, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { type ConnectionOptions, connect, type TLSSocket } from "node:tls";
import { type CertificateOptions, issueCertificate } from "@destiny/testkit/gateway/test-certificates";
import {
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  Extension,
  KeyUsageFlags,
  KeyUsagesExtension,
} from "@peculiar/x509";
import { afterAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { GrpcError, Status } from "./etcd/errors.ts";
import { GrpcServer } from "./etcd/grpc/grpc-server.ts";
import { HANDSHAKE_MILLIS } from "./http/acceptor.ts";
import { GatewayTls } from "./http/gateway-tls.ts";
import { HttpGateway } from "./http-gateway.ts";

const root = await issueCertificate("root");
const middle = await issueCertificate("middle", root);
const own = await issueCertificate("own", middle);
const client = await issueCertificate("client", root);
const expired = await issueCertificate("expired", root, { until: "2021" });
const otherRoot = await issueCertificate("other-root");
const other = await issueCertificate("other", otherRoot);

const host = "127.0.0.1";
const GRPC = { ":method": "POST", "content-type": "application/grpc" };
const folder = mkdtempSync(join(tmpdir(), "destiny-tls-"));
const FILES = { certFile: join(folder, "c"), keyFile: join(folder, "k"), trustedCaFile: join(folder, "a") };
type Contents = { [name in keyof typeof FILES]?: string | Buffer };
let log = "";
let port = 0;

afterAll(() => rmSync(folder, { recursive: true }));

function write(contents: Contents): void {
  log = "";
  for (const [name, content] of Object.entries(contents))
    writeFileSync(FILES[name as keyof Contents], content);
}

function read(contents: Contents = {}, demandsCertificate = true): GatewayTls {
  write({ certFile: own.cert + middle.cert, keyFile: own.key, trustedCaFile: root.cert, ...contents });
  const note = (...parts: unknown[]): void => {
    log += `${JSON.stringify(parts)}\n`;
  };
  return new GatewayTls(demandsCertificate ? FILES : { ...FILES, trustedCaFile: undefined }, {
    info: note,
    warn: note,
  });
}

function logged(part: string): Promise<void> {
  return vi.waitFor(() => expect(log).toContain(part), { timeout: 60_000, interval: 2 });
}

function reload(contents: Contents, message: string): Promise<void> {
  write(contents);
  process.emit("SIGHUP", "SIGHUP");
  return logged(message);
}

/** Opens a port that allows 16 handshakes, and answers HTTP with the length of the body. */
async function open(kind: string, tls?: GatewayTls, requestTimeoutMillis = 30_000): Promise<void> {
  const common = { listen: { host, port: 0 }, tls, unexpected: vi.fn() };
  const server = await (kind === "etcd"
    ? GrpcServer.open({
        ...common,
        callsMax: 4,
        room: { etcd: 4, etcdHandshakes: 16 },
        http1: (request, response) => void text(request).then(({ length }) => response.end(`got ${length}`)),
        route: () => {
          throw new GrpcError(Status.NotFound, "routed");
        },
      })
    : HttpGateway.open({
        ...common,
        setting: "--listen",
        origins: [],
        limits: { connectionsMax: 16, commandsMax: 4, requestTimeoutMillis },
        answer: async (request) => ({
          status: 200,
          headers: {},
          body: `got ${(await text(request)).length}`,
        }),
        answered: () => undefined,
      }));
  port = server.port;
  const unfollow = tls?.follow();
  onTestFinished(async () => {
    vi.useRealTimers();
    unfollow?.();
    await server.close();
    expect(common.unexpected).not.toHaveBeenCalled();
  });
}

const plain = (): Socket => connectTcp({ host, port, noDelay: true });
const secure = (options: ConnectionOptions = client): TLSSocket =>
  connect({ host, port, ca: root.cert, ...options });

/** All that arrives until the connection closes. */
function received(socket: Socket): Promise<string> {
  const chunks: Buffer[] = [];
  socket.on("data", (chunk: Buffer) => chunks.push(chunk)).on("error", () => undefined);
  return new Promise((resolve) => socket.on("close", () => resolve(chunks.join(""))));
}

function post(socket: Socket, bytes = 1): Promise<string> {
  socket.write(
    `POST / HTTP/1.1\r\nHost: own.test\r\nConnection: close\r\nContent-Length: ${bytes}\r\n\r\n${"x".repeat(bytes)}`,
  );
  return received(socket);
}

/** Resolves once the connection has had an answer, and leaves it open. */
async function served(socket: Socket): Promise<Socket> {
  socket.write("GET / HTTP/1.1\r\nHost: own.test\r\n\r\n");
  expect(String(await once(socket, "data"))).toContain("200 OK");
  return socket;
}

async function askHttp2(socket: Socket, headers: OutgoingHttpHeaders, body = ""): Promise<string> {
  const session = connectHttp2(`http://${host}:${port}`, { createConnection: () => socket });
  const stream = session.request(headers).end(body);
  const [[response], answer] = await Promise.all([once(stream, "response"), text(stream)]);
  session.destroy();
  return response["grpc-message"] ?? answer;
}

describe.each(["etcd", "HTTP"])("the port for %s", (kind) => {
  test("serves TLS 1.2 and 1.3, and tells a plain client to use https", async () => {
    await open(kind, read({}, false));
    vi.useFakeTimers({ toFake: ["performance"] });
    expect(await post(secure({ maxVersion: "TLSv1.2" }))).toContain("got 1");
    expect(await post(secure({ minVersion: "TLSv1.3" }), 300_000)).toContain("got 300000");
    for (const bytes of [1, 300_000]) expect(await post(plain(), bytes)).toMatch(/ 400 .*use https:/s);
    expect(log.match(/does not use TLS/g)).toHaveLength(1);
  });

  test.each([
    ["sent no certificate", {}],
    ["UNABLE_TO_VERIFY_LEAF_SIGNATURE", other],
    ["CERT_HAS_EXPIRED", expired],
  ])("refuses a client, and logs its address and: %s", async (reason, options) => {
    await open(kind, read());
    expect(await post(secure(options))).toBe("");
    await logged(reason);
    expect(log).toContain(host);
    expect(await post(secure())).toContain("got 1");
  });

  test("closes the oldest handshake above the limit and the others at the timeout, but no served connection", async () => {
    await open(kind, read());
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    const early = await served(secure());
    const stalled = Array.from({ length: 16 }, plain);
    const ends = stalled.map(received);
    for (const socket of stalled.slice(0, 8)) socket.write(Buffer.of(0x16, 3, 1));
    expect(await post(secure())).toContain("got 1");
    await ends[0];
    vi.advanceTimersByTime(HANDSHAKE_MILLIS);
    await Promise.all(ends);
    expect(await post(early)).toContain("got 1");
  });
});

test.each(["with", "without"])("etcd's port %s TLS serves gRPC, HTTP/2 and HTTP/1.1", async (mode) => {
  await open("etcd", mode === "with" ? read() : undefined);
  const dial = (protocol: string): Socket =>
    mode === "with" ? secure({ ...client, ALPNProtocols: [protocol] }) : plain();
  expect(await askHttp2(dial("h2"), GRPC)).toBe("routed");
  expect(await askHttp2(dial("h2"), { ":method": "POST" }, "x".repeat(300_000))).toBe("got 300000");
  expect(await post(dial("http/1.1"), 300_000)).toContain("got 300000");
});

test("at its limit, etcd's port closes idle connections, keeps busy ones, and then names the limit", async () => {
  await open("etcd");
  const session = connectHttp2(`http://${host}:${port}`).on("error", () => undefined);
  await once(session.request(GRPC).end().resume(), "close");
  const idle = [once(session, "goaway"), received(await served(plain()))];
  const busy: Socket[] = [];
  for (let i = 0; i < 4; i += 1) {
    const socket = plain();
    socket.write("POST / HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 7\r\n\r\n");
    await once(socket, "data");
    busy.push(socket);
  }
  expect(String(await Promise.all(idle))).toContain("4 connections");
  expect(await post(plain())).toMatch(/ 503 .*4 connections/s);
  const refused = connectHttp2(`http://${host}:${port}`).on("error", () => undefined);
  expect(String(await once(refused, "goaway"))).toContain("4 connections");
  for (const socket of busy) expect(await received(socket.end("1234567"))).toContain("got 7");
});

test("a plain call of gRPC at a port with TLS is told to use https", async () => {
  await open("etcd", read());
  expect(await askHttp2(plain(), GRPC)).toContain("use https://");
});

test("unfinished headers over TLS get 408", async () => {
  await open("HTTP", read(), 20);
  const socket = secure();
  socket.write("GET /");
  expect(await received(socket)).toContain(" 408 ");
});

test("an earlier session does not replace a client's certificate", async () => {
  await open("etcd", read());
  const first = secure();
  const [[session]] = await Promise.all([once(first, "session"), post(first)]);
  expect(await post(secure({ session }))).toBe("");
});

test("an intermediate authority admits its own clients, and not those of its root", async () => {
  await open("etcd", read({ trustedCaFile: middle.cert }));
  expect(await post(secure(own))).toContain("got 1");
  expect(await post(secure({ ...client, cert: client.cert + root.cert }))).toBe("");
});

const having = (...extensions: Extension[]): CertificateOptions => ({ extensions });
const ISSUES = new BasicConstraintsExtension(true, undefined, true);
const FOR_SERVERS = new ExtendedKeyUsageExtension([ExtendedKeyUsage.serverAuth]);
const ENCIPHERS = having(new KeyUsagesExtension(KeyUsageFlags.keyEncipherment));
const REFUSED = "OpenSSL does not accept";
/** Permits only the host name `a`. */
const NAME_CONSTRAINT = new Extension("2.5.29.30", false, Buffer.from("3007a0053003820161", "hex"));

test.each<[string, string, CertificateOptions[]]>([
  ["an intermediate", "got 1", [{}, {}, {}]],
  ["a listed certificate", "got 1", [having()]],
  ["no key usage for signatures", "INVALID_PURPOSE", [{}, ENCIPHERS]],
  ["a listed certificate for servers", "INVALID_PURPOSE", [having(FOR_SERVERS)]],
  ["a certificate for servers", "INVALID_PURPOSE", [{}, having(FOR_SERVERS)]],
  ["an authority for servers", "INVALID_PURPOSE", [having(ISSUES, FOR_SERVERS), {}]],
  ["an expired authority", "CERT_HAS_EXPIRED", [{ until: "2021" }, {}]],
  ["a future intermediate", "CERT_NOT_YET_VALID", [{}, { from: "2119" }, {}]],
  ["another client as issuer", REFUSED, [{}, having(new BasicConstraintsExtension(false)), {}]],
  ["an issuer without extensions", REFUSED, [{}, having(), {}]],
  ["too long a chain", "PATH_LENGTH_EXCEEDED", [having(new BasicConstraintsExtension(true, 0)), {}, {}]],
  ["a forbidden name", REFUSED, [having(ISSUES, NAME_CONSTRAINT), {}]],
  ["an unknown extension", REFUSED, [{}, having(new Extension("1.2.3", true, Buffer.of(5, 0)))]],
  ["SHA-1", REFUSED, [{}, { hash: "SHA-1" }]],
])("a client with %s: %s", async (_, expected, [first, ...others]) => {
  let last = await issueCertificate("listed", undefined, first);
  await open("etcd", read({ trustedCaFile: last.cert }));
  for (const [depth, options] of others.entries()) {
    const next = await issueCertificate(`below${depth}`, last, options);
    last = { ...next, cert: next.cert + last.cert };
  }
  const answer = await post(secure({ ...last, ciphers: "DEFAULT@SECLEVEL=0" }));
  if (answer === "") await logged("a connection is refused");
  expect(answer || log).toMatch(new RegExp(expected));
});

test.each(["TLSv1.2", "TLSv1.3"] as const)(
  "with %s, an authority's name admits nobody",
  async (maxVersion) => {
    await open("etcd", read());
    const forged = await issueCertificate("client", await issueCertificate("root"));
    expect(await post(secure({ ...forged, maxVersion }))).toBe("");
    expect(await post(secure({ ...client, maxVersion }))).toContain("got 1");
  },
);

test("a handshake that began before its authority was removed is refused", async () => {
  const tls = read();
  await open("etcd", tls);
  const { options } = tls;
  await reload({ trustedCaFile: otherRoot.cert }, "the list of authorities is reloaded");
  expect(tls.admit({ remoteAddress: host } as TLSSocket, options)).toBe(false);
});

test("a stranger is refused where two authorities name each other as issuers", async () => {
  await open("etcd", read({ trustedCaFile: middle.cert + (await issueCertificate("root", middle)).cert }));
  expect(await post(secure(client))).toBe("");
  expect(await post(secure(own))).toContain("got 1");
});

test("a client without a certificate gets the alert that says so", async () => {
  await open("etcd", read());
  expect(String(await once(secure({}).resume(), "error"))).toContain("certificate required");
});

test("a certificate applies from its first day, and its expiry is announced daily and when it comes", async () => {
  vi.useFakeTimers({ toFake: ["Date", "setInterval", "clearInterval"] });
  const tls = read();
  await open("etcd", tls);
  const logAt = (date: string): string => {
    log = "";
    vi.setSystemTime(date).advanceTimersByTime(1_000);
    return log;
  };
  const next = await issueCertificate("next", root, { from: "2100", until: "2101" });
  await reload({ certFile: next.cert, keyFile: next.key }, "is valid only from Jan");
  expect(await post(secure())).toContain("got 1");
  logAt("2100");
  await logged("the certificate is reloaded");
  expect(tls.expiries[0]).toEqual(["cert-file", Date.parse("2101") / 1_000]);
  expect(logAt("2100-12-01")).toBe("");
  expect(logAt("2100-12-03")).toMatch(/CN=next in --cert-file .* expires at 2101/);
  expect(logAt("2100-12-03T12:00Z")).toBe("");
  expect(logAt("2100-12-31T23:00Z")).toContain("expires at 2101");
  expect(logAt("2101")).toContain("expired at 2101");
  expect(logAt("2119-12-30")).toMatch(/CN=root in --trusted-ca-file .* expires/);
});

test("a new certificate applies once it is valid and has its key, and open connections stay", async () => {
  await open("etcd", read());
  const early = await served(secure());
  await reload({ certFile: expired.cert, keyFile: expired.key }, "expired on Jan");
  await reload({ certFile: other.cert }, "the earlier certificate stays in force, because --key-file");
  expect(await post(secure())).toContain("got 1");
  await reload({ keyFile: other.key }, "the certificate is reloaded");
  expect(await post(secure({ ...client, ca: otherRoot.cert }))).toContain("got 1");
  expect(await post(early)).toContain("got 1");
});

test("removing an authority closes only its clients' connections, and an empty file removes none", async () => {
  await open("etcd", read({ trustedCaFile: root.cert + otherRoot.cert }));
  await reload({ trustedCaFile: "" }, "the earlier list of authorities stays in force");
  const kept = await served(secure(other));
  const removed = received(await served(secure()));
  await reload({ trustedCaFile: otherRoot.cert, keyFile: "" }, "the list of authorities is reloaded");
  await removed;
  expect(await post(secure())).toBe("");
  expect(await post(kept)).toContain("got 1");
});

test.each<[string, (pem: string) => string | Buffer]>([
  ["a byte-order mark and CRLF", (pem) => `\ufeff${pem.replaceAll("\n", "\r\n")}`],
  [
    "indentation and other text",
    (pem) => Buffer.from(`Name: M\xfcller\n${pem.replaceAll(/^/gm, " \t")}`, "latin1"),
  ],
  ["a certificate in comments", (pem) => `${other.cert.replaceAll(/^/gm, "# ")}\n${pem}`],
])("one file with chain, key and certificate is read with %s", (_, save) => {
  const file = save(
    middle.cert + createPrivateKey(own.key).export({ type: "sec1", format: "pem" }) + own.cert,
  );
  expect(read({ certFile: file, keyFile: file }).options.cert).toBe(own.cert + middle.cert);
});

const encrypted = (type: "sec1" | "pkcs8"): string | Buffer =>
  createPrivateKey(own.key).export({ type, format: "pem", cipher: "aes-128-cbc", passphrase: "secret" });

test.each<[string, Contents]>([
  ["is not the key of --cert-file", { keyFile: other.key }],
  ["has no certificate", { certFile: own.key }],
  ["has a passphrase", { keyFile: encrypted("pkcs8") }],
  ["remove it with openssl pkey", { keyFile: encrypted("sec1") }],
  ["openssl converts DER", { certFile: new X509Certificate(own.cert).raw }],
  ["in UTF-8", { certFile: Buffer.from(own.cert, "utf16le") }],
  ["certificate 2 in", { trustedCaFile: root.cert + otherRoot.cert.slice(0, 200) }],
  ["certificate 2 in --trusted-ca-file", { trustedCaFile: root.cert + otherRoot.cert.replace(/\n.*/, "") }],
  ["has no valid private key", { keyFile: own.key.replace(/\n.*/, "") }],
])("a wrong file is refused with: %s", (message, contents) => {
  expect(() => read(contents)).toThrow(message);
});

test("an expired certificate at the start gives a warning", () => {
  read({ certFile: expired.cert, keyFile: expired.key });
  expect(log).toContain("clients will refuse --cert-file");
});
