/**
 * The command line for a new replica of a group, with all flags that the voters share. Other groups on its node may
 * hold any further port.
 */
import type { CopiedFlag, ReplicaCommand } from "../../../GroupMembers.ts"
import { chooseModel, type Flag, parseFlags, spelled } from "../../raft/core/copiedFlags.ts"
import {
  basicFlags,
  isEverywhere,
  isLoopback,
  type Joiner,
  type MemberUrls,
  type Model,
  partsOf,
  startCommand
} from "./startCommand.ts"

/** Flags with a value that name one member, its addresses or its files, or say how it first found its cluster. */
const ownValues =
  /^(name|(data|wal)-dir|listen-.*|(initial-)?advertise-.*|initial-cluster.*|discovery(?!-insecure).*|config-file|log-outputs?|log-rotation-.*|.*tracing-instance-id)$/

/** etcd refuses to rotate a log that is no file. */
const ownSwitches = /^(force-.*|discovery-insecure-.*|enable-log-rotation)$/

const flagsOf = (cmdline: ReadonlyArray<string>) => parseFlags(cmdline.slice(1), (name) => ownValues.test(name))

const sharedAmong = (flags: ReadonlyArray<Flag>): ReadonlyArray<CopiedFlag> =>
  flags
    .filter(({ name }) => !ownValues.test(name) && !ownSwitches.test(name))
    .map((flag) => {
      const kind: CopiedFlag["kind"] = Object.hasOwn(basicFlags, flag.name) ? "basic" : "other"
      return Object.assign(spelled("--", flag), { kind, isForVoters: false })
    })

const mainListeners: ReadonlySet<string> = new Set(["listen-client-urls", "listen-peer-urls"])

const furtherListeners = (flags: ReadonlyArray<Flag>): ReadonlyArray<string> =>
  flags.flatMap(({ name, value = "" }) => {
    if (mainListeners.has(name)) return value.includes(",") ? [`the further URLs of --${name}`] : []
    return name.startsWith("listen-") && value !== "" ? [`--${name}`] : []
  })

/** The names of the shared flags and the further listeners of a command line. */
export const flagNamesOf = (cmdline: ReadonlyArray<string>): ReadonlyArray<string> => [
  ...sharedAmong(flagsOf(cmdline)).map(({ name }) => name),
  ...furtherListeners(flagsOf(cmdline))
]

export const replicaCommand = (
  members: ReadonlyArray<MemberUrls>,
  joiner: Joiner,
  voters: ReadonlyArray<Model>
): ReplicaCommand => {
  const theirs = voters.flatMap(({ cmdline }) => flagsOf(cmdline))
  const model = chooseModel(
    voters.map(({ cmdline, name }) => ({
      flags: sharedAmong(flagsOf(cmdline)),
      hasJoined: ["--initial-cluster-state=existing", `--data-dir=${name}.etcd`].every((word) => cmdline.includes(word))
    }))
  )
  return {
    command: startCommand(members, joiner, undefined).command.map((word) => widened(word, theirs)),
    flags: model?.flags,
    listeners: [...new Set(furtherListeners(theirs))]
  }
}

/**
 * Voters that listen on all addresses may advertise one that they cannot bind, as behind NAT. The port stays the
 * reserved one.
 */
const widened = (word: string, theirs: ReadonlyArray<Flag>): string => {
  const [, flag, url = ""] = /^--(listen-[\w-]+)=(.*)$/.exec(word) ?? []
  const { host, port, scheme } = partsOf(url)
  const everywhere = theirs
    .filter(({ name }) => name === flag)
    .flatMap(({ value = "" }) => value.split(",").map((one) => partsOf(one).host))
    .find(isEverywhere)
  return everywhere === undefined || isLoopback(host) ? word : `--${flag}=${scheme}://${everywhere}:${port}`
}
