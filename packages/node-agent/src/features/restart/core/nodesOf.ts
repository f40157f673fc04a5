/** Derives the nodes to restart from the readings. */
import type { EngineMember, EngineReading, ReplicaGroup } from "@coterie/election"

import type { NamedReading } from "../../../engines/core/chooseReadings.ts"
import { advertisedHost, joinHosts, resolvedAddressesOf } from "../../../engines/core/hosts.ts"
import { groupNames, placeOf } from "../../../engines/core/survival.ts"
import type { RestartNode } from "../responses.ts"

/** The group under a name that no other engine's group has. */
export const qualified = (engines: ReadonlyArray<NamedReading>, engine: string, group: ReplicaGroup): ReplicaGroup =>
  engines.length > 1 ? { ...group, name: `${engine}/${group.name}` } : group

/** One reading of all engines. An engine that cannot be read may have replicas anywhere, so it spoils the view. */
export const combineReadings = (engines: ReadonlyArray<NamedReading>): EngineReading => ({
  members: joinHosts(engines.flatMap(({ reading }) => reading.members)),
  groups: engines.flatMap(({ name, reading }) => reading.groups.map((group) => qualified(engines, name, group))),
  findings: engines.flatMap(({ reading: { findings, members } }) =>
    members.length > 0 ? findings : findings.map((finding) => ({ ...finding, impairs: "view" as const }))
  ),
  unchecked: engines.flatMap(({ reading }) => reading.unchecked)
})

/** Members of one name in several engines are one node. */
export const nodesOf = ({ groups, members: all }: EngineReading): ReadonlyArray<RestartNode> =>
  [...Map.groupBy(all, ({ name }) => name)].map(([name, members]) => {
    const runIds = members.flatMap(({ runId }) => runId ?? [])
    return {
      name,
      aliases: members
        .flatMap(({ address, aliases = [] }) => aliases.concat(address ?? [], address?.split("://")[1] ?? []))
        .concat(members.flatMap(resolvedAddressesOf)),
      platformNode: members[0]?.node,
      host: members.map((member) => placeOf("host", member))[0],
      advertisedHost: members[0]?.canonicalHost === undefined ? undefined : advertisedHost(members[0]),
      zone: members[0]?.zone,
      port: /:(\d+)\/?$/.exec(members[0]?.address ?? "")?.[1],
      answers: members.every(({ silence }) => silence === undefined),
      runId: runIds.length === members.length ? runIds.join(" ") : undefined,
      trouble: problemOf(name, members, groups),
      leadCount: groups.filter(({ leader }) => leader === name).length
    }
  })

const problemOf = (name: string, members: ReadonlyArray<EngineMember>, groups: ReadonlyArray<ReplicaGroup>) => {
  const silence = members.find((member) => member.silence !== undefined)?.silence
  if (silence?.cause === "refused") return `${name} is not accepting connections yet`
  if (silence?.cause === "loading") return `${name} is loading its data`
  if (silence !== undefined) return `${name} does not answer: ${silence.detail}`
  const behind = groups.filter(({ copies }) =>
    copies.some(({ member, state }) => member === name && state !== "current")
  )
  if (behind.length === 0) return undefined
  return behind.every(({ rule }) => rule === "vote")
    ? `${name} does not take part in ${groupNames(behind)} yet`
    : `${name} has not caught up with ${groupNames(behind)}`
}
