/** Chooses which of its group's flags a new replica gets at each start. */
import type { Launch } from "../../model/nodeCalls.ts"
import type { ReplicaSettings, StartRecord } from "../../model/records.ts"

/** Starts in a row that end at once, before the flags are blamed. The coordinator gives a move up at the fifth. */
const exitsMax = 3

/**
 * The record for a start. The flags of the first start stay, because the voter that had them may be down at a later
 * one.
 */
export const recordFor = (
  before: StartRecord,
  launch: Launch | undefined,
  { exits, role }: { readonly exits: number; readonly role: "learner" | "voter" }
): StartRecord => {
  const flags = before.flags ?? launch?.flags
  const extras = (flags ?? []).filter(({ kind }) => kind !== "basic")
  const isRefused = exits >= exitsMax && extras.some(({ isForVoters }) => role === "voter" || !isForVoters)
  // A voter-only flag is the likely cause if the learner ran with all others.
  const suspects =
    role === "voter" && extras.some((one) => one.isForVoters) ? extras.filter((one) => one.isForVoters) : extras
  return {
    ...before,
    flags,
    refused: isRefused ? suspects.map(({ kind, name }) => ({ name, isVital: kind === "vital" })) : before.refused,
    listeners: [...new Set([...before.listeners, ...(launch?.listeners ?? [])])],
    isUnread: launch === undefined ? before.isUnread : flags === undefined || launch.isPartial === true
  }
}

const nameOf = (word: string): string => word.replace(/=.*/s, "")

/** The command with the record's flags. A flag that the command has already is not added again. */
export const withFlags = (
  [program = "", ...own]: ReadonlyArray<string>,
  { flags = [], refused }: Pick<StartRecord, "flags" | "refused">,
  role: "learner" | "voter"
): ReadonlyArray<string> => {
  const taken = new Set([...own.map(nameOf), ...refused.map(({ name }) => name)])
  const added = flags.filter(({ isForVoters, name }) => !taken.has(name) && (role === "voter" || !isForVoters))
  return [program, ...added.map(({ argument }) => argument), ...own]
}

/**
 * The differences that keep a learner from its vote. Flags that the engine has refused have a finding instead, so that
 * the move ends.
 */
export const blockingDifferences = (
  differsIn: ReadonlyArray<string>,
  settings: ReplicaSettings | undefined
): ReadonlyArray<string> =>
  // Nothing is reported if the host supplies the settings, or no record of the start is stored.
  settings === undefined ? [] : differsIn.filter((setting) => !settings.refused.some(({ name }) => name === setting))
