import type { InstanceId } from "@destiny/core/kernel/ids";
import { checksWithMoves } from "@destiny/core/ordering/batch-validity";
import type { Check } from "@destiny/core/wire/check";
import { type Certificate, type Message, Vote } from "@destiny/core/wire/peers/messages";
import type { Hash } from "@destiny/core/wire/value";
import { timeoutClaim, voteClaim } from "./claims.ts";
import {
  HotStuffBlock,
  HotStuffBlocks,
  HotStuffFetch,
  HotStuffKind,
  HotStuffSync,
  HotStuffTimeout,
  HotStuffWish,
  type ViewEnd,
} from "./messages.ts";

/** The signature checks that a message must pass; null if it is not a well-formed HotStuff message. */
export function checks(instance: InstanceId, message: Message, hash: Hash): readonly Check[] | null {
  const found: Check[] = [];
  return addAll(instance, message, hash, found) ? found : null;
}

function addAll(instance: InstanceId, message: Message, hash: Hash, found: Check[]): boolean {
  if (message instanceof HotStuffBlock) return addBlock(instance, message, hash, found);
  if (message instanceof HotStuffBlocks) {
    return message.blocks.every((block) => addBlock(instance, block, hash, found));
  }
  if (message instanceof HotStuffTimeout || message instanceof HotStuffSync) {
    addCertificate(instance, message.high, found);
    if (message instanceof HotStuffSync) addViewEnd(instance, message.viewEnd, found);
    return true;
  }
  // A vote needs no check here: its signature share is verified when the shares are combined.
  if (message instanceof Vote) return message.kind === HotStuffKind.Vote;
  return message instanceof HotStuffWish || message instanceof HotStuffFetch;
}

/** Returns whether the block is well-formed, and if so adds the checks of its signatures to `found`. */
function addBlock(instance: InstanceId, block: HotStuffBlock, hash: Hash, found: Check[]): boolean {
  const { view, justify, viewEnd } = block;
  if (view <= (justify?.view ?? 0) || (viewEnd !== null && viewEnd.view !== view - 1)) return false;
  addCertificate(instance, justify, found);
  addViewEnd(instance, viewEnd, found);
  found.push(...checksWithMoves(block, hash));
  return true;
}

function addCertificate(instance: InstanceId, certificate: Certificate | null, found: Check[]): void {
  if (certificate === null) return;
  found.push({
    type: "certificate",
    claim: voteClaim(instance, certificate),
    aggregate: certificate.aggregate,
  });
}

function addViewEnd(instance: InstanceId, end: ViewEnd | null, found: Check[]): void {
  if (end === null) return;
  found.push({ type: "certificate", claim: timeoutClaim(instance, end.view), aggregate: end.aggregate });
}
