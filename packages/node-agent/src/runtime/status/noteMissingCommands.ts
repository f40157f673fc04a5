/** Keeps remedies honest in an agent that has only some of the features. */
import type { Finding } from "@coterie/election"

import { missingCommands } from "../../core/missingCommands.ts"
import { withProgramName } from "../../core/programName.ts"
import { sentenceOf } from "../../core/sentencesOf.ts"
import type { Feature } from "../../Feature.ts"

/**
 * Makes a function that names the feature of each command that a text recommends and these features lack. It returns ""
 * if none is missing.
 */
export const describeMissing = (features: ReadonlyArray<Feature>): ((text: string) => string) => {
  const commands = new Set(
    features.flatMap((feature) => [
      ...[...(feature.commands ?? []), ...(feature.commandsFor?.(features) ?? [])].map(({ name }) => name),
      ...Object.entries(feature.subcommands ?? {}).flatMap(([parent, children]) =>
        children.map(({ name }) => `${parent} ${name}`)
      )
    ])
  )
  return (text) => missingCommands(text, (command) => commands.has(command)).join("; ")
}

/**
 * Makes a function that completes a finding's remedy. If it names a command that these features lack, it then names the
 * feature too. It calls the program by its own name.
 */
export const noteMissingCommands = (
  features: ReadonlyArray<Feature>,
  program = "coterie"
): ((finding: Finding) => Finding) => {
  const missingIn = describeMissing(features)
  return (finding) => {
    const missing = missingIn(sentenceOf(finding))
    const { command, remedy: given, summary } = finding
    const remedy = missing === "" ? given : given === undefined ? missing : `${given} (${missing})`
    return {
      ...finding,
      summary: withProgramName(summary, program),
      ...(remedy !== undefined && { remedy: withProgramName(remedy, program) }),
      ...(command !== undefined && { command: withProgramName(command, program) })
    }
  }
}
