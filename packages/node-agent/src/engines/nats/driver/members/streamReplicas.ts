/** The streams of all accounts as replica sets, from what each server says that it holds. */
import type { MembersReading, ReplicaSet } from "@coterie/election"
import type { ObservedMember, ReplicaMove } from "@coterie/election/driver"

import { type Host, sizeOf, whyMayNotTake } from "../core/placement.ts"
import type { JetStreamReport } from "../reports.ts"
import { type HeldStream, planMoves } from "./core/planMoves.ts"

/** Each stream's replicas by `ACCOUNT/STREAM`. A stream's name has no slash. */
const replicasIn = (reports: ReadonlyArray<JetStreamReport>) =>
  Map.groupBy(
    reports.flatMap(({ data, server }) =>
      (data.account_details ?? []).flatMap((account) =>
        (account.stream_detail ?? []).map((stream) => ({
          key: `${account.id}/${stream.config.name}`,
          account: account.id,
          server,
          stream
        }))
      )
    ),
    ({ key }) => key
  )

/** The streams of which a server has a replica. */
export const servedIn = (reports: ReadonlyArray<JetStreamReport>): ReadonlySet<string> =>
  new Set(replicasIn(reports).keys())

/** The last sequence of each stream, which a good replica must have reached in a later survey. */
export const lastSequences = (reports: ReadonlyArray<JetStreamReport>): ReadonlyMap<string, number> =>
  new Map(
    [...replicasIn(reports)].map(([key, replicas]) => [
      key,
      Math.max(...replicas.map(({ stream }) => stream.state.last_seq))
    ])
  )

/** Whether every replica has reached its mark. JetStream's own `current` flickers under writes. */
export const haveReached = (reports: ReadonlyArray<JetStreamReport>, marks: ReadonlyMap<string, number>): boolean =>
  [...replicasIn(reports)].every(([key, replicas]) =>
    replicas.every(({ stream }) => stream.state.last_seq >= (marks.get(key) ?? 0))
  )

/** The streams that servers still run though they are no members. */
export const leftoversIn = (
  reports: ReadonlyArray<JetStreamReport>,
  members: ReadonlyArray<ObservedMember>
): MembersReading["leftovers"] =>
  reports
    .filter(({ server }) => !members.some(({ name }) => name === server.name))
    .map((report) => ({ name: report.server.name, sets: [...replicasIn([report]).keys()].toSorted() }))
    .filter(({ sets }) => sets.length > 0)

/** The streams, the largest first: they move in this order, while the other servers still have most room. */
export const replicaSetsIn = (
  reports: ReadonlyArray<JetStreamReport>,
  members: ReadonlyArray<ObservedMember>,
  marks: ReadonlyMap<string, number>,
  hosts: ReadonlyArray<Host>
): ReadonlyArray<ReplicaSet> => {
  const byName = new Map(members.map((member) => [member.name, member]))
  const answers = ({ name }: { readonly name: string }) => byName.get(name)?.answers === true
  const idOf = (name: string) => byName.get(name)?.id ?? name
  const running = hosts.filter(answers)
  // A removed server may still have replicas on its disk.
  const listed = reports.filter(({ server }) => byName.has(server.name))
  const found = [...replicasIn(listed)].flatMap(([name, replicas]) => {
    const leader = replicas.find(({ server, stream }) => stream.cluster?.leader === server.name)
    const source = leader ?? replicas[0]
    if (source === undefined) return []
    const { account, server, stream } = source
    const peers = (stream.cluster?.replicas ?? []).flatMap(({ peer }) => peer ?? [])
    const holders = [...new Set([...replicas.map((replica) => idOf(replica.server.name)), ...peers])]
    const good = replicas.filter(
      (replica) =>
        leader !== undefined && answers(replica.server) && replica.stream.state.last_seq >= (marks.get(name) ?? 0)
    )
    const names = members.filter(({ id }) => holders.includes(id)).map((member) => member.name)
    const held: HeldStream = { account, stream, cluster: server.cluster, holders: names }
    const staying = running.filter((host) => names.includes(host.name))
    const set = {
      name,
      copiesWanted: stream.config.num_replicas,
      holders,
      goodHolders: good.map((replica) => idOf(replica.server.name)),
      candidates: running
        .filter((host) => !staying.includes(host) && whyMayNotTake(host, { ...held, staying }) === undefined)
        .map((host) => idOf(host.name)),
      moves: new Map<string, ReplicaMove>(),
      isMoving: stream.cluster?.desired !== undefined || holders.length > stream.config.num_replicas
    }
    return [{ held, set }]
  })
  found.sort((a, b) => sizeOf(b.held.stream) - sizeOf(a.held.stream) || (a.set.name < b.set.name ? -1 : 1))
  for (const { id, name } of members) {
    // The target of a running move has counted that stream already.
    const own = found.filter(({ set }) => set.holders.includes(id) && !set.isMoving)
    const moves = planMoves(
      name,
      own.map(({ held }) => held),
      running
    )
    for (const [index, move] of moves.entries())
      own[index]?.set.moves.set(id, { ...move, targets: move.targets.map(idOf) })
  }
  return found.map(({ set }) => set)
}
