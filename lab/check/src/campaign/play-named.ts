import { type NamedSubject, playSeed, type SeedResult, subjectOf } from "./subject.ts";

/** Plays one seed as `destiny check` does. The client library and the gateway load only for a run with callers. */
export async function playNamed(named: NamedSubject, seed: number): Promise<SeedResult> {
  const play = named.callers === true ? (await import("./callers-campaign.ts")).playCallers : playSeed;
  return play(subjectOf(named), seed);
}
