/** The command line for a new replica of a group, with all flags that the voters share. */
import type { CopiedFlag, ReplicaCommand } from "../../../GroupMembers.ts"
import type { Newcomer } from "../../members/core/MembersReading.ts"
import { chooseModel, parseFlags, spelled } from "../../raft/core/copiedFlags.ts"
import { basicFlags, startCommand } from "./startCommand.ts"

/**
 * Flags with a value that name one node, its addresses or its files, or say how it first found its cluster and its
 * data.
 */
const ownValues =
  /^(node-id|(http|raft)(-adv)?-addr|on-disk-path|(cpu|mem|trace)-profile|join(-attempts|-interval)?|bootstrap-.*|disco-.*|auto-restore)$/

const ownSwitches = /^(raft-non-voter|version)$/

/** Only the leader acts on these. */
const vitalFlags: ReadonlySet<string> = new Set(["auto-backup", "cdc-config"])

const kindOf = (name: string): CopiedFlag["kind"] => {
  if (Object.hasOwn(basicFlags, name)) return "basic"
  return vitalFlags.has(name) ? "vital" : "other"
}

/** The flags of a command line that another node can share. Its last word is the data directory. */
export const sharedFlagsOf = (cmdline: ReadonlyArray<string>): ReadonlyArray<CopiedFlag> =>
  parseFlags(cmdline.slice(1, -1), (name) => ownValues.test(name))
    .filter(({ name }) => !ownValues.test(name) && !ownSwitches.test(name))
    .map((flag) =>
      Object.assign(spelled("-", flag), { kind: kindOf(flag.name), isForVoters: flag.name === "cdc-config" })
    )

export const replicaCommand = (
  seeds: ReadonlyArray<string>,
  newcomer: Newcomer,
  voters: ReadonlyArray<{ readonly id: string; readonly cmdline: ReadonlyArray<string> }>,
  role: "learner" | "voter"
): ReplicaCommand => ({
  command: startCommand(seeds, newcomer, [], role).command,
  flags: chooseModel(
    voters.map(({ cmdline, id }) => ({
      flags: sharedFlagsOf(cmdline),
      hasJoined: cmdline.at(-1) === `${id}.rqlite`
    }))
  )?.flags,
  listeners: []
})

/** If no voter shows its command line, the replica gets the flags that the leader's status shows. */
export const orShownFlags = (launch: ReplicaCommand, shownFlags: ReadonlyArray<string>): ReplicaCommand =>
  launch.flags === undefined && shownFlags.length > 0
    ? { ...launch, flags: sharedFlagsOf(["rqlited", ...shownFlags, "data"]), isPartial: true }
    : launch
