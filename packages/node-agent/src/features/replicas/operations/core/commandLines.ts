/** The commands that refusals and findings recommend. */
import { shellLine } from "@coterie/election/rules"

export const recoverFrom = (group: string, from: string) =>
  shellLine(["coterie", "group", "recover", group, "--from", from])

export const deleteLine = (name: string) => shellLine(["coterie", "group", "delete", name])
