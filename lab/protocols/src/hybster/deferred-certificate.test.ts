import { makeShare } from "@destiny/core/agreement/shared/signed-share";
import { Certificate, MessageKind, Proposal, Vote } from "@destiny/core/wire/peers/messages";
import { digest } from "@destiny/testkit/wire/vectors";
import { expect, test } from "vitest";
import { encodeFrame } from "../frames.ts";
import { commitCertificate } from "./codec.ts";
import { certificateOfVotes } from "./deferred-certificate.ts";

test.each([2, 150])(
  "a certificate of %i Commits has their proof, also in a copy and on the wire",
  (count) => {
    const content = { view: 1, seq: 7, digest: digest("batch"), extension: 3 };
    const prepare = Uint8Array.of(1, 2, 3);
    const proposal = new Proposal({
      ...content,
      kind: MessageKind.Prepare,
      value: null,
      share: new Uint8Array(0),
      evidence: [],
      certificate: prepare,
    });
    const commits = Array.from({ length: count }, (_, signer) => ({
      signer,
      signature: Uint8Array.of(signer, 9),
    }));
    const votes = commits.map(
      ({ signer, signature }) =>
        new Vote({ ...content, kind: MessageKind.HybsterCommit, share: makeShare(signer, signature) }),
    );
    const expected = commitCertificate(content, { prepare, commits });

    const certificate = certificateOfVotes(proposal, votes);
    expect(certificate).toBeInstanceOf(Certificate);
    expect({ ...certificate }).toEqual({ ...expected });
    expect(encodeFrame(0, certificate)).toEqual(encodeFrame(0, expected));
  },
);
