import { openClient } from "@destiny/client/calls/open-client";
import { errorText } from "@destiny/core/kernel/thrown";
import { decodeJson } from "@destiny/core/service/values/canonical-json";
import { encodeData } from "@destiny/core/service/values/plain-data";
import {
  decodeMessageSummary,
  MESSAGE_SIZES,
  type MessageSummary,
  textOfMessageId,
  type WaitingMessage,
} from "@destiny/core/wire/clients/outgoing-messages";
import { verifiedBackend } from "@destiny/gateway/backend/verified-backend";
import { Mailbox } from "@destiny/gateway/delivery/mailbox";
import { parseJson } from "@destiny/system/files/read-json";
import { Command } from "commander";
import {
  adviceWordsOf,
  type ClientOptions,
  descriptionPath,
  findCluster,
  seedOf,
  withClusterOptions,
} from "../../cluster/find-cluster.ts";
import { keepClientFile } from "../../cluster/keep-client-file.ts";
import { deadlineOption } from "../../options/options.ts";
import { Failure, UsageError } from "../../output/failure.ts";
import { note, printLine } from "../../output/print.ts";
import { printable, writeJson } from "../../output/user-text.ts";

const EXAMPLES = `
Examples:
  destiny messages --connect client.json --key org.key
  destiny messages dismiss msg_3f… --answer '{"booked":false}' --connect client.json --key org.key
  destiny messages confirm --connect client.json --key org.key

The key must have the organisation's name. Each message is one line of JSON. destiny gateway --deliver delivers them.`;

type MessagesOptions = Pick<ClientOptions, "dir" | "connect" | "key" | "deadline"> & {
  readonly answer?: string;
};

/** `destiny messages`: shows and settles the outgoing messages to one's own organisation. */
export function messagesCommand(): Command {
  const messages = new Command("messages")
    .description("list or dismiss the messages that wait for your organisation's gateway")
    .addHelpText("after", EXAMPLES);
  const commands = [
    new Command("list").description("print the waiting messages (the default)").action(list),
    new Command("dismiss")
      .description("remove a message without delivering it")
      .argument("<id>", "the message's id")
      .option("--answer <json>", "run the channel's answer command with this answer")
      .action(dismiss),
    new Command("confirm")
      .description("let a cluster that was restored from an export deliver to your organisation")
      .action(confirm),
  ];
  for (const command of commands) {
    withClusterOptions(command)
      .option("--key <file>", "a key with the organisation's name (default: client.key beside client.json)")
      .addOption(deadlineOption("give up after this long"));
    messages.addCommand(command, { isDefault: command.name() === "list" });
  }
  return messages;
}

function list(options: MessagesOptions): Promise<void> {
  return withMailbox(options, async (mailbox, summary) => {
    if (summary.isHeld) note("the cluster was restored: it delivers only after destiny messages confirm");
    for await (const { id, channel, number, sentAt, body } of waitingIn(mailbox, summary)) {
      const sent = new Date(sentAt).toISOString();
      await writeJson({ id: textOfMessageId(id), channel, number, sent, body: decodeJson(body) });
    }
  });
}

function dismiss(id: string, options: MessagesOptions): Promise<void> {
  const answer =
    options.answer === undefined ? undefined : encodeData(parseJson(options.answer, "--answer"), ["answer"]);
  if (answer !== undefined && answer.length > MESSAGE_SIZES.answerBytesMax)
    throw new UsageError(`--answer may have ${MESSAGE_SIZES.answerBytesMax} bytes`);
  return withMailbox(options, async (mailbox, summary) => {
    for await (const message of waitingIn(mailbox, summary)) {
      if (textOfMessageId(message.id) !== id) continue;
      if (await mailbox.acknowledge(message.channel, message.number, answer)) return printLine("dismissed");
    }
    throw new Error(`no message with this id waits for ${summary.organisation}`);
  });
}

function confirm(options: MessagesOptions): Promise<void> {
  return withMailbox(options, async (mailbox, { organisation, isHeld }) => {
    if (!isHeld) return printLine(`no restore holds back the messages to ${organisation}`);
    await mailbox.run({ type: "confirm" });
    printLine(`the gateways of ${organisation} deliver from now on`);
  });
}

async function* waitingIn(
  mailbox: Mailbox,
  { channels }: MessageSummary,
): AsyncGenerator<WaitingMessage & { readonly channel: string }> {
  for (const { channel, last } of channels) {
    for (let after = 0; after < last;) {
      const page = await mailbox.page(channel, after, MESSAGE_SIZES.pageCountMax);
      for (const message of page) yield { ...message, channel };
      after = page.at(-1)?.number ?? last;
    }
  }
}

async function withMailbox(
  options: MessagesOptions,
  work: (mailbox: Mailbox, summary: MessageSummary) => Promise<void>,
): Promise<void> {
  const cluster = findCluster(options);
  const seed = seedOf(options);
  if (seed === undefined) throw new UsageError("give --key a key with your organisation's name");
  const onEpoch = keepClientFile(descriptionPath(options));
  const client = await openClient({
    cluster,
    seed,
    onEpoch,
    words: adviceWordsOf(options),
    awaitReplicas: false,
  });
  try {
    const backend = verifiedBackend(client, () => false);
    const mailbox = new Mailbox(backend, Math.ceil(options.deadline * 1_000));
    await work(mailbox, decodeMessageSummary(await mailbox.run({ type: "summary" })));
  } catch (error) {
    throw new Failure(printable(errorText(error)), { cause: error });
  } finally {
    await client.close();
  }
}
