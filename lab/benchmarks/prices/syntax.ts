// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the texts are source code.

import { itemsOf, type Operation } from "./case.ts";
import { caseOf } from "./operands.ts";

const ASSIGNING = "+ - * / % ** << >> >>> & | ^ && || ??".split(" ");
const COMPARING = "== != === !== < <= > >= in instanceof".split(" ");
const PAIRS = itemsOf(
  "$any @ $any ¦ $any @ $same ¦ $text @ $same ¦ $bigint @ $bigint ¦ $number @ $number ¦ $text @ 1 ¦ $text @ $object",
);
const TARGETS = itemsOf(`
  { let x = $any; x @ $any; kept[i] = x } ¦ { const o = { x: $bigint }; o.x @ $bigint; kept[i] = o }
  { kept[0] = $text; kept[0] @ 1 } ¦ let x = $any » x @ $any ¦ $object[$text] @ 1`);
const TEMPLATES = [
  "`${$any}`",
  "`${$text}${$any}`[0]",
  "String.raw`a${$any}`",
  "((...all) => all)`a${$any}`",
];

const FORMS = itemsOf(`
  +$any ¦ -$any ¦ ~$any ¦ !$any ¦ typeof $any ¦ void $any ¦ -$bigint ¦ ~$bigint ¦ $any ? 1 : 2
  { let x = $any; x++; kept[i] = x } ¦ { kept[i] = $bigint; --kept[i] } ¦ "" + (i + $number)
  [...$iterable] ¦ ({ ...$any }) ¦ ({ i, ...$object, ...$any }) ¦ let o = Object.assign(Object.create(null), wide(16, (k) => "k" + k)) » ({ ...o }) ¦ ((...all) => all)(...$iterable) ¦ new Array(...$iterable)
  (function () { return arguments })(...$list) ¦ let f = Array.bind(null, ...$list) » f()
  { const [x, ...rest] = $iterable; kept[i] = rest } ¦ { const { k, ...rest } = $any; kept[i] = rest } ¦ { const [x] = $iterable }
  (({ k, ...rest }) => rest)($any) ¦ (([x, ...rest]) => rest)($iterable) ¦ { let rest; ({ ...rest } = $any) }
  { for (const { ...rest } of [$any]) kept[0] = rest } ¦ { const { [$any]: x } = $object; kept[0] = x }
  { for (const k in $any) kept[0] = k } ¦ { for (const k in $any) break } ¦ { for (const k in $object) break }
  { for (const x of $iterable) kept[0] = x } ¦ { for (const x of $iterable) break } ¦ { let k = 9; do k--; while (k) }
  $any[$any] ¦ $object?.[$text] ¦ $text[i] ¦ $exotic.absent ¦ ({ [$any]: 1 }) ¦ ({ [$text]() {} }) ¦ ({ ["k" + i]: 1 })
  $object[$text] = i ¦ $object["k" + i] = i ¦ $object[i / 7] = i ¦ $list[i * 1000] = 1 ¦ $bytes[0] = $any ¦ delete $any[$any]
  { const o = $object; o.x = 1; delete o.x } ¦ { const l = []; l[$number] = 1; kept[i] = l } ¦ { const l = []; l[1000] = 1; kept[i] = l }
  { const l = []; l.length = $number; kept[i] = l } ¦ { const l = $list; l.length = 0; l["len" + "gth"] = $number }
  { const l = $list; l.unshift(l.shift()) } ¦ { const s = $set; s.delete(s.keys().next().value); s.add(-i) }
  { const s = $set; s.delete("k"); s.delete(i); s.add("k"); s.add(i) } ¦ Function("a", "a+".repeat(500) + i)
  { switch ($text) { case $same: kept[0] = 1 } } ¦ { switch ($any) { case $same: kept[0] = 1 } }
  class { x = 1; #y = 2; m() {} static s = 1 } ¦ class extends Array { [$text]() {} } ¦ ({ __proto__: $object }) ¦ ({ __proto__: { i } })
  class L extends Array {} » new L($number) ¦ class S extends Set {} » new S($iterable) ¦ class B extends Uint8Array {} » new B($number)
  class L extends Array { m(x) { return super.concat(x) } } » new L().m($list) ¦ class E extends Error {} » new E($any)
  function* g(x) { yield* x } » [...g($iterable)] ¦ function* g() { yield 1 } » g() ¦ (function* () { yield 1 })().next()
  (async () => { await $any })() ¦ (async () => { for await (const x of $iterable); })() ¦ (async function* () {})().next()
  { try { throw $any } catch (error) { kept[i] = error } } ¦ { try { null[$text] } catch (error) { kept[i] = error } }
  { try { $any() } catch {} } ¦ { try { BigInt($text + "x") } catch {} } ¦ { try { JSON.parse($text) } catch {} }
  { try { new URL($text) } catch {} } ¦ { try { decodeURIComponent($text + "%") } catch {} } ¦ new Error($text).stack
  let s = $text » (s += "x")[i] ¦ let s = $text » (s += "x").charCodeAt(i) ¦ let s = $text » (s += "x").endsWith("y")
  let s = $text » (s = "x" + s) < "y" ¦ let s = "" » (s += $text).at(-1) ¦ let s = "" » s += i ¦ let s = $text » (s += s)[0]
  [] ¦ ({}) ¦ [i, i, i, i, i, i, i, i] ¦ ({ i, l: [[], [], {}], x: i / 7 }) ¦ () => i ¦ ({ get x() { return i } }) ¦ /a/g
  $pattern.test($text) ¦ $text.replace($pattern, $word) ¦ $text.split($pattern) ¦ [...$text.matchAll($pattern)] ¦ new RegExp($text).test("a")
  return $any ¦ return $data ¦ throw $any ¦ throw new Error($text) ¦ throw refusal("NO")($data, $text)
  node.crypto.createHash("sha256").update($any).digest("hex") ¦ node.crypto.createHmac("sha512", $text).update($bytes).digest()
  node.crypto.pbkdf2Sync($text, "salt", $number, 64, "sha512") ¦ node.crypto.hkdfSync("sha256", $text, "", "", $number)
  node.crypto.createCipheriv("aes-256-gcm", Buffer.alloc(32), Buffer.alloc(12)).update($bytes)
`);

function operationOf(name: string, forms: readonly string[]): Operation {
  return { family: "syntax", name, draw: (choose) => caseOf(choose(forms), choose) };
}

const withOperator = (operator: string, forms: readonly string[]): Operation =>
  operationOf(
    `operator ${operator}`,
    forms.map((form) => form.replace("@", operator)),
  );

/** The operators, the forms of syntax, and idioms of several calls. */
export const SYNTAX: readonly Operation[] = [
  ...[...ASSIGNING, ...COMPARING].map((operator) => withOperator(operator, PAIRS)),
  ...ASSIGNING.map((operator) => withOperator(`${operator}=`, TARGETS)),
  ...[...TEMPLATES, ...FORMS].map((form) => operationOf(form, [form])),
];
