/** The streams of all accounts as replica sets, from what each server says that it holds. */
import type { MembersReading, ReplicaSet } from "../../members/core/MembersReading.ts"
import type { ObservedMember } from "../../members/MembersDriver.ts"
import { fits } from "../core/placement.ts"
import type { JetStreamReport } from "../reports.ts"

/** Each stream's copies by `ACCOUNT/STREAM`. A stream's name has no slash. */
const copiesIn = (reports: ReadonlyArray<JetStreamReport>) =>
  Map.groupBy(
    reports.flatMap(({ data, server }) =>
      (data.account_details ?? []).flatMap((account) =>
        (account.stream_detail ?? []).map((stream) => ({
          key: `${account.id}/${stream.config.name}`,
          server,
          stream
        }))
      )
    ),
    ({ key }) => key
  )

/** The streams of which a server has a copy. */
export const servedIn = (reports: ReadonlyArray<JetStreamReport>): ReadonlySet<string> =>
  new Set(copiesIn(reports).keys())

/** The last sequence of each stream, which a good copy must have reached in a later survey. */
export const lastSequences = (reports: ReadonlyArray<JetStreamReport>): ReadonlyMap<string, number> =>
  new Map(
    [...copiesIn(reports)].map(([key, copies]) => [
      key,
      Math.max(...copies.map(({ stream }) => stream.state.last_seq))
    ])
  )

/** Whether every copy has reached its mark. JetStream's own `current` flickers under writes. */
export const haveReached = (
  reports: ReadonlyArray<JetStreamReport>,
  marks: ReadonlyMap<string, number>
): boolean =>
  [...copiesIn(reports)].every(([key, copies]) =>
    copies.every(({ stream }) => stream.state.last_seq >= (marks.get(key) ?? 0))
  )

/** The streams that servers still run though they are no members. */
export const leftoversIn = (
  reports: ReadonlyArray<JetStreamReport>,
  members: ReadonlyArray<ObservedMember>
): MembersReading["leftovers"] =>
  reports
    .filter(({ server }) => !members.some(({ name }) => name === server.name))
    .map((report) => ({ name: report.server.name, sets: [...copiesIn([report]).keys()].toSorted() }))
    .filter(({ sets }) => sets.length > 0)

/** The streams, sorted by name. */
export const replicaSetsIn = (
  reports: ReadonlyArray<JetStreamReport>,
  members: ReadonlyArray<ObservedMember>,
  marks: ReadonlyMap<string, number>
): ReadonlyArray<ReplicaSet> => {
  const byName = new Map(members.map((member) => [member.name, member]))
  // A removed server may still have copies on its disk.
  const listed = reports.filter(({ server }) => byName.has(server.name))
  const idsOf = (servers: ReadonlyArray<{ readonly name: string }>) =>
    servers.flatMap(({ name }) => (byName.get(name)?.answers === true ? (byName.get(name)?.id ?? []) : []))
  return [...copiesIn(listed)]
    .flatMap(([name, copies]): ReadonlyArray<ReplicaSet> => {
      const leader = copies.find(({ server, stream }) => stream.cluster?.leader === server.name)
      const source = leader ?? copies[0]
      if (source === undefined) return []
      const { cluster, config } = source.stream
      const peers = (cluster?.replicas ?? []).flatMap(({ peer }) => peer ?? [])
      const holders = [
        ...new Set([...copies.flatMap(({ server }) => byName.get(server.name)?.id ?? []), ...peers])
      ]
      const good = copies.filter(({ stream }) => stream.state.last_seq >= (marks.get(name) ?? 0))
      const fitting = listed.filter(({ server }) => fits(server, source.server, config.placement?.tags ?? []))
      return [
        {
          name,
          copiesWanted: config.num_replicas,
          holders,
          goodHolders: leader === undefined ? [] : idsOf(good.map(({ server }) => server)),
          candidates: idsOf(fitting.map(({ server }) => server)).filter((id) => !holders.includes(id)),
          isMoving: cluster?.desired !== undefined || holders.length > config.num_replicas
        }
      ]
    })
    .toSorted((one, other) => (one.name < other.name ? -1 : 1))
}
