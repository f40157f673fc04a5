/**
 * Messages are written for `coterie`, also those of the libraries and of other agents. A custom agent puts its own name
 * in where a text leaves it: in a command's sentences, in a finding and in the message of a log line.
 */
import { featureOfCommand } from "./missingCommands.ts"

/** The commands of the runtime and of the built-in features. */
export const builtInCommands: ReadonlySet<string> = new Set([
  ..."agent completion config events help leader reload status token version why".split(" "),
  ...featureOfCommand.keys()
])

/** Renames the `coterie:` that begins a line, and each `coterie` before a command. Paths, units and users stay. */
export const withProgramName = (text: string, program: string): string =>
  program === "coterie"
    ? text
    : text.replaceAll(/^coterie(?=: )|(?<![\w/.@-])coterie(?=\s+([a-z][\w-]*))/gm, (found, command?: string) =>
        command === undefined || builtInCommands.has(command) ? program : found
      )
