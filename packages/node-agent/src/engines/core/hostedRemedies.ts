/** On a platform, an operator neither starts a replica nor edits its data, so these remedies name the commands that do. */
import type { EngineReading, Finding } from "@coterie/election"
import { driverIdOf, shellLine } from "@coterie/election/rules"

import { tlsRemedy } from "../../core/explainTls.ts"

const haveAgents = (names: ReadonlyArray<string>, { members }: EngineReading, living: ReadonlyArray<string>): boolean =>
  names.length > 0 && names.every((name) => living.includes(members.find((one) => one.name === name)?.node ?? ""))

/** For a replica whose port is closed. `discard` is refused unless its group has a quorum. */
export const hostedStart = (name: string, reading: EngineReading, living: ReadonlyArray<string> = []): string => {
  const start = haveAgents([name], reading, living)
    ? `its agent is running, and starts it; if this lasts, read the log of ${name} there`
    : `start its machine and its agent; if they are running, read the log of ${name} there`
  const group = reading.groups.find(({ copies }) =>
    copies.some(({ member, state }) => member === name && state === "down")
  )
  return group?.leader === undefined
    ? start
    : `${start}, or rebuild it with ${shellLine(["coterie", "group", "discard", driverIdOf(group), name])}`
}

/** The commands that fit a finding. */
interface Commands {
  readonly discard: string
  readonly recover: string
  readonly why: string
  readonly raiseLimit: string
}

const applyProfiles = "run coterie reload at each agent, and then coterie restart"

/** By code; the first match counts. Undefined keeps the usual remedy. */
const remedies: ReadonlyArray<readonly [RegExp, (commands: Commands, finding: Finding) => string | undefined]> = [
  [
    /^group\.no(Quorum|Copy)$|\.isolated$/,
    ({ recover }) =>
      `start the machines and agents of the missing voters, and check their disks and the network to them; only if they are gone for good, run ${recover}`
  ],
  [
    /\.(notStarted|learner|reaped)$/,
    ({ why }) => `the agents add and promote replicas themselves; ${why} says what they are waiting for`
  ],
  [
    /^etcd\.stalled$/,
    (_, { remedy }) =>
      `${remedy}; if that shows nothing, or if its machine's address has changed, restart the replica with coterie restart NODE`
  ],
  [
    /^etcd\.(noSpace|nearQuota)$/,
    // `--max-size` overrules the profile's quota, so it is the one setting that works for every group.
    ({ raiseLimit }) =>
      `with defragment: true in the profile, the agents reclaim unused space and end an alarm by themselves; if that is not enough, have the tenant delete keys, or run ${raiseLimit} and then coterie restart`
  ],
  [
    /^etcd\.defragmenting$/,
    (_, { remedy }) =>
      remedy === undefined ? undefined : "wait up to a minute for each GB of data, and then check its disk"
  ],
  [/\.(clusterIdMismatch|noVote|idChanged|walLost)$/, ({ discard }) => `rebuild the replica with ${discard}`],
  [
    /\.(alone|split|notMember|duplicateId)$/,
    ({ why }) => `keep clients away from the stray replica, and keep its data; ${why} says how to go on`
  ],
  [
    /\.(addressChanged|wrongAddress|peerPortClosed)$/,
    ({ discard }) =>
      `check replicas.host.address and the firewall of its machine; if the address has changed, rebuild the replica with ${discard}`
  ],
  [
    /\.settingsDiffer$/,
    () =>
      `give every machine the same flags in replicas.profiles, ${applyProfiles}; if the flags are equal already, run coterie restart NODE`
  ],
  [
    /\.flagOverruled$/,
    () =>
      `have the client undo its PRAGMA; or match it with -fk in replicas.profiles on every machine, ${applyProfiles}`
  ],
  [/\.(noTls|peerScheme)$/, () => `give every machine the same flags in replicas.profiles, ${applyProfiles}`],
  [
    /\.(corrupt|diverged|writesFailed|databaseUnreadable)$/,
    (_, { command, remedy }) =>
      remedy === undefined || command !== undefined
        ? undefined
        : `${remedy}; coterie group discard GROUP NODE replaces a replica`
  ],
  [/\.certificateRefused$/, (_, { summary }) => tlsRemedy(summary)],
  [
    /\.(certificate|peerCertificate)Expires$/,
    (_, { members }) =>
      members.length === 0
        ? "renew the files of backend.tls; the agents load them by themselves"
        : "renew the file before you restart any replica; the replica loads it by itself"
  ]
]

/** The host writes `--initial-cluster` for the first start only, so former members in it mean nothing. */
const irrelevant = "etcd.removed"

/** The findings as a platform's operator needs them. */
export const withHostedRemedies = (
  findings: ReadonlyArray<Finding>,
  reading: EngineReading,
  living: ReadonlyArray<string> = []
): ReadonlyArray<Finding> =>
  findings.filter(({ code }) => code !== irrelevant).map((finding) => withRemedy(finding, reading, living))

/** For a replica that its own host holds back, neither a start nor a recovery helps. */
const holdBehind = ({ code, members: names }: Finding, { groups, members }: EngineReading): string | undefined => {
  if (!/^group\.no(Quorum|Copy)$|\.isolated$|^member\.silent$/.test(code)) return undefined
  // An isolated replica runs itself, and lacks the others.
  const peers = code.endsWith(".isolated")
    ? groups
        .map(({ copies }) => copies.map(({ member }) => member))
        .filter((all) => all.some((one) => names.includes(one)))
    : []
  const concerned = new Set([...names, ...peers.flat()])
  return members.find(({ hold, name }) => hold !== undefined && concerned.has(name))?.hold
}

const withRemedy = (finding: Finding, reading: EngineReading, living: ReadonlyArray<string>): Finding => {
  const commands = commandsFor(finding, reading.groups)
  const isStarting = /^group\.no(Quorum|Copy)$/.test(finding.code) && haveAgents(finding.members, reading, living)
  const remedy =
    holdBehind(finding, reading) ??
    (isStarting
      ? `the agents of the missing voters are running, and start them; if this lasts, ${commands.why} says why`
      : remedies.find(([codes]) => codes.test(finding.code))?.[1](commands, finding))
  const { command: _command, ...rest } = finding
  return remedy === undefined ? finding : { ...rest, remedy }
}

/** One finding may cover several groups or members, so a command names one only if there is just one. */
const commandsFor = ({ members }: Finding, groups: EngineReading["groups"]): Commands => {
  const concerned = groups.filter(({ copies }) => copies.some(({ member }) => members.includes(member)))
  const leaderless = concerned.filter(({ leader }) => leader === undefined)
  const group = onlyOf(concerned.map(driverIdOf)) ?? "GROUP"
  return {
    discard: shellLine(["coterie", "group", "discard", group, onlyOf(members) ?? "NODE"]),
    recover: shellLine(["coterie", "group", "recover", onlyOf(leaderless.map(driverIdOf)) ?? "GROUP"]),
    why: shellLine(["coterie", "why", "replicas", group]),
    raiseLimit: shellLine(["coterie", "group", "set", group, "--max-size", "SIZE"])
  }
}

const onlyOf = (names: ReadonlyArray<string>): string | undefined => (names.length === 1 ? names[0] : undefined)
