// Makes the table of packages/runtime/src/determinism/portable/time-zones.ts from the package moment-timezone.
import moment from "moment-timezone";
import packed from "moment-timezone/data/packed/latest.json" with { type: "json" };

const UTC = /^(Etc\/)?(UTC|UCT|Universal|Zulu|Greenwich|GMT([+-]?0)?)$/;

/** The package counts minutes behind UTC, and also lists changes of the abbreviation alone. */
function historyOf({ offsets, untils }) {
  const seconds = offsets.map((minutes) => Math.round(-60 * minutes));
  const numbers = [seconds[0]];
  let last = 0;
  for (let at = 1; at < seconds.length; at += 1) {
    if (seconds[at] === seconds[at - 1]) continue;
    const change = Math.round(untils[at - 1] / 1_000);
    numbers.push(change - last, seconds[at]);
    last = change;
  }
  return numbers.join(" ");
}

/** The table as JSON. */
export function timeZoneTable() {
  const { version, zones, links, countries } = packed;
  const unpacked = zones.map(moment.tz.unpack);
  const indexes = new Map(unpacked.map(({ name }, index) => [name, index]));
  // As in ECMA-402, a country's zone keeps its own name, even if it has the rules of another country's.
  const ofCountries = new Set(countries.flatMap((each) => each.split("|")[1].split(" ")));
  const pairs = [...unpacked.map(({ name }) => [name, name]), ...links.map((each) => each.split("|"))];
  const names = pairs.map(([target, name]) => {
    const primaryName = ofCountries.has(name) ? name : target;
    return [name.toLowerCase(), UTC.test(name) ? "UTC" : primaryName, indexes.get(target)];
  });
  return JSON.stringify({ version, names, histories: unpacked.map(historyOf) });
}
