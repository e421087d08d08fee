// Cases for the built-ins that read a format, which general operands seldom fit, and for the errors of operators.

const each = (names: string, cases: (name: string) => string): Record<string, string> =>
  Object.fromEntries(names.split(/\s+/).map((name) => [name, cases(name)]));
const members = (owner: string, names: string): string => names.replaceAll(/\w+/g, `${owner}.$&`);
const expressionOf = (name: string): string =>
  name.replace("node:", "node.").replace("/", "_").replace("global.", "");

const MATH = `acos acosh asin asinh atan atan2 atanh cbrt cos cosh exp expm1 fround hypot log log10 log1p log2 pow
  f16round round sin sinh sqrt tan tanh`;
const SPKI = 'format: "der", type: "spki"';
const CIPHER = "$cipher, Buffer.alloc($flag ? 16 : 32), Buffer.alloc($length)";

/** For a subject, expressions with operands from the pools of `operands.ts`. */
export const FORMAT_CASES: Record<string, string> = {
  ...each(members("Math", MATH), (name) => `${name}($double, $double)`),
  "Math.hypot":
    "Math.hypot($double, $double) ¦ Math.hypot($double, $double, $double) ¦ Math.hypot($double, $double, $double, 1)",
  ...each(
    members("Number.prototype", "toExponential toFixed toPrecision toString"),
    (name) => `${name}.call($double, $small)`,
  ),
  ...each(
    members("global", "Number parseFloat parseInt BigInt"),
    (name) => `${expressionOf(name)}($numeral, $small) ¦ ${expressionOf(name)}($latin1 + "1")`,
  ),
  "global.Number":
    'Number($numeral) ¦ ((c) => "" + Number(c + "1" + c) + parseFloat(c + "1") + parseInt(c + "1", 36))($character)',
  "String.prototype.trim":
    "((c) => c.trimStart().length + 2 * c.trimEnd().length + 4 * c.trim().length)($character)",
  "String.prototype.normalize": `["NFC", "NFD", "NFKC", "NFKD"].map(String.prototype.normalize, $run)
    [...$run].join("\\u0301\\u0323").normalize() ¦ $run.normalize("NFD").normalize() ¦ $host.normalize("NFKC")`,
  "String.prototype.toLowerCase":
    '$run.toLowerCase() ¦ [...$run].map((c) => "a" + c + "Σ " + c + "Σ aΣ" + c).join(" ").toLowerCase()',
  "String.prototype.toUpperCase": "$run.toUpperCase()",
  "Date.parse": 'Date.parse($date) ¦ Date.parse("1" + $character + "Feb 2024")',
  "Date.UTC":
    "Date.UTC($double, $double, $double, $double) ¦ Date.UTC($index, $small, $double, $double, $double, $double, $double)",
  "global.Date":
    "((d) => [d.toJSON(), d.toUTCString(), String(d), d.getDay()])(new Date($double * 1e9)) ¦ new Date($double, $double, $double)",
  "JSON.parse": "JSON.parse($json) ¦ JSON.parse(JSON.stringify($run))",
  "JSON.stringify": "JSON.stringify([$double, $any, { a: $any }], $few, $few)",
  ...each(
    members("global", "decodeURI decodeURIComponent encodeURI encodeURIComponent escape unescape"),
    (name) => `${expressionOf(name)}($path) ¦ ${expressionOf(name)}(encodeURIComponent($run))`,
  ),
  "global.atob": 'atob($coded) ¦ atob("YQ" + $latin1 + "=")',
  "global.btoa": "btoa($coded) ¦ btoa($latin1)",
  "global.eval": `(0, eval)($json) ¦ (0, eval)($numeral) ¦ (0, eval)("var a" + $latin1)
    (0, eval)("{ using a = null; }") ¦ (0, eval)("(async () => { await using a = null; })") ¦ (0, eval)("f() = 1")`,
  "global.Function": 'Function("a", $json) ¦ String(Function($numeral, "")) ¦ Function("using a = null")',
  "global.Proxy":
    "new Proxy($any, {}) ¦ Reflect.ownKeys(new Proxy(Object.freeze({ a: 1 }), { ownKeys: () => $any }))",
  "Object.isSealed": "((v) => [Object.isSealed(v), Object.isFrozen(v)])(Object.preventExtensions($any))",
  "global.Error":
    '((e) => ((e.message = "b"), [e.stack, Reflect.ownKeys(e)]))(new Error("a", { cause: $few }))',
  "global.structuredClone": "structuredClone([$any, $any])",
  "global.URL": `URL.parse("https://a" + $character + ".com")?.host ¦ URL.parse("https://" + $character)?.host
    new URL("https://" + $host) ¦ new URL($scheme + "//" + $host + $path) ¦ new URL($url) ¦ new URL($url, $address)
    ((run) => new URL("http://a/" + run.replace(/[?#]/g, "") + "?" + run.replace("#", "") + "#" + run).href)($run)
    new URL($scheme + "//a.b" + $plainPath) ¦ new URL($scheme + "a" + $plainPath) ¦ new URL($plainPath, "http://a/" + $plainPath)
    useOn(new URL($flag ? "https://a/b?c#d" : "mailto:a?b"), $part, $plainPath)
    new URL("x:" + $run).href ¦ new URL($scheme + "//a" + $latin1 + "b/") ¦ new URL($address + $latin1 + "a")
    useOn(new URL($address), $part, $url) ¦ useOn(new URL($address), $part, $host) ¦ useOn(new URL($address), $part, $latin1)
    useOn(new URL($address), $part, $numeral) ¦ useOn(new URL($address), $part, "") ¦ useOn(new URL($address), $part, $run)`,
  "global.URLSearchParams": `new URLSearchParams($path) ¦ String(new URLSearchParams({ a: $run })) ¦ new URLSearchParams("%41" + $run)
    ((u) => [u.searchParams.append($path, $path), u.searchParams.sort(), u, u.searchParams])(new URL($address + $path))
    ((u) => [u.searchParams.delete("d"), u.href, (u.search = $path), u.searchParams])(new URL($address))`,
  "node:url.domainToASCII": "node.url.domainToASCII($host) ¦ node.url.domainToASCII($url)",
  "node:url.domainToUnicode": "node.url.domainToUnicode($host) ¦ node.url.domainToUnicode($url)",
  "node:url.fileURLToPath":
    'node.url.fileURLToPath("file://" + $path) ¦ node.url.fileURLToPath("file:///" + $run)',
  ...each(
    members("node:path", "basename dirname extname isAbsolute join normalize parse relative resolve"),
    (name) => `${expressionOf(name)}($path, $path) ¦ ${expressionOf(name)}("/" + $path, "/" + $path)`,
  ),
  "Buffer.from":
    "Buffer.from($coded, $encoding) ¦ Buffer.from($run, $encoding) ¦ Buffer.from(new ArrayBuffer(8), $few, $few)",
  "Buffer.byteLength": "Buffer.byteLength($coded, $encoding) ¦ Buffer.byteLength($run, $encoding)",
  "Buffer.alloc": "Buffer.alloc($small, $coded, $encoding)",
  "Buffer.prototype.toString":
    "$bytes.toString($encoding) ¦ $bytes.toString($encoding, $few, $few) ¦ Buffer.from($run).toString($encoding)",
  "Buffer.prototype.write":
    'useOn(Buffer.alloc(9), "write", $coded, $small, $encoding) ¦ useOn(Buffer.alloc(9), "write", $coded, $small % 9, $small, $encoding)',
  "Buffer.prototype.fill": "Buffer.alloc(9).fill($coded, $small % 9, $small % 11, $encoding)",
  "Buffer.prototype.copy": "((b) => [Buffer.from('abcdef').copy(b, $few, $few, $few), b])(Buffer.alloc(4))",
  "Buffer.prototype.compare": "$bytes.compare($bytes, $small % 4, $small % 5, $small % 4, $small % 5)",
  ...each(
    members("Buffer.prototype", "indexOf lastIndexOf includes"),
    (name) => `${name}.call($bytes, $bytes.subarray(0, $small % 4), $small - 9, $encoding)
      ((text) => ${name}.call(Buffer.from("a" + text + text), text))($coded)
      ((text, coding) => ${name}.call(Buffer.from("a" + text + text, coding), text, $few, coding))($coded, $encoding)
      ${name}.call($bytes, $few, $few, $few)`,
  ),
  ...each(members("node:buffer", "isAscii isUtf8"), (name) => `${expressionOf(name)}($bytes)`),
  "TextDecoder.prototype.decode": `new TextDecoder($flag ? "utf-8" : "utf-16le", { fatal: $flag, ignoreBOM: $flag }).decode($bytes)
    ((d) => [$bytes, $bytes, $bytes].map((b) => attempt(() => d.decode(b, { stream: $flag }))))(new TextDecoder($flag ? "utf8" : "utf-16", { fatal: $flag }))
    new TextDecoder().decode(Buffer.from($run)) ¦ new TextDecoder("utf-16le").decode(Buffer.from($run, "utf16le"))`,
  "TextEncoder.prototype.encodeInto":
    "((b) => [new TextEncoder().encodeInto($coded + $host, b), b])(new Uint8Array($length)) ¦ ((b) => [new TextEncoder().encodeInto($run, b), b])(new Uint8Array($index))",
  ...each(
    members("node:zlib", "gunzipSync inflateRawSync inflateSync unzipSync"),
    (name) => `${expressionOf(name)}($packed) ¦ ${expressionOf(name)}(damaged($packed, $index, $index))
      ${expressionOf(name)}(Buffer.concat([$packed, $flag ? $bytes : $packed]))
      ${expressionOf(name)}($packed, { windowBits: $small }) ¦ ${expressionOf(name)}($packed, { maxOutputLength: $few, dictionary: $few })`,
  ),
  "node:crypto.createHash": `node.crypto.createHash($hash).update($coded, $encoding).copy().digest($encoding)
    ((h) => [attempt(() => h.update($few, $few)), attempt(() => h.digest($few)), attempt(h.digest), attempt(h.copy)])(node.crypto.createHash("sha1"))`,
  "node:crypto.createHmac": `node.crypto.createHmac($hash, $bytes).update($coded, $encoding).digest($encoding)
    ((h) => [attempt(() => h.digest($few)), attempt(h.digest), attempt(() => h.update("a"))])(node.crypto.createHmac($hash, Buffer.alloc($length)))`,
  "node:crypto.hash":
    'node.crypto.hash($hash, $coded, $encoding) ¦ node.crypto.hash("sha1", $any, $any) ¦ node.crypto.hash("md5", $run)',
  "node:crypto.hkdfSync":
    'node.crypto.hkdfSync($hash, Buffer.alloc($length), $coded, $bytes, $length) ¦ node.crypto.hkdfSync("sha256", $few, $few, $few, $few)',
  "node:crypto.pbkdf2Sync":
    'node.crypto.pbkdf2Sync($coded, Buffer.alloc($length), $small % 3, $length, $hash) ¦ node.crypto.pbkdf2Sync($few, "", 1, $few, "sha1")',
  "node:crypto.scryptSync":
    "node.crypto.scryptSync($coded, $bytes, $length, { N: $small, r: $small % 3, p: $small % 3 })",
  "node:crypto.timingSafeEqual": "node.crypto.timingSafeEqual($bytes, $bytes)",
  "node:crypto.createCipheriv": `((c) => [() => c.setAAD($bytes), () => c.update($coded, $encoding, $encoding), c.final, c.getAuthTag, c.final, () => c.update("a")].map(attempt))(node.crypto.createCipheriv(${CIPHER}, { authTagLength: $length }))
    ((c) => [c.getAuthTag, () => c.setAutoPadding($flag) && 0, () => c.update($bytes), () => c.setAAD($bytes), c.final, c.getAuthTag].map(attempt))(node.crypto.createCipheriv(${CIPHER}))`,
  "node:crypto.createDecipheriv": `((c) => [() => $flag && c.setAuthTag(Buffer.alloc($length)), () => c.update(Buffer.alloc($length)), c.final, c.final, () => c.setAuthTag(Buffer.alloc(16))].map(attempt))(node.crypto.createDecipheriv(${CIPHER}))`,
  "node:crypto.createPublicKey": `exported(node.crypto.createPublicKey({ key: damaged($signed.spki, $index, $index), ${SPKI} }))
    exported(node.crypto.createPublicKey(damaged(Buffer.from($signed.pem), $index, $index)))
    exported(node.crypto.createPublicKey({ key: { ...$signed.jwk, [["kty", "crv", "x", "y", "n", "e", "d"][$index % 7]]: $flag ? $coded : $few }, format: "jwk" }))
    ((jwk) => exported(node.crypto.createPublicKey({ key: { ...jwk, [jwk.x ? "x" : "n"]: damaged(Buffer.from(jwk.x ?? jwk.n, "base64"), $index, $index).toString("base64url") }, format: "jwk" })))($signed.jwk)`,
  "node:crypto.createPrivateKey": `exported(node.crypto.createPrivateKey({ key: damaged(PRIVATE_KEY, $index, $index), format: "der", type: "pkcs8" }))
    exported(node.crypto[$flag ? "createPrivateKey" : "createPublicKey"](damaged(Buffer.from(privateKey().export({ format: "pem", type: "pkcs8" })), $index, $index)))
    exported(node.crypto.createPrivateKey({ key: { ...privateKey().export({ format: "jwk" }), [$flag ? "x" : "d"]: $flag ? $coded : "A".repeat(43) }, format: "jwk" }))`,
  "node:crypto.KeyObject.prototype.export":
    'node.crypto.createPublicKey($signed.pem).export({ format: ["pem", "der", "jwk", "raw-public", undefined][$index % 5], type: ["spki", "pkcs1", "pkcs8", undefined][$index % 4] })',
  "node:crypto.sign": "node.crypto.sign($flag ? null : $hash, $flag ? $bytes : $few, privateKey())",
  "node:crypto.verify": `((s) => node.crypto.verify(s.hash, Buffer.from("a"), s.pem, $flag ? Buffer.from(s.signature, "hex") : damaged(s.signature, $index, $index)))($signed)
    ((s) => node.crypto.verify($flag ? null : $hash, $few, { key: s.pem, dsaEncoding: $flag ? "der" : "ieee-p1363", padding: [1, 6, 3][$index % 3], saltLength: $small - 2 }, Buffer.from(s.signature, "hex")))($signed)`,
  "node:crypto.createVerify": `((s) => node.crypto.createVerify($hash).update("a").verify({ key: s.pem, dsaEncoding: $flag ? "der" : "ieee-p1363" }, $flag ? s.signature : damaged(s.signature, $index, $index), "hex"))($signed)`,
  ...each(
    members("Buffer.prototype", "readIntBE readIntLE readUIntBE readUIntLE readUintBE readUintLE"),
    (name) => `${name}.call($bytes, $small % 3, $small % 8)`,
  ),
  ...each(
    members("Buffer.prototype", "writeIntBE writeIntLE writeUIntBE writeUIntLE writeUintBE writeUintLE"),
    (name) => `((b) => [${name}.call(b, $double, $small % 3, $small % 8), b])(Buffer.alloc(8))`,
  ),
  "Buffer.compare": "Buffer.compare($bytes, $bytes)",
  "Buffer.concat": "Buffer.concat([$bytes, $bytes], $few)",
  ...each(
    members(
      "Set.prototype",
      "difference intersection isDisjointFrom isSubsetOf isSupersetOf symmetricDifference union",
    ),
    (name) => `${name}.call(new Set($bytes), new Set($bytes))`,
  ),
  ...each(members("Function.prototype", "arguments caller"), (name) => `attempt(() => ${name})`),
  "Object.fromEntries": "Object.fromEntries([[$few, $few]])",
  "Reflect.apply": "Reflect.apply($any, $few, [$few])",
  "Reflect.construct": "Reflect.construct(class {}, $any, $any) ¦ Reflect.construct($any, [])",
  "String.raw": "String.raw({ raw: $any }, $few)",
  "Symbol.keyFor": "Symbol.keyFor(Symbol.for($few)) ¦ Symbol.keyFor(Symbol.dispose)",
  "global.DataView": "new DataView(new ArrayBuffer(8), $few, $few)",
  "node:url.URL": "new node.url.URL($address)",
  ...each(
    ["node:assert", "node:assert.ok", "node:assert/strict", "node:assert/strict.ok"]
      .map((owner) => members(owner, "match doesNotMatch fail"))
      .join(" "),
    (name) => `attempt(() => ${expressionOf(name)}($few, /a/))`,
  ),
  // A constructed pattern runs in Destiny's matcher for its first short texts, and in V8 after a long one.
  "global.RegExp": String.raw`((r, s) => [r, r.exec(s), r.test("-".repeat(1100)), r.exec(s), RegExp.lastParen])(RegExp($pattern, $patternFlags), $searched)
    ((s, r) => [s.split(r), s.replace(r, "<>"), s.match(r)])($searched, RegExp($pattern, $patternFlags))
    $run.replace(RegExp("\\p{" + $property + "}+", "gv"), (all) => all.length)
    ((c, f) => [...c].map((it) => RegExp("(.)\\1", f).test(it + it.toUpperCase())).join())($run, $flag ? "i" : "iu")
    ((c, f) => (c.toLowerCase() + c.toUpperCase()).replace(RegExp("[" + c[200] + "-" + c[900] + "]", f), ""))($run, $flag ? "gi" : "giu")
    RegExp("(?<a" + $latin1 + ">.)").exec("a").groups ¦ RegExp("a", $latin1 + $patternFlags)`,
  ...each(members("Uint8Array", "fromBase64 fromHex"), (name) => `${name}($coded)`),
  "Uint8Array.prototype.toBase64":
    'Uint8Array.from($bytes).toBase64({ alphabet: "base64url", omitPadding: $flag })',
  "global.URLPattern": "attempt(() => new URLPattern($any))",
  "RegExp.escape": "RegExp.escape($run)",
  "JSON.rawJSON": "JSON.stringify([JSON.rawJSON($json)])",
  "global.Iterator": "new (class extends Iterator { next() { return { done: true }; } })()",
  "node:util.inherits": "node.util.inherits(function derived() {}, $any)",
  operators: `$any + $any ¦ $any ** $any ¦ $double ** $double ¦ $double % $double ¦ $any < $any ¦ $any in $any ¦ $any instanceof $any
    $any[$any] ¦ ($any[$any] = 1) ¦ delete $any[$any] ¦ $any() ¦ new $any() ¦ $any.a.b() ¦ [...$any] ¦ Math.max(...$any) ¦ { ...$any }
    (([a]) => a)($any) ¦ (({ a }) => a)($any) ¦ ((v) => { const { a: [b] } = v; })($any) ¦ ((v) => { for (const a of v); })($any)
    class extends $any {} ¦ [...(function* () { yield* $any; })()] ¦ 1n / BigInt($small) ¦ 2n ** BigInt($small) ¦ 1n >>> $any
    ((v) => new (class { #a; read = v.#a; })())($any) ¦ (() => { a; let a; })() ¦ (() => { const a = 1; a = 2; })() ¦ unknown`,
};
