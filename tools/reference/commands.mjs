// Generates the reference of the command line from the definitions that also produce `destiny help`.
import { code, escaped, table } from "./markdown.mjs";
import { load } from "./sources.mjs";

/** The paragraphs of the page. */
export async function commandsPage() {
  const { programFor } = await load("cli/program");
  const { commands } = await programFor([]);
  const overview = commands.map((command) => [
    `[${code(command.name())}](#destiny-${command.name()})`,
    escaped(command.description()),
  ]);
  return [
    "# Commands",
    "`destiny help COMMAND` prints the same text. A command ends with status 0 if it is done, 1 if it has failed, and 2 after wrong usage. A command whose output is incomplete has failed, unless its reader has closed the pipe.",
    table(["Command", "Does"], overview),
    ...commands.flatMap((command) => section(command, "destiny")),
  ];
}

function section(command, parent) {
  const help = command.createHelp();
  const name = `${parent} ${command.name()}`;
  const rows = [
    ...command.registeredArguments.map((each) => [
      code(each.name()),
      escaped(help.argumentDescription(each)),
    ]),
    ...command.options
      .filter(({ hidden }) => !hidden)
      .map((each) => [
        `${code(each.flags)}${each.mandatory ? " (required)" : ""}`,
        escaped(help.optionDescription(each)),
      ]),
  ];
  return [
    `## ${name}`,
    `${escaped(command.description()).replace(/^./, (first) => first.toUpperCase())}.`,
    fenced(`${name} ${command.usage()}`),
    ...(rows.length === 0 ? [] : [table(["Argument or option", "Meaning"], rows)]),
    ...notesOf(command),
    ...command.commands.flatMap((each) => section(each, name)),
  ];
}

const fenced = (text) => `\`\`\`\n${text}\n\`\`\``;

/** The paragraphs that follow the options in a command's help. Indented paragraphs are examples or lists. */
function notesOf(command) {
  let text = "";
  command.configureOutput({
    writeOut: (part) => {
      text += part;
    },
  });
  command.configureHelp({ formatHelp: () => "" }).outputHelp();
  return text
    .trim()
    .split(/\n{2,}/)
    .filter((paragraph) => paragraph !== "")
    .flatMap((paragraph) => {
      const start = paragraph.search(/^ {2}/m);
      if (start === -1) return [escaped(paragraph)];
      const block = fenced(paragraph.slice(start).replaceAll(/^ {2}/gm, ""));
      return start === 0 ? [block] : [escaped(paragraph.slice(0, start).trim()), block];
    });
}
