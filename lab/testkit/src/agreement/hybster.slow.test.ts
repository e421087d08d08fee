import { FaultModel } from "@destiny/core/kernel/fault-model";
import { MessageKind } from "@destiny/core/wire/peers/messages";
import { hybster } from "@destiny/protocols/hybster/hybster";
import { agreementSuite, viewChangeSuite } from "./suites.ts";

const words = {
  proposal: MessageKind.Prepare,
  vote: MessageKind.HybsterCommit,
  certificate: MessageKind.HybsterCertificate,
  lists: true,
};

agreementSuite(hybster, words, FaultModel.hybrid, [3, 4, 5, 7]);

viewChangeSuite(
  hybster,
  {
    proposal: MessageKind.Prepare,
    votes: [MessageKind.HybsterCommit],
    decisions: [MessageKind.HybsterCertificate],
    newView: MessageKind.NewView,
  },
  FaultModel.hybrid,
  [3, 4, 5],
);
