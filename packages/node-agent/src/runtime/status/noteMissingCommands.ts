/** Keeps remedies honest in an agent that has only some of the features. */
import type { Finding } from "@coterie/election"

import { missingCommands } from "../../core/missingCommands.ts"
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
 * feature too.
 */
export const noteMissingCommands = (features: ReadonlyArray<Feature>): ((finding: Finding) => Finding) => {
  const missingIn = describeMissing(features)
  return (finding) => {
    const missing = missingIn(sentenceOf(finding))
    if (missing === "") return finding
    return { ...finding, remedy: finding.remedy === undefined ? missing : `${finding.remedy} (${missing})` }
  }
}
